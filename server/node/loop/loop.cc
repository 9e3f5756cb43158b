#include "server/node/loop/loop.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "server/common/log.h"
#include "server/node/base/clock.h"
#include "server/node/base/thread_name.h"
#include "server/node/storage/housekeeper.h"

namespace fila::node {
namespace {

// A round that comes this late shows that the process stood still.
constexpr absl::Duration kStallLeast = absl::Milliseconds(400);
// For this long afterwards, a call may have waited in its socket all the while.
constexpr absl::Duration kAfterStall = absl::Seconds(1);

template <typename T>
void MoveToEnd(std::vector<T>* from, std::vector<T>* to) {
  if (to->empty()) {
    to->swap(*from);
  } else {
    std::move(from->begin(), from->end(), std::back_inserter(*to));
  }
}

// The ticket of a call that is being submitted; empty for any other event.
std::optional<Ticket> SubmittedTicket(const replica::Event& event) {
  if (const auto* command = std::get_if<replica::SubmitCommand>(&event)) return command->ticket;
  if (const auto* dequeue = std::get_if<replica::SubmitDequeue>(&event)) return dequeue->ticket;
  if (const auto* read = std::get_if<replica::SubmitRead>(&event)) return read->ticket;
  if (const auto* transfer = std::get_if<replica::SubmitTransfer>(&event)) return transfer->ticket;
  if (const auto* leave = std::get_if<replica::Leave>(&event)) return leave->ticket;
  return std::nullopt;
}

}  // namespace

Loop::Loop(replica::Options options, replica::Recovered recovered, Inbox* inbox, Published* published, EventHub* events,
           metrics::Instruments* instruments)
    : inbox_(inbox),
      published_(published),
      replica_(std::move(options), std::move(recovered)),
      down_times_(ReadClocks().wall),
      recorder_(events),
      meter_(instruments),
      turned_at_ns_(absl::ToUnixNanos(MonotonicNow())) {
  published_->Update(replica_.view());
}

void Loop::Run(LoopOutputs outputs) {
  NameThisThread("fila:loop");
  outputs_ = std::move(outputs);
  std::vector<Arrival> arrivals;
  do {
    RunRound(&arrivals);
  } while (inbox_->Take(NextWake(), &arrivals));
  recorder_.Finish();
  AnswerAllUnknown();
}

bool Loop::TryHere(replica::Event* event) {
  if (!inbox_->Borrow()) return false;
  std::vector<Arrival> arrivals;
  arrivals.push_back({.event = std::move(*event), .done = nullptr});
  RunRound(&arrivals);
  inbox_->GiveBack(NextWake());
  return true;
}

void Loop::RunRound(std::vector<Arrival>* arrivals) {
  StepAll(arrivals);
  Perform();
  if (MonotonicNow() >= next_tick_) {
    outputs_.tick(replica_.view());
    ClusterStatus();  // keeps down_times_ current while nobody asks
    next_tick_ = MonotonicNow() + kTickInterval;
  }
  if (stopping_ && calls_.empty() && outputs_.idle) std::exchange(outputs_.idle, nullptr)();
}

v1::GetClusterStatusResponse Loop::ClusterStatus() const {
  std::lock_guard lock(replica_mutex_);
  const replica::Now now = ReadClocks();
  v1::GetClusterStatusResponse status = replica_.ClusterStatus(now);
  down_times_.Update(now.wall, &status);
  return status;
}

replica::View Loop::ReplicaView() const {
  std::lock_guard lock(replica_mutex_);
  return replica_.view();
}

std::optional<LogIndex> Loop::SeenConfiguration() const {
  std::lock_guard lock(replica_mutex_);
  if (MonotonicNow() < stall_ended_at_ + kAfterStall) return voters_before_stall_;
  const replica::View view = replica_.view();
  return view.leader == kNoNode ? std::nullopt : std::optional(view.voters.index);
}

ClockPair Loop::Clocks() const {
  const replica::View view = ReplicaView();
  if (!view.clock.known()) return view.remembered_clocks;
  const replica::Now now = ReadClocks();
  return {.cluster_us = view.clock.At(now.monotonic), .wall_us = absl::ToUnixMicros(now.wall)};
}

void Loop::StepAll(std::vector<Arrival>* arrivals) {
  std::lock_guard lock(replica_mutex_);
  recorder_.BeginRound([this] { return replica_.view(); });
  const replica::Now now = ReadClocks();
  if (round_.wake_at.has_value() && now.monotonic > std::max(NextWake(), turned_at()) + kStallLeast) {
    voters_before_stall_ = replica_.view().voters.index;
    stall_ended_at_ = now.monotonic;
  }
  turned_at_ns_.store(absl::ToUnixNanos(now.monotonic), std::memory_order_relaxed);
  for (Arrival& arrival : *arrivals) {
    if (TakeCall(&arrival)) Step(now, *std::move(arrival.event));
  }
  Step(ReadClocks(), replica::Drained{});
  const replica::View view = replica_.view();
  recorder_.NoteState(view, [this] { return replica_.LastEpochs(kLastEpochsMax); });
  if (view.clock.known()) published_->wall_time().NoteOwnClock(view.clock.At(now.monotonic), now.wall);
  recorder_.EndRound(view, now.monotonic);
  meter_.EndRound(view, now.monotonic);
  calls_open_.store(calls_.size(), std::memory_order_relaxed);
  if (caught_up_.exchange(view.caught_up) != view.caught_up) leadership_changed_ = true;
  if (const NodeId before = std::exchange(leader_, view.leader); before != kNoNode && before != leader_) {
    const absl::Duration ago = now.monotonic - replica_.LeaderFailedSince(before, now.monotonic);
    leader_failed_at_ns_ = absl::ToUnixNanos(now.wall - ago);
  }
  if (published_->Update(view)) leadership_changed_ = true;
}

bool Loop::TakeCall(Arrival* arrival) {
  if (!arrival->event.has_value()) {
    answers_.emplace_back(std::move(arrival->done), Ended(arrival->refusal));
    return false;
  }
  if (const std::optional<Ticket> ticket = SubmittedTicket(*arrival->event); ticket.has_value()) {
    calls_.emplace(*ticket, std::move(arrival->done));
  } else if (const auto* cancel = std::get_if<replica::CancelCall>(&*arrival->event)) {
    return calls_.erase(cancel->ticket) > 0;
  } else if (std::holds_alternative<replica::Stop>(*arrival->event)) {
    stopping_ = true;
  }
  return true;
}

void Loop::Step(const replica::Now& now, replica::Event event) {
  recorder_.Before(event);
  replica::Effects effects = replica_.Step(now, std::move(event));
  recorder_.After(effects);
  meter_.After(effects);
  MoveToEnd(&effects.append, &round_.append);
  MoveToEnd(&effects.send, &round_.send);
  for (replica::Reply& reply : effects.reply) Answer(reply.ticket, std::move(reply.outcome));
  MoveToEnd(&effects.apply, &round_.apply);
  MoveToEnd(&effects.read, &round_.read);
  MoveToEnd(&effects.copy, &round_.copy);
  MoveToEnd(&effects.install, &round_.install);
  if (effects.incarnation.has_value()) round_.incarnation = effects.incarnation;
  if (effects.peers.has_value()) round_.peers = std::move(effects.peers);
  round_.wake_at = effects.wake_at;
}

void Loop::Answer(Ticket ticket, CallOutcome outcome) {
  auto call = calls_.find(ticket);
  if (call == calls_.end()) return;
  if (const auto dates = published_->wall_time().dates()) dates->Show(&outcome.result);
  answers_.emplace_back(std::move(call->second), std::move(outcome));
  calls_.erase(call);
}

void Loop::Perform() {
  if (!round_.append.empty()) outputs_.journal->Append(std::exchange(round_.append, {}));
  if (const std::optional<Incarnation> incarnation = std::exchange(round_.incarnation, std::nullopt)) {
    LOG(WARNING) << "old_copy_wiped reason=\"the data directory is an older copy, so this node has forgotten what it "
                    "confirmed; it can't vote until you run `fila cluster replace-member`\"";
    outputs_.mesh->ChangeIncarnation(*incarnation);
  }
  if (const auto peers = std::exchange(round_.peers, std::nullopt)) outputs_.mesh->SetPeers(*peers);
  for (peer::v1::Envelope& envelope : round_.send) outputs_.mesh->Send(std::move(envelope));
  round_.send.clear();
  // A task that went straight to a waiting worker: its handler should not wait while the producer is answered.
  if (answers_.size() == 2 && answers_[0].second.result.has_enqueue() && answers_[1].second.result.has_lease()) {
    std::swap(answers_[0], answers_[1]);
  }
  for (auto& [done, outcome] : answers_) done(std::move(outcome));
  answers_.clear();
  if (!round_.apply.empty()) outputs_.applier->Post(std::exchange(round_.apply, {}));
  for (const replica::ReadLog& read : round_.read) outputs_.read(read);
  round_.read.clear();
  for (const replica::CopyState& copy : round_.copy) outputs_.copy(copy);
  round_.copy.clear();
  for (const replica::InstallState& install : round_.install) outputs_.install(install);
  round_.install.clear();
  recorder_.Publish();
  if (std::exchange(leadership_changed_, false) && outputs_.leadership_changed) outputs_.leadership_changed();
}

CallOutcome Loop::Ended(CallEnd end) {
  CallOutcome outcome;
  outcome.end = end;
  outcome.lamport = published_->NextLamport(0);
  return outcome;
}

void Loop::AnswerAllUnknown() {
  for (auto& [ticket, done] : calls_) done(Ended(CallEnd::kUnknown));
  calls_.clear();
}

absl::Time Loop::NextWake() const {
  return round_.wake_at.has_value() ? std::min(*round_.wake_at, next_tick_) : next_tick_;
}

}  // namespace fila::node
