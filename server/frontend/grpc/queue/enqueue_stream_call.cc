#include "server/frontend/grpc/queue/enqueue_stream_call.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/time/clock.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/replies.h"

namespace fila::api {
namespace {

// The memory of a request message is reused for the next one, unless the message exceeds one of these.
constexpr int kTasksKept = 16;
constexpr size_t kBytesKept = 64 << 10;

}  // namespace

EnqueueStreamCall* EnqueueStreamCall::Start(StreamGate gate) {
  auto* call = new EnqueueStreamCall(std::move(gate));
  call->Begin();
  return call;
}

void EnqueueStreamCall::Begin() {
  StartSendInitialMetadata();
  reading_ = true;
  refs_.fetch_add(1, std::memory_order_relaxed);
  ReadInTurn();
  gate_.streams().Add(this);
}

// Reading and checking, on gRPC's threads or those of LargeEnqueues, one message at a time

// The caller has taken a reference for it.
void EnqueueStreamCall::ReadInTurn() {
  gate_.large_enqueues().Admit(peer_, LargeEnqueues::Kind::kStream, gate_.settings().request_timeout,
                               [this](LargeEnqueues::Upload upload) {
                                 {
                                   std::lock_guard lock(mutex_);
                                   if (!finished_) {
                                     upload_ = std::move(upload);
                                     StartRead(&bytes_);
                                   }
                                 }
                                 Unref();
                               });
}

void EnqueueStreamCall::OnReadDone(bool ok) {
  const size_t size = ok ? bytes_.Length() : 0;
  was_large_ = size > kLargeEnqueueBytes;
  connections::Share room;
  if (upload_.has_value()) {
    room = gate_.large_enqueues().Arrived(*std::exchange(upload_, std::nullopt), size);
  } else if (was_large_) {
    room = gate_.large_enqueues().Arrived(gate_.large_enqueues().Unasked(peer_), size);
  }
  bool ended = false;
  {
    std::lock_guard lock(mutex_);
    if (!ok) read_ended_ = true;
    ended = read_ended_;  // ignore a message that arrives after Drain
    if (ended) reading_ = false;
  }
  if (ended) return Advance();
  // Drain can end the call while a message waits, and then the context is gone.
  const absl::Duration remaining = Remaining();
  if (!was_large_) return Take(remaining, std::nullopt, nullptr);
  refs_.fetch_add(1, std::memory_order_relaxed);
  const auto began = std::chrono::steady_clock::now();
  const auto go = [this, remaining, began, room](connections::Share turn) {
    const Refusal overloaded = turn ? Refusal() : FromCallEnd(CallEnd::kOverloaded);
    Take(remaining - absl::FromChrono(std::chrono::steady_clock::now() - began), overloaded, std::move(turn));
    Unref();
  };
  gate_.large_enqueues().AwaitTurn(size, room == nullptr ? absl::ZeroDuration() : remaining, go);
}

void EnqueueStreamCall::Take(absl::Duration remaining, const Refusal& overloaded, connections::Share turn) {
  if (const auto problem = connections::ParseRequest(&bytes_, &in_)) return Refuse(BadRequest(*problem));
  if (!last_sequence_ && in_.per_task()) task_ids_ = TaskIds::kKeep;
  if (const Refusal refusal = CheckSequence()) return Refuse(*refusal);
  EnqueuePlan plan;
  Backend* node = nullptr;
  const bool several = in_.queue() == kOwnQueues;
  if (several) plan.check_own_queue = [this, &node](std::string_view queue) { return Admit(queue, &node); };
  const Refusal invalid = PlanEnqueueMessage(in_, gate_.settings(), absl::Now(), task_ids_, &plan);
  // The tasks of an invalid message fail, and the stream goes on, unless they are too many for one response.
  if (invalid && in_.tasks_size() > kTasksPerRequestMax) return Refuse(*invalid);
  const Refusal denied = invalid || several ? invalid : Admit(in_.queue(), &node);
  Submit(node, std::move(plan), denied ? denied : overloaded, remaining, std::move(turn));
  Advance();
}

Refusal EnqueueStreamCall::CheckSequence() {
  if (last_sequence_ && in_.sequence() == 0) in_.set_sequence(*last_sequence_ + 1);
  if (last_sequence_ && in_.sequence() <= *last_sequence_) {
    return BadField("sequence", "SEQUENCE_NOT_RISING", "must be greater than that of the message before");
  }
  last_sequence_ = in_.sequence();
  return std::nullopt;
}

Refusal EnqueueStreamCall::Admit(std::string_view queue, Backend** node) {
  std::lock_guard lock(mutex_);
  return gate_.Admit(queue, node);
}

void EnqueueStreamCall::Refuse(const Error& error) {
  {
    std::lock_guard lock(mutex_);
    reading_ = false;
    read_ended_ = true;
    end_ = ToGrpcStatus(error);
  }
  Advance();
}

void EnqueueStreamCall::Submit(Backend* node, EnqueuePlan plan, const Refusal& denied, absl::Duration remaining,
                               connections::Share turn) {
  const size_t refused = denied ? static_cast<size_t>(in_.tasks_size()) : plan.refused.size();
  Slot slot{.sequence = in_.sequence(),
            .tasks = static_cast<uint32_t>(in_.tasks_size()),
            .bytes = plan.command.size() + refused * kRefusedTaskBytes +
                     static_cast<size_t>(in_.tasks_size()) * kTaskAnswerBytes,
            .groups = std::move(plan.groups)};
  const bool small = slot.tasks <= kTasksKept && slot.bytes <= kBytesKept && refused == 0;
  EnqueueBundle::Message message{.queue = in_.queue(), .command = std::move(plan.command), .tasks = slot.tasks};
  if (!small) in_ = v1::EnqueueStreamRequest();
  if (task_ids_ == TaskIds::kKeep || !plan.refused.empty()) {
    slot.detail = std::make_unique<Detail>();
    slot.detail->plan = std::move(plan);
  }
  const bool submit = !denied && !message.command.empty() && remaining > absl::ZeroDuration();
  if (!submit) {
    if (denied)
      AddFailures(*denied, &slot);  // keep the stream: other messages can be for other queues
    else if (message.command.empty())
      Answer(&slot, {}, 0);
    else
      AddFailures(DeadlineTooShort(), &slot);
    slot.answered = true;
  }
  if (submit) slot.turn = std::move(turn);
  {
    std::lock_guard lock(mutex_);
    if (finished_) return;  // the client has heard that this message was not taken
    message.number = first_slot_ + slots_.size();
    slot_bytes_ += slot.bytes;
    slots_.push_back(std::move(slot));
    reading_ = submit;  // another thread must not read the next message before this one is in line
  }
  if (!submit) return;
  Bundle(node, std::move(message), remaining);
  std::lock_guard lock(mutex_);
  reading_ = false;
}

void EnqueueStreamCall::Bundle(Backend* node, EnqueueBundle::Message message, absl::Duration remaining) {
  std::unique_lock submitting(submitting_);
  const EnqueueBundle::Time now = std::chrono::steady_clock::now();
  std::unique_lock lock(mutex_);
  if (!bundle_.Fits(message)) {
    lock.unlock();
    SubmitBundle();
    lock.lock();
  }
  if (bundle_.empty()) bundle_deadline_ = now + absl::ToChronoNanoseconds(remaining);
  bundle_node_ = node;
  bundle_.Add(std::move(message), now);
  lock.unlock();
  SubmitOrWait(std::move(submitting), now);
}

// The timer may be that of an earlier bundle. It comes early if the replier has stopped.
void EnqueueStreamCall::OnBundleDue(EnqueueBundle::Time due) {
  {
    std::unique_lock submitting(submitting_);
    timer_set_ = false;
    SubmitOrWait(std::move(submitting), due);
  }
  Unref();
}

void EnqueueStreamCall::SubmitOrWait(std::unique_lock<std::mutex> submitting, EnqueueBundle::Time now) {
  std::unique_lock lock(mutex_);
  const bool waits = bundle_.Waits(now);
  const EnqueueBundle::Time due = bundle_.due();
  lock.unlock();
  if (!waits) return SubmitBundle();
  if (std::exchange(timer_set_, true)) return;
  submitting.unlock();
  refs_.fetch_add(1, std::memory_order_relaxed);
  gate_.replier().PostAt(due, [this, due] { OnBundleDue(due); });
}

void EnqueueStreamCall::SubmitBundle() {
  const EnqueueBundle::Time now = std::chrono::steady_clock::now();
  EnqueueBundle::Taken taken;
  {
    const std::lock_guard lock(mutex_);
    if (bundle_.empty()) return;
    taken = bundle_.Take();
    slots_[taken.first - first_slot_].messages = taken.messages;
  }
  refs_.fetch_add(1, std::memory_order_relaxed);
  bundle_node_->SubmitCommand(
      CommandClass::kNewWork, std::move(taken.command), absl::FromChrono(bundle_deadline_ - now), observed_,
      [this, first = taken.first](CallOutcome&& outcome) { gate_.replier().Push(this, first, std::move(outcome)); });
}

absl::Duration EnqueueStreamCall::Remaining() const {
  return std::min(UntilDeadline(*context_), gate_.settings().request_timeout) - kReplyMargin;
}

// Answering, on the replier's thread

OutcomeSink::After EnqueueStreamCall::OnOutcome(uint64_t number, CallOutcome&& outcome) {
  {
    std::lock_guard lock(mutex_);
    const size_t first = number - first_slot_;
    uint32_t position = 0;
    for (size_t i = first; i < first + slots_[first].messages; ++i) {
      Slot& slot = slots_[i];
      Answer(&slot, outcome, position);
      position += slot.tasks - (slot.detail == nullptr ? 0 : static_cast<uint32_t>(slot.detail->plan.refused.size()));
      slot.answered = true;
      slot.turn = nullptr;
    }
  }
  if (outcome.end == CallEnd::kDone) gate_.retries().OnFinished(absl::Now());
  if (std::exchange(flush_asked_, true)) {
    Unref();
    return After::kNothing;
  }
  return After::kFlush;  // the flush takes over this outcome's reference
}

void EnqueueStreamCall::OnFlush() {
  flush_asked_ = false;
  Advance();
  Unref();
}

void EnqueueStreamCall::Answer(Slot* slot, const CallOutcome& outcome, uint32_t first) {
  if (outcome.end != CallEnd::kDone) return AddFailures(gate_.EnqueueError(outcome.end), slot);
  const bool submitted = slot->detail == nullptr || slot->detail->plan.refused.size() < slot->tasks;
  if (submitted && !outcome.result.has_enqueue()) return AddFailures(Unreadable(), slot);
  const storage::v1::EnqueueOutcome& added = outcome.result.enqueue();
  if (slot->detail == nullptr && added.exceptions().empty() && added.warnings().empty()) return;
  if (slot->detail == nullptr) slot->detail = std::make_unique<Detail>();
  AddResults(slot, added, first);
}

void EnqueueStreamCall::AddResults(Slot* slot, const storage::v1::EnqueueOutcome& outcome, uint32_t first) {
  const EnqueuePlan& plan = slot->detail->plan;
  EnqueueAnswers answers(outcome);
  size_t next_refused = 0;
  uint32_t in_command = 0;
  for (uint32_t position = 0; position < slot->tasks; ++position) {
    v1::EnqueueResult result;
    if (next_refused < plan.refused.size() && plan.refused[next_refused].position == position) {
      *result.mutable_error() = ToRpcStatus(plan.refused[next_refused++].error);
    } else {
      const uint32_t number = in_command++;
      if (std::optional<Error> error =
              answers.Next(first + number, result.mutable_receipt(), slot->groups.At(number))) {
        *result.mutable_error() = ToRpcStatus(*error);
      } else if (task_ids_ == TaskIds::kKeep) {
        result.mutable_receipt()->set_task_id(plan.task_ids[number]);
      } else if (!result.receipt().has_warning() || !warned_.insert(result.receipt().warning().reason()).second) {
        continue;  // report only failures and new warnings
      }
    }
    AddResult(slot, position, std::move(result));
  }
}

void EnqueueStreamCall::AddFailures(const Error& error, Slot* slot) const {
  if (slot->tasks == 0) return;
  if (slot->detail == nullptr) slot->detail = std::make_unique<Detail>();
  const EnqueuePlan& plan = slot->detail->plan;
  v1::EnqueueResult failure;
  *failure.mutable_error() = ToRpcStatus(error);
  size_t next_refused = 0;
  for (uint32_t position = 0; position < slot->tasks; ++position) {
    v1::EnqueueResult result = failure;
    if (next_refused < plan.refused.size() && plan.refused[next_refused].position == position) {
      *result.mutable_error() = ToRpcStatus(plan.refused[next_refused++].error);
    }
    AddResult(slot, position, std::move(result));
  }
}

void EnqueueStreamCall::AddResult(Slot* slot, uint32_t position, v1::EnqueueResult result) {
  v1::EnqueueStreamResult& one = slot->detail->results.emplace_back();
  one.set_sequence(slot->sequence);
  one.set_position(position);
  *one.mutable_result() = std::move(result);
}

// Progress, on any thread

void EnqueueStreamCall::Advance() {
  bool write = false;
  bool read = false;
  bool ask = false;
  bool finish = false;
  {
    std::lock_guard lock(mutex_);
    if (finished_) return;
    if (!writing_ && !broken_) writing_ = write = TakeAnswered();
    if (!reading_ && !broken_ && !read_ended_ && HasRoom()) reading_ = read = true;
    // Don't finish during a write or read, because its callback will call Advance again. Only Drain finishes during a
    // read, which could last forever.
    const bool idle = !writing_ && (!reading_ || draining_);
    if (idle && (broken_ || (read_ended_ && slots_.empty()))) finished_ = finish = true;
    // Keep the lock. Outside gRPC's callbacks, nothing else stops Drain from finishing the call in the meantime.
    ask = read && was_large_;
    if (read && !ask) StartRead(&bytes_);
    if (ask) refs_.fetch_add(1, std::memory_order_relaxed);
  }
  if (write) StartWrite(&out_);
  if (finish) Finish(broken_ ? grpc::Status::CANCELLED : end_);
  if (ask) ReadInTurn();
}

bool EnqueueStreamCall::TakeAnswered() {
  if (slots_.empty() || !slots_.front().answered) return false;
  out_.Clear();
  out_.set_takes_several_queues(true);
  uint64_t tasks = 0;
  while (!slots_.empty() && slots_.front().answered && out_.results_size() < kStreamResultsPerResponse) {
    Slot& slot = slots_.front();
    out_.set_confirmed_sequence(slot.sequence);
    if (slot.detail != nullptr) {
      for (v1::EnqueueStreamResult& result : slot.detail->results) {
        const bool only_warns = task_ids_ == TaskIds::kDrop && result.result().has_receipt();
        *(only_warns ? out_.add_warned() : out_.add_results()) = std::move(result);
      }
    }
    tasks += slot.tasks;
    slot_bytes_ -= slot.bytes;
    slots_.pop_front();
    ++first_slot_;
  }
  bundle_.OnConfirmed(tasks, std::chrono::steady_clock::now());
  return true;
}

void EnqueueStreamCall::OnWriteDone(bool ok) {
  {
    std::lock_guard lock(mutex_);
    writing_ = false;
    if (!ok) broken_ = true;
  }
  Advance();
}

void EnqueueStreamCall::OnCancel() {
  {
    std::lock_guard lock(mutex_);
    broken_ = true;
  }
  Advance();
}

void EnqueueStreamCall::Drain(CallEnd why) {
  {
    std::lock_guard lock(mutex_);
    draining_ = true;
    if (!std::exchange(read_ended_, true)) end_ = ToGrpcStatus(FromCallEnd(why));
  }
  Advance();
}

void EnqueueStreamCall::Recheck() {
  {
    std::lock_guard lock(mutex_);
    if (finished_) return;
    const Refusal refusal = gate_.Renew(std::nullopt);
    if (!refusal) return;
    // The caller was notified at an earlier check, but the stream is still open. A client that reads no answers could
    // keep it open forever.
    if (draining_) return context_->TryCancel();
    draining_ = true;
    if (!std::exchange(read_ended_, true)) end_ = ToGrpcStatus(*refusal);
  }
  Advance();
}

void EnqueueStreamCall::OnDone() {
  gate_.streams().Remove(this);
  gate_.HangUpIfSentAway();
  Unref();
}

void EnqueueStreamCall::Unref() {
  if (refs_.fetch_sub(1, std::memory_order_acq_rel) == 1) delete this;
}

}  // namespace fila::api
