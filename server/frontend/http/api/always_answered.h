// Which fields every answer has, for `required` in the OpenAPI description.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_ALWAYS_ANSWERED_H_
#define FILA_SERVER_FRONTEND_HTTP_API_ALWAYS_ANSWERED_H_

#include <string>
#include <vector>

#include "google/protobuf/descriptor.h"

namespace fila::rest {

// Their names. None for a type that is also part of a request, because it has only one schema.
std::vector<std::string> AlwaysAnswered(const google::protobuf::Descriptor& type);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_ALWAYS_ANSWERED_H_
