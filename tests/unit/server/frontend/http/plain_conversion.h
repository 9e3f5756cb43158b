// The plain and slow way between JSON and messages: nlohmann/json parses and prints trees, and protobuf converts their
// text. The node's own conversion must agree with it.
#ifndef FILA_TESTS_UNIT_SERVER_FRONTEND_HTTP_PLAIN_CONVERSION_H_
#define FILA_TESTS_UNIT_SERVER_FRONTEND_HTTP_PLAIN_CONVERSION_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "google/protobuf/message.h"
#include "server/frontend/http/api/json_answer.h"

namespace fila::plain {

// As rest::ParseJson, and then rest::ReadFields.
absl::Status Read(absl::string_view json, google::protobuf::Message* message);

// As rest::ToJson.
std::string Print(const google::protobuf::Message& message, rest::PayloadForm form);

}  // namespace fila::plain

#endif  // FILA_TESTS_UNIT_SERVER_FRONTEND_HTTP_PLAIN_CONVERSION_H_
