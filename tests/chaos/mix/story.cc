#include "tests/chaos/mix/story.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/cpp/base/failure.h"
#include "fila/v1/queue.pb.h"
#include "tests/chaos/mix/http_client.h"
#include "tests/integration/process.h"

namespace fila::chaos {
namespace {

constexpr absl::Duration kProbeDeadline = absl::Milliseconds(500);
constexpr absl::Duration kDeadlineInFaults = absl::Seconds(5);
constexpr absl::Duration kDeadlineInCalm = absl::Seconds(45);
constexpr size_t kCallBytesShown = 1000;

bool OnlyReads(const MethodDescriptor& method) {
  constexpr auto kVerbs = std::to_array({"Get", "List", "Wait", "Watch", "Check", "Verify", "CreateSnapshot"});
  return std::ranges::any_of(kVerbs, [&](const char* verb) { return absl::StartsWith(method.name(), verb); });
}

// Whether the error says something about the cluster, and nothing about the request.
bool FaultExplains(const google::rpc::Status& status) {
  const std::string reason = ReasonOf(status);
  const client::Failure failure = client::Classify(status);
  if (reason == "NODE_NOT_READY" || reason == "NODE_NOT_REACHABLE") return true;
  if (reason == "BATCH_ABORTED" || (absl::IsInternal(failure.status) && !reason.empty())) return false;
  return failure.retry && !failure.queue_full;
}

// Batches and streams report errors inside their responses.
void AbandonIfPartFailed(const Reply& reply) {
  std::vector<const Message*> open;
  open.reserve(reply.responses.size());
  for (const auto& response : reply.responses) open.push_back(response.get());
  while (!open.empty()) {
    const Message& message = *open.back();
    open.pop_back();
    const auto* error = dynamic_cast<const google::rpc::Status*>(&message);
    if (error != nullptr && FaultExplains(*error)) throw Abandoned(reply.call + ": " + error->message());
    const google::protobuf::Reflection& reflection = *message.GetReflection();
    std::vector<const google::protobuf::FieldDescriptor*> fields;
    reflection.ListFields(message, &fields);
    for (const auto* field : fields) {
      if (field->message_type() == nullptr || field->is_map()) continue;
      if (!field->is_repeated()) open.push_back(&reflection.GetMessage(message, field));
      for (int i = 0; field->is_repeated() && i < reflection.FieldSize(message, field); ++i) {
        open.push_back(&reflection.GetRepeatedMessage(message, field, i));
      }
    }
  }
}

// Null if the method can't be a part of a Settle.
const google::protobuf::FieldDescriptor* PartFor(const MethodDescriptor& method) {
  const google::protobuf::Descriptor& part = *v1::SettlePart::descriptor();
  for (int i = 0; i < part.field_count(); ++i) {
    if (part.field(i)->message_type() == method.input_type()) return part.field(i);
  }
  return nullptr;
}

// Returns the part's result as if it were that of a call.
Reply ExchangeInSettle(const Endpoint& node, Transport transport, const google::protobuf::FieldDescriptor& field,
                       const Message& request, absl::Duration deadline) {
  v1::SettleRequest settle;
  const auto* queue = request.GetDescriptor()->FindFieldByName("queue");
  settle.set_queue(request.GetReflection()->GetString(request, queue));
  Message* part = v1::SettlePart::GetReflection()->MutableMessage(settle.add_parts(), &field);
  part->CopyFrom(request);
  part->GetReflection()->ClearField(part, queue);
  Reply reply = Exchange(node, transport, FindMethod("Settle"), settle, deadline);
  if (reply.status.code() != 0) return reply;
  const std::shared_ptr<const Message> response = reply.responses.at(0);
  const v1::SettleResult& result = dynamic_cast<const v1::SettleResponse&>(*response).results().at(0);
  const auto* answer = v1::SettleResult::descriptor()->FindFieldByName(field.name());
  reply.status = result.error();
  reply.responses = {{response, &v1::SettleResult::GetReflection()->GetMessage(result, answer)}};
  return reply;
}

void ExpectEnd(const Reply& reply, const std::string& reason) {
  reply.Expect(reason.empty() ? reply.status.code() == 0 : ReasonOf(reply.status) == reason,
               reason.empty() ? "success" : reason);
}

}  // namespace

Story::Story(Stage* stage, Transport transport, uint64_t seed)
    : stage_(stage), transport_(transport), random_(seed), name_(absl::StrCat(kStoryPrefix, ++stage->stories, "-q")) {}

std::string Story::Name(const std::string& text) const { return absl::StrReplaceAll(text, {{"$q", name_}}); }

std::unique_ptr<Message> Story::Request(const MethodDescriptor& method, const std::string& text) const {
  const bool own = method.input_type()->FindFieldByName("queue") != nullptr && !absl::StartsWith(text, "queue:");
  return ParseText(method.input_type(), Name(own ? "queue: '$q' " + text : text));
}

absl::Duration Story::Deadline() const { return stage_->calm ? kDeadlineInCalm : kDeadlineInFaults; }

void Story::Retry(absl::Time began, const std::string& problem) {
  if (stage_->stopping || absl::Now() - began > kMixPatience) throw Abandoned(problem);
  node_ = 0;
  testing::PauseBetweenPolls();
}

const Endpoint& Story::Node() {
  const std::string name = "ListSchedules";
  const MethodDescriptor& probe = FindMethod(name);
  for (const absl::Time began = absl::Now(); node_ == 0;) {
    const size_t index = random_.Below(stage_->nodes.size());
    const Reply reply = Exchange(stage_->nodes[index], Transport::kGrpc, probe, *Request(probe, "page_size: 1"),
                                 stage_->calm ? kDeadlineInCalm : kProbeDeadline);
    if (reply.status.code() == 0) node_ = static_cast<int>(index) + 1;
    if (node_ == 0) Retry(began, "no node answers: " + reply.status.message());
  }
  return stage_->nodes[static_cast<size_t>(node_ - 1)];
}

Reply Story::Send(const MethodDescriptor& method, const std::string& text, IfUnknown if_unknown, Form form) {
  const std::unique_ptr<Message> request = Request(method, text);
  const Transport transport = HasRoute(method) ? transport_ : Transport::kGrpc;
  const auto* part = form == Form::kMaybeInSettle && random_.Below(2) == 0 ? PartFor(method) : nullptr;
  for (const absl::Time began = absl::Now();;) {
    Reply reply = part != nullptr ? ExchangeInSettle(Node(), transport, *part, *request, Deadline())
                                  : Exchange(Node(), transport, method, *request, Deadline());
    reply.call = absl::StrCat(NameOf(transport), part != nullptr ? " Settle with " : " ", method.name(), " at node ",
                              node_, " in ", name_, ": ", text.substr(0, kCallBytesShown));
    if (reply.status.code() == 0) used_.Add(transport, method, *request);
    if (!FaultExplains(reply.status)) {
      AbandonIfPartFailed(reply);
      return reply;
    }
    const std::string problem = absl::StrCat(method.name(), ": ", reply.status.message());
    const bool unknown = client::Classify(reply.status).maybe_done;
    if (if_unknown == IfUnknown::kAbandon && unknown) throw Abandoned(problem);
    if (unknown && !OnlyReads(method)) ++repeats_;
    Retry(began, problem);
  }
}

Reply Story::Try(const std::string& method, const std::string& request) {
  const MethodDescriptor& found = FindMethod(method);
  return Send(found, request, OnlyReads(found) ? IfUnknown::kRepeat : IfUnknown::kAbandon, Form::kOwnCall);
}

Reply Story::Insist(const std::string& method, const std::string& request) {
  return Send(FindMethod(method), request, IfUnknown::kRepeat, Form::kMaybeInSettle);
}

Reply Story::Call(const std::string& method, const std::string& request) {
  const MethodDescriptor& found = FindMethod(method);
  Reply reply = Send(found, request, OnlyReads(found) ? IfUnknown::kRepeat : IfUnknown::kAbandon, Form::kMaybeInSettle);
  ExpectEnd(reply, "");
  return reply;
}

void Story::Refused(const std::string& reason, const std::string& method, const std::string& request) {
  ExpectEnd(Try(method, request), reason);
}

bool Story::Becomes(const std::string& method, const std::string& request, const std::string& paths,
                    const std::string& expected, absl::Duration bound) {
  return testing::WaitUntil(bound, [&] {
    if (stage_->stopping) throw Abandoned("the mix is stopping");
    const Reply reply = Try(method, request);
    return (paths.empty() ? ReasonOf(reply.status) : reply.Text(paths)) == expected;
  });
}

void Story::Await(const std::string& method, const std::string& request, const std::string& paths,
                  const std::string& expected) {
  // Half the patience, so that the wrong answer is reported before the mix gives up on the step.
  if (Becomes(method, request, paths, expected, kMixPatience / 2)) return;
  if (paths.empty()) return Refused(expected, method, request);
  Call(method, request).Is(paths, expected);
}

std::string Story::Page(const std::string& path, const std::string& expected) {
  for (const absl::Time began = absl::Now();; Retry(began, "no answer from " + path)) {
    const Endpoint& node = Node();
    HttpResponse page = Fetch({.host = node.host, .port = node.http_port, .target = path}, Deadline());
    if (page.status == 0 || page.status == kHttpUnavailable) continue;
    if (page.status == kHttpOk && absl::StrContains(page.body, expected)) return std::move(page.body);
    throw WrongAnswer(absl::StrCat("expected: '", expected, "' in ", path, " of node ", node_,
                                   "\n  answer: ", page.status, " ", page.body.substr(0, kCallBytesShown)));
  }
}

void Story::CleanUp() {
  for (const std::string& name : Call("ListSchedules", "page_size: 1000").All("schedules.schedule.name")) {
    if (absl::StartsWith(name, name_)) Insist("DeleteSchedule", "name: '" + name + "'");
  }
  // Before the queues, because a set whose members are deleted creates its follow-up's queue again.
  for (const std::string& name : Call("ListSets", "page_size: 1000").All("sets.name")) {
    if (absl::StartsWith(name, name_)) Insist("DeleteSet", "name: '" + name + "'");
  }
  for (const std::string& name : Call("ListQueues", "page_size: 1000").All("queues.queue")) {
    if (absl::StartsWith(name, name_)) Insist("DeleteQueue", "queue: '" + name + "' force: true");
  }
}

Story::Stream::Stream(Story* story, const std::string& method)
    : story_(story), method_(&FindMethod(method)), call_(story->Node(), *method_, story->Deadline()) {}

void Story::Stream::Write(const std::string& request) {
  const std::unique_ptr<Message> message = story_->Request(*method_, request);
  last_ = absl::StrCat(method_->name(), " at node ", story_->node_, " in ", story_->name_,
                       " after: ", request.substr(0, kCallBytesShown));
  written_.Add(Transport::kGrpc, *method_, *message);
  call_.Write(*message);
}

Reply Story::Stream::Read(const std::string& path, size_t count) {
  Reply reply{.call = last_};
  while (reply.All(path).size() < count) {
    if (!call_.Read(&reply)) Close().Expect(false, path + " before the end of the stream");
    AbandonIfPartFailed(reply);
  }
  story_->used_.Add(std::exchange(written_, {}));
  return reply;
}

Reply Story::Stream::Close(const std::string& reason) {
  Reply reply{.call = last_};
  call_.Finish(&reply);
  if (FaultExplains(reply.status)) throw Abandoned(absl::StrCat(method_->name(), ": ", reply.status.message()));
  AbandonIfPartFailed(reply);
  ExpectEnd(reply, reason);
  if (reason.empty()) story_->used_.Add(written_);
  return reply;
}

}  // namespace fila::chaos
