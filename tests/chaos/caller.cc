#include "tests/chaos/caller.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/proto/proto_time.h"

namespace fila::chaos {
namespace {

using Stub = v1::QueueService::Stub;

constexpr absl::Duration kDeadline = absl::Seconds(2);
constexpr int kTriesMax = 8;             // of one request whose outcome stays unknown
constexpr double kRepeatedShare = 0.05;  // of the dequeues that brought tasks
constexpr TaskNumber kLargeEach = 100;
constexpr size_t kLargeBytes = 20'000;  // so large that the server stores the payload in a row of its own
constexpr size_t kSmallBytesMax = 200;

void TakeReceipt(const v1::Receipt& receipt, Call* call) {
  call->answer = receipt.duplicate() ? Answer::kDoneBefore : Answer::kDone;
  call->epoch = ParseEpoch(receipt.epoch()).value_or(Epoch());
  call->index = receipt.index();
}

// A task that has come back twice takes turns with the others, so it has lost its place.
bool OldestFirst(const v1::DequeueResponse& response) {
  std::vector<std::tuple<int64_t, int32_t>> times;
  for (const v1::LeasedTask& task : response.tasks()) {
    if (task.attempt() <= 2) times.emplace_back(task.enqueue_time().seconds(), task.enqueue_time().nanos());
  }
  return std::is_sorted(times.begin(), times.end());
}

std::string Text(const std::vector<v1::LeaseRef>& leases) {
  return absl::StrJoin(leases, " ", [](std::string* out, const v1::LeaseRef& lease) {
    absl::StrAppend(out, lease.task_id(), "/", lease.lease_token());
  });
}

}  // namespace

Answer AnswerOf(const client::Failure& failure) {
  if (failure.status.code() == absl::StatusCode::kAlreadyExists) return Answer::kConflict;
  return failure.maybe_done ? Answer::kUnknown : Answer::kRefused;
}

Answer AnswerOf(v1::AckStatus status) {
  switch (status) {
    case v1::ACK_STATUS_OK:
      return Answer::kDone;
    case v1::ACK_STATUS_ALREADY_DONE:
      return Answer::kDoneBefore;
    case v1::ACK_STATUS_STALE_LEASE:
      return Answer::kStaleLease;
    case v1::ACK_STATUS_NOT_FOUND:
      return Answer::kNotFound;
    default:
      return Answer::kUnknown;
  }
}

bool Pause(const std::stop_token& stop, absl::Duration duration) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, absl::ToChronoMilliseconds(duration), [] { return false; });
  return !stop.stop_requested();
}

v1::NewTask MakeTask(const std::string& queue, TaskNumber number, Payload payload) {
  v1::NewTask task;
  task.set_task_id(TaskId(number));
  const size_t size = number % kLargeEach == 0 ? kLargeBytes : number % kSmallBytesMax;
  task.set_payload(
      absl::StrCat(queue, " ", number, payload == Payload::kUsual ? "" : " another", " ", std::string(size, 'x')));
  return task;
}

uint64_t ContentOf(const std::string& queue, const std::string& payload) {
  return std::hash<std::string>()(absl::StrCat(queue, "\n", payload));
}

Caller::Caller(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed, int name, NodeFilter filter)
    : ledger_(ledger), name_(name), filter_(std::move(filter)), random_(seed + static_cast<uint64_t>(name)) {
  for (int id = 1; id <= cluster.size(); ++id) nodes_.push_back(std::make_unique<testing::Api>(cluster.address(id)));
}

Call Caller::Begin(Kind kind, absl::Duration span) {
  std::vector<int> ids;
  for (int id = 1; id <= std::ssize(nodes_); ++id) {
    if (filter_ == nullptr || filter_(id)) ids.push_back(id);
  }
  const int node = ids.empty() ? 1 : random_.Pick(ids);
  return {.kind = kind, .client = name_, .node = node, .start = Now(), .span = span};
}

template <typename Request, typename Response>
grpc::Status Caller::Send(const Call& call, Method<Request, Response> method, const Request& request,
                          Response* response, absl::Duration wait) {
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  context.set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(wait + kDeadline));
  response->Clear();
  return (stub(call.node).*method)(&context, request, response);
}

std::vector<Answer> Caller::Enqueue(const std::string& queue, const std::vector<TaskNumber>& tasks, Payload payload) {
  Call call = Begin(Kind::kEnqueue);
  v1::EnqueueBatchRequest request;
  request.set_queue(queue);
  for (const TaskNumber task : tasks) *request.add_tasks() = MakeTask(queue, task, payload);
  v1::EnqueueBatchResponse response;
  grpc::Status status;
  if (tasks.size() == 1) {
    v1::EnqueueRequest one;
    one.set_queue(queue);
    *one.mutable_task() = request.tasks(0);
    v1::EnqueueResponse receipt;
    status = Send(call, &Stub::Enqueue, one, &receipt);
    *response.add_results()->mutable_receipt() = receipt.receipt();
  } else {
    status = Send(call, &Stub::EnqueueBatch, request, &response);
  }
  call.end = Now();
  std::vector<Answer> answers;
  for (size_t i = 0; i < tasks.size(); ++i) {
    const int position = static_cast<int>(i);
    call.content = ContentOf(queue, request.tasks(position).payload());
    if (!status.ok()) {
      call.answer = AnswerOf(client::Classify(status));
    } else if (response.results(position).has_receipt()) {
      TakeReceipt(response.results(position).receipt(), &call);
    } else {
      call.answer = AnswerOf(client::Classify(response.results(position).error()));
    }
    ledger_->Add(tasks[i], call);
    answers.push_back(call.answer);
  }
  return answers;
}

std::vector<v1::LeaseRef> Caller::Dequeue(const std::string& queue, uint32_t tasks_max, absl::Duration wait) {
  v1::DequeueRequest request = testing::Ask(queue, tasks_max, wait, kLease);
  request.set_worker_id(absl::StrCat("worker-", name_));
  request.set_request_id(absl::StrCat(++requests_));
  const absl::Time start = Now();
  std::vector<v1::LeaseRef> leases;
  if (!Ask(request, start, wait, &leases) || leases.empty() || !random_.Chance(kRepeatedShare)) return leases;
  std::vector<v1::LeaseRef> again;
  const bool live = Ask(request, start, wait, &again) && Now() < start + kLease;
  if (live && Text(leases) != Text(again)) {
    ledger_->Report({"a repeated dequeue returns the same leases", absl::StrCat(Text(leases), ", then ", Text(again))});
  }
  return leases;
}

bool Caller::Ask(const v1::DequeueRequest& request, absl::Time start, absl::Duration wait,
                 std::vector<v1::LeaseRef>* leases) {
  v1::DequeueResponse response;
  Call call = Begin(Kind::kDequeue, kLease);
  for (int tries = 1;; ++tries) {
    const grpc::Status status = Send(call, &Stub::Dequeue, request, &response, wait);
    if (status.ok()) break;
    if (tries == kTriesMax || !client::Classify(status).maybe_done) return false;
    call = Begin(Kind::kDequeue, kLease);
  }
  call.answer = Answer::kDone;
  call.start = start;
  call.end = Now();
  call.request = requests_;
  for (const v1::LeasedTask& task : response.tasks()) {
    call.content = ContentOf(request.queue(), task.payload());
    call.token = task.lease_token();
    call.attempt = task.attempt();
    ledger_->Add(task.task_id(), call);
    v1::LeaseRef& lease = leases->emplace_back();
    lease.set_task_id(task.task_id());
    lease.set_lease_token(task.lease_token());
  }
  if (!OldestFirst(response)) ledger_->Report({"one dequeue returns the oldest task first", Text(*leases)});
  return true;
}

void Caller::Ack(const std::string& queue, const std::vector<v1::LeaseRef>& leases) {
  v1::AckRequest request;
  request.set_queue(queue);
  Update(Kind::kAck, absl::ZeroDuration(), &Stub::Ack, std::move(request), leases);
}

void Caller::Nack(const std::string& queue, const std::vector<v1::LeaseRef>& leases, absl::Duration delay) {
  v1::NackRequest request;
  request.set_queue(queue);
  *request.mutable_delay() = ToProto(delay);
  Update(Kind::kNack, delay, &Stub::Nack, std::move(request), leases);
}

void Caller::Extend(const std::string& queue, const std::vector<v1::LeaseRef>& leases) {
  v1::ExtendLeaseRequest request;
  request.set_queue(queue);
  *request.mutable_lease_duration() = ToProto(kLease);
  Update(Kind::kExtend, kLease, &Stub::ExtendLease, std::move(request), leases);
}

template <typename Request, typename Response>
void Caller::Update(Kind kind, absl::Duration span, Method<Request, Response> method, Request request,
                    std::vector<v1::LeaseRef> leases) {
  for (int tries = 0; tries < kTriesMax && !leases.empty(); ++tries) {
    request.mutable_leases()->Assign(leases.begin(), leases.end());
    Response response;
    Call call = Begin(kind, span);
    const grpc::Status status = Send(call, method, request, &response);
    call.end = Now();
    std::vector<v1::LeaseRef> open;
    for (size_t i = 0; i < leases.size(); ++i) {
      call.answer =
          status.ok() ? AnswerOf(response.results(static_cast<int>(i)).status()) : AnswerOf(client::Classify(status));
      call.token = leases[i].lease_token();
      ledger_->Add(leases[i].task_id(), call);
      if (call.answer == Answer::kUnknown || call.answer == Answer::kRefused) open.push_back(leases[i]);
    }
    leases = std::move(open);
  }
}

}  // namespace fila::chaos
