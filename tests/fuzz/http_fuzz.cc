// HTTP routes and the translation of JSON. An input is "VERB PATH?QUERY", a line break, and the body.
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/invariant.h"
#include "common/text/names.h"
#include "google/protobuf/util/json_util.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/frontend/http/api/translation.h"
#include "tests/fuzz/target.h"

namespace fila::fuzz {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::util::MessageDifferencer;

// Removes the text up to `end` from `rest`, and returns it.
std::string_view Until(char end, std::string_view* rest) {
  const std::string_view part = rest->substr(0, rest->find(end));
  rest->remove_prefix(std::min(part.size() + 1, rest->size()));
  return part;
}

void CheckMatch(std::string_view verb, const rest::Match& match) {
  FILA_INVARIANT(match.route->verb == verb, "the route has this verb");
  std::string path(match.route->path);
  for (const auto& [name, value] : match.fields) {
    std::string encoded;
    for (const char& byte : value) absl::StrAppend(&encoded, "%", absl::BytesToHexString({&byte, 1}));
    path = absl::StrReplaceAll(path, {{"{" + name + "}", encoded}});
  }
  const rest::Match again = rest::FindRoute(verb, path);
  FILA_INVARIANT(again.route == match.route && again.fields == match.fields, "percent-encoding changes no name");
}

void CheckRefusal(const absl::Status& status) {
  const std::string message(status.message());
  FILA_INVARIANT(absl::IsInvalidArgument(status) && !message.empty(), "a bad request gets a reason");
  FILA_INVARIANT(IsUtf8(message), "the reason is text that JSON can carry");
  google::rpc::Status error;
  error.set_code(status.raw_code());
  error.set_message(message);
  const http::Response response = rest::ErrorResponse(error);
  google::rpc::Status read;
  FILA_INVARIANT(google::protobuf::util::JsonStringToMessage(response.body, &read).ok(), "an error is JSON");
  FILA_INVARIANT(response.status == 400 && read.message() == message, "the client gets the reason");
}

void CheckRequest(const rest::Match& match, const Message& request) {
  const Descriptor* const type = request.GetDescriptor();
  for (const auto& [name, value] : match.fields) {
    if (name == "task_id" && value == "-") continue;  // the query can have the id
    FILA_INVARIANT(request.GetReflection()->GetString(request, type->FindFieldByName(name)) == value,
                   "the path decides what a request is about");
  }
  const rest::MessagePtr copy = rest::NewMessage(type);
  FILA_INVARIANT(copy->ParseFromString(request.SerializeAsString()), "the service can read the request");
  // Responses repeat parts of requests.
  const std::string json = rest::ToJson(request);
  FILA_INVARIANT(google::protobuf::util::JsonStringToMessage(json, copy.get()).ok(), "we print JSON: " + json);
  FILA_INVARIANT(MessageDifferencer::Equivalent(request, *copy) || rest::ToJson(*copy) == json,  // NaN is unequal
                 "JSON keeps every value: " + json);
}

void Check(std::string_view input) {
  std::string_view query = Until('\n', &input);
  const std::string_view verb = Until(' ', &query);
  const rest::Match match = rest::FindRoute(verb, Until('?', &query));
  FILA_INVARIANT(std::count(match.verbs.begin(), match.verbs.end(), verb) == (match.route != nullptr ? 1 : 0),
                 "a request has one route at most, and Allow has its verb");
  if (match.route == nullptr) return;
  CheckMatch(verb, match);
  const absl::StatusOr<rest::MessagePtr> request = rest::ReadRequest(match, query, std::string(input));
  if (!request.ok()) return CheckRefusal(request.status());
  FILA_INVARIANT(IsUtf8(rest::Decode(query)), "a query that is not text is refused, not changed");
  CheckRequest(match, **request);
}

std::string SampleOf(const FieldDescriptor& field);

// An object with a value for every field of `type`, except those in the path.
std::string SampleOf(const Descriptor& type, std::string_view path = "") {
  if (type.full_name() == "google.protobuf.Duration") return R"("1.5s")";
  if (type.full_name() == "google.protobuf.Timestamp") return R"("2030-01-02T03:04:05Z")";
  if (type.full_name() == "google.protobuf.FieldMask") return R"("maxAttempts")";
  std::string fields;
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    const bool second_choice = field.containing_oneof() != nullptr && field.index_in_oneof() > 0;
    if (second_choice || path.find(absl::StrCat("{", field.name(), "}")) != std::string_view::npos) continue;
    absl::StrAppend(&fields, fields.empty() ? "" : ",", "\"", field.name(), "\":", SampleOf(field));
  }
  return "{" + fields + "}";
}

std::string SampleOf(const FieldDescriptor& field) {
  if (field.is_map()) return R"({"key":)" + SampleOf(*field.message_type()->map_value()) + "}";
  std::string value = "1";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) value = R"("text")";
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_BOOL) value = "true";
  if (field.enum_type() != nullptr) value = absl::StrCat("\"", field.enum_type()->value(1)->name(), "\"");
  if (field.message_type() != nullptr) value = SampleOf(*field.message_type());
  return field.is_repeated() ? "[" + value + "]" : value;
}

std::string SeedOf(const rest::Route& route) {
  const Descriptor& type = *rest::MethodOf(route).input_type();
  const std::string path =
      absl::StrReplaceAll(std::string(route.path), {{"{queue}", "mail"}, {"{name}", "night"}, {"{task_id}", "a%2Fb"}});
  const std::string line = absl::StrCat(std::string(route.verb), " ", path, "?\n");
  if (route.body == "*") return line + SampleOf(type, route.path);
  return route.body.empty() ? line : line + SampleOf(*type.FindFieldByName(std::string(route.body)));
}

}  // namespace

Target HttpTarget() {
  Target target{.name = "Http",
                .check = Check,
                .seeds = {"GET /v1/queues/mail/tasks?page_size=5&filter.headers.a.b=%C3%A4&filter.group=a\n"}};
  std::set<std::string> words = {"null",      "[]",    "{}",       "%00", "%ff",
                                 R"(\u0000)", "1e400", R"("NaN")", "-",   "315576000000"};
  for (const rest::Route& route : rest::Routes()) {
    target.seeds.push_back(SeedOf(route));
    const Descriptor& type = *rest::MethodOf(route).input_type();
    for (int i = 0; i < type.field_count(); ++i) words.insert(absl::StrCat("&", type.field(i)->name(), "="));
  }
  target.words.assign(words.begin(), words.end());
  return target;
}

}  // namespace fila::fuzz
