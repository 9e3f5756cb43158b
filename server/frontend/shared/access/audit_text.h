// Describes a request for the audit log. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_ACCESS_AUDIT_TEXT_H_
#define FILA_SERVER_FRONTEND_SHARED_ACCESS_AUDIT_TEXT_H_

#include <string>

#include "google/protobuf/message.h"

namespace fila::api {

// The fields that are set, each after a space, as in ` selection.task_ids="a,b" force=true`. Long lists and texts are
// cut. Leaves out the queue, which the line has already, and all payloads and headers.
std::string AuditText(const google::protobuf::Message& request);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_ACCESS_AUDIT_TEXT_H_
