// Rules 14 and 20 on the leader: proposes to add, remove or replace a voter.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "fila/storage/v1/command.pb.h"
#include "server/replica/core/core.h"

namespace fila::replica {
namespace {

CallOutcome OutcomeOf(storage::v1::ConfigurationStatus status) {
  CallOutcome outcome;
  outcome.result.mutable_configuration()->set_status(status);
  return outcome;
}

// The other voters must commit a replacement. One that they can't would shut out the old disk for ever.
bool CanSpareOne(const Voters& voters) { return voters.size() > voters.quorum(); }

}  // namespace

// An operator asks that a node's new disk replace its old one.
std::variant<NotYet, CallOutcome, LogPosition> Replica::Impl::ReplaceMember(const std::string& wish) {
  storage::v1::ReplaceMember replace;
  const bool read = replace.ParseFromString(wish);
  const NodeId id{replace.node_id()};
  if (read && id == options_.id) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER);
  const auto peer = peers_.find(id);
  if (!read || peer == peers_.end()) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_NO_SUCH_NODE);
  if (!MayProposeConfig()) return NotYet{};
  if (!voters_.HasId(id)) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_NOT_MEMBER);
  if (guard_.HistoryOf(id).differs) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_SET_ASIDE);
  if (!links_.monitor().LinkUp(id, now_.monotonic) || !peer->second.heartbeat) {
    // It has just been emptied. After refusals, the next attempt to open a stream can take some seconds.
    const std::optional<PeerAnswered>& answer = guard_.AnswerOf(id);
    if (answer && answer->refusal.empty() && answer->cluster_id.empty()) return NotYet{};
    return OutcomeOf(storage::v1::CONFIGURATION_STATUS_NOT_REACHABLE);
  }
  if (voters_.IsMember(id, links_.disk(id))) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER);
  if (replace.has_seen_index() && ChangedSince(id, replace.seen_index())) {
    return OutcomeOf(storage::v1::CONFIGURATION_STATUS_LATE_COPY);
  }
  if (peer->second.heartbeat->set_aside()) {
    // Rule 21: that ends as soon as its log turns out to match.
    if (now_.monotonic < peer->second.set_aside_at + 4 * options_.prepare_timeout) return NotYet{};
    return OutcomeOf(storage::v1::CONFIGURATION_STATUS_SET_ASIDE);
  }
  if (!CanSpareOne(voters_)) return NotYet{};  // this node has lost its quorum, and will step down
  return ProposeConfig(id, links_.disk(id));
}

// The same without an operator, if Readmit::kByLeader allows it.
void Replica::Impl::ReadmitWiped() {
  if (options_.readmit_wiped != Readmit::kByLeader || !MayProposeConfig() || !CanSpareOne(voters_)) return;
  for (const auto& [id, peer] : peers_) {
    const bool formed = peer.heartbeat && peer.heartbeat->role() != peer::v1::ROLE_BLANK;
    const bool wiped = voters_.IsWiped(id, links_.disk(id));
    if (!formed || !wiped || peer.heartbeat->set_aside() || !links_.monitor().LinkUp(id, now_.monotonic)) continue;
    ProposeConfig(id, links_.disk(id));
    return;
  }
}

std::variant<NotYet, CallOutcome, LogPosition> Replica::Impl::ChangeMember(const std::string& wish) {
  storage::v1::ChangeMember change;
  if (!change.ParseFromString(wish)) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_NO_SUCH_NODE);
  if (!change.address().empty()) return OutcomeOf(Introduce(change));
  if (!MayProposeConfig()) return NotYet{};
  const NodeId id{change.node_id()};
  const bool late = change.has_seen_index() && ChangedSince(id, change.seen_index());
  if (late && change.remove() == voters_.HasId(id)) return OutcomeOf(storage::v1::CONFIGURATION_STATUS_LATE_COPY);
  if (!late && change.remove() && !voters_.HasId(id)) ForgetAddress(id);
  std::vector<NodeFacts> voters;
  for (const Member& voter : voters_.committed().members) voters.push_back(FactsOf(voter.id, change));
  CallOutcome outcome;
  storage::v1::ConfigurationOutcome& verdict = *outcome.result.mutable_configuration();
  verdict = (change.remove() ? JudgeRemoval : JudgeAddition)(voters, FactsOf(id, change));
  if (verdict.status() == storage::v1::CONFIGURATION_STATUS_POSSIBLE && !change.validate_only()) {
    if (!change.remove()) return ProposeConfig(id, links_.disk(id));
    if (id != options_.id) return ProposeConfig(id, std::nullopt);
    if (HandOverToLeave()) return NotYet{};  // the call goes to the next leader
    verdict.set_status(storage::v1::CONFIGURATION_STATUS_NO_SUCCESSOR);
  }
  // A new leader does not know yet how far the others are.
  if (now_.monotonic < leadership()->since + options_.heartbeat_timeout) return NotYet{};
  for (const NodeFacts& voter : voters) verdict.add_voters(ToInt(voter.id));
  return outcome;
}

bool Replica::Impl::ChangedSince(NodeId id, LogIndex seen) const {
  return log_.configurations().LastChangeOf(id) > seen && !step_.Planted(PlantedBug::kLateChangeCounts);
}

// A relay would hide a wrong address until the node that relays fails.
bool Replica::Impl::ReachesDirectly(NodeId node, NodeId other) const {
  if (node == options_.id) return peers_.contains(other) && links_.IsNeighbour(other);
  const auto peer = peers_.find(node);
  if (peer == peers_.end() || !peer->second.heartbeat) return false;
  const auto& reach = peer->second.heartbeat->reach();
  return std::any_of(reach.begin(), reach.end(),
                     [other](const peer::v1::Reach& way) { return NodeId{way.node()} == other && way.hops() == 1; });
}

NodeFacts Replica::Impl::FactsOf(NodeId id, const storage::v1::ChangeMember& change) const {
  const NodeId subject{change.node_id()};
  NodeFacts facts{.id = id, .listed = Lists(id), .acquainted = ReachesDirectly(id, subject)};
  if (id == options_.id) {
    facts.linked = facts.counts = true;
    facts.keeps_up = !departure_ && !(change.remove() && copier_.state_damaged());
  }
  if (id == options_.id || !facts.listed) return facts;
  const Peer& peer = peers_.at(id);
  facts.set_aside = guard_.HistoryOf(id).differs;
  if (!peer.heartbeat || !Reachable(id) || !links_.monitor().LinkUp(id, now_.monotonic)) return facts;
  const peer::v1::Heartbeat& heartbeat = *peer.heartbeat;
  const Limits& limits = options_.limits;
  const LogIndex prepared = PreparedBy(id);
  facts.linked = true;
  facts.set_aside = facts.set_aside || heartbeat.set_aside();
  facts.counts = Counts(id);
  facts.keeps_up = prepared >= leadership()->barrier && prepared + limits.returning_lag >= commit_ &&
                   !heartbeat.leaving() && !heartbeat.state_damaged();
  // An image is about to take a new incarnation, unless it has read the claims of this node and of the other voters.
  const auto is_up = [this](uint32_t voter) {
    return NodeId{voter} == options_.id ||
           (peers_.contains(NodeId{voter}) && monitor().LinkUp(NodeId{voter}, now_.monotonic));
  };
  const bool checked = heartbeat.echo_life() == options_.seed && std::ranges::none_of(heartbeat.unheard(), is_up);
  facts.ready = facts.keeps_up && checked && prepared + limits.handover_lag >= commit_ &&
                heartbeat.applied() + limits.handover_lag >= heartbeat.commit() && !heartbeat.disk_low();
  return facts;
}

// As for an operator's transfer, so that this node does not preempt its successor before it is removed.
bool Replica::Impl::HandOverToLeave() {
  const NodeId target = HighestReady();
  if (target == kNoNode) return false;
  if (failed_handovers_.AnyAfter(target, now_.monotonic - 10 * options_.election_timeout)) return false;
  BeginHandover({.target = target, .reason = peer::v1::HANDOVER_REASON_TRANSFER});
  return true;
}

LogPosition Replica::Impl::ProposeConfig(NodeId id, std::optional<Incarnation> disk) {
  std::vector<Member> members = voters_.committed().members;
  const bool voted = std::erase_if(members, [id](const Member& member) { return member.id == id; }) > 0;
  if (disk) members.push_back({id, *disk});
  std::ranges::sort(members);
  const LogPosition entry = Propose(EntryKind::kConfig, EncodeMembers(members));
  const char* admission = voted ? "replace_member" : "add_member";
  Trace(absl::StrCat(disk ? admission : "remove_member", " node=", ToInt(id), " index=", entry.index));
  return entry;
}

}  // namespace fila::replica
