#include "client/cli/queues/setting_key.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "common/text/values.h"

namespace fila::cli {
namespace {

using google::protobuf::Message;
using KeyType = SettingKey::Type;

const ProtoField* FieldNamed(const Message& message, std::string_view name) {
  return message.GetDescriptor()->FindFieldByName(std::string(name));
}

std::pair<Message*, const ProtoField*> MutablePlaceOf(const SettingKey& key, Message* message) {
  if (key.setting() != key.field)
    message = message->GetReflection()->MutableMessage(message, FieldNamed(*message, key.setting()));
  return {message, FieldNamed(*message, key.field.substr(key.field.find('.') + 1))};
}

std::string SetWord(const std::string& text, Message* message, const ProtoField* field) {
  std::vector<std::string> words;
  for (int i = 1; i < field->enum_type()->value_count(); ++i) {
    words.push_back(WordOf(*field->enum_type()->value(i)));
    if (words.back() == text) message->GetReflection()->SetEnum(message, field, field->enum_type()->value(i));
  }
  return ChoiceProblem(text, words);
}

}  // namespace

std::pair<const Message*, const ProtoField*> PlaceOf(const SettingKey& key, const Message* message) {
  if (key.setting() != key.field)
    message = &message->GetReflection()->GetMessage(*message, FieldNamed(*message, key.setting()));
  return {message, FieldNamed(*message, key.field.substr(key.field.find('.') + 1))};
}

bool HasSetting(const SettingKey& key, const Message& message) {
  return message.GetReflection()->HasField(message, FieldNamed(message, key.setting()));
}

std::string SetKey(const SettingKey& key, const std::string& text, Message* message, const KeyRange& range) {
  const auto [place, field] = MutablePlaceOf(key, message);
  const google::protobuf::Reflection& fields = *place->GetReflection();
  const bool narrow = field->cpp_type() == ProtoField::CPPTYPE_UINT32;
  std::string problem;
  switch (key.type) {
    case KeyType::kDuration: {
      absl::Duration duration;
      problem = Store(text, DurationIn(text, range.shortest, range.longest), duration);
      SetDurationField(place, field, duration);
      break;
    }
    case KeyType::kCount:
    case KeyType::kBurst:
    case KeyType::kSize: {
      uint64_t number = 0;
      const uint64_t most = std::min(range.most, narrow ? UINT32_MAX : kAny);
      problem =
          Store(text, key.type == KeyType::kSize ? SizeUpTo(text, most) : NumberIn(text, range.least, most), number);
      SetNumberField(place, field, number);
      break;
    }
    case KeyType::kRate: {
      double rate = 0;
      problem = Store(text, RateIn(text, 0, kRateMax), rate);
      fields.SetDouble(place, field, rate);
      break;
    }
    case KeyType::kSwitch: {
      bool on = false;
      problem = Store(text, ParseSwitch(text), on);
      fields.SetBool(place, field, on);
      break;
    }
    case KeyType::kWord:
      return SetWord(text, place, field);
    case KeyType::kBase64: {
      std::string bytes;
      if (!absl::Base64Unescape(text, &bytes)) problem = "is not base64";
      fields.SetString(place, field, bytes);
      break;
    }
    default:
      fields.SetString(place, field, text);
  }
  return problem;
}

void CopyKey(const SettingKey& key, const Message& from, Message* to) {
  const auto [source, field] = PlaceOf(key, &from);
  const std::unique_ptr<Message> copy(source->New());
  copy->CopyFrom(*source);
  Message* const target = MutablePlaceOf(key, to).first;
  target->GetReflection()->SwapFields(target, copy.get(), {field});
}

std::string WordOf(const google::protobuf::EnumValueDescriptor& value) {
  const std::string name = absl::AsciiStrToLower(value.name());
  return name.substr(name.rfind('_') + 1);
}

}  // namespace fila::cli
