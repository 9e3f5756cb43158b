#include "tests/chaos/mix/reply.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "google/protobuf/text_format.h"
#include "google/rpc/error_details.pb.h"
#include "tests/support/short_text.h"

namespace fila::chaos {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::TextFormat;

constexpr size_t kShownBytesMax = 600;

std::string Shown(const std::string& text) { return absl::CHexEscape(text.substr(0, kShownBytesMax)); }

// One value of a field. `index` is -1 unless the field is repeated.
struct Value {
  const Message* owner;
  const FieldDescriptor* field;
  int index;

  const Message& message() const {
    if (field->message_type() == nullptr) throw WrongAnswer(absl::StrCat(field->full_name(), " is no message"));
    const auto* reflection = owner->GetReflection();
    return index < 0 ? reflection->GetMessage(*owner, field) : reflection->GetRepeatedMessage(*owner, field, index);
  }

  std::string text() const {
    if (field->message_type() != nullptr) return ShortText(message());
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      const auto* reflection = owner->GetReflection();
      return index < 0 ? reflection->GetString(*owner, field) : reflection->GetRepeatedString(*owner, field, index);
    }
    std::string printed;
    TextFormat::PrintFieldValueToString(*owner, field, index, &printed);
    return printed;
  }
};

void AddValues(const Message& owner, const std::string& name, std::vector<Value>* values) {
  const FieldDescriptor* field = owner.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr) throw WrongAnswer(absl::StrCat(owner.GetTypeName(), " has no field ", name));
  if (field->is_repeated()) {
    for (int i = 0; i < owner.GetReflection()->FieldSize(owner, field); ++i) values->push_back({&owner, field, i});
  } else if (field->message_type() == nullptr || owner.GetReflection()->HasField(owner, field)) {
    values->push_back({&owner, field, -1});
  }
}

std::vector<Value> Find(const Reply& reply, const std::string& path) {
  const std::vector<std::string> names = absl::StrSplit(path, '.');
  std::vector<Value> values;
  for (const auto& response : reply.responses) AddValues(*response, names.front(), &values);
  for (size_t i = 1; i < names.size(); ++i) {
    for (const Value& outer : std::exchange(values, {})) AddValues(outer.message(), names[i], &values);
  }
  return values;
}

}  // namespace

std::unique_ptr<Message> NewMessage(const google::protobuf::Descriptor* type) {
  return std::unique_ptr<Message>(google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
}

std::unique_ptr<Message> ParseText(const google::protobuf::Descriptor* type, const std::string& text) {
  std::unique_ptr<Message> message = NewMessage(type);
  if (!TextFormat::ParseFromString(text, message.get())) {
    throw WrongAnswer(absl::StrCat("the step's text is no ", type->name(), ": ", Shown(text)));
  }
  return message;
}

std::string ReasonOf(const google::rpc::Status& status) {
  google::rpc::ErrorInfo info;
  for (const auto& detail : status.details()) {
    if (detail.UnpackTo(&info)) return info.reason();
  }
  return "";
}

std::vector<std::string> Reply::All(const std::string& path) const {
  std::vector<std::string> texts;
  for (const Value& value : Find(*this, path)) texts.push_back(value.text());
  return texts;
}

std::string Reply::Text(const std::string& paths) const {
  std::vector<std::string> texts;
  for (const absl::string_view path : absl::StrSplit(paths, ' ')) {
    for (std::string& text : All(std::string(path))) texts.push_back(std::move(text));
  }
  return absl::StrJoin(texts, " ");
}

uint64_t Reply::Sum(const std::string& path) const {
  uint64_t sum = 0;
  for (const std::string& text : All(path)) sum += std::stoull(text);
  return sum;
}

std::vector<int64_t> Reply::Microseconds(const std::string& path) const {
  const std::vector<std::string> seconds = All(path + ".seconds");
  const std::vector<std::string> nanos = All(path + ".nanos");
  std::vector<int64_t> times(seconds.size());
  for (size_t i = 0; i < times.size(); ++i) times[i] = std::stoll(seconds[i]) * 1'000'000 + std::stoll(nanos[i]) / 1000;
  return times;
}

std::string Reply::Leases() const {
  const std::vector<std::string> ids = All("tasks.task_id");
  const std::vector<std::string> tokens = All("tasks.lease_token");
  std::string leases;
  for (size_t i = 0; i < ids.size(); ++i) {
    absl::StrAppend(&leases, " leases { task_id: '", absl::CEscape(ids[i]), "' lease_token: ", tokens[i], " } ");
  }
  return leases;
}

const Reply& Reply::Is(const std::string& paths, const std::string& expected) const {
  const std::string found = Text(paths);
  return Expect(found == expected, absl::StrCat(paths, " is '", Shown(expected), "', but got '", Shown(found), "'"));
}

const Reply& Reply::Counts(const std::string& path, size_t expected) const {
  const size_t found = Find(*this, path).size();
  return Expect(found == expected, absl::StrCat(expected, " of ", path, ", but got ", found));
}

const Reply& Reply::Has(const std::string& path, const std::string& fields) const {
  const std::vector<Value> values = Find(*this, path);
  Expect(!values.empty(), path + " is present");
  for (const Value& value : values) {
    const std::unique_ptr<Message> merged = NewMessage(value.field->message_type());
    merged->CopyFrom(value.message());
    merged->MergeFrom(*ParseText(merged->GetDescriptor(), fields));
    Expect(ShortText(*merged) == value.text(), absl::StrCat(path, " has ", Shown(fields)));
  }
  return *this;
}

const Reply& Reply::Settled(const std::string& path, size_t count) const {
  Counts(path, count);
  for (const std::string& outcome : All(path)) {
    Expect(outcome == "ACK_STATUS_OK" || outcome == "ACK_STATUS_ALREADY_DONE", "the lease is live, but got " + outcome);
  }
  return *this;
}

const Reply& Reply::Expect(bool holds, const std::string& what) const {
  if (holds) return *this;
  std::string answer = status.code() == 0 ? "" : absl::StrCat(ReasonOf(status), " ", status.message());
  for (const auto& response : responses) absl::StrAppend(&answer, "{ ", response->ShortDebugString(), " } ");
  throw WrongAnswer(absl::StrCat("expected: ", what, "\n  call: ", Shown(call), "\n  answer: ", Shown(answer)));
}

}  // namespace fila::chaos
