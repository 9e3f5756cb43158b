#include "server/frontend/http/api/translation.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/invariant.h"
#include "common/text/names.h"
#include "common/text/quoted.h"
#include "google/protobuf/descriptor.h"
#include "google/rpc/error_details.pb.h"
#include "server/frontend/http/api/json_fields.h"
#include "server/frontend/http/api/json_value.h"

namespace fila::rest {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::DescriptorPool;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::MessageFactory;
using google::protobuf::MethodDescriptor;

constexpr std::string_view kJson = "application/json";

// In a path, it stands for an id in the query. Browsers and proxies rewrite paths with ids such as ".." or "a//b".
constexpr std::string_view kIdInQuery = "-";

// The member of `object` with this key; a new one of this kind if there is none.
JsonValue& MemberOf(JsonValue* object, const std::string& key, JsonValue::Kind kind) {
  for (JsonValue& member : object->children) {
    if (member.key == key) return member;
  }
  return object->children.emplace_back(JsonValue{.kind = kind, .key = key});
}

// As forms and URL libraries write it, with "+" for a space.
std::string DecodeText(absl::string_view text) { return Decode(absl::StrReplaceAll(text, {{"+", " "}})); }

// Adds `filter.states=…` to `fields`. The value stays text: protobuf reads numbers and booleans from text, too.
absl::Status AddParameter(const Descriptor* type, const std::string& name, absl::string_view encoded,
                          JsonValue* fields) {
  using Kind = JsonValue::Kind;
  const auto refuse = [&](absl::string_view why, absl::string_view more = "") {
    return absl::InvalidArgumentError(absl::StrCat("The query has ", Quoted(name), ", which ", why, more));
  };
  for (size_t from = 0;;) {
    const size_t dot = name.find('.', from);
    const bool is_last = dot == std::string::npos;
    const FieldDescriptor* const field = FieldNamed(*type, name.substr(from, dot - from));
    if (field == nullptr) return refuse("is no field of the request; there are: ", FieldNames(*type));
    from = dot + 1;
    if (field->is_map()) {
      if (is_last) return refuse("needs a name: ", name + ".NAME=VALUE");
      // The rest is a key, which can contain dots.
      MemberOf(fields, std::string(field->name()), Kind::kObject)
          .children.push_back({.kind = Kind::kString, .key = name.substr(from), .text = DecodeText(encoded)});
      return absl::OkStatus();
    }
    if (IsValue(*field)) {
      if (!is_last) return refuse("is no field of the request: one value goes into ", field->name());
      // Only text can have spaces. Times, numbers and base64 can have plus signs.
      const bool is_text = field->type() == FieldDescriptor::TYPE_STRING;
      if (field->is_repeated()) fields = &MemberOf(fields, std::string(field->name()), Kind::kList);
      fields->children.push_back({.kind = Kind::kString,
                                  .key = std::string(field->name()),
                                  .text = is_text ? DecodeText(encoded) : Decode({encoded.data(), encoded.size()})});
      return absl::OkStatus();
    }
    if (field->is_repeated()) return refuse("only the body can have");
    type = field->message_type();
    if (is_last) return refuse("needs a dot and one of these fields: ", FieldNames(*type));
    fields = &MemberOf(fields, std::string(field->name()), Kind::kObject);
  }
}

absl::Status ReadPayloadForm(const std::string& text, std::optional<PayloadForm>* form) {
  for (const auto& [name, meant] : {std::pair("base64", PayloadForm::kBase64), std::pair("text", PayloadForm::kText),
                                    std::pair("json", PayloadForm::kJson)}) {
    if (text != name || form->value_or(meant) != meant) continue;
    *form = meant;
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("In the query, payloads must be one of base64, text, json");
}

absl::StatusOr<JsonValue> ReadQuery(const Descriptor* type, std::string_view query, PayloadForm* form) {
  if (!IsUtf8(Decode(query))) return absl::InvalidArgumentError("The query is not UTF-8");
  JsonValue fields = {.kind = JsonValue::Kind::kObject};
  std::optional<PayloadForm> asked;
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(query.data(), query.size()), '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> entry = absl::StrSplit(part, absl::MaxSplits('=', 1));
    const std::string name = DecodeText(entry.first);
    const absl::Status status = name == kPayloadFormParameter ? ReadPayloadForm(DecodeText(entry.second), &asked)
                                                              : AddParameter(type, name, entry.second, &fields);
    if (!status.ok()) return status;
  }
  if (asked.has_value() && form != nullptr) *form = *asked;
  return fields;
}

// The fields of the request that are in the body. `target`: see Route::body.
absl::StatusOr<JsonValue> ReadBody(const std::string& target, const std::string& body) {
  JsonValue request = {.kind = JsonValue::Kind::kObject};
  if (body.empty()) {
    if (target.empty() || target == "*") return request;
    return absl::InvalidArgumentError(absl::StrCat("This request needs a body with the fields of its ", target));
  }
  if (target.empty()) return absl::InvalidArgumentError("This request takes no body; put its fields into the query");
  absl::StatusOr<JsonValue> fields = ParseJson(body);
  if (!fields.ok()) return absl::InvalidArgumentError(absl::StrCat("The body ", fields.status().message()));
  if (fields->kind != JsonValue::Kind::kObject)
    return absl::InvalidArgumentError(R"(The body must be a JSON object, such as {"field":"value"})");
  if (target == "*") return fields;
  fields->key = target;
  request.children.push_back(*std::move(fields));
  return request;
}

// Joins objects with the same key. Other members are added, so that ReadFields finds those that are there twice.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the protos
void Join(JsonValue from, JsonValue* into) {
  for (JsonValue& member : from.children) {
    const auto joins = [&](const JsonValue& other) { return other.kind == member.kind && other.key == member.key; };
    const auto same = member.kind == JsonValue::Kind::kObject
                          ? std::find_if(into->children.begin(), into->children.end(), joins)
                          : into->children.end();
    if (same == into->children.end()) {
      into->children.push_back(std::move(member));
    } else {
      Join(std::move(member), &*same);
    }
  }
}

}  // namespace

const MethodDescriptor& MethodOf(const Route& route) {
  const MethodDescriptor* const method =
      DescriptorPool::generated_pool()->FindMethodByName({route.method.data(), route.method.size()});
  FILA_INVARIANT(method != nullptr, "a route's method exists");
  return *method;
}

MessagePtr NewMessage(const Descriptor* type) {
  return MessagePtr(MessageFactory::generated_factory()->GetPrototype(type)->New());
}

absl::StatusOr<MessagePtr> ReadRequest(const Match& match, std::string_view query, const std::string& body,
                                       PayloadForm* form) {
  MessagePtr request = NewMessage(MethodOf(*match.route).input_type());
  const std::string target(match.route->body);
  absl::StatusOr<JsonValue> fields = ReadBody(target, body);
  if (!fields.ok()) return fields.status();
  absl::StatusOr<JsonValue> parameters = ReadQuery(request->GetDescriptor(), query, form);
  if (!parameters.ok()) return parameters.status();
  Join(*std::move(parameters), &*fields);
  if (const absl::Status status = ReadFields(*std::move(fields), target, request.get()); !status.ok()) return status;
  for (const auto& [name, value] : match.fields) {
    if (!IsUtf8(value)) return absl::InvalidArgumentError(absl::StrCat("The path has a ", name, " that is not UTF-8"));
    const FieldDescriptor* const field = request->GetDescriptor()->FindFieldByName(name);
    const std::string given = request->GetReflection()->GetString(*request, field);
    if (!given.empty() && IsFreeText(name) && value == kIdInQuery) continue;
    if (!given.empty() && given != value)
      return absl::InvalidArgumentError(absl::StrCat("The path has another ", name, " than the rest of the request"));
    request->GetReflection()->SetString(request.get(), field, value);
  }
  return request;
}

http::Response JsonResponse(const Message& message, PayloadForm form, connections::Share share) {
  return {.content_type = std::string(kJson),
          .body = ToJson(message, form) + "\n",
          .headers = {{"Cache-Control", "no-store"}},
          .share = std::move(share)};
}

http::Response Stamped(const Stamp& stamp, http::Response response) {
  // The id can come from another node.
  if (!stamp.cluster.empty() && std::ranges::all_of(stamp.cluster, absl::ascii_isprint)) {
    response.headers.emplace_back("Fila-Cluster", stamp.cluster);
  }
  if (stamp.epoch.empty()) return response;
  response.headers.emplace_back("Fila-Epoch", stamp.epoch);
  response.headers.emplace_back("Fila-Leader-Id", stamp.epoch.substr(stamp.epoch.find('.') + 1));
  return response;
}

int HttpStatus(int code) {
  // By the numbers of gRPC, from OK (0) to UNAUTHENTICATED (16).
  constexpr int kStatuses[] = {200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401};
  return code >= 0 && code < static_cast<int>(std::size(kStatuses)) ? kStatuses[code] : 500;
}

http::Response ErrorResponse(const google::rpc::Status& error) {
  http::Response response{
      .status = HttpStatus(error.code()), .content_type = std::string(kJson), .body = ToJson(error) + "\n"};
  if (response.status == 401) response.headers.emplace_back("WWW-Authenticate", "Bearer");
  google::rpc::RetryInfo retry;
  for (const auto& detail : error.details()) {
    if (!detail.UnpackTo(&retry)) continue;
    response.headers.emplace_back("Retry-After", absl::StrCat(std::max<int64_t>(retry.retry_delay().seconds(), 1)));
  }
  return response;
}

}  // namespace fila::rest
