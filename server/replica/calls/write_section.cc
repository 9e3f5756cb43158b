#include "server/replica/calls/write_section.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

// The longest time that a follower stays in the section, in prepare_timeouts.
constexpr int kSectionTimeouts = 4;

}  // namespace

WriteSection::WriteSection(CallContext* context, Forwarder* forwarder, Batcher* batcher)
    : context_(*context),
      forwarder_(*forwarder),
      batcher_(*batcher),
      mutex_(context->options().id, context->options().OtherMembers(),
             classic() ? RicartAgrawala::Permissions::kPerRequest : RicartAgrawala::Permissions::kKept) {}

void WriteSection::OnEpoch(Epoch epoch) {
  if (epoch == epoch_) return;
  epoch_ = epoch;
  Reset(epoch.node);
}

void WriteSection::Reset(NodeId owner) {
  mutex_.Begin(owner);
  for (const CallNumber number : std::exchange(for_next_turn_, {})) {
    Call* call = context_.calls.FindIn(CallState::kForSection, number);
    if (call != nullptr) context_.calls.Move(*call, CallState::kWaiting);
  }
  forwarded_.clear();
  batcher_.DropOwnTurn();
  last_index_ = 0;  // that entry may be dropped
}

void WriteSection::Forward(Call& call) {
  if (call.write() != nullptr) call.write()->in_section = false;  // its last turn is over
  // Adding or removing a voter can wait at the leader, and is no batch.
  const bool needs_turn = classic() && call.write() != nullptr && call.command_class != CommandClass::kChangeMember &&
                          context_.protocol.SelfIsMember();
  if (!needs_turn) return forwarder_.Forward(call);
  context_.calls.Move(call, CallState::kForSection);
  for_next_turn_.push_back(call.number);
}

void WriteSection::SendRequest(NodeId to) {
  peer::v1::Envelope envelope;
  ToWire(epoch_, envelope.mutable_request_cs()->mutable_epoch());
  envelope.mutable_request_cs()->set_lamport(mutex_.request().lamport);
  envelope.mutable_request_cs()->set_life(context_.options().seed);
  context_.protocol.Send(to, std::move(envelope));
}

void WriteSection::SendReply(const SectionRequest& request) {
  peer::v1::Envelope envelope;
  ToWire(epoch_, envelope.mutable_reply_cs()->mutable_epoch());
  envelope.mutable_reply_cs()->set_lamport(request.lamport);
  envelope.mutable_reply_cs()->set_request_life(lives_[request.id].now);
  envelope.mutable_reply_cs()->set_life(context_.options().seed);
  context_.protocol.Send(request.id, std::move(envelope));
  context_.step.Trace(absl::StrCat("reply_cs to=", ToInt(request.id), " ts=", request.lamport));
}

void WriteSection::OnRequest(NodeId from, const peer::v1::RequestCs& request) {
  const Epoch epoch = FromWire(request.epoch());
  if (epoch < epoch_) return;
  // Answer even a node that is no member according to this node's log. Its new disk may have been admitted already, and
  // without this answer it would hold up every write. The asker decides whose replies count.
  if (!NoteLife(from, request.life())) return;
  OnEpoch(epoch);  // the asker may follow an epoch that is new to this node
  const SectionRequest theirs{.lamport = request.lamport(), .id = from};
  if (context_.step.Planted(PlantedBug::kMutexIgnoresOrder)) return SendReply(theirs);
  switch (mutex_.OnRequest(from, request.lamport())) {
    case RicartAgrawala::Answer::kReplyAndAskAgain:
      SendReply(theirs);
      return SendRequest(from);
    case RicartAgrawala::Answer::kReply:
      return SendReply(theirs);
    case RicartAgrawala::Answer::kDefer:
      return context_.step.Trace(absl::StrCat("mutex_deferred from=", ToInt(from), " ts=", request.lamport()));
    case RicartAgrawala::Answer::kDeferred:
      return;
  }
}

void WriteSection::OnReply(NodeId from, const peer::v1::ReplyCs& reply) {
  if (FromWire(reply.epoch()) != epoch_ || !context_.protocol.Counts(from)) return;
  if (reply.request_life() != context_.options().seed || !NoteLife(from, reply.life())) return;
  mutex_.OnReply(from, reply.lamport());
}

// A new process does not know which permission the one before it gave, and its Lamport clock starts again. So forget
// the old permission and request. Ignore late messages from a process that is gone, which a relay may still deliver.
//
// Such a message may even be the first that this node hears of the old process, after the new one was heard. Then the
// old process looks like the newer one, until `echo` proves the new one alive: a process that is gone can't echo a
// heartbeat that was sent after its end.
bool WriteSection::NoteLife(NodeId id, uint64_t life, uint64_t echo) {
  Life& known = lives_[id];
  if (life == known.now) return true;
  if (life == known.before && echo < known.noted_at) return false;
  known = {.now = life, .before = known.now, .noted_at = context_.protocol.monitor().UpcomingSequence(id)};
  if (!context_.step.Planted(PlantedBug::kPermissionSurvivesRestart)) mutex_.Forget(id);
  return true;
}

void WriteSection::Run() {
  const Standing standing = context_.standing();
  if (mutex_.held() && TurnIsOver(standing)) Leave();
  if (standing.leader && standing.leader->serving && standing.leader->epoch == epoch_) {
    if (mutex_.phase() == RicartAgrawala::Phase::kIdle && HasWork(standing)) Want();
    if (wanted()) TryToEnter(standing);
  }
  if (standing.admits) ProposeTurns();
}

bool WriteSection::HasWork(const Standing& standing) {
  if (standing.serves()) return standing.admits && batcher_.has_admitted();
  while (!for_next_turn_.empty() && context_.calls.Find(for_next_turn_.front()) == nullptr) for_next_turn_.pop_front();
  return !for_next_turn_.empty();
}

void WriteSection::Want() {
  mutex_.Want(context_.step.lamport.Tick());
  wanted_at_ = context_.now();
  if (mutex_.Missing().empty()) return;
  context_.step.Trace(absl::StrCat("request_cs ts=", mutex_.request().lamport, " epoch=", ToString(epoch_)));
  ask_at_ = context_.now();
}

void WriteSection::TryToEnter(const Standing& standing) {
  const absl::Time now = context_.now();
  if (now >= ask_at_) {  // repeat the same request to all nodes that have not answered it
    ask_at_ = now + context_.options().heartbeat_interval;
    for (const NodeId id : mutex_.Missing()) {
      if (context_.protocol.Reachable(id) && context_.protocol.Counts(id)) SendRequest(id);
    }
  }
  if (!mutex_.TryEnter(NotWaitedFor(), context_.protocol.SectionQuorum())) return;
  context_.step.effects.section_wait = now - wanted_at_;
  held_until_ = now + kSectionTimeouts * context_.options().prepare_timeout;
  if (!classic()) return;
  // Everything that is waiting now is this turn's batch. Later calls have to wait for the next turn.
  if (standing.serves()) {
    batcher_.BeginOwnTurn();
  } else {
    ForwardTurn();
  }
}

// Nodes that seem to be gone. Also nodes that are heard but hear nothing themselves, so they can't answer.
std::set<NodeId> WriteSection::NotWaitedFor() const {
  std::set<NodeId> absent;
  const absl::Time now = context_.now();
  const HeartbeatMonitor& monitor = context_.protocol.monitor();
  const bool asked_long_ago = now >= wanted_at_ + context_.options().heartbeat_timeout;
  for (const NodeId id : mutex_.Missing()) {
    const bool deaf = asked_long_ago && !monitor.LinkUp(id, now);
    if (deaf || monitor.Suspected(id, now) || !context_.protocol.Counts(id)) absent.insert(id);
  }
  return absent;
}

void WriteSection::ForwardTurn() {
  const Limits& limits = context_.options().limits;
  uint64_t bytes = 0;
  while (!for_next_turn_.empty() && forwarded_.size() < limits.batch_commands && bytes < limits.batch_bytes) {
    Call* call = context_.calls.Find(for_next_turn_.front());
    for_next_turn_.pop_front();
    if (call == nullptr) continue;
    bytes += call->command.size();
    call->write()->in_section = true;
    forwarder_.Forward(*call);
    forwarded_.push_back(call->number);
  }
}

void WriteSection::ProposeTurns() {
  batcher_.ProposeFollowersTurn();
  if (!mutex_.held() || (!classic() && mutex_.HasDeferred())) return;  // it is another node's turn
  const LogIndex last_index = classic() ? batcher_.ProposeOwnTurn() : batcher_.ProposeAdmitted();
  if (last_index != 0) last_index_ = last_index;
}

// A turn is over once its batch is committed and, in cached mode, another node has asked. A follower also leaves if its
// batch takes too long, so that it does not lock out the others.
bool WriteSection::TurnIsOver(const Standing& standing) {
  if (standing.serves()) {
    return (classic() || mutex_.HasDeferred()) && batcher_.own_turn_done() && standing.commit >= last_index_;
  }
  while (!forwarded_.empty() && context_.calls.FindIn(CallState::kForwarded, forwarded_.front()) == nullptr) {
    forwarded_.pop_front();
  }
  return forwarded_.empty() || context_.now() >= held_until_;
}

void WriteSection::Leave() {
  const std::vector<SectionRequest> deferred = mutex_.Release();
  forwarded_.clear();
  context_.step.Trace(absl::StrCat("release_cs ts=", mutex_.request().lamport, " deferred=", deferred.size()));
  for (const SectionRequest& request : deferred) SendReply(request);
}

absl::Time WriteSection::NextWake() const {
  if (mutex_.held()) return context_.IfAhead(held_until_);
  if (!wanted()) return absl::InfiniteFuture();
  absl::Time wake = context_.IfAhead(ask_at_);
  for (const NodeId id : mutex_.Missing()) {
    wake = std::min(wake, context_.IfAhead(context_.protocol.monitor().SuspectedFrom(id)));
  }
  return wake;
}

void WriteSection::Describe(View* view) const {
  view->in_section = mutex_.held();
  view->section_wanted = wanted();
  view->section_epoch = epoch_;
  view->section_without = mutex_.entered_without();
}

}  // namespace fila::replica
