// Lines of the legacy protocol. A request has what a JSON library finds in the line, and every line gets an answer.
#include <nlohmann/json.hpp>

#include "common/base/invariant.h"
#include "server/frontend/legacy_json/legacy_message.h"
#include "tests/fuzz/target.h"
#include "tests/support/bad_lines.h"

namespace fila::fuzz {
namespace {

using nlohmann::json;

constexpr size_t kSeedBytesMax = 1000;

json PayloadOfAnswer(const std::string& line) {
  FILA_INVARIANT(!line.empty() && line.find('\n') == line.size() - 1, "an answer is one line");
  return json::parse(line).at("payload");
}

void CheckRequest(std::string_view line, const gateway::Request& request) {
  FILA_INVARIANT(line.find('\0') == std::string_view::npos, "JSON has no NUL, though the library stops at one");
  const json envelope = json::parse(line);
  const json& payload = envelope.at("payload");
  const json types = {"enqueue", "dequeue", "task_ack"};
  FILA_INVARIANT(envelope.size() == 5 && envelope.contains("target"), "a request has the five keys");
  FILA_INVARIANT(envelope.at("type") == types.at(static_cast<size_t>(request.type)), "the type is read");
  FILA_INVARIANT(envelope.at("source").dump() == std::to_string(request.source), "the source is read");
  FILA_INVARIANT(envelope.at("lamport_ts").dump() == std::to_string(request.lamport), "the clock is read");
  json read = {{"payload", request.payload}, {"task_id", request.task_id}, {"token", request.token}};
  if (request.reply_to) read.update({{"reply_host", request.reply_to->host}, {"reply_port", request.reply_to->port}});
  json sent = {{"payload", ""}, {"task_id", ""}, {"token", ""}};
  sent.update(payload);
  FILA_INVARIANT(read == sent, "the payload is read, and has nothing else");

  const json task = PayloadOfAnswer(gateway::TaskLine({}, request.task_id, request.payload).value_or(""));
  FILA_INVARIANT(task.at("task_id") == request.task_id && task.at("payload") == request.payload,
                 "a worker gets what was enqueued");
}

void Check(std::string_view input) {
  const auto read = gateway::ReadRequest(input);
  if (const auto* request = std::get_if<gateway::Request>(&read)) return CheckRequest(input, *request);
  const auto& fault = std::get<gateway::Fault>(read);
  const json error = PayloadOfAnswer(gateway::ErrorLine({.target = fault.source}, "INVALID_ARGUMENT", fault.message));
  FILA_INVARIANT(!fault.message.empty() && error.at("message") == fault.message, "the client learns what is wrong");
}

}  // namespace

Target LegacyLineTarget() {
  Target target{
      .name = "LegacyLine",
      .check = Check,
      .seeds =
          {R"({"type":"enqueue","source":9,"target":null,"lamport_ts":1,"payload":{"payload":"\u00e4\n"}})",
           R"({"type":"dequeue","source":-9,"target":1,"lamport_ts":2,"payload":{"reply_host":"::1","reply_port":80}})",
           R"({"payload":{"task_id":"a","token":"t"},"type":"task_ack","source":9,"target":-1,"lamport_ts":3})"},
      .words = {R"("token":"",)", R"("task_id":"",)", R"(\ud83d\ude00)", R"(\u0000)", "9223372036854775808", "65536",
                std::string(1, '\0')}};
  for (const testing::BadLine& bad : testing::BadLines()) {
    if (bad.line.size() <= kSeedBytesMax) target.seeds.push_back(bad.line);
  }
  return target;
}

}  // namespace fila::fuzz
