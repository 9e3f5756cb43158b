// JSON as it was written: members keep their order and their repeats, and numbers keep their digits. Pure.
#ifndef FILA_SERVER_FRONTEND_HTTP_API_JSON_VALUE_H_
#define FILA_SERVER_FRONTEND_HTTP_API_JSON_VALUE_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace fila::rest {

struct JsonValue {
  enum class Kind {
    kNull,
    kLiteral,  // a number, true or false
    kString,
    kList,
    kObject,
    kWritten,  // a list or object that needs no tree: its text is as from WriteJson
    kBytes,    // stands for the string that has its text in base64
  };

  Kind kind = Kind::kNull;
  std::string key = {};                  // of a member of an object
  std::string text = {};                 // of all but null, a list and an object
  std::vector<JsonValue> children = {};  // of a list or an object
};

// More than any useful request has.
inline constexpr size_t kJsonValuesMax = 200'000;
inline constexpr size_t kJsonDepthMax = 16;
// Levels in all, inside a member such as payload_json.
inline constexpr size_t kPayloadDepthMax = 100;

// Skips a byte-order mark. A list or object under a key that ends in _json or Json becomes kWritten. The message of an
// error continues a sentence such as "The body …", and quotes nothing.
absl::StatusOr<JsonValue> ParseJson(absl::string_view text);

// Whether the text can go into other JSON as it is, and stays within the limits for a payload.
bool IsJsonPayload(absl::string_view text);

// Without white space. All strings must be UTF-8.
std::string WriteJson(const JsonValue& value);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_JSON_VALUE_H_
