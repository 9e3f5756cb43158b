#include "server/frontend/grpc/queue/consume_call.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/text/cut_text.h"
#include "server/frontend/grpc/queue/worker_calls.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"
#include "server/frontend/shared/requests/validation.h"

namespace fila::api {
namespace {

constexpr uint64_t kCreditMax = 10'000;  // queue.proto
// It stops reading at this many unanswered updates or leases in them.
constexpr size_t kUpdatesMax = 1024;
constexpr size_t kUpdatedLeasesMax = 4000;
// For a stream with slots, while the node is overloaded or the worker is silent.
constexpr auto kLeasingPause = std::chrono::milliseconds(250);

size_t LeasesOf(const v1::ConsumeRequest& update) {
  // Only one of them is set.
  return static_cast<size_t>(update.ack().leases_size() + update.nack().leases_size() + update.extend().leases_size());
}

bool IsEmptyStart(const v1::ConsumeStart& start) {
  return start.queue().empty() && start.worker_id().empty() && IsZero(start.lease_duration()) &&
         !start.return_unbegun() && start.concurrency() == 0 && start.held().empty();
}

template <typename Message>
void SetKindOfUpdate(const v1::ConsumeRequest& from, Message* to) {
  if (from.has_ack()) to->mutable_ack();
  if (from.has_nack()) to->mutable_nack();
  if (from.has_extend()) to->mutable_extend();
}

// Calls `visit` with the message's update, which it must have.
template <typename Visit>
auto VisitUpdate(v1::ConsumeRequest* message, const Visit& visit) {
  if (message->has_ack()) return visit(message->mutable_ack());
  if (message->has_nack()) return visit(message->mutable_nack());
  return visit(message->mutable_extend());
}

}  // namespace

ConsumeCall* ConsumeCall::Start(StreamGate gate) {
  auto call = std::make_shared<ConsumeCall>(std::move(gate));
  call->until_done_ = call;
  call->Begin();
  return call.get();
}

void ConsumeCall::Begin() {
  StartSendInitialMetadata();
  reading_ = true;
  StartRead(&bytes_);
  gate_.streams().Add(this);
}

// Messages, on gRPC's threads, one at a time

void ConsumeCall::OnReadDone(bool ok) {
  const auto problem = ok ? connections::ParseRequest(&bytes_, &in_) : std::nullopt;
  {
    std::lock_guard lock(mutex_);
    reading_ = false;
    if (!ok) read_ended_ = true;
    if (ok && !ending_) {
      if (const Refusal refusal = problem ? BadRequest(*problem) : Take()) End(ToGrpcStatus(*refusal));
    }
    in_ = v1::ConsumeRequest();  // frees results: the next message may be far away
  }
  Advance();
}

Refusal ConsumeCall::Take() {
  visit_.Hear();
  if (Refusal refusal = TakeStart()) return refusal;
  if (Refusal refusal = TakeBegun()) return refusal;
  if (Refusal refusal = TakeCredit()) return refusal;
  if (Refusal refusal = TakeStop()) return refusal;
  TakeUpdate();
  return std::nullopt;
}

Refusal ConsumeCall::TakeStart() {
  const bool first = lease_.queue().empty();
  if (first && !in_.has_start()) return BadField("start", "START_MISSING", "is required in the first message");
  if (!first && !IsEmptyStart(in_.start())) {
    return BadField("start", "START_REPEATED", "is only allowed in the first message");
  }
  if (!first) return std::nullopt;
  v1::DequeueRequest request;
  request.set_queue(in_.start().queue());
  request.set_worker_id(in_.start().worker_id());
  // Workers without a name count as one, so a suspect that must run alone would hold up all of them.
  if (request.worker_id().empty() && in_.start().concurrency() > 0) {
    request.set_worker_id(absl::StrCat("stream-", absl::Hex(RandomNumber())));
  }
  if (in_.start().has_lease_duration()) *request.mutable_lease_duration() = in_.start().lease_duration();
  DequeuePlan plan;
  if (Refusal refusal = PlanDequeue(request, gate_.settings(), &plan)) return refusal;
  if (Refusal refusal = gate_.Admit(plan.lease.queue(), &node_)) return refusal;
  lease_ = std::move(plan.lease);
  if (Refusal refusal = OpenSlots()) return refusal;
  visit_ = OpenVisit(gate_.workers(), *context_, lease_, in_.start().worker_info());
  return_unbegun_ = in_.start().return_unbegun();
  bytes_limited_ = in_.credit_bytes() > 0;
  return std::nullopt;
}

Refusal ConsumeCall::OpenSlots() {
  if (Refusal refusal = CheckSlots(in_.start(), gate_.settings())) return refusal;
  if (in_.start().concurrency() == 0) return std::nullopt;
  LeaseKeeper* keeper = nullptr;
  if (Refusal refusal = gate_.Admit(lease_.queue(), &keeper)) return refusal;
  if (keeper->stranded()) return FromCallEnd(CallEnd::kNoLeader);
  const auto calling = [this](void (ConsumeCall::*method)()) {
    return [weak = weak_from_this(), method] {
      if (const std::shared_ptr<ConsumeCall> self = weak.lock()) std::invoke(method, self);
    };
  };
  slots_.emplace(keeper, in_.start(), lease_,
                 LeaseKeeper::Watcher{.pulse = gate_.PulseMeter(),
                                      .changed = calling(&ConsumeCall::Advance),
                                      .renewed = calling(&ConsumeCall::OnRenewed)});
  return std::nullopt;
}

Refusal ConsumeCall::TakeBegun() {
  if (in_.begun() == 0) return std::nullopt;
  if (!return_unbegun_) {
    return BadField("begun", "BEGUN_WITHOUT_RETURN_UNBEGUN", "needs return_unbegun in the first message");
  }
  if (in_.begun() < begun_ || in_.begun() > sent_) {
    return BadField("begun", "BEGUN_OUT_OF_RANGE", "must not fall, nor exceed the number of tasks that were sent");
  }
  for (; begun_ < in_.begun(); ++begun_) unbegun_.pop_front();
  return std::nullopt;
}

Refusal ConsumeCall::TakeCredit() {
  if (slots_ && (in_.credit() > 0 || in_.credit_bytes() > 0)) {
    return BadField(in_.credit() > 0 ? "credit" : "credit_bytes", "CONCURRENCY_WITH_CREDIT",
                    "can't be used with concurrency: an ack or nack brings the next task");
  }
  const uint64_t open = credit_ + (return_unbegun_ ? unbegun_.size() : 0);
  if (open + in_.credit() > kCreditMax) {
    return BadField("credit", "CREDIT_OUT_OF_RANGE",
                    "must leave at most 10,000 tasks open: to be sent, or with return_unbegun, to be begun");
  }
  credit_ += in_.credit();
  if (!bytes_limited_) return std::nullopt;
  constexpr int64_t kBytesMax = int64_t{1} << 50;
  bytes_left_ += static_cast<int64_t>(std::min<uint64_t>(in_.credit_bytes(), kBytesMax));
  bytes_left_ = std::min(bytes_left_, kBytesMax);
  return std::nullopt;
}

Refusal ConsumeCall::TakeStop() {
  if (!in_.no_more_tasks()) return std::nullopt;
  if (!slots_) return BadField("no_more_tasks", "CONCURRENCY_MISSING", "needs concurrency in the first message");
  if (!std::exchange(no_more_tasks_, true) && leasing_) PacedDequeue::Cancel(dequeue_);
  return std::nullopt;
}

Refusal ConsumeCall::PlanUpdate(std::string* command) {
  std::string* queue = VisitUpdate(&in_, [](auto* update) { return update->mutable_queue(); });
  if (queue->empty()) *queue = lease_.queue();
  if (*queue != lease_.queue()) {
    return BadField("queue", "QUEUE_OF_ANOTHER_STREAM", "must be empty, or the queue of the stream");
  }
  return PlanStreamUpdate(in_, gate_.settings(), command);
}

// An update that is refused gets an error as its answer, and one without leases an empty answer. The stream goes on.
void ConsumeCall::TakeUpdate() {
  if (in_.update_case() == v1::ConsumeRequest::UPDATE_NOT_SET) return;
  const uint64_t number = first_update_ + updates_.size();
  Update& update = updates_.emplace_back();
  if (slots_) slots_->Free(in_.has_ack() ? in_.ack().leases() : in_.nack().leases());
  std::string command;
  const Refusal refusal = LeasesOf(in_) == 0 ? std::nullopt : PlanUpdate(&command);
  SetKindOfUpdate(in_, &update.request);
  SetKindOfUpdate(in_, &update.answer);
  if (refusal) *update.answer.mutable_error() = ToRpcStatus(*refusal);
  update.answered = command.empty();
  if (update.answered) return;
  // Results and reasons would take much memory if the caller reads no answers.
  auto* kept = VisitUpdate(&update.request, [](auto* of) { return of->mutable_leases(); });
  for (const v1::LeaseRef& lease : *VisitUpdate(&in_, [](auto* of) { return of->mutable_leases(); })) {
    std::string problem = in_.has_ack() ? ProblemWithResult(lease) : "";
    if (!problem.empty()) update.result_problems.emplace_back(kept->size(), std::move(problem));
    kept->Add()->set_task_id(std::string(CutText(lease.task_id(), kTaskIdBytesMax)));
  }
  updated_leases_ += LeasesOf(update.request);
  node_->SubmitCommand(
      CommandClass::kFollowUp, std::move(command), gate_.settings().request_timeout, observed_,
      [self = shared_from_this(), number](CallOutcome&& outcome) {
        self->gate_.replier().Post([self, number, outcome = std::move(outcome)] { self->OnUpdated(number, outcome); });
      });
}

void ConsumeCall::OnUpdated(uint64_t number, const CallOutcome& outcome) {
  {
    std::lock_guard lock(mutex_);
    Update& update = updates_[number - first_update_];
    v1::ConsumeResponse& answer = update.answer;
    const storage::v1::LeaseUpdateOutcome& result = outcome.result.update();
    bool readable = true;
    if (outcome.end != CallEnd::kDone) {
      *answer.mutable_error() = ToRpcStatus(FromCallEnd(outcome.end));
    } else if (update.request.has_ack()) {
      readable = FillLeaseUpdate(update.request.ack(), result, answer.mutable_ack());
      for (auto& [position, problem] : update.result_problems) {
        if (!readable || !IsDone(answer.ack().results(position).status())) continue;
        answer.mutable_ack()->mutable_results(position)->set_result_problem(std::move(problem));
      }
    } else if (update.request.has_nack()) {
      readable = FillLeaseUpdate(update.request.nack(), result, answer.mutable_nack());
    } else {
      readable = FillLeaseUpdate(update.request.extend(), result, answer.mutable_extend());
    }
    if (!readable) *answer.mutable_error() = ToRpcStatus(Unreadable());
    update.answered = true;
  }
  Advance();
}

// Tasks

uint64_t ConsumeCall::Wanted() const {
  if (no_more_tasks_ || (bytes_limited_ && bytes_left_ <= 0)) return 0;
  return slots_ ? slots_->free() : credit_;
}

bool ConsumeCall::WantsTasks() const {
  return !ending_ && !leasing_ && !paused_ && tasks_.tasks().empty() && Wanted() > 0;
}

void ConsumeCall::Lease() {
  if (slots_ && slots_->pulse().is_overdue()) return PauseLeasing();
  const absl::Duration until_deadline = UntilDeadline(*context_);
  if (until_deadline < 2 * kWaitMargin) return;  // the call is about to end
  const absl::Duration wait = std::min(until_deadline - kWaitMargin, kWaitMax);
  storage::v1::LeaseCommand lease = lease_;
  lease.set_max_tasks(static_cast<uint32_t>(std::min<uint64_t>(Wanted(), kDequeueTasksMax)));
  lease.set_max_bytes(LeaseBytesMax(lease.max_tasks()));
  if (bytes_limited_) lease.set_max_bytes(std::min(lease.max_bytes(), static_cast<uint64_t>(bytes_left_)));
  leasing_ = true;
  visit_.Ask();
  const WaitTimes times{.wait = wait,
                        .remaining = std::min(until_deadline - kReplyMargin, wait + gate_.settings().request_timeout)};
  const auto done = [self = shared_from_this()](CallOutcome&& outcome, connections::Share share) {
    self->gate_.replier().Post([self, outcome = std::move(outcome), share = std::move(share)]() mutable {
      self->OnLeased(std::move(outcome), std::move(share));
    });
  };
  dequeue_ = PacedDequeue::Start(node_, gate_.settings().request_timeout, std::move(lease), times, observed_, done);
}

void ConsumeCall::OnLeased(CallOutcome&& outcome, connections::Share share) {
  {
    std::lock_guard lock(mutex_);
    leasing_ = false;
    visit_.Answer(outcome.result.lease());
    if (share != nullptr && !ending_) {
      share->WhenTooSlow([this] { context_->TryCancel(); });
      tasks_share_ = std::move(share);
    }
    if (outcome.end == CallEnd::kDone) {
      AddTasks(std::move(*outcome.result.mutable_lease()));
    } else if (slots_ && (outcome.end == CallEnd::kOverloaded || outcome.end == CallEnd::kUnknown)) {
      PauseLeasing();  // ending the stream would put the leases that it has at risk
    } else if (!ending_ && !no_more_tasks_) {
      End(ToGrpcStatus(FromCallEnd(outcome.end)));
    }
  }
  Advance();
}

void ConsumeCall::PauseLeasing() {
  paused_ = true;
  gate_.replier().PostAt(std::chrono::steady_clock::now() + kLeasingPause,
                         [self = shared_from_this()] { self->OnPauseOver(); });
}

void ConsumeCall::OnPauseOver() {
  {
    std::lock_guard lock(mutex_);
    paused_ = false;
  }
  Advance();
}

// A worker that is busy sends nothing but the answers to pings.
void ConsumeCall::OnRenewed() {
  std::lock_guard lock(mutex_);
  if (slots_ && slots_->pulse().seems_alive()) visit_.Hear();
}

void ConsumeCall::AddTasks(storage::v1::LeaseOutcome&& outcome) {
  for (const storage::v1::LeasedTaskOutcome& task : outcome.tasks()) {
    storage::v1::Lease& lease = unbegun_.emplace_back();
    lease.set_task_id(task.task_id());
    lease.set_token(task.token());
  }
  if (ending_ || no_more_tasks_ || (slots_ && slots_->pulse().is_overdue())) return ReturnUnbegun();
  if (slots_) slots_->Fill(outcome);
  v1::DequeueResponse tasks;
  FillDequeue(lease_.queue(), std::move(outcome), &tasks);
  credit_ -= std::min<uint64_t>(credit_, static_cast<uint64_t>(tasks.tasks_size()));
  for (const v1::LeasedTask& task : tasks.tasks()) {
    bytes_left_ -= static_cast<int64_t>(task.payload().size());
    for (const auto& [name, value] : task.headers()) bytes_left_ -= static_cast<int64_t>(name.size() + value.size());
  }
  tasks_.mutable_tasks()->Swap(tasks.mutable_tasks());
}

void ConsumeCall::ReturnUnbegun() {
  // Tasks that are being written may arrive. With return_unbegun, the caller must not begin them any more.
  const size_t kept = writing_ && !return_unbegun_ ? static_cast<size_t>(out_.tasks_size()) : 0;
  for (size_t next = kept; next < unbegun_.size();) {
    storage::v1::Command command;
    command.mutable_release()->set_queue(lease_.queue());
    command.mutable_release()->set_by_holder(true);
    for (int i = 0; i < kLeasesPerRequestMax && next < unbegun_.size(); ++i) {
      *command.mutable_release()->add_leases() = std::move(unbegun_[next++]);
    }
    node_->Release(command.SerializeAsString(), gate_.settings().request_timeout);
  }
  unbegun_.resize(std::min(kept, unbegun_.size()));
}

// Progress, on any thread

void ConsumeCall::End(const grpc::Status& status) {
  if (std::exchange(ending_, true)) return;
  end_ = status;
  tasks_ = v1::ConsumeResponse();
  tasks_share_.reset();
  slots_.reset();
  if (leasing_) PacedDequeue::Cancel(dequeue_);
  ReturnUnbegun();
}

void ConsumeCall::Advance() {
  bool write = false;
  bool finish = false;
  {
    std::lock_guard lock(mutex_);
    if (finished_) return;
    if (slots_ && slots_->stranded()) {
      End(ToGrpcStatus(FromCallEnd(CallEnd::kNoLeader)));
      gate_.HangUp();  // behind a balancer, only a new connection leads to another node
    }
    if (WantsTasks()) Lease();
    if (!writing_ && !broken_) writing_ = write = TakeResponse();
    if (!writing_ && IsOver()) finished_ = finish = true;
    if (!reading_ && !read_ended_ && !ending_ && HasRoom()) {
      reading_ = true;
      // Keep the lock. Outside gRPC's callbacks, nothing else stops Drain from finishing the call in the meantime.
      StartRead(&bytes_);
    }
  }
  if (write) StartWrite(&out_);
  if (finish) Finish(broken_ ? grpc::Status::CANCELLED : end_);
}

bool ConsumeCall::HasRoom() const { return updates_.size() < kUpdatesMax && updated_leases_ < kUpdatedLeasesMax; }

bool ConsumeCall::IsOver() {
  if (broken_) return true;
  if (!updates_.empty()) return false;
  if (slots_) return no_more_tasks_ && slots_->empty();
  return ending_ || (read_ended_ && !leasing_ && tasks_.tasks().empty() && !WantsTasks());
}

bool ConsumeCall::TakeResponse() {
  const bool answer = !updates_.empty() && updates_.front().answered;
  if (!answer && tasks_.tasks().empty() && begun_told_ == begun_) return slots_ && slots_->TellEnded(&out_);
  if (answer) {
    out_ = std::move(updates_.front().answer);
    updated_leases_ -= LeasesOf(updates_.front().request);
    updates_.pop_front();
    ++first_update_;
  }
  // Tasks that don't fit beside an answer wait for the next response.
  constexpr size_t kBegunBytes = 11;
  if (!answer || out_.ByteSizeLong() + tasks_.ByteSizeLong() + kBegunBytes <= kAnswerBytesMax) {
    out_.mutable_tasks()->Swap(tasks_.mutable_tasks());
    out_share_ = std::move(tasks_share_);
  }
  sent_ += static_cast<uint64_t>(out_.tasks_size());
  out_.set_begun(begun_);
  begun_told_ = begun_;
  if (slots_ && tasks_.tasks().empty()) slots_->TellEnded(&out_);
  return true;
}

void ConsumeCall::OnWriteDone(bool ok) {
  {
    std::lock_guard lock(mutex_);
    writing_ = false;
    if (!ok) {
      broken_ = true;
      End(grpc::Status::CANCELLED);
    } else if (!return_unbegun_) {
      for (int i = 0; i < out_.tasks_size(); ++i) unbegun_.pop_front();
    }
    out_ = v1::ConsumeResponse();  // frees the payloads: the next response may be far away
    out_share_.reset();
  }
  Advance();
}

void ConsumeCall::OnCancel() {
  {
    std::lock_guard lock(mutex_);
    broken_ = true;
    End(grpc::Status::CANCELLED);
  }
  Advance();
}

void ConsumeCall::Drain(CallEnd why) {
  {
    std::lock_guard lock(mutex_);
    End(ToGrpcStatus(FromCallEnd(why)));
  }
  Advance();
}

void ConsumeCall::Recheck() {
  {
    std::lock_guard lock(mutex_);
    if (finished_) return;
    const Refusal refusal =
        gate_.Renew(lease_.queue().empty() ? std::nullopt : std::optional<std::string_view>(lease_.queue()));
    if (!refusal) return;
    // The stream should have ended after an earlier check, but a client that reads nothing keeps it open.
    if (ending_) return context_->TryCancel();
    End(ToGrpcStatus(*refusal));
  }
  Advance();
}

void ConsumeCall::OnDone() {
  gate_.streams().Remove(this);
  gate_.HangUpIfSentAway();
  const std::shared_ptr<ConsumeCall> keep = std::move(until_done_);
  std::lock_guard lock(mutex_);
  // After any other end, the worker is expected to open a new stream.
  end_.ok() || end_.error_code() == grpc::StatusCode::CANCELLED ? visit_.BreakOff() : visit_.End();
  slots_.reset();
  ReturnUnbegun();
}

}  // namespace fila::api
