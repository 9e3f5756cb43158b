// Turns a TaskFilter into a query of the task state. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_TASK_FILTER_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_TASK_FILTER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "server/frontend/shared/requests/errors.h"

namespace fila::api {

// Which tasks a call can choose from.
enum class Among {
  kUnfinished,
  kDead,    // unless the filter has states
  kEither,  // the history, if the filter's states say so
  kHistory,
};

// `field` is the filter's place in the request.
Refusal CopyFilter(const v1::TaskFilter& filter, const std::string& field, Among among, storage::v1::TaskQuery* query);
// The same for conditions that are fields of the request itself.
Refusal CopyConditions(const v1::TaskFilter& filter, Among among, storage::v1::TaskQuery* query);

// Whether the filter has no condition, like one that is absent.
bool IsEmpty(const v1::TaskFilter& filter);

// A checksum of the conditions that a count of dead letters can have; 0 without any.
uint32_t ConditionsOf(const storage::v1::TaskQuery& query);

// What a count of dead letters covered.
struct CauseBounds {
  int64_t until_us = 0;       // as in storage::v1::CauseFilter; 0: no bound
  uint32_t conditions = 0;    // ConditionsOf its query
  uint64_t before_place = 0;  // as in storage::v1::CauseFilter; 0: no bound
  int64_t ages_at_us = 0;     // the time for the filter's ages; 0 if it had none
};

// For TaskFilter.cause.
std::string CauseId(uint64_t kind, const CauseBounds& bounds = {});

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_TASK_FILTER_H_
