#include "client/cpp/produce/enqueue_pipeline.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/call_ids.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/produce/enqueue_stream_call.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

constexpr size_t kMessageTasksMax = 1000;  // the most that a node accepts (queue.proto)
// By default, a few messages are sent at once. Over a long link, these are all on their way most of the time, so more
// follow at intervals. That stops with a large backlog, which would only wait in the node instead.
constexpr size_t kPromptMessages = 4;
constexpr size_t kPacedMessagesMax = 64;
constexpr size_t kPacedBacklogBytesMax = size_t{1} << 20;
constexpr std::chrono::milliseconds kPace{2};
// A larger task would break the stream for all tasks. The node's own limit is lower.
constexpr size_t kTaskBytesMax = (size_t{4} << 20) - (size_t{64} << 10);
constexpr size_t kTaskOverheadBytes = 64;                  // per task, in addition to its contents
constexpr absl::Duration kDrain = absl::Milliseconds(50);  // time for the last answers of a node that no longer leads

constexpr absl::Duration kFullQueuePause = absl::Milliseconds(100);
constexpr absl::Duration kFullQueueSilence = absl::Seconds(1);     // before the first line in the log
constexpr absl::Duration kFullQueueLinePause = absl::Seconds(30);  // before the next
constexpr absl::Duration kFullQueueGap = absl::Seconds(2);         // without a refusal: the wait has ended

// The pipeline whose callbacks this thread is running. Tasks added by the callbacks are sent together afterwards.
thread_local const EnqueuePipeline* dispatching = nullptr;

size_t BytesOf(const v1::NewTask& task) {
  size_t bytes = task.payload().size() + task.task_id().size() + kTaskOverheadBytes;
  bytes += task.traceparent().size() + task.tracestate().size() + task.replace_key().size();
  bytes += task.request_id().size() + task.webhook_id().size();
  for (const auto& [name, value] : task.headers()) bytes += name.size() + value.size() + 8;
  return bytes;
}

}  // namespace

EnqueuePipeline::EnqueuePipeline(Core& core) : core_(core), backoff_(absl::Milliseconds(5), absl::Milliseconds(500)) {
  core.cluster.Attach(this);
}

EnqueuePipeline::~EnqueuePipeline() = default;

absl::Status EnqueuePipeline::Submit(std::string_view queue, v1::NewTask task, EnqueueCallback done,
                                     WhenFull when_full) {
  if (!task.queue().empty()) return absl::InvalidArgumentError("task.queue: is only for EnqueueBatch");
  FillIds(task);
  const size_t bytes = BytesOf(task);
  if (bytes > kTaskBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the task has ", bytes, " bytes; at most 1 MiB of payload and 16 KiB of headers can be sent"));
  }
  const SteadyTime deadline = Later(steady_clock::now(), core_.options.timeout);
  Lock lock(mutex_);
  if (stopping_) return ClientClosed();
  if (Full(bytes)) {
    if (when_full == WhenFull::kRefuse) {
      return absl::ResourceExhaustedError("too many calls are in progress: wait until one finishes");
    }
    if (absl::Status status = AwaitRoom(lock, bytes, deadline); !status.ok()) return status;
  }
  if (backlog_.calls() == 0) core_.cluster.Begin(Load::kCall);
  WatchDeadline(deadline);
  backlog_.Add(queue, std::move(task), {.done = std::move(done), .deadline = deadline, .bytes = bytes});
  if (dispatching != this) Pump(lock);
  return absl::OkStatus();
}

bool EnqueuePipeline::Full(size_t bytes) const {
  const Options& options = core_.options;
  return backlog_.calls() >= options.outstanding_calls_max ||
         (backlog_.calls() > 0 && backlog_.bytes() + bytes > options.outstanding_bytes_max);
}

absl::Status EnqueuePipeline::AwaitRoom(Lock& lock, size_t bytes, SteadyTime deadline) {
  ++waiting_for_room_;
  const bool room = room_.wait_until(lock, deadline, [&] { return stopping_ || !Full(bytes); });
  --waiting_for_room_;
  if (stopping_) return ClientClosed();
  if (room) return absl::OkStatus();
  return absl::ResourceExhaustedError("the task was not sent: too many calls were in progress until the timeout");
}

void EnqueuePipeline::Pump(Lock& lock) {
  if (stopping_ || !backlog_.has_waiting() || opening_ || pausing_ || draining_) return;
  if (stream_ == nullptr) return WantStream();
  if (stream_->closed || stream_->ended || stream_->writing) return;
  const SteadyTime now = steady_clock::now();
  if (const SteadyTime next = NextMessageAt(); now < next) return PumpAt(next);
  sent_at_ = now;
  const v1::EnqueueStreamRequest* request = backlog_.Compose(cautious_ ? 1 : kMessageTasksMax);
  const std::shared_ptr<EnqueueStreamCall> stream = stream_;
  stream->writing = true;
  stream->Hold();
  lock.unlock();
  stream->Write(request);
  lock.lock();
}

// Waiting makes the next message larger.
SteadyTime EnqueuePipeline::NextMessageAt() const {
  const auto below = [this](size_t most) {
    return backlog_.in_flight() < most ? SteadyTime::min() : SteadyTime::max();
  };
  if (cautious_) return below(1);
  if (core_.options.messages_in_flight_max != 0) return below(core_.options.messages_in_flight_max);
  const bool paced = backlog_.in_flight() < kPacedMessagesMax && backlog_.bytes() < kPacedBacklogBytesMax;
  return std::min(below(kPromptMessages), paced ? sent_at_ + kPace : SteadyTime::max());
}

void EnqueuePipeline::PumpAt(SteadyTime when) {
  if (when == SteadyTime::max() || std::exchange(pacing_, true)) return;
  core_.loop.At(when, [this] {
    Lock lock(mutex_);
    pacing_ = false;
    Pump(lock);
  });
}

void EnqueuePipeline::WantStream() {
  opening_ = true;
  core_.cluster.WhenTarget(Later(steady_clock::now(), core_.options.timeout), [this](Node::Ptr node) {
    if (node != nullptr) return OpenStream(node);
    Lock lock(mutex_);
    opening_ = false;
    Pump(lock);
  });
}

void EnqueuePipeline::OpenStream(const Node::Ptr& node) {
  const auto stream = std::make_shared<EnqueueStreamCall>(core_, *this, node);
  Lock lock(mutex_);
  if (stopping_) return;
  stream_ = stream;
  draining_ = false;
  lock.unlock();
  stream->Start(stream);
  lock.lock();
  opening_ = false;
  if (stopping_) return CloseStream(lock);
  Pump(lock);
}

void EnqueuePipeline::CloseStream(Lock& lock) {
  if (stream_ == nullptr || opening_) return;  // OpenStream will see `stopping_` and close it
  stream_->closed = true;
  const std::shared_ptr<EnqueueStreamCall> stream = stream_;
  lock.unlock();
  stream->Close();
  lock.lock();
}

void EnqueuePipeline::OnTarget(const Node::Ptr& node, Previous previous) {
  Lock lock(mutex_);
  if (stream_ == nullptr || stream_->node() == node || draining_) return;
  if (backlog_.in_flight() == 0 || previous == Previous::kSilent) return CloseStream(lock);
  DrainStream();
}

void EnqueuePipeline::DrainStream() {
  draining_ = true;
  core_.loop.After(kDrain, [this, stream = std::weak_ptr<EnqueueStreamCall>(stream_)] {
    Lock later(mutex_);
    if (stream_ != nullptr && stream_ == stream.lock()) CloseStream(later);
  });
}

size_t EnqueuePipeline::BytesFor(const Node::Ptr& node) {
  const Lock lock(mutex_);
  return stream_ != nullptr && stream_->node() == node ? backlog_.bytes() : 0;
}

void EnqueuePipeline::Stop() {
  Lock lock(mutex_);
  stopping_ = true;
  room_.notify_all();
  backlog_.EndOverdue(SteadyTime::max(), WithOutcome(ClientClosed(), /*maybe_done=*/true), ClientClosed());
  CloseStream(lock);
  Dispatch(lock);
}

void EnqueuePipeline::OnWritten(EnqueueStreamCall* stream) {
  Lock lock(mutex_);
  stream->writing = false;
  if (stream != stream_.get()) return;
  DropConfirmed();
  Dispatch(lock);
  Pump(lock);
}

void EnqueuePipeline::OnResponse(EnqueueStreamCall* stream, v1::EnqueueStreamResponse& response) {
  Lock lock(mutex_);
  if (stream != stream_.get() || stopping_) return;
  const uint64_t lamport = core_.clock.Tick();
  for (v1::EnqueueStreamResult& result : *response.mutable_results()) ReadResult(result, lamport);
  backlog_.Confirm(response.confirmed_sequence(), lamport);
  DropConfirmed();
  Dispatch(lock);
  if (draining_ && backlog_.in_flight() == 0) return CloseStream(lock);
  Pump(lock);
}

void EnqueuePipeline::ReadResult(v1::EnqueueStreamResult& result, uint64_t lamport) {
  EnqueueBacklog::Sent* const sent = backlog_.Find(result);
  if (sent == nullptr) return;
  if (result.result().has_error()) {
    Failure failure = Classify(result.result().error());
    if (absl::IsPermissionDenied(failure.status)) {
      failure = stream_->Reconsider(std::move(failure));
      if (failure.retry && !draining_) {
        core_.cluster.ReportBroken(stream_->node());
        DrainStream();
      }
    }
    if (failure.retry && failure.queue_full) HoldFull(*sent, result, failure);
    return FailTask(*sent, failure);
  }
  backoff_.Reset();
  backlog_.Finish(*sent,
                  Enqueued{.receipt = std::move(*result.mutable_result()->mutable_receipt()), .lamport = lamport});
}

void EnqueuePipeline::FailTask(EnqueueBacklog::Sent& sent, const Failure& failure) {
  if (!failure.retry) return backlog_.Finish(sent, FinalStatus(failure, sent.call.maybe_done));
  sent.call.maybe_done = sent.call.maybe_done || failure.maybe_done;
  sent.call.refusal = failure.status;
  sent.again = true;
  if (absl::IsUnavailable(failure.status) && !failure.connection && stream_ != nullptr) {
    stream_->node()->NoteRefusal(std::string(failure.status.message()));
  }
  if (!failure.queue_full) Pause(failure.retry_after);
}

void EnqueuePipeline::HoldFull(const EnqueueBacklog::Sent& sent, const v1::EnqueueStreamResult& result,
                               const Failure& failure) {
  if (!failure.group_full) {
    if (const std::string* queue = backlog_.Hold(sent)) ReleaseLater(*queue, std::nullopt, failure.retry_after);
  } else if (std::optional<std::string> group = backlog_.HoldGroup(result, failure.status)) {
    ReleaseLater(sent.lane->queue, std::move(group), failure.retry_after);
  }
}

void EnqueuePipeline::ReleaseLater(const std::string& queue, std::optional<std::string> group,
                                   absl::Duration at_least) {
  core_.loop.After(std::max(at_least, kFullQueuePause), [this, queue, group = std::move(group)] {
    if (core_.options.on_wait == nullptr && !core_.stopping) LogFullQueue(queue, group);
    Lock lock(mutex_);
    group.has_value() ? backlog_.ReleaseGroup(queue, *group) : backlog_.Release(queue);
    Pump(lock);
  });
}

// A queue that is full for a moment is only backpressure.
void EnqueuePipeline::LogFullQueue(const std::string& queue, const std::optional<std::string>& group) {
  const SteadyTime now = steady_clock::now();
  if (now > Later(std::exchange(last_full_, now), kFullQueueGap)) {
    next_full_line_ = std::max(next_full_line_, Later(now, kFullQueueSilence));
  }
  if (now < next_full_line_) return;
  next_full_line_ = Later(now, kFullQueueLinePause);
  const std::string part = group.has_value() ? absl::StrCat("group ", *group, " of ") : "";
  WriteLog(core_.options.log, absl::StrCat("waiting for room in ", part, "queue ", queue.empty() ? "default" : queue));
}

void EnqueuePipeline::DropConfirmed() {
  backlog_.DropConfirmed(stream_ != nullptr && stream_->writing ? 1 : 0);  // gRPC may still be reading the last request
  if (backlog_.in_flight() == 0 && !backlog_.has_waiting()) cautious_ = false;
}

void EnqueuePipeline::OnEnded(EnqueueStreamCall* stream) {
  Lock lock(mutex_);
  stream->ended = true;
}

void EnqueuePipeline::OnClosed(EnqueueStreamCall* stream, const grpc::Status& status) {
  Lock lock(mutex_);
  if (stream != stream_.get()) return;
  stream_ = nullptr;
  draining_ = false;
  if (stopping_) return;
  DropConfirmed();
  const Failure failure = stream->Reconsider(Classify(status));
  const std::vector<EnqueueBacklog::Sent*> unfinished = backlog_.Unfinished();
  if (!stream->closed && absl::IsUnauthenticated(failure.status)) {
    // This is about the client, not about a task. The node did nothing with the tasks that it has not answered.
    for (EnqueueBacklog::Sent* sent : unfinished) FailTask(*sent, failure);
  } else if (!stream->closed && !status.ok() && !failure.retry && !unfinished.empty()) {
    // One of these tasks broke the stream. Send them one by one to find it.
    cautious_ = unfinished.size() > 1;
    if (!cautious_) FailTask(*unfinished.front(), failure);
  }
  backlog_.ReturnAll();
  if (!stream->closed) {
    core_.cluster.ReportBroken(stream->node());
    Pause(failure.retry_after);
  }
  Dispatch(lock);
  Pump(lock);
}

void EnqueuePipeline::Dispatch(Lock& lock) {
  if (backlog_.completions().empty()) return;
  if (backlog_.calls() == 0) core_.cluster.End(Load::kCall);
  if (waiting_for_room_ > 0) room_.notify_all();
  std::vector<EnqueueBacklog::Completion> completions = std::exchange(backlog_.completions(), {});
  lock.unlock();
  const EnqueuePipeline* const outer = std::exchange(dispatching, this);
  for (EnqueueBacklog::Completion& completion : completions) {
    if (completion.result.ok()) core_.warnings.Read(completion.result->receipt);
    std::move(completion.done)(std::move(completion.result));
  }
  dispatching = outer;
  completions.clear();
  lock.lock();
  if (backlog_.completions().empty()) backlog_.completions().swap(completions);  // reuse its memory
}

void EnqueuePipeline::Pause(absl::Duration at_least) {
  if (pausing_) return;
  pausing_ = true;
  core_.loop.After(std::max(at_least, backoff_.Next()), [this] {
    Lock lock(mutex_);
    pausing_ = false;
    Pump(lock);
  });
}

void EnqueuePipeline::WatchDeadline(SteadyTime deadline) {
  if (deadline >= next_expiry_) return;
  next_expiry_ = deadline;
  core_.loop.At(deadline, [this] { ExpireOverdue(); });
}

void EnqueuePipeline::ExpireOverdue() {
  Lock lock(mutex_);
  if (stopping_) return;
  const std::string problem = core_.cluster.problem();
  const absl::Status late = absl::DeadlineExceededError(absl::StrCat(
      "not confirmed within ", absl::FormatDuration(core_.options.timeout), problem.empty() ? "" : "; ", problem));
  const SteadyTime next = backlog_.EndOverdue(steady_clock::now(), WithOutcome(late, /*maybe_done=*/true),
                                              NotTaken(core_.options.timeout, problem));
  next_expiry_ = SteadyTime::max();
  if (next != SteadyTime::max()) WatchDeadline(next);
  Dispatch(lock);
  Pump(lock);
}

}  // namespace fila::client
