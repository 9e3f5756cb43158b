// Turns the rate in a request into the one that is stored, and back.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_RATE_PLAN_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_RATE_PLAN_H_

#include <string>

#include "fila/storage/v1/queue.pb.h"
#include "fila/v1/admin.pb.h"
#include "server/common/tasks/delivery_rate.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {

// Checks the rate of a queue or a group, and sets the rate's fields in `to`. `field` names it in errors.
Refusal PlanRate(const v1::Rate& rate, const std::string& field, storage::v1::GroupSettings* to);

void FillRate(const DeliveryRate& rate, v1::Rate* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_RATE_PLAN_H_
