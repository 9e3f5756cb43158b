// Protobuf's JSON parser takes microseconds to start, so the usual forms are read here. It decides about all others,
// such as 1e3 for a whole number, or base64 without padding.
#include "server/frontend/http/api/field_value.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/duration.pb.h"
#include "google/protobuf/timestamp.pb.h"
#include "google/protobuf/util/json_util.h"
#include "google/protobuf/util/time_util.h"
#include "google/protobuf/wrappers.pb.h"

namespace fila::rest {
namespace {

namespace pb = google::protobuf;

bool AskProtobuf(const JsonValue& value, pb::Message* message) {
  return pb::util::JsonStringToMessage(WriteJson(value), message).ok();
}

// In JSON, a wrapper such as UInt32Value looks like the value in it.
template <typename Wrapper>
auto AskProtobufFor(const JsonValue& value) {
  Wrapper wrapper;
  return AskProtobuf(value, &wrapper) ? std::optional(wrapper.value()) : std::nullopt;
}

// Empty unless the text has only digits.
template <typename Number>
std::optional<Number> FromDigits(std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool whole = error == std::errc() && end == text.data() + text.size() && text.front() != '-';
  return whole ? std::optional(number) : std::nullopt;
}

template <typename Wrapper, typename Number = decltype(Wrapper().value())>
std::optional<Number> ReadWhole(const JsonValue& value) {
  const bool is_usual = value.text.size() == 1 || !value.text.starts_with('0');
  const std::optional<Number> number = is_usual ? FromDigits<Number>(value.text) : std::nullopt;
  return number ? number : AskProtobufFor<Wrapper>(value);
}

std::optional<bool> ReadBool(const JsonValue& value) {
  if (value.text == "true" || value.text == "false") return value.text == "true";
  return AskProtobufFor<pb::BoolValue>(value);
}

std::optional<int> ReadEnum(const pb::EnumDescriptor& type, const JsonValue& value) {
  const pb::EnumValueDescriptor* const named = type.FindValueByName(value.text);
  return named != nullptr ? named->number() : ReadWhole<pb::Int32Value>(value);
}

// Whether `text`, which was decoded to `bytes`, is what an encoder writes. White space would make it longer, and all
// other liberties are in its last four characters.
bool IsUsualBase64(const std::string& text, absl::string_view bytes) {
  const size_t groups = (bytes.size() + 2) / 3;
  return text.size() == groups * 4 && (groups == 0 || text.ends_with(absl::Base64Escape(bytes.substr(groups * 3 - 3))));
}

std::optional<std::string> ReadText(const pb::FieldDescriptor& field, JsonValue* value) {
  if (field.type() == pb::FieldDescriptor::TYPE_STRING || value->kind == JsonValue::Kind::kBytes) {
    return std::move(value->text);
  }
  std::string bytes;
  if (absl::Base64Unescape(value->text, &bytes) && IsUsualBase64(value->text, bytes)) return bytes;
  return AskProtobufFor<pb::BytesValue>(*value);
}

// Such as "90s" or "1.5s".
bool ReadUsualDuration(std::string_view text, pb::Duration* duration) {
  constexpr size_t kDecimals = 9;
  if (!text.ends_with('s')) return false;
  text.remove_suffix(1);
  const size_t dot = text.find('.');
  std::string decimals(dot == std::string_view::npos ? "0" : text.substr(dot + 1));
  if (decimals.empty() || decimals.size() > kDecimals) return false;
  decimals.resize(kDecimals, '0');
  const std::optional<uint32_t> seconds = FromDigits<uint32_t>(text.substr(0, dot));
  const std::optional<int32_t> nanos = FromDigits<int32_t>(decimals);
  if (!seconds || !nanos) return false;
  duration->set_seconds(*seconds);
  duration->set_nanos(*nanos);
  return true;
}

// Such as "2026-12-24T06:00:00Z", with up to nine decimals. A leap second is not usual.
bool ReadUsualTime(const std::string& text, pb::Timestamp* time) {
  constexpr std::string_view kLongest = "2999-19-39T29:59:59.999999999";
  constexpr size_t kDot = kLongest.find('.');
  if (!text.starts_with('2') || !text.ends_with('Z')) return false;
  const size_t size = text.size() - 1;
  if (size < kDot || size == kDot + 1 || size > kLongest.size()) return false;
  const auto fits = [](char given, char most) {
    return absl::ascii_isdigit(most) ? given >= '0' && given <= most : given == most;
  };
  return std::equal(text.begin(), text.end() - 1, kLongest.begin(), fits) && pb::util::TimeUtil::FromString(text, time);
}

bool ReadGoogleType(const JsonValue& value, pb::Message* message) {
  auto* const duration = dynamic_cast<pb::Duration*>(message);
  if (duration != nullptr && ReadUsualDuration(value.text, duration)) return true;
  auto* const time = dynamic_cast<pb::Timestamp*>(message);
  return (time != nullptr && ReadUsualTime(value.text, time)) || AskProtobuf(value, message);
}

}  // namespace

bool PutValue(const pb::FieldDescriptor& field, JsonValue* value, pb::Message* message) {
  using Field = pb::FieldDescriptor;
  using Access = pb::Reflection;
  const auto put = [&]<typename Value>(std::optional<Value> read,
                                       void (Access::*set)(pb::Message*, const Field*, Value) const,
                                       void (Access::*add)(pb::Message*, const Field*, Value) const) {
    if (!read) return false;
    (message->GetReflection()->*(field.is_repeated() ? add : set))(message, &field, *std::move(read));
    return true;
  };
  switch (field.cpp_type()) {
    case Field::CPPTYPE_STRING:
      return put(ReadText(field, value), &Access::SetString, &Access::AddString);
    case Field::CPPTYPE_BOOL:
      return put(ReadBool(*value), &Access::SetBool, &Access::AddBool);
    case Field::CPPTYPE_ENUM:
      return put(ReadEnum(*field.enum_type(), *value), &Access::SetEnumValue, &Access::AddEnumValue);
    case Field::CPPTYPE_INT32:
      return put(ReadWhole<pb::Int32Value>(*value), &Access::SetInt32, &Access::AddInt32);
    case Field::CPPTYPE_INT64:
      return put(ReadWhole<pb::Int64Value>(*value), &Access::SetInt64, &Access::AddInt64);
    case Field::CPPTYPE_UINT32:
      return put(ReadWhole<pb::UInt32Value>(*value), &Access::SetUInt32, &Access::AddUInt32);
    case Field::CPPTYPE_UINT64:
      return put(ReadWhole<pb::UInt64Value>(*value), &Access::SetUInt64, &Access::AddUInt64);
    case Field::CPPTYPE_FLOAT:
      return put(AskProtobufFor<pb::FloatValue>(*value), &Access::SetFloat, &Access::AddFloat);
    case Field::CPPTYPE_DOUBLE:
      return put(AskProtobufFor<pb::DoubleValue>(*value), &Access::SetDouble, &Access::AddDouble);
    case Field::CPPTYPE_MESSAGE:
      break;
  }
  return ReadGoogleType(*value, PutMessage(field, message));
}

pb::Message* PutMessage(const pb::FieldDescriptor& field, pb::Message* message) {
  const pb::Reflection& access = *message->GetReflection();
  return field.is_repeated() ? access.AddMessage(message, &field) : access.MutableMessage(message, &field);
}

void PutEntry(const pb::FieldDescriptor& field, std::string key, std::string text, pb::Message* message) {
  pb::Message* const entry = PutMessage(field, message);
  entry->GetReflection()->SetString(entry, field.message_type()->map_key(), std::move(key));
  entry->GetReflection()->SetString(entry, field.message_type()->map_value(), std::move(text));
}

}  // namespace fila::rest
