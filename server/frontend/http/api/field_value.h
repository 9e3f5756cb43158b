// Puts one value of JSON into a field of a message. A repeated field gets it as a further item. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_FIELD_VALUE_H_
#define FILA_SERVER_FRONTEND_HTTP_API_FIELD_VALUE_H_

#include <string>

#include "google/protobuf/message.h"
#include "server/frontend/http/api/json_value.h"

namespace fila::rest {

// For a field that IsValue. Takes the value's text. Returns false unless protobuf's JSON rules allow it for that type.
bool PutValue(const google::protobuf::FieldDescriptor& field, JsonValue* value, google::protobuf::Message* message);

// For a field of messages. Returns the one to fill in.
google::protobuf::Message* PutMessage(const google::protobuf::FieldDescriptor& field,
                                      google::protobuf::Message* message);

// For a map from text to text.
void PutEntry(const google::protobuf::FieldDescriptor& field, std::string key, std::string text,
              google::protobuf::Message* message);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_FIELD_VALUE_H_
