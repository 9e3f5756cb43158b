// Compares the conversion between JSON and messages with the plain one, on seeded input for every route.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "fila/v1/queue.pb.h"
#include "google/protobuf/any.pb.h"
#include "google/protobuf/duration.pb.h"
#include "google/protobuf/timestamp.pb.h"
#include "google/protobuf/util/message_differencer.h"
#include "google/rpc/error_details.pb.h"
#include "server/frontend/http/api/json_fields.h"
#include "server/frontend/http/api/translation.h"
#include "tests/unit/server/frontend/http/plain_conversion.h"

namespace fila::rest {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Texts = std::vector<std::string>;

Texts Words(absl::string_view text) { return absl::StrSplit(text, absl::ByAnyChar("|\n"), absl::SkipEmpty()); }

// Values as JSON. The first three of each kind are valid.
const Texts kWholes = Words(R"(0|7|"12"|-0|"-0"|"007"|"+1"|" 1"|"1 "|""|-1|"-1"|1.0|1e2|1E+2|"1e2"|"1.0"|1.5|"0x1"
4294967295|4294967296|"4294967296"|18446744073709551615|"18446744073709551615"|18446744073709551616|9007199254740993
-9223372036854775809|1e19|1e308|1e309|1e-400|0.0|-0.0|true|"true")");
const Texts kReals =
    Words(R"(0.5|3|"2.5"|1e-3|-0|"NaN"|"Infinity"|"-Infinity"|"inf"|"1e999"|9007199254740993|""|true)");
const Texts kBools = Words(R"(true|false|"true"|"false"|"TRUE"|"yes"|"t"|"1"|"0"|""|1|0)");
const Texts kStrings = Words(R"("mail"|""|"é😀 <a>"|"\"\\\/\b\f\n\r\t"|"\u0000\u001F\u007f\u00e9\u2028"|"\ud83d\ude00"
"\ud83d"|"\ude00"|"\ud83dx"|"\ud83d\u0041"|"\uffff"|"\x"|"\u12"|"eight by\"tes, and \\ then\n some more"|7)");
const Texts kBase64 = Words(R"(""|"YQ=="|"+/+/aGk="|"YWJj"|"-_-_"|"YQ"|"YWI"|"YR=="|"YWJ="|"YQ="|"YQ==="|"Y"|"YQ.."
"YW Jj"|"YWJj\n"|"    YWJj"|"YQ==YQ=="|"===="|"YQ\n="|"+_+_"|"é")");
const Texts kDurations = Words(R"("5s"|"1.5s"|"0s"|"0.000000001s"|"-1.5s"|"-0.5s"|"007s"|"1.s"|".5s"|"s"|"5"|"+5s"|" 5s"
"1.-5s"|"1.5.5s"|"4294967296s"|"315576000000s"|"315576000001s"|"0.30000000000000004s"|"1e-7s"|"5m"|""|5
{"seconds":5}|{"seconds":"x"}|{})");
const Texts kTimes = Words(R"("2026-12-24T06:00:00Z"|"2028-02-29T23:59:59.123456789Z"|"2026-12-24T06:00:00.5+01:00"
"2026-02-29T00:00:00Z"|"2026-13-01T00:00:00Z"|"2026-00-01T00:00:00Z"|"2026-12-00T00:00:00Z"|"2026-12-24T24:00:00Z"
"2026-12-31T23:59:60Z"|"2026-12-24T06:00:00.Z"|"2026-12-24T06:00:00.1234567891Z"|"2026-12-24t06:00:00z"|"2Z"|""
"0001-01-01T00:00:00Z"|"9999-12-31T23:59:59Z"|"2026-12-24T06:00:00"|"tomorrow"|{"seconds":5})");
const Texts kMasks = Words(R"("rate"|"rate,maxLeased"|""|"max_leased"|"a.bC,,d"|"é"|{"paths":["rate"]})");
const Texts kEnumNumbers = Words(R"(1|"1"|0|-0|"+1"|" 1"|"01"|1.0|99|-1|"ready"|""|true)");
const Texts kShapes = Words(R"(null|[]|{}|[null]|[[]]|{"a":1}|"text"|1|false)");
const Texts kSpaces = {"", "", "", " ", "\t\r\n "};

class Dice {
 public:
  explicit Dice(uint32_t seed) : random_(seed) {}

  size_t Below(size_t limit) { return random_() % limit; }
  bool OneIn(size_t cases) { return Below(cases) == 0; }
  template <typename Item>
  Item Of(const std::vector<Item>& items) {
    return items[Below(items.size())];
  }

 private:
  std::mt19937 random_;
};

// NOLINTBEGIN(misc-no-recursion): as deep as the protos, or as `depth`
std::string AnyJson(Dice* dice, int depth) {
  if (depth == 0 || dice->OneIn(3)) {
    const Texts& values = *dice->Of<const Texts*>({&kWholes, &kStrings, &kShapes});
    return values[dice->Below(dice->OneIn(8) ? values.size() : 6)];
  }
  const bool is_object = dice->OneIn(2);
  Texts items(dice->Below(4));
  for (std::string& item : items) {
    item = dice->Of(kSpaces);
    if (is_object) item += kStrings[dice->Below(6)] + ":";
    item += AnyJson(dice, depth - 1);
    item += dice->Of(kSpaces);
  }
  return absl::StrCat(is_object ? "{" : "[", absl::StrJoin(items, ","), is_object ? "}" : "]");
}

// Changes, adds or removes one byte.
std::string Damaged(Dice* dice, std::string text) {
  const std::string likely = std::string("{}[]\",:\\-+.eE0 /\x7f\x80\xc0\xc3\xed\xf4\xff") + '\0';
  const size_t at = dice->Below(text.size() + 1);
  const size_t removed = dice->Below(2);
  const size_t added = dice->Below(2);
  return text.replace(at, removed, added, likely[dice->Below(likely.size())]);
}

// Writes requests in which about one choice in `odd_one_in` is unusual or wrong.
class RequestWriter {
 public:
  RequestWriter(Dice* dice, size_t odd_one_in) : dice_(*dice), odd_one_in_(odd_one_in) {}

  std::string Object(const Descriptor& type) {
    Texts members;
    for (int i = 0; i < type.field_count(); ++i) {
      if (!dice_.OneIn(type.field_count() > 6 ? 4 : 2)) continue;
      members.push_back(Member(*type.field(i)));
      if (dice_.OneIn(4) && IsOdd()) members.push_back(dice_.OneIn(2) ? members.back() : Member(*type.field(i)));
    }
    if (dice_.OneIn(8) && IsOdd()) members.push_back(R"("colour_json":)" + dice_.Of(kShapes));
    return absl::StrCat("{", absl::StrJoin(members, "," + dice_.Of(kSpaces)), "}");
  }

 private:
  bool IsOdd() { return dice_.OneIn(odd_one_in_); }
  std::string From(const Texts& values) { return values[dice_.Below(IsOdd() ? values.size() : 3)]; }

  std::string Member(const FieldDescriptor& field) {
    const bool camel = dice_.OneIn(4);
    const std::string start = absl::StrCat("\"", camel ? field.camelcase_name() : field.name());
    if (field.type() == FieldDescriptor::TYPE_BYTES && !dice_.OneIn(3)) {
      if (dice_.OneIn(2)) return start + (camel ? "Json\":" : "_json\":") + AnyJson(&dice_, 3);
      return start + (camel ? "Text\":" : "_text\":") + From(IsOdd() ? kShapes : kStrings);
    }
    if (!field.is_repeated() || (dice_.OneIn(4) && IsOdd())) return start + "\":" + Value(field);
    Texts items(dice_.Below(4));
    for (size_t i = 0; i < items.size(); ++i) {
      if (field.is_map()) items[i] = (IsOdd() ? R"("a_json")" : kStrings[i]) + ":";
      items[i] += Value(field.is_map() ? *field.message_type()->map_value() : field);
    }
    return absl::StrCat(start, field.is_map() ? "\":{" : "\":[", absl::StrJoin(items, ","), field.is_map() ? "}" : "]");
  }

  std::string Value(const FieldDescriptor& field) {
    if (dice_.OneIn(6) && IsOdd()) return dice_.Of(kShapes);
    if (const auto* const type = field.enum_type()) {
      if (IsOdd()) return dice_.Of(kEnumNumbers);
      return absl::StrCat("\"", type->value(static_cast<int>(dice_.Below(type->value_count())))->name(), "\"");
    }
    if (const Descriptor* const type = field.message_type()) {
      if (type->name() == "Duration") return From(kDurations);
      if (type->name() == "Timestamp") return From(kTimes);
      return type->name() == "FieldMask" ? From(kMasks) : Object(*type);
    }
    if (field.type() == FieldDescriptor::TYPE_STRING) return From(kStrings);
    if (field.type() == FieldDescriptor::TYPE_BYTES) return From(kBase64);
    if (field.type() == FieldDescriptor::TYPE_BOOL) return From(kBools);
    return From(field.type() == FieldDescriptor::TYPE_DOUBLE ? kReals : kWholes);
  }

  Dice& dice_;
  const size_t odd_one_in_;
};

void FillAtRandom(Dice* dice, Message* message);

std::string AnyText(Dice* dice) {
  return dice->Of<std::string>(
      {"", "mail", "é😀 <a>\u2028\x7f", std::string("\0\x1f\"\\/\b\f\n\r\t", 10), std::string(300, 'x') + "\"é"});
}

std::string AnyBytes(Dice* dice) {
  if (dice->OneIn(4)) return AnyText(dice);
  const std::string json = dice->Of<std::string>({"", "", "", " ", "\xef\xbb\xbf"}) + AnyJson(dice, 3);
  return dice->OneIn(3) ? Damaged(dice, json) : json;
}

// Sets the field, or adds an item to it.
void PutAtRandom(Dice* dice, const FieldDescriptor* field, Message* message) {
  using Access = google::protobuf::Reflection;
  const Access& access = *message->GetReflection();
  const auto put = [&](auto set, auto add, auto value) {
    (access.*(field->is_repeated() ? add : set))(message, field, value);
  };
  const auto whole = dice->Of<uint64_t>({0, 1, 2, 77, UINT32_MAX, UINT64_MAX});
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return FillAtRandom(
          dice, field->is_repeated() ? access.AddMessage(message, field) : access.MutableMessage(message, field));
    case FieldDescriptor::CPPTYPE_STRING: {
      const std::string text = field->type() == FieldDescriptor::TYPE_BYTES ? AnyBytes(dice) : AnyText(dice);
      return field->is_repeated() ? access.AddString(message, field, text) : access.SetString(message, field, text);
    }
    case FieldDescriptor::CPPTYPE_BOOL:
      return put(&Access::SetBool, &Access::AddBool, whole > 1);
    case FieldDescriptor::CPPTYPE_ENUM:
      return put(&Access::SetEnumValue, &Access::AddEnumValue, static_cast<int>(whole % 100));
    case FieldDescriptor::CPPTYPE_INT32:
      return put(&Access::SetInt32, &Access::AddInt32, static_cast<int32_t>(whole));
    case FieldDescriptor::CPPTYPE_UINT32:
      return put(&Access::SetUInt32, &Access::AddUInt32, static_cast<uint32_t>(whole));
    case FieldDescriptor::CPPTYPE_UINT64:
      return put(&Access::SetUInt64, &Access::AddUInt64, whole);
    case FieldDescriptor::CPPTYPE_DOUBLE:
      return put(&Access::SetDouble, &Access::AddDouble,
                 dice->Of<double>({0, 0.1, 1.0 / 3, 1e5, 1e21, -1e-7, kInfinity, -kInfinity, std::nan("")}));
    default:
      FAIL() << "this test has no values for " << field->full_name();
  }
}

void FillAtRandom(Dice* dice, Message* message) {
  const auto nanos = dice->Of<int32_t>({0, 1, 1'000, 500'000'000, 999'999'999});
  if (auto* const time = dynamic_cast<google::protobuf::Timestamp*>(message)) {
    time->set_seconds(dice->Of<int64_t>({0, -1, 1'835'481'599, 253'402'300'799}));
    return time->set_nanos(nanos);
  }
  if (auto* const duration = dynamic_cast<google::protobuf::Duration*>(message)) {
    const int sign = dice->OneIn(4) ? -1 : 1;
    duration->set_seconds(sign * dice->Of<int64_t>({0, 90, 315'576'000'000}));
    return duration->set_nanos(sign * nanos);
  }
  if (auto* const any = dynamic_cast<google::protobuf::Any*>(message)) {
    const MessagePtr detail =
        NewMessage(dice->OneIn(2) ? google::rpc::ErrorInfo::descriptor() : google::rpc::RetryInfo::descriptor());
    FillAtRandom(dice, detail.get());
    // As from a node. Protobuf 3.21 leaves the defaults out of a detail that is empty.
    if (auto* const info = dynamic_cast<google::rpc::ErrorInfo*>(detail.get())) info->set_domain("fila");
    ASSERT_TRUE(any->PackFrom(*detail));
    return;
  }
  const Descriptor& type = *message->GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    const bool is_needed = type.map_value() == type.field(i);
    for (size_t n = is_needed ? 1 : dice->Below(type.field(i)->is_repeated() ? 3 : 2); n > 0; --n) {
      PutAtRandom(dice, type.field(i), message);
    }
  }
}
// NOLINTEND(misc-no-recursion)

absl::Status Read(const std::string& json, Message* message) {
  absl::StatusOr<JsonValue> fields = ParseJson(json);
  return fields.ok() ? ReadFields(*std::move(fields), "", message) : fields.status();
}

// Returns whether the request is valid.
bool ExpectSameRequest(const Descriptor* type, const std::string& json) {
  const MessagePtr read = NewMessage(type);
  const MessagePtr expected = NewMessage(type);
  const absl::Status status = Read(json, read.get());
  const auto shown = [&] { return absl::StrCat(type->name(), " ", absl::CHexEscape(json.substr(0, 2000))); };
  EXPECT_EQ(status, plain::Read(json, expected.get())) << shown();
  if (!status.ok()) return false;
  EXPECT_EQ(ToJson(*read).size(), ToJson(*expected).size()) << shown();
  google::protobuf::util::DefaultFieldComparator values;
  values.set_treat_nan_as_equal(true);
  google::protobuf::util::MessageDifferencer messages;
  messages.set_field_comparator(&values);
  EXPECT_TRUE(messages.Compare(*read, *expected)) << shown();
  return true;
}

// Members can have another order, and strings other escapes.
void ExpectSameAnswer(const Message& answer) {
  for (const PayloadForm form : {PayloadForm::kBase64, PayloadForm::kText, PayloadForm::kJson}) {
    const std::string json = ToJson(answer, form);
    ASSERT_TRUE(nlohmann::json::accept(json)) << json;
    EXPECT_EQ(nlohmann::json::parse(json), nlohmann::json::parse(plain::Print(answer, form)));
  }
}

// As the value of payload_json, and as a payload in an answer.
void ExpectSamePayload(const std::string& json) {
  ExpectSameRequest(v1::NewTask::descriptor(), R"({"payload_json":)" + json + "}");
  v1::LeaseRef holder;
  holder.set_result(json);
  const auto member = [](const std::string& answer) { return answer.substr(answer.find("\"result"), 13); };
  const std::string printed = ToJson(holder, PayloadForm::kJson);
  EXPECT_EQ(member(printed), member(plain::Print(holder, PayloadForm::kJson))) << absl::CHexEscape(json.substr(0, 200));
  if (member(printed) == "\"result_json\"") {
    EXPECT_NE(printed.find("\"result_json\":" + json + ","), std::string::npos) << "it comes byte for byte";
  }
}

TEST(HttpConversion, ReadsEveryRequestAsThePlainWayDoes) {
  constexpr int kRounds = 300;
  Dice dice(1);
  for (const Route& route : Routes()) {
    const Descriptor* const type = MethodOf(route).input_type();
    int valid = 0;
    for (int round = 0; round < kRounds && !HasFailure(); ++round) {
      const std::string json = RequestWriter(&dice, dice.Of<size_t>({2, 8, 100})).Object(*type);
      valid += ExpectSameRequest(type, dice.OneIn(5) ? Damaged(&dice, json) : json) ? 1 : 0;
    }
    ASSERT_GT(valid, kRounds / 10) << type->name();
    ASSERT_LT(valid, kRounds) << type->name();
  }
}

TEST(HttpConversion, ReadsEveryFormOfAValueAsThePlainWayDoes) {
  const auto each = [](const char* type, const std::string& before, const Texts& values, const char* after = "}") {
    const Descriptor* const found = google::protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(type);
    ASSERT_NE(found, nullptr) << type;
    EXPECT_TRUE(ExpectSameRequest(found, before + values.front() + after)) << before;
    for (const std::string& value : values) ExpectSameRequest(found, before + value + after);
  };
  each("fila.v1.NewTask", R"({"priority":)", kWholes);
  each("fila.v1.LeaseRef", R"({"lease_token":)", kWholes);
  each("fila.v1.QueueSettings", R"({"rate":{"per_second":)", kReals, "}}");
  each("fila.v1.NackRequest", R"({"reject":)", kBools);
  each("fila.v1.NewTask", R"({"payload_text":)", kStrings);
  each("fila.v1.NewTask", R"({"payload":)", kBase64);
  each("fila.v1.NewTask", R"({"payload_text":"","payload":)", kBase64);
  each("fila.v1.EnqueueRequest", R"({"task":{"payload":"bWFpbA=="},"task":{"payload_text":)", kStrings, "}}");
  each("fila.v1.NewTask", R"({"delay":)", kDurations);
  each("fila.v1.NewTask", R"({"deliver_at":)", kTimes);
  each("fila.v1.TaskFilter", R"({"states":[1,)", kEnumNumbers, "]}");
}

TEST(HttpConversion, WritesEveryAnswerAsThePlainWayDoes) {
  Dice dice(2);
  std::vector<const Descriptor*> types = {google::rpc::Status::descriptor()};
  for (const Route& route : Routes()) types.push_back(MethodOf(route).output_type());
  for (const Descriptor* const type : types) {
    for (int round = 0; round < 25 && !HasFailure(); ++round) {
      const MessagePtr filled = NewMessage(type);
      if (round > 0) FillAtRandom(&dice, filled.get());
      const MessagePtr answer = NewMessage(type);  // a map in it has each key only once
      ASSERT_TRUE(answer->ParseFromString(filled->SerializeAsString()));
      ExpectSameAnswer(*answer);
    }
  }
}

TEST(HttpConversion, AgreesWithThePlainWayOnWhatIsJson) {
  Dice dice(3);
  for (int round = 0; round < 3000 && !HasFailure(); ++round) ExpectSamePayload(AnyBytes(&dice));
  // The parser has other code for a value that has much text after it.
  for (const std::string& after : {std::string(), std::string(64, ' ')}) {
    for (const std::string& number :
         Words("-|-0|01|-01|1.|.1|1.e1|1e|1e+|+1|-1.5e-3|0e999|1.7976931348623157e308|1.7976931348623159e308|0.1e309|"
               "123456789012345678901234567890.123456789012345678901234567890|-1234567890123456|12345678901234567.|"
               "1234567890123456e|NaN|Infinity|tru|nul|[1,]|{\"a\":1,}|/**/1")) {
      ExpectSamePayload(number + after);
    }
    for (const size_t digits : {308, 309}) ExpectSamePayload("2" + std::string(digits - 1, '0') + after);
    for (const std::string& text : kStrings) ExpectSamePayload(text + after);
    for (int first = 0; first < 256; ++first) {
      for (const char* rest : {"", "\x80", "\xbf", "\x9f\x80", "\xa0\x80", "\x8f\x80\x80", "\x90\x80\x80"}) {
        ExpectSamePayload(absl::StrCat("\"", after, std::string(1, static_cast<char>(first)), rest, after, "\""));
      }
    }
  }
}

TEST(HttpConversion, HasTheLimitsOfThePlainWay) {
  const auto nested = [](size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); };
  for (const size_t depth : {15, 16, 99, 100, 101, 102, 100'000}) {
    ExpectSamePayload(nested(depth));
    ExpectSameRequest(v1::NewTask::descriptor(), R"({"payload_json":[],"group":)" + nested(depth) + "}");
  }
  for (const size_t items : {kJsonValuesMax - 2, kJsonValuesMax - 1, kJsonValuesMax}) {
    ExpectSamePayload("[" + absl::StrJoin(Texts(items, "0"), ",") + "]");
  }
  std::string escapes;  // longer than the pieces in which the parser and the writer work
  for (int i = 0; i < 3000; ++i) absl::StrAppend(&escapes, std::string(i % 11, 'x'), R"(\n\ud83d\ude00é\u0001)");
  ExpectSamePayload(absl::StrCat("{\"", escapes, "\":\"", escapes, "\"}"));
  EXPECT_TRUE(ExpectSameRequest(v1::NewTask::descriptor(), "\xef\xbb\xbf{\"payload_text\":\"" + escapes + "\"}"));
  ExpectSameRequest(v1::NewTask::descriptor(), "\xef\xbb\xbf{\"a\" 1}");
}

TEST(HttpConversion, TextThatIsNotUtf8StillMakesJson) {
  google::rpc::Status error;
  error.set_message("é \xff");
  EXPECT_EQ(nlohmann::json::parse(ToJson(error))["message"], "é ?");
}

TEST(HttpConversion, ThePartsOfASettleAreLikeSingleCalls) {
  const auto request = ReadRequest(FindRoute("POST", "/v1/queues/mail/tasks:settle"), "", R"({"parts":[
      {"ack":{"leases":[{"result_text":"sent"}]}}, {"complete":{"follow_ups":[{"task":{"payload_json":[1, 2]}}]}}]})");
  ASSERT_TRUE(request.ok()) << request.status();
  const auto& settle = dynamic_cast<const v1::SettleRequest&>(**request);
  EXPECT_EQ(settle.queue(), "mail");
  EXPECT_EQ(settle.parts(0).ack().leases(0).result(), "sent");
  EXPECT_EQ(settle.parts(1).complete().follow_ups(0).task().payload(), "[1,2]");
  v1::SettleResponse response;
  response.add_results()->mutable_error()->set_code(3);
  EXPECT_EQ(ToJson(response), R"({"results":[{"error":{"code":3,"message":"","details":[]}}]})");
}

}  // namespace
}  // namespace fila::rest
