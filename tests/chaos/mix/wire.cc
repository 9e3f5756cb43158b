#include "tests/chaos/mix/wire.h"

#include <grpcpp/channel.h>
#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "google/protobuf/struct.pb.h"
#include "google/protobuf/util/json_util.h"
#include "server/frontend/http/api/routes.h"
#include "tests/chaos/mix/http_client.h"

namespace fila::chaos {
namespace {

namespace protobuf = google::protobuf;

const rest::Route* RouteOf(const MethodDescriptor& method) {
  for (const rest::Route& route : rest::Routes()) {
    if (route.method == method.full_name()) return &route;
  }
  return nullptr;
}

std::string ToJson(const Message& message) {
  protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  if (!protobuf::util::MessageToJsonString(message, &json, options).ok())
    throw WrongAnswer("a request has no JSON form");
  return json;
}

void FromJson(const std::string& json, Message* message) {
  if (protobuf::util::JsonStringToMessage(json, message).ok()) return;
  throw WrongAnswer(absl::StrCat("this is no ", message->GetTypeName(), " in JSON: ", json.substr(0, 300)));
}

std::string PercentEncoded(const std::string& text) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    encoded += absl::ascii_isalnum(byte) ? std::string(1, c) : absl::StrFormat("%%%02X", byte);
  }
  return encoded;
}

// Flattens a request into a query such as "filter.group=a&page_size=5&".
std::string QueryOf(const Message& request) {
  std::vector<std::pair<std::string, protobuf::Value>> open(1);
  FromJson(ToJson(request), &open.back().second);
  std::string query;
  for (size_t i = 0; i < open.size(); ++i) {
    const auto [name, value] = open[i];
    for (const auto& field : value.struct_value().fields()) {
      open.emplace_back(absl::StrCat(name, name.empty() ? "" : ".", field.first), field.second);
    }
    for (const protobuf::Value& element : value.list_value().values()) open.emplace_back(name, element);
    if (value.has_struct_value() || value.has_list_value()) continue;
    const std::string text = value.has_string_value() ? value.string_value() : ToJson(value);
    absl::StrAppend(&query, PercentEncoded(name), "=", PercentEncoded(text), "&");
  }
  return query;
}

// Each field goes to one place: the path, the body, or else the query.
HttpRequest ToHttp(const Endpoint& node, const rest::Route& route, const Message& request) {
  HttpRequest http{
      .host = node.host, .port = node.http_port, .verb = std::string(route.verb), .target = std::string(route.path)};
  const std::unique_ptr<Message> left = NewMessage(request.GetDescriptor());
  left->CopyFrom(request);
  const protobuf::Reflection& reflection = *request.GetReflection();
  for (int i = 0; i < request.GetDescriptor()->field_count(); ++i) {
    const protobuf::FieldDescriptor* field = request.GetDescriptor()->field(i);
    const std::string slot = absl::StrCat("{", field->name(), "}");
    if (field->name() == route.body) {
      http.body = ToJson(reflection.GetMessage(request, field));
    } else if (absl::StrContains(http.target, slot)) {
      const std::string value = reflection.GetString(request, field);
      absl::StrReplaceAll({{slot, value.empty() ? "default" : PercentEncoded(value)}}, &http.target);
    } else {
      continue;
    }
    reflection.ClearField(left.get(), field);
  }
  if (route.body == "*") {
    http.body = ToJson(*left);
  } else {
    absl::StrAppend(&http.target, "?", QueryOf(*left));
  }
  return http;
}

Reply FromHttp(const MethodDescriptor& method, const HttpResponse& http) {
  Reply reply;
  const auto add = [&](absl::string_view json) {
    std::unique_ptr<Message> response = NewMessage(method.output_type());
    FromJson(std::string(json), response.get());
    reply.responses.push_back(std::move(response));
  };
  if (http.status == 0 || (http.status == kHttpUnavailable && !absl::StartsWith(http.body, "{"))) {
    reply.status.set_code(grpc::StatusCode::UNAVAILABLE);
    reply.status.set_message("no HTTP response from the API");
  } else if (http.status != kHttpOk) {
    FromJson(http.body, &reply.status);
  } else if (!method.server_streaming()) {
    add(http.body);
  } else {
    for (absl::string_view event : absl::StrSplit(http.body, "\n\n", absl::SkipEmpty())) {
      if (absl::ConsumePrefix(&event, "data: ")) add(event);
      if (absl::ConsumePrefix(&event, "event: error\ndata: ")) FromJson(std::string(event), &reply.status);
    }
  }
  return reply;
}

}  // namespace

struct GrpcCall::State {
  // Waits for the one operation that is under way.
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    return queue.Next(&tag, &ok) && ok;
  }

  const MethodDescriptor* method = nullptr;
  grpc::CompletionQueue queue;
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream;
  bool writable = false;
  bool readable = true;
  bool finished = false;
};

GrpcCall::GrpcCall(const Endpoint& node, const MethodDescriptor& method, absl::Duration deadline)
    : state_(std::make_unique<State>()) {
  state_->method = &method;
  state_->context.set_wait_for_ready(true);
  state_->context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(deadline));
  const std::string path = absl::StrCat("/", method.service()->full_name(), "/", method.name());
  state_->stream = grpc::GenericStub(node.channel).PrepareCall(&state_->context, path, &state_->queue);
  state_->stream->StartCall(this);
  state_->writable = state_->Await();
}

GrpcCall::~GrpcCall() {
  if (!state_->finished) {
    state_->context.TryCancel();
    grpc::Status cancelled;
    state_->stream->Finish(&cancelled, this);
    state_->Await();
  }
  state_->queue.Shutdown();
  state_->Await();
}

void GrpcCall::Write(const Message& request) {
  if (!state_->writable) return;
  const grpc::Slice bytes(request.SerializeAsString());
  state_->stream->Write(grpc::ByteBuffer(&bytes, 1), this);
  state_->writable = state_->Await();
}

bool GrpcCall::Read(Reply* reply) {
  if (!state_->readable) return false;
  grpc::ByteBuffer buffer;
  state_->stream->Read(&buffer, this);
  state_->readable = state_->Await();
  if (!state_->readable) return false;
  grpc::Slice bytes;
  std::unique_ptr<Message> response = NewMessage(state_->method->output_type());
  const bool parsed =
      buffer.DumpToSingleSlice(&bytes).ok() && response->ParseFromArray(bytes.begin(), static_cast<int>(bytes.size()));
  reply->Expect(parsed, "a response that can be parsed");
  reply->responses.push_back(std::move(response));
  return true;
}

void GrpcCall::Finish(Reply* reply) {
  if (state_->writable) {
    state_->stream->WritesDone(this);
    state_->Await();
  }
  while (Read(reply)) {
  }
  grpc::Status status;
  state_->stream->Finish(&status, this);
  state_->Await();
  state_->finished = true;
  if (!status.error_details().empty() && reply->status.ParseFromString(status.error_details())) return;
  reply->status.set_code(status.error_code());
  reply->status.set_message(status.error_message());
}

bool HasRoute(const MethodDescriptor& method) { return RouteOf(method) != nullptr; }

Reply Exchange(const Endpoint& node, Transport transport, const MethodDescriptor& method, const Message& request,
               absl::Duration deadline) {
  if (transport == Transport::kHttp) return FromHttp(method, Fetch(ToHttp(node, *RouteOf(method), request), deadline));
  Reply reply;
  GrpcCall call(node, method, deadline);
  call.Write(request);
  call.Finish(&reply);
  return reply;
}

}  // namespace fila::chaos
