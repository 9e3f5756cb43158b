#include "server/frontend/http/api/openapi.h"

#include <nlohmann/json.hpp>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/invariant.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "server/frontend/http/api/always_answered.h"
#include "server/frontend/http/api/json_answer.h"
#include "server/frontend/http/api/routes.h"

// The public protos with their comments, as protoc describes them. The linker adds the file.
extern "C" const char _binary_public_api_pb_start[];
extern "C" const char _binary_public_api_pb_end[];

namespace fila::rest {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::DescriptorPool;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::MethodDescriptor;
using Json = nlohmann::ordered_json;

constexpr char kDescription[] =
    "Fila's gRPC API as JSON. Durations are text such as \"1.5s\", and bytes are in base64 unless the name "
    "of their field ends in _text or _json. The token of a caller goes into the header Authorization. Answers name the "
    "cluster and its leader in the headers Fila-Cluster and Fila-Leader-Id. A request with another cluster's id in "
    "Fila-Cluster is refused.";

void ReadProtos(DescriptorPool* pool) {
  google::protobuf::FileDescriptorSet files;
  const bool parsed = files.ParseFromArray(_binary_public_api_pb_start,
                                           static_cast<int>(_binary_public_api_pb_end - _binary_public_api_pb_start));
  FILA_INVARIANT(parsed, "the embedded protos can be read");
  for (const auto& file : files.file()) pool->BuildFile(file);
}

// The comment above an element, with paragraphs as in the source.
template <typename Element>
std::string Comment(const Element& element) {
  google::protobuf::SourceLocation location;
  if (!element.GetSourceLocation(&location)) return "";
  std::vector<std::string> paragraphs(1);
  for (absl::string_view line : absl::StrSplit(location.leading_comments, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (line.empty()) {
      paragraphs.emplace_back();
    } else {
      absl::StrAppend(&paragraphs.back(), paragraphs.back().empty() ? "" : " ", line);
    }
  }
  return std::string(absl::StripAsciiWhitespace(absl::StrJoin(paragraphs, "\n\n")));
}

std::string FirstSentence(const std::string& text) { return text.substr(0, text.find(". ")); }

// Collects the schemas that others refer to.
class Schemas {
 public:
  Json Reference(const Descriptor& type) {
    if (named_.emplace(type.full_name()).second) {
      // The name is taken first, because types can contain themselves.
      Json schema = {{"type", "object"}, {"description", Comment(type)}};
      for (int i = 0; i < type.field_count(); ++i) AddProperties(*type.field(i), &schema["properties"]);
      if (const std::vector<std::string> always = AlwaysAnswered(type); !always.empty()) schema["required"] = always;
      all_[type.name()] = std::move(schema);
    }
    return {{"$ref", absl::StrCat("#/components/schemas/", type.name())}};
  }

  Json Field(const FieldDescriptor& field) {
    Json schema;
    if (field.is_map()) {
      schema = {{"type", "object"}, {"additionalProperties", Value(*field.message_type()->map_value())}};
    } else if (field.is_repeated()) {
      schema = {{"type", "array"}, {"items", Value(field)}};
    } else {
      schema = Value(field);
    }
    // Next to a reference, nothing else is allowed.
    if (!schema.contains("$ref")) schema["description"] = Comment(field);
    return schema;
  }

  Json TakeAll() { return std::move(all_); }

 private:
  void AddProperties(const FieldDescriptor& field, Json* properties) {
    const std::string name(field.name());
    (*properties)[name] = Field(field);
    if (field.type() != FieldDescriptor::TYPE_BYTES) return;
    (*properties)[name + "_text"] = {{"type", "string"},
                                     {"description", absl::StrCat("Instead of ", name, ": as text.")}};
    (*properties)[name + "_json"] = {{"description", absl::StrCat("Instead of ", name, ": as any JSON value.")}};
  }

  Json Reference(const EnumDescriptor& type) {
    if (named_.emplace(type.full_name()).second) {
      Json values = Json::array();
      std::string description = Comment(type);
      for (int i = 0; i < type.value_count(); ++i) {
        values.push_back(type.value(i)->name());
        absl::StrAppend(&description, "\n\n", type.value(i)->name(), ": ", Comment(*type.value(i)));
      }
      all_[type.name()] = {{"type", "string"}, {"description", description}, {"enum", values}};
    }
    return {{"$ref", absl::StrCat("#/components/schemas/", type.name())}};
  }

  Json Value(const FieldDescriptor& field) {
    switch (field.cpp_type()) {
      case FieldDescriptor::CPPTYPE_BOOL:
        return {{"type", "boolean"}};
      case FieldDescriptor::CPPTYPE_INT32:
        return {{"type", "integer"}, {"format", "int32"}};
      case FieldDescriptor::CPPTYPE_UINT32:
        return {{"type", "integer"}, {"format", "int64"}, {"minimum", 0}};
      // As text, because JavaScript can't read all of them as numbers.
      case FieldDescriptor::CPPTYPE_INT64:
      case FieldDescriptor::CPPTYPE_UINT64:
        return {{"type", "string"}, {"pattern", "^-?[0-9]+$"}};
      case FieldDescriptor::CPPTYPE_FLOAT:
      case FieldDescriptor::CPPTYPE_DOUBLE:
        return {{"type", "number"}, {"format", "double"}};
      case FieldDescriptor::CPPTYPE_ENUM:
        return Reference(*field.enum_type());
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Message(*field.message_type());
      case FieldDescriptor::CPPTYPE_STRING:
        break;
    }
    if (field.type() == FieldDescriptor::TYPE_BYTES) return {{"type", "string"}, {"format", "byte"}};
    return {{"type", "string"}};
  }

  // JSON has its own forms for Google's types.
  Json Message(const Descriptor& type) {
    const std::string name(type.full_name());
    if (name == "google.protobuf.Duration") return {{"type", "string"}, {"example", "1.5s"}};
    if (name == "google.protobuf.Timestamp") return {{"type", "string"}, {"format", "date-time"}};
    if (name == "google.protobuf.FieldMask") return {{"type", "string"}, {"example", "rate,maxLeased"}};
    if (name == "google.protobuf.Any") {
      return {{"type", "object"}, {"properties", {{"@type", {{"type", "string"}}}}}, {"additionalProperties", true}};
    }
    return Reference(type);
  }

  std::set<std::string> named_;
  Json all_ = Json::object();
};

// Adds the fields that go into the query: `filter.states` and so on.
void AddQuery(const Descriptor& type, const std::string& prefix, const std::set<std::string>& elsewhere,
              Schemas* schemas, Json* parameters) {
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    const std::string name = absl::StrCat(prefix, field.name());
    if (elsewhere.contains(name)) continue;
    const bool nested = field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE && !field.is_repeated() &&
                        !absl::StartsWith(field.message_type()->full_name(), "google.protobuf.");
    if (nested) {
      AddQuery(*field.message_type(), name + ".", elsewhere, schemas, parameters);
    } else if (field.is_map()) {
      // OpenAPI has no style for names with dots, but it can spread an object over parameters.
      const std::string how =
          absl::StrCat(" Each is a parameter ", name, ".NAME=VALUE, so begin each key with \"", name, ".\".");
      parameters->push_back({{"name", name},
                             {"in", "query"},
                             {"description", Comment(field) + how},
                             {"style", "form"},
                             {"explode", true},
                             {"example", {{name + ".customer", "17"}}},
                             {"schema", schemas->Field(field)}});
    } else {
      parameters->push_back(
          {{"name", name}, {"in", "query"}, {"description", Comment(field)}, {"schema", schemas->Field(field)}});
    }
  }
}

// Whether the type has a payload or a result somewhere.
bool HasBytes(const Descriptor& type) {
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    const Descriptor* const inner = field.message_type();
    if (field.type() == FieldDescriptor::TYPE_BYTES) return true;
    if (inner != nullptr && absl::StartsWith(inner->full_name(), "fila.") && HasBytes(*inner)) return true;
  }
  return false;
}

Json PayloadFormParameter() {
  return {{"name", kPayloadFormParameter},
          {"in", "query"},
          {"description",
           "The form of payloads and results in the answer. Those that are not valid JSON come as text, and those "
           "that are not UTF-8 come in base64."},
          {"schema", {{"type", "string"}, {"enum", {"base64", "text", "json"}}, {"default", "base64"}}}};
}

// Whether a call fails without a body. Those that work with all fields at their defaults are few.
bool NeedsBody(const MethodDescriptor& method) {
  for (const char* name :
       {"Dequeue", "PauseQueue", "ResumeQueue", "PurgeQueue", "PauseSchedule", "ResumeSchedule", "RunSchedule",
        "CloseSet", "CancelSetMembers", "RedriveSetMembers", "TransferLeadership", "VerifyReplicas", "CatchUpClock"}) {
    if (method.name() == name) return false;
  }
  return true;
}

Json Content(const char* type, Json schema) { return {{type, {{"schema", std::move(schema)}}}}; }

Json Operation(const Route& route, const MethodDescriptor& method, Schemas* schemas) {
  const Descriptor& request = *method.input_type();
  const std::string comment = Comment(method);
  // With the service in the id, no generator gives a call and a message the same name.
  Json operation = {{"operationId", absl::StrCat(method.service()->name(), "_", method.name())},
                    {"tags", {method.service()->name()}},
                    {"summary", FirstSentence(comment)},
                    {"description", comment},
                    {"parameters", Json::array()}};
  std::set<std::string> elsewhere;
  for (size_t from = 0; (from = route.path.find('{', from)) != std::string_view::npos; ++from) {
    const std::string name(route.path.substr(from + 1, route.path.find('}', from) - from - 1));
    elsewhere.insert(name);
    const FieldDescriptor& field = *request.FindFieldByName(name);
    operation["parameters"].push_back({{"name", name},
                                       {"in", "path"},
                                       {"required", true},
                                       {"description", Comment(field)},
                                       {"schema", {{"type", "string"}}}});
  }
  const std::string body(route.body);
  if (!body.empty()) {
    const Descriptor& in = body == "*" ? request : *request.FindFieldByName(body)->message_type();
    elsewhere.insert(body);
    operation["requestBody"] = {{"required", NeedsBody(method)},
                                {"content", Content("application/json", schemas->Reference(in))}};
  }
  if (body != "*") AddQuery(request, "", elsewhere, schemas, &operation["parameters"]);
  if (HasBytes(*method.output_type())) operation["parameters"].push_back(PayloadFormParameter());
  operation["responses"] = {{"200",
                             {{"description", "Done."},
                              {"content", Content(method.server_streaming() ? "text/event-stream" : "application/json",
                                                  schemas->Reference(*method.output_type()))}}},
                            {"default", {{"$ref", "#/components/responses/Error"}}}};
  return operation;
}

std::string Describe() {
  DescriptorPool protos;
  ReadProtos(&protos);
  Schemas schemas;
  Json paths = Json::object();
  for (const Route& route : Routes()) {
    const MethodDescriptor* const method = protos.FindMethodByName(std::string(route.method));
    FILA_INVARIANT(method != nullptr, "a route's method exists");
    const std::string verb = absl::AsciiStrToLower(std::string(route.verb));
    paths[std::string(route.path)][verb] = Operation(route, *method, &schemas);
  }
  const Json error = schemas.Reference(*protos.FindMessageTypeByName("google.rpc.Status"));
  const Json document = {
      {"openapi", "3.0.3"},
      {"info", {{"title", "Fila"}, {"version", "1"}, {"description", kDescription}}},
      {"paths", paths},
      {"security", {Json::object(), {{"token", Json::array()}}}},
      {"components",
       {{"schemas", schemas.TakeAll()},
        {"responses",
         {{"Error", {{"description", "Why the call failed."}, {"content", Content("application/json", error)}}}}},
        {"securitySchemes", {{"token", {{"type", "http"}, {"scheme", "bearer"}}}}}}}};
  return document.dump(1) + "\n";
}

}  // namespace

const std::string& OpenApi() {
  static const std::string* const kDocument = new std::string(Describe());
  return *kDocument;
}

}  // namespace fila::rest
