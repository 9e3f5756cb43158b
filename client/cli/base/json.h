// Converts protobuf messages to JSON for scripts. Follows protobuf's JSON mapping, with the names from the proto files
// and with default values. Two things differ: 64-bit integers are numbers, and a `payload` is text if it is valid
// UTF-8, otherwise `payload_base64` takes its place.
#ifndef FILA_CLIENT_CLI_BASE_JSON_H_
#define FILA_CLIENT_CLI_BASE_JSON_H_

#include <string>
#include <string_view>

#include "google/protobuf/message.h"
#include "nlohmann/json_fwd.hpp"

namespace fila::cli {

nlohmann::ordered_json ToJson(const google::protobuf::Message& message);

// Sets `json[name]` to UTF-8 text, or `json[name + "_base64"]` to other bytes.
void PutBytes(const std::string& name, std::string_view bytes, nlohmann::ordered_json& json);

// Formats `json` on one line, without a newline at the end.
std::string Print(const nlohmann::ordered_json& json);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_JSON_H_
