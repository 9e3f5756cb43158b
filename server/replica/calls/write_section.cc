// Rule 13: the write section. Only a node inside it may bring a batch to the leader's log.
//
// Cached mode: the leader has everybody's permission from the start of its epoch, and keeps it. Followers forward their
// calls to it. This takes no messages.
//
// Classic mode: every node whose clients write asks for the section, brings its batch, and leaves once that is
// committed. The leader asks on behalf of its own clients, leases and releases, and all that nodes in cached mode
// forward. The leases that hand a batch's new tasks to waiting workers are part of that batch, even a follower's.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/replica/calls/client_calls.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

// The longest time that a follower stays in the section, in prepare_timeouts.
constexpr int kSectionTimeouts = 4;

}  // namespace

// Permissions are valid for one epoch. Calls that wait for the section ask again.
void ClientCalls::OnEpoch(Epoch epoch) {
  if (epoch == section_epoch_) return;
  section_epoch_ = epoch;
  ForgetSection(epoch.node);
}

void ClientCalls::OnEpochLost() { ForgetSection(kNoNode); }

void ClientCalls::OnServing(Epoch epoch) {
  serving_round_ = epoch.round;
  supply_ = {};
  requests_.OnServing(protocol_.standing().commit);
}

// An epoch has begun, or this node has stopped leading.
void ClientCalls::ForgetSection(NodeId owner) {
  section_.Begin(owner);
  for (const CallNumber number : std::exchange(for_section_, {})) {
    Call* call = calls_.Find(number);
    if (call != nullptr && call->state == Call::State::kForSection) calls_.Move(call, Call::State::kWaiting);
  }
  brought_.clear();
  section_batch_.clear();
  section_last_index_ = 0;  // that entry may be dropped
}

// Whether the call must wait for the section before it goes to the leader.
bool ClientCalls::NeedsSection(Call& call) const {
  if (call.command_class == CommandClass::kChangeMember) return false;  // it can wait at the leader, and is no batch
  return options_.mutex_mode == MutexMode::kClassic && call.write() && protocol_.SelfIsMember();
}

void ClientCalls::SendSectionRequest(NodeId to) {
  peer::v1::Envelope envelope;
  ToWire(section_epoch_, envelope.mutable_request_cs()->mutable_epoch());
  envelope.mutable_request_cs()->set_lamport(section_.request().lamport);
  envelope.mutable_request_cs()->set_life(options_.seed);
  protocol_.Send(to, std::move(envelope));
}

// Repeats the same request to all nodes that have not answered it.
void ClientCalls::AskForSection() {
  ask_at_ = now_.monotonic + options_.heartbeat_interval;
  for (const NodeId id : section_.Missing()) {
    if (protocol_.Reachable(id) && protocol_.Counts(id)) SendSectionRequest(id);
  }
}

void ClientCalls::SendSectionReply(const SectionRequest& request) {
  peer::v1::Envelope envelope;
  ToWire(section_epoch_, envelope.mutable_reply_cs()->mutable_epoch());
  envelope.mutable_reply_cs()->set_lamport(request.lamport);
  envelope.mutable_reply_cs()->set_request_life(lives_[request.id].now);
  envelope.mutable_reply_cs()->set_life(options_.seed);
  protocol_.Send(request.id, std::move(envelope));
  Trace(absl::StrCat("reply_cs to=", ToInt(request.id), " ts=", request.lamport));
}

void ClientCalls::OnRequestCs(NodeId from, const peer::v1::RequestCs& request) {
  const Epoch epoch = FromWire(request.epoch());
  if (epoch < section_epoch_) return;
  // Answer even a node that is no member according to this node's log. Its new disk may have been admitted already, and
  // without this answer it would hold up every write. The asker decides whose replies count.
  if (!NoteLife(from, request.life())) return;
  OnEpoch(epoch);  // the asker may follow an epoch that is new to this node
  if (step_.Planted(PlantedBug::kMutexIgnoresOrder)) {
    return SendSectionReply({.lamport = request.lamport(), .id = from});
  }
  switch (section_.OnRequest(from, request.lamport())) {
    case RicartAgrawala::Answer::kReplyAndAskAgain:
      SendSectionReply({.lamport = request.lamport(), .id = from});
      return SendSectionRequest(from);
    case RicartAgrawala::Answer::kReply:
      return SendSectionReply({.lamport = request.lamport(), .id = from});
    case RicartAgrawala::Answer::kDefer:
      return Trace(absl::StrCat("mutex_deferred from=", ToInt(from), " ts=", request.lamport()));
    case RicartAgrawala::Answer::kDeferred:
      return;
  }
}

void ClientCalls::OnReplyCs(NodeId from, const peer::v1::ReplyCs& reply) {
  if (FromWire(reply.epoch()) != section_epoch_ || !protocol_.Counts(from)) return;
  if (reply.request_life() != options_.seed || !NoteLife(from, reply.life())) return;
  section_.OnReply(from, reply.lamport());
}

// A new process does not know which permission the one before it gave, and its Lamport clock starts again. So forget
// the old permission and request. Ignore late messages from a process that is gone, which a relay may still deliver.
//
// Such a message may even be the first that this node hears of the old process, after the new one was heard. Then the
// old process looks like the newer one, until `echo` proves the new one alive: a process that is gone can't echo a
// heartbeat that was sent after its end.
bool ClientCalls::NoteLife(NodeId id, uint64_t life, uint64_t echo) {
  Life& known = lives_[id];
  if (life == known.now) return true;
  if (life == known.before && echo < known.noted_at) return false;
  known = {.now = life, .before = known.now, .noted_at = protocol_.monitor().UpcomingSequence(id)};
  if (!step_.Planted(PlantedBug::kPermissionSurvivesRestart)) section_.Forget(id);
  return true;
}

// Enters the section if there is something to bring, and leaves it when that is done.
void ClientCalls::RunSection() {
  const Standing standing = protocol_.standing();
  if (section_.held() && SectionDone(standing)) ReleaseSection();
  const bool serving = standing.leader && standing.leader->serving && standing.leader->epoch == section_epoch_;
  if (!serving || (section_.phase() == RicartAgrawala::Phase::kIdle && !SectionWanted(standing))) return;
  if (section_.phase() == RicartAgrawala::Phase::kIdle) {
    section_.Want(step_.lamport.Tick());
    wanted_at_ = now_.monotonic;
    if (!section_.Missing().empty()) {
      Trace(absl::StrCat("request_cs ts=", section_.request().lamport, " epoch=", ToString(section_epoch_)));
      ask_at_ = now_.monotonic;
    }
  }
  if (section_.phase() != RicartAgrawala::Phase::kWanted) return;
  if (now_.monotonic >= ask_at_) AskForSection();
  if (!section_.TryEnter(NotWaitedFor(), protocol_.SectionQuorum())) return;
  step_.effects.section_wait = now_.monotonic - wanted_at_;
  held_until_ = now_.monotonic + kSectionTimeouts * options_.prepare_timeout;
  if (options_.mutex_mode == MutexMode::kClassic) TakeSectionBatch(standing);
}

// Nodes that seem to be gone. Also nodes that are heard but hear nothing themselves, so they can't answer.
std::set<NodeId> ClientCalls::NotWaitedFor() const {
  std::set<NodeId> absent;
  const HeartbeatMonitor& monitor = protocol_.monitor();
  const bool asked_long_ago = now_.monotonic >= wanted_at_ + options_.heartbeat_timeout;
  for (const NodeId id : section_.Missing()) {
    const bool deaf = asked_long_ago && !monitor.LinkUp(id, now_.monotonic);
    if (deaf || monitor.Suspected(id, now_.monotonic) || !protocol_.Counts(id)) absent.insert(id);
  }
  return absent;
}

bool ClientCalls::SectionWanted(const Standing& standing) {
  if (standing.serves()) return standing.admits && !admitted_.empty();
  while (!for_section_.empty() && calls_.Find(for_section_.front()) == nullptr) for_section_.pop_front();
  return !for_section_.empty();
}

// Whether this node should leave: its batch is committed and, in cached mode, another node has asked. A follower also
// leaves if its batch takes too long, so that it does not lock out the others.
bool ClientCalls::SectionDone(const Standing& standing) {
  if (standing.serves()) {
    const bool asked = options_.mutex_mode == MutexMode::kClassic || section_.HasDeferred();
    return asked && section_batch_.empty() && standing.commit >= section_last_index_;
  }
  const auto ended = [this](CallNumber number) {
    const Call* call = calls_.Find(number);
    return call == nullptr || call->state != Call::State::kForwarded;
  };
  while (!brought_.empty() && ended(brought_.front())) brought_.pop_front();
  return brought_.empty() || now_.monotonic >= held_until_;
}

void ClientCalls::ReleaseSection() {
  const std::vector<SectionRequest> deferred = section_.Release();
  brought_.clear();
  Trace(absl::StrCat("release_cs ts=", section_.request().lamport, " deferred=", deferred.size()));
  for (const SectionRequest& request : deferred) SendSectionReply(request);
}

// Everything that is waiting now is this turn's batch. Later calls have to wait for the next turn.
void ClientCalls::TakeSectionBatch(const Standing& standing) {
  if (standing.serves()) {
    section_batch_ = std::exchange(admitted_, {});
    return;
  }
  uint64_t bytes = 0;
  while (!for_section_.empty() && brought_.size() < options_.limits.batch_commands &&
         bytes < options_.limits.batch_bytes) {
    const CallNumber number = for_section_.front();
    for_section_.pop_front();
    Call* call = calls_.Find(number);
    if (call == nullptr) continue;
    bytes += call->command.size();
    call->write()->in_section = true;
    Forward(*call);
    brought_.push_back(number);
  }
}

}  // namespace fila::replica
