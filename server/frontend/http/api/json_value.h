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
  // A literal is written as its text is: a number, true or false.
  enum class Kind { kNull, kLiteral, kString, kList, kObject };

  Kind kind = Kind::kNull;
  std::string key = {};                  // of a member of an object
  std::string text = {};                 // of a literal or a string
  std::vector<JsonValue> children = {};  // of a list or an object

  friend bool operator==(const JsonValue&, const JsonValue&) = default;
};

// More than any useful request has.
inline constexpr size_t kJsonValuesMax = 200'000;
inline constexpr size_t kJsonDepthMax = 16;
// Levels in all, inside a member such as payload_json.
inline constexpr size_t kPayloadDepthMax = 100;

struct JsonLimits {
  size_t values = kJsonValuesMax;
  size_t depth = kJsonDepthMax;
};

// Skips a byte-order mark. The message of an error continues a sentence such as "The body …", and quotes nothing.
absl::StatusOr<JsonValue> ParseJson(absl::string_view text, JsonLimits limits = {});

// Without white space. All strings must be UTF-8.
std::string WriteJson(const JsonValue& value);

}  // namespace fila::rest

#endif  // FILA_SERVER_FRONTEND_HTTP_API_JSON_VALUE_H_
