#include "server/frontend/http/api/payload_form.h"

#include <cstdint>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "common/text/names.h"
#include "server/frontend/http/api/json_value.h"

namespace fila::rest {
namespace {

void RewriteBytes(PayloadForm form, JsonValue* member) {
  std::string bytes;
  if (!absl::Base64Unescape(member->text, &bytes) || !IsUtf8(bytes)) return;
  // JSON goes into the answer byte for byte, and a byte-order mark is not allowed there.
  const bool is_json = form == PayloadForm::kJson && !absl::StartsWith(bytes, "\xef\xbb\xbf") &&
                       ParseJson(bytes, {.depth = kPayloadDepthMax}).ok();
  member->kind = is_json ? JsonValue::Kind::kLiteral : JsonValue::Kind::kString;
  member->key += is_json ? "_json" : "_text";
  member->text = std::move(bytes);
}

// `value` is a `type`, or a list of them.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the protos
void RewritePayloads(PayloadForm form, const google::protobuf::Descriptor& type, JsonValue* value) {
  for (JsonValue& child : value->children) {
    if (value->kind == JsonValue::Kind::kList) RewritePayloads(form, type, &child);
    const google::protobuf::FieldDescriptor* const field = type.FindFieldByName(child.key);
    if (field == nullptr || field->is_map()) continue;
    if (field->type() == google::protobuf::FieldDescriptor::TYPE_BYTES) RewriteBytes(form, &child);
    if (field->message_type() != nullptr && field->message_type()->full_name() != "google.protobuf.Any") {
      RewritePayloads(form, *field->message_type(), &child);
    }
  }
}

}  // namespace

std::string WithPayloadsAs(PayloadForm form, const google::protobuf::Descriptor& type, std::string json) {
  if (form == PayloadForm::kBase64) return json;
  absl::StatusOr<JsonValue> answer = ParseJson(json, {.values = SIZE_MAX});
  // Base64 is the form of last resort.
  if (!answer.ok()) return json;
  RewritePayloads(form, type, &*answer);
  return WriteJson(*answer);
}

}  // namespace fila::rest
