#include "server/frontend/http/api/json_answer.h"

#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "common/text/escape.h"
#include "common/text/names.h"
#include "google/protobuf/any.pb.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/duration.pb.h"
#include "google/protobuf/timestamp.pb.h"
#include "google/protobuf/util/json_util.h"
#include "google/protobuf/util/time_util.h"
#include "server/frontend/http/api/json_string.h"
#include "server/frontend/http/api/json_value.h"

namespace fila::rest {
namespace {

// NOLINTBEGIN(misc-no-recursion): as deep as the protos
class AnswerWriter {
 public:
  using Message = google::protobuf::Message;

  AnswerWriter(PayloadForm form, std::string* out) : form_(form), out_(*out) {}

  void Write(const Message& message) {
    using google::protobuf::util::TimeUtil;
    switch (message.GetDescriptor()->well_known_type()) {
      case Type::WELLKNOWNTYPE_UNSPECIFIED:
        out_ += '{';
        Members(message);
        return Close('}');
      case Type::WELLKNOWNTYPE_TIMESTAMP:
        return InQuotes(TimeUtil::ToString(static_cast<const google::protobuf::Timestamp&>(message)));
      case Type::WELLKNOWNTYPE_DURATION:
        return InQuotes(TimeUtil::ToString(static_cast<const google::protobuf::Duration&>(message)));
      case Type::WELLKNOWNTYPE_ANY:
        return Detail(static_cast<const google::protobuf::Any&>(message));
      default:
        return OtherGoogleType(message);
    }
  }

 private:
  using Type = google::protobuf::Descriptor;
  using Field = google::protobuf::FieldDescriptor;

  static constexpr int kSingle = -1;  // the index for a field that is not repeated

  // Each member and item is followed by a comma. This takes back the last one.
  void Close(char bracket) {
    if (out_.back() == ',') out_.pop_back();
    out_ += bracket;
  }

  void Members(const Message& message) {
    const Type& type = *message.GetDescriptor();
    const google::protobuf::Reflection& access = *message.GetReflection();
    for (int i = 0; i < type.field_count(); ++i) {
      const Field& field = *type.field(i);
      if (field.has_presence() && !access.HasField(message, &field)) continue;
      out_ += '"';
      out_ += field.name();
      if (field.type() == Field::TYPE_BYTES && !field.is_repeated()) {
        Payload(access.GetStringReference(message, &field, &scratch_));
      } else {
        out_ += "\":";
        field.is_repeated() ? Items(message, access, field) : Value(message, access, field, kSingle);
      }
      out_ += ',';
    }
  }

  // Begins with the end of the field's name.
  void Payload(const std::string& bytes) {
    if (form_ == PayloadForm::kJson && IsJsonPayload(bytes)) {
      absl::StrAppend(&out_, "_json\":", bytes);
    } else if (form_ != PayloadForm::kBase64 && IsUtf8(bytes)) {
      out_ += "_text\":";
      AppendJsonString(bytes, &out_);
    } else {
      out_ += "\":";
      InQuotes(absl::Base64Escape(bytes));
    }
  }

  void Items(const Message& message, const google::protobuf::Reflection& access, const Field& field) {
    out_ += field.is_map() ? '{' : '[';
    for (int i = 0, size = access.FieldSize(message, &field); i < size; ++i) {
      field.is_map() ? Entry(access.GetRepeatedMessage(message, &field, i)) : Value(message, access, field, i);
      out_ += ',';
    }
    Close(field.is_map() ? '}' : ']');
  }

  // The API's maps have text as keys.
  void Entry(const Message& entry) {
    const google::protobuf::Reflection& access = *entry.GetReflection();
    Text(access.GetStringReference(entry, entry.GetDescriptor()->map_key(), &scratch_));
    out_ += ':';
    Value(entry, access, *entry.GetDescriptor()->map_value(), kSingle);
  }

  void Value(const Message& message, const google::protobuf::Reflection& access, const Field& field, int index) {
    using Access = google::protobuf::Reflection;
    const auto get = [&](auto single, auto item) {
      return index == kSingle ? (access.*single)(message, &field) : (access.*item)(message, &field, index);
    };
    switch (field.cpp_type()) {
      case Field::CPPTYPE_STRING: {
        const std::string& text = index == kSingle
                                      ? access.GetStringReference(message, &field, &scratch_)
                                      : access.GetRepeatedStringReference(message, &field, index, &scratch_);
        return field.type() == Field::TYPE_BYTES ? InQuotes(absl::Base64Escape(text)) : Text(text);
      }
      case Field::CPPTYPE_MESSAGE:
        return Write(index == kSingle ? access.GetMessage(message, &field)
                                      : access.GetRepeatedMessage(message, &field, index));
      case Field::CPPTYPE_BOOL:
        return absl::StrAppend(&out_, get(&Access::GetBool, &Access::GetRepeatedBool) ? "true" : "false");
      case Field::CPPTYPE_ENUM:
        return Enum(*field.enum_type(), get(&Access::GetEnumValue, &Access::GetRepeatedEnumValue));
      case Field::CPPTYPE_INT32:
        return absl::StrAppend(&out_, get(&Access::GetInt32, &Access::GetRepeatedInt32));
      case Field::CPPTYPE_UINT32:
        return absl::StrAppend(&out_, get(&Access::GetUInt32, &Access::GetRepeatedUInt32));
      case Field::CPPTYPE_INT64:
        return InQuotes(get(&Access::GetInt64, &Access::GetRepeatedInt64));
      case Field::CPPTYPE_UINT64:
        return InQuotes(get(&Access::GetUInt64, &Access::GetRepeatedUInt64));
      case Field::CPPTYPE_FLOAT:
        return Real(get(&Access::GetFloat, &Access::GetRepeatedFloat));
      case Field::CPPTYPE_DOUBLE:
        return Real(get(&Access::GetDouble, &Access::GetRepeatedDouble));
    }
  }

  // For what needs no escapes.
  void InQuotes(const absl::AlphaNum& text) { absl::StrAppend(&out_, "\"", text, "\""); }

  // Nothing has checked the text of a message that was made in this process.
  void Text(const std::string& text) {
    IsUtf8(text) ? AppendJsonString(text, &out_) : AppendJsonString(ReplaceInvalidUtf8(text), &out_);
  }

  void Enum(const google::protobuf::EnumDescriptor& type, int number) {
    const google::protobuf::EnumValueDescriptor* const value = type.FindValueByNumber(number);
    value != nullptr ? InQuotes(value->name()) : absl::StrAppend(&out_, number);
  }

  void Real(double number) {
    if (std::isnan(number)) return InQuotes("NaN");
    if (std::isinf(number)) return InQuotes(number > 0 ? "Infinity" : "-Infinity");
    std::array<char, 32> digits{};
    const auto write = [&](int precision) {
      return std::to_chars(digits.begin(), digits.end(), number, std::chars_format::general, precision).ptr;
    };
    // As protobuf does: 15 digits if they keep the value. The shortest form would write 100000 as 1e+05.
    double kept = 0;
    char* const end = write(std::numeric_limits<double>::digits10);
    std::from_chars(digits.data(), end, kept);
    out_.append(digits.data(), kept == number ? end : write(std::numeric_limits<double>::max_digits10));
  }

  // Of an error. If its type is unknown, it has only its name.
  void Detail(const google::protobuf::Any& any) {
    out_ += "{\"@type\":";
    Text(any.type_url());
    out_ += ',';
    const std::string name = any.type_url().substr(any.type_url().rfind('/') + 1);
    if (const Type* const type = google::protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(name)) {
      const std::unique_ptr<Message> detail(
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
      if (detail->ParseFromString(any.value())) AnswerWriter(PayloadForm::kBase64, &out_).Members(*detail);
    }
    Close('}');
  }

  void OtherGoogleType(const Message& message) {
    std::string json;
    const bool printed = google::protobuf::util::MessageToJsonString(message, &json).ok();
    FILA_INVARIANT(printed, "a message that was parsed can be printed");
    out_ += json;
  }

  const PayloadForm form_;
  std::string& out_;
  std::string scratch_;  // reflection asks for it
};
// NOLINTEND(misc-no-recursion)

}  // namespace

std::string ToJson(const google::protobuf::Message& message, PayloadForm form) {
  // Enough for base64 or the usual share of escapes, so large payloads are not copied again when the text grows.
  constexpr size_t kNameBytes = 256;
  std::string json;
  json.reserve(message.ByteSizeLong() * 3 / 2 + kNameBytes);
  AnswerWriter(form, &json).Write(message);
  return json;
}

}  // namespace fila::rest
