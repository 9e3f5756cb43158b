#include "server/frontend/shared/access/audit_text.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/proto/proto_time.h"
#include "common/text/cut_text.h"
#include "common/text/quoted.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/text_format.h"

namespace fila::api {
namespace {

using google::protobuf::FieldDescriptor;

constexpr int kAuditItemsMax = 20;
constexpr size_t kAuditItemBytesMax = 256;

bool IsLeftOutOfAudit(const FieldDescriptor& field) {
  const auto& name = field.name();
  return name == "queue" || name == "page_token" || name == "request_id" || name == "task" ||
         field.type() == FieldDescriptor::TYPE_BYTES;
}

// `index` is -1 unless the field is repeated.
std::string AuditItem(const google::protobuf::Message& message, const FieldDescriptor& field, int index) {
  std::string text;
  if (field.type() != FieldDescriptor::TYPE_STRING) {
    google::protobuf::TextFormat::PrintFieldValueToString(message, &field, index, &text);
    return text;
  }
  const google::protobuf::Reflection& fields = *message.GetReflection();
  text = index < 0 ? fields.GetString(message, &field) : fields.GetRepeatedString(message, &field, index);
  return std::string(CutText(text, kAuditItemBytesMax));
}

std::string AuditValue(const google::protobuf::Message& message, const FieldDescriptor& field) {
  if (!field.is_repeated()) {
    const std::string item = AuditItem(message, field, -1);
    return field.type() == FieldDescriptor::TYPE_STRING ? Quoted(item) : item;
  }
  const int count = message.GetReflection()->FieldSize(message, &field);
  // Of maps, which hold headers, only the size is shown.
  const int shown = field.message_type() != nullptr ? 0 : std::min(count, kAuditItemsMax);
  std::vector<std::string> items;
  items.reserve(static_cast<size_t>(shown) + 1);
  for (int i = 0; i < shown; ++i) items.push_back(AuditItem(message, field, i));
  if (shown < count) items.push_back(absl::StrCat("(", count, " in all)"));
  return Quoted(absl::StrJoin(items, ","));
}

void AppendAuditFields(const google::protobuf::Message& message, const std::string& prefix, std::string* text) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (IsLeftOutOfAudit(*field)) continue;
    const std::string name = absl::StrCat(prefix, field->name());
    if (field->is_repeated() || field->message_type() == nullptr) {
      absl::StrAppend(text, " ", name, "=", AuditValue(message, *field));
      continue;
    }
    const google::protobuf::Message& inner = message.GetReflection()->GetMessage(message, field);
    if (const auto* duration = dynamic_cast<const google::protobuf::Duration*>(&inner)) {
      absl::StrAppend(text, " ", name, "=", absl::FormatDuration(FromProto(*duration)));
    } else if (inner.ByteSizeLong() == 0) {
      absl::StrAppend(text, " ", name, "={}");  // an empty filter selects all tasks
    } else {
      AppendAuditFields(inner, name + ".", text);
    }
  }
}

}  // namespace

std::string AuditText(const google::protobuf::Message& request) {
  std::string text;
  AppendAuditFields(request, "", &text);
  return text;
}

}  // namespace fila::api
