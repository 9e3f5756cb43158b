// Reads JSON into a message, more strictly than protobuf does. Pure.
//
// Protobuf drops nulls in lists and maps, flattens lists in lists, and takes the last of two values for a field. An
// empty filter selects every task, so each of these could select more than the caller meant.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_JSON_FIELDS_H_
#define FILA_SERVER_FRONTEND_HTTP_API_JSON_FIELDS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "google/protobuf/message.h"
#include "server/frontend/http/api/json_value.h"

namespace fila::rest {

// The field with this name in the proto, or in lowerCamelCase. Null if there is none.
const google::protobuf::FieldDescriptor* FieldNamed(const google::protobuf::Descriptor& type, const std::string& name);

// Whether the field is written as one value. Google's types have a text form, such as "1.5s".
bool IsValue(const google::protobuf::FieldDescriptor& field);

// For errors: "page_size, page_token, consistency".
std::string FieldNames(const google::protobuf::Descriptor& type);

// Fills `message` from the object `fields`. Bytes, such as payload, can also come as payload_text or payload_json.
// INVALID_ARGUMENT: the message names the field and the form that it takes, and never its value. Names leave out the
// field `inside`, which the caller did not write.
absl::Status ReadFields(JsonValue fields, absl::string_view inside, google::protobuf::Message* message);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_JSON_FIELDS_H_
