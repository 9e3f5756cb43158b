#include "tests/simulation/checks/protocol_checks.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {
namespace {

std::string Name(const ProcessId& who) { return absl::StrCat("node ", ToInt(who.node)); }

// Makes the message only if the check fails, because the checks run in every step.
#define REQUIRE(holds, invariant, ...) \
  if (!(holds)) throw Violation(invariant, absl::StrCat(__VA_ARGS__))

constexpr char kOneOwner[] = "1 one owner per epoch";
constexpr char kPromises[] = "2 promised never falls";
constexpr char kDurable[] = "3 synced before said";
constexpr char kSamePrefix[] = "4 same index and hash, same prefix";
constexpr char kCommitted[] = "5 committed means Q prepared in one epoch";
constexpr char kComplete[] = "6 a leader has every commit of lower epochs";
constexpr char kSameApplied[] = "7 no two nodes apply different entries";
constexpr char kDropped[] = "8 only a higher epoch's SYNC drops a prepared entry";
constexpr char kBlank[] = "11 a blank node counts in no quorum";
constexpr char kRelays[] = "19 a relay sends a message on once, with a lower TTL";
constexpr char kMail[] = "19 mailboxes keep nothing that counts towards a quorum";
constexpr char kSection[] = "9 two nodes are in the write section of one epoch only if one took the other for dead";
constexpr char kFinished[] = "15 a HANDOVER is true, and its sender adds nothing to the log";
constexpr char kRaised[] =
    "15 an epoch is raised only with Q prevotes, a HANDOVER, or by a leader that heard of a higher promise";
constexpr char kAppliedSynced[] = "14 applied <= own synced length";

// The last index that a quorum of `voters` has prepared, without a disk that `next` replaces.
LogIndex PreparedByQuorum(const std::map<Member, LogIndex>& prepared, const Configuration& voters,
                          const Configuration& next) {
  std::vector<LogIndex> lengths;
  for (const auto& [member, length] : prepared) {
    if (voters.Has(member) && !Replaces(next, member)) lengths.push_back(length);
  }
  if (lengths.size() < QuorumOf(voters)) return 0;
  std::sort(lengths.begin(), lengths.end(), std::greater<>());
  return lengths[QuorumOf(voters) - 1];
}

}  // namespace

Epoch FromProto(const peer::v1::Epoch& epoch) { return {epoch.round(), NodeId{epoch.node()}}; }

void ProtocolChecks::Own(const ProcessId& who, Epoch epoch, const char* what) {
  REQUIRE(epoch.node == who.node, kOneOwner, Name(who), " sent ", what, " for epoch ", ToString(epoch));
  uint64_t& life = epochs_[epoch].owner_life;
  if (life == 0) life = who.life;
  REQUIRE(life == who.life, kOneOwner, "two lives of ", Name(who), " lead in epoch ", ToString(epoch), " (", what, ")");
}

// After a restart, a disk never asks for the same epoch again. But it does not know what another disk of its node did.
void ProtocolChecks::OnPromiseRequest(const ProcessId& who, Epoch epoch) {
  REQUIRE(epoch.node == who.node, kOneOwner, Name(who), " asks for epoch ", ToString(epoch));
  const uint64_t life = epochs_[epoch].asked_by.emplace(who.incarnation, who.life).first->second;
  REQUIRE(life == who.life, kOneOwner, "two lives of ", Name(who), " ask for epoch ", ToString(epoch));
}

void ProtocolChecks::Register(const Entry& entry) {
  const Identity identity{entry.header.index, entry.header.previous_hash};
  const auto [found, fresh] = identities_.emplace(entry.header.Hash(), identity);
  REQUIRE(fresh || (found->second.index == identity.index && found->second.previous_hash == identity.previous_hash),
          kSamePrefix, "entry ", identity.index, " has two histories");
}

void ProtocolChecks::Appended(const ProcessId& who, const Record& record, const LogEnd& before, const LogModel& after) {
  if (const auto* append = std::get_if<AppendEntry>(&record)) {
    Register(append->entry);
    OnAppendEntry(who, append->entry, before);
  } else if (const auto* stage = std::get_if<StageEntry>(&record)) {
    Register(stage->entry);
  } else if (const auto* repair = std::get_if<RepairEntry>(&record)) {
    Register(repair->entry);
  } else if (const auto* adopt = std::get_if<AdoptLog>(&record)) {
    OnAdopt(who, *adopt, before, after);
  } else {
    if (!voters_.MayDecide(who.node, after.metadata().voters)) voters_.CheckChosen(who.node, after.metadata().voters);
  }
}

void ProtocolChecks::OnAppendEntry(const ProcessId& who, const Entry& entry, const LogEnd& before) {
  const EntryHeader& header = entry.header;
  REQUIRE(header.epoch == before.accepted, kOneOwner, Name(who), " appended entry ", header.index, " of epoch ",
          ToString(header.epoch), " while accepted is ", ToString(before.accepted));
  EpochState& state = epochs_[header.epoch];
  if (header.epoch.node == who.node && state.owner_life == who.life) {
    state.hashes[header.index] = header.Hash();
    if (header.kind != EntryKind::kConfig) return;
    const LogIndex barrier = state.adopted_last + 1;
    REQUIRE(barrier <= chosen_last() && ChosenHash(barrier) == state.hashes.at(barrier),
            "24 a CONFIG follows a committed barrier", Name(who), " proposes entry ", header.index);
    const Configuration next{header.index, header.epoch, DecodeMembers(*entry.body).value_or(std::vector<Member>{})};
    voters_.Proposed(state.configs.back(), next);
    state.configs.push_back(next);
    return;
  }
  const auto found = state.hashes.find(header.index);
  REQUIRE(found != state.hashes.end() && found->second == header.Hash(), kSamePrefix, Name(who), " appended entry ",
          header.index, " of epoch ", ToString(header.epoch), " that its leader never made");
}

void ProtocolChecks::OnAdopt(const ProcessId& who, const AdoptLog& adopt, const LogEnd& before, const LogModel& after) {
  REQUIRE(adopt.epoch >= before.accepted, kDropped, Name(who), " adopted epoch ", ToString(adopt.epoch), " after ",
          ToString(before.accepted));
  if (adopt.from == AdoptLog::Base::kState) {
    REQUIRE(adopt.base <= chosen_last() && adopt.base_hash == ChosenHash(adopt.base), kCommitted, Name(who),
            " starts its log with a state at ", adopt.base, " that Q nodes have not prepared");
  }
  if (adopt.epoch == before.accepted) {
    REQUIRE(after.last_index() >= before.last_index && after.HashAt(before.last_index) == before.last_hash, kDropped,
            Name(who), " dropped entries above ", adopt.base, " within epoch ", ToString(adopt.epoch));
  }
  if (adopt.epoch.node == who.node) {
    OnOwnAdopt(who, adopt, after);
    return;
  }
  const EpochState& state = epochs_[adopt.epoch];
  REQUIRE(state.adopted, kOneOwner, Name(who), " adopted epoch ", ToString(adopt.epoch), " before its owner did");
  REQUIRE(adopt.last_index >= state.adopted_last, kDropped, Name(who), " adopted only a part of the log of epoch ",
          ToString(adopt.epoch), ": ", adopt.last_index, " of ", state.adopted_last, " entries");
  for (const LogIndex index : {state.adopted_last, adopt.last_index}) {
    const auto found = state.hashes.find(index);
    REQUIRE(found != state.hashes.end() && found->second == after.HashAt(index), kSamePrefix, Name(who),
            " adopted another log for epoch ", ToString(adopt.epoch), " than its owner: entry ", index);
  }
}

void ProtocolChecks::OnOwnAdopt(const ProcessId& who, const AdoptLog& adopt, const LogModel& after) {
  Own(who, adopt.epoch, "an adoption");
  EpochState& state = epochs_[adopt.epoch];
  REQUIRE(!state.adopted, kOneOwner, Name(who), " adopted twice for its epoch ", ToString(adopt.epoch));
  state.configs = after.Configurations();
  const Member leader{who.node, who.incarnation};
  REQUIRE(!Replaces(state.configs.back(), leader), kOneOwner, Name(who), " leads in epoch ", ToString(adopt.epoch),
          " with a disk that was replaced");
  if (state.stray_promised) CheckComplete(who, adopt.epoch, after, "choosing with the promise of another history");
  voters_.Elected(leader, adopt.epoch, state.promisers, state.configs);
  CheckComplete(who, adopt.epoch, after, "adopting");
  state.adopted = true;
  state.adopted_last = adopt.last_index;
  state.hashes[adopt.last_index] = after.HashAt(adopt.last_index);
  ++reigns_;
}

void ProtocolChecks::BecameDurable(const ProcessId& who, const Record& record, const LogModel& durable,
                                   LogIndex intact_last) {
  PerNode& node = StateOf(who);
  if (node.incarnation != who.incarnation) {
    node.incarnation = who.incarnation;
    node.durable_promised = {};
  }
  REQUIRE(durable.promised() >= node.durable_promised, kPromises, Name(who), "'s disk went back from ",
          ToString(node.durable_promised), " to ", ToString(durable.promised()));
  REQUIRE(durable.accepted() <= durable.promised(), kPromises, Name(who), " accepted above its promise");
  if (durable.promised() > node.durable_promised) {
    node.durable_promised = durable.promised();
    epochs_[durable.promised()].promisers.insert({who.node, who.incarnation});
  }
  if (std::holds_alternative<WriteMetadata>(record)) CheckFormation(who, durable.metadata());
  voters_.BecameDurable(record, durable);
  const bool prepares = !std::holds_alternative<WriteMetadata>(record) && !std::holds_alternative<StageEntry>(record);
  if (prepares || durable.metadata().voters.index > voters().index) Prepared(who, durable, intact_last);
}

void ProtocolChecks::CheckFormation(const ProcessId& who, const Metadata& metadata) {
  if (metadata.cluster_id.empty()) return;
  if (cluster_id_.empty()) {
    cluster_id_ = metadata.cluster_id;
    voters_.Formed(metadata.members);
  }
  REQUIRE(cluster_id_ == metadata.cluster_id && configurations().front().members == metadata.members,
          "0a one formation", Name(who), " belongs to another cluster, ", metadata.cluster_id, " instead of ",
          cluster_id_);
}

bool ProtocolChecks::HasConfigInDoubt(const LogModel& log) const {
  const Configuration* config = log.last_config();
  return config != nullptr && config->index > chosen_last() && log.HashAt(chosen_last()) == ChosenHash(chosen_last());
}

// An entry is chosen by a quorum of the newest configuration before it. A configuration also needs a quorum of its own.
// A sole voter can cut it off until it has decided it.
// What is chosen already is not checked again, because those disks may be gone.
void ProtocolChecks::Prepared(const ProcessId& who, const LogModel& durable, LogIndex intact_last) {
  EpochState& state = epochs_[durable.accepted()];
  LogIndex& prepared = state.prepared[{who.node, who.incarnation}];
  prepared = std::max(prepared, intact_last);
  LogIndex reach = 0;
  for (size_t i = 0; i < state.configs.size(); ++i) {
    if (i + 1 < std::min(state.configs.size(), configurations().size()) &&
        state.configs[i + 1] == configurations()[i + 1])
      continue;
    const Configuration& voters = state.configs[i];
    reach = std::max(reach, PreparedByQuorum(state.prepared, voters, voters));
    if (i + 1 == state.configs.size()) break;
    const Configuration& next = state.configs[i + 1];
    reach = std::min(reach, next.index - 1);
    const LogIndex by_both =
        std::min(PreparedByQuorum(state.prepared, voters, next), PreparedByQuorum(state.prepared, next, next));
    if (by_both < next.index) break;
    if (voters.members.size() == 1 && durable.metadata().voters != next) {
      voters_.AwaitsDecision(next);
      break;
    }
    reach = next.index;
  }
  if (reach > 0) Choose(durable.accepted(), reach, durable);
}

void ProtocolChecks::Choose(Epoch epoch, LogIndex last, const LogModel& durable) {
  const LogIndex common = std::min<LogIndex>({last, chosen_.size(), durable.last_index()});
  REQUIRE(common == 0 || chosen_[common - 1].hash == durable.HashAt(common), kCommitted, "two entries ", common,
          " are each prepared by Q nodes, the second in epoch ", ToString(epoch));
  for (LogIndex index = chosen_.size() + 1; index <= last; ++index) {
    voters_.CheckOverlap(epoch, index, epochs_.at(epoch).prepared);
    // Other nodes may have more entries than this one. Those are in the leader's log.
    const bool here = index <= durable.last_index();
    chosen_.push_back({here ? durable.HashAt(index) : epochs_.at(epoch).hashes.at(index), epoch});
  }
  for (const Configuration& configuration : epochs_.at(epoch).configs) {
    if (configuration.index <= last) voters_.Chosen(configuration);
  }
}

void ProtocolChecks::CheckAdmitted(const ProcessId& who, const char* message) const {
  REQUIRE(voters_.VotedSince(0, {who.node, who.incarnation}), kBlank, Name(who), " sends ", message,
          " from a disk that no chosen configuration names");
}

void ProtocolChecks::CheckComplete(const ProcessId& who, Epoch epoch, const LogModel& log, const char* when) const {
  for (LogIndex index = chosen_.size(); index > 0; --index) {
    const Chosen& chosen = chosen_[index - 1];
    if (chosen.epoch >= epoch) continue;
    REQUIRE(log.HashAt(index) == chosen.hash, kComplete, Name(who), ", ", when, " in epoch ", ToString(epoch),
            ", lacks entry ", index, " that Q nodes prepared in epoch ", ToString(chosen.epoch));
    return;  // the hash covers the entries below
  }
}

void ProtocolChecks::CheckPromisedClaim(const ProcessId& who, const char* message, Epoch promised,
                                        const LogModel& durable) const {
  REQUIRE(durable.promised() >= promised, kDurable, Name(who), "'s ", message, " says promised ", ToString(promised),
          ", its disk ", ToString(durable.promised()));
}

void ProtocolChecks::CheckLogClaim(const ProcessId& who, const char* message, Epoch accepted, LogIndex last_index,
                                   const LogModel& durable) const {
  const bool holds =
      durable.accepted() > accepted || (durable.accepted() == accepted && durable.last_index() >= last_index);
  REQUIRE(holds, kDurable, Name(who), "'s ", message, " says accepted ", ToString(accepted), " and length ", last_index,
          ", its disk ", ToString(durable.accepted()), " and ", durable.last_index());
}

void ProtocolChecks::CheckCommitClaim(const ProcessId& who, const char* message, LogIndex commit) const {
  REQUIRE(commit <= chosen_last(), kCommitted, Name(who), "'s ", message, " says commit ", commit,
          " when Q nodes are prepared up to ", chosen_last());
}

void ProtocolChecks::CheckPromiseMessage(const ProcessId& who, const peer::v1::Promise& promise,
                                         const LogModel& durable) const {
  CheckPromisedClaim(who, "PROMISE", FromProto(promise.epoch()), durable);
  CheckCommitClaim(who, "PROMISE", promise.commit());
  const Epoch accepted = FromProto(promise.accepted());
  REQUIRE(durable.accepted() == accepted && durable.last_index() >= promise.last_index(), kDurable, Name(who),
          "'s PROMISE says accepted ", ToString(accepted), " and length ", promise.last_index(), ", its disk ",
          ToString(durable.accepted()), " and ", durable.last_index());
  for (const peer::v1::EntryIdentity& identity : promise.identities()) {
    REQUIRE(durable.HashAt(identity.index()) == identity.hash(), kDurable, Name(who), "'s PROMISE names entry ",
            identity.index(), " that its disk doesn't hold");
  }
}

// A HANDOVER must be true: the whole log is committed, and the target has prepared it.
void ProtocolChecks::CheckHandover(const ProcessId& who, NodeId target, const peer::v1::Handover& token,
                                   const LogModel& durable) const {
  const Epoch epoch = FromProto(token.epoch());
  const LogIndex last = token.last_index();
  REQUIRE(durable.accepted() == epoch && durable.last_index() == last && durable.HashAt(last) == token.last_hash(),
          kFinished, Name(who), "'s HANDOVER says ", ToString(epoch), " and length ", last, ", its disk ",
          ToString(durable.accepted()), " and ", durable.last_index());
  REQUIRE(chosen_last() >= last, kFinished, Name(who), " hands over ", last, " entries, of which ", chosen_last(),
          " are committed");
  // Only the target's disk in the newest configuration counts. What an earlier disk had prepared is lost.
  const std::vector<Member> members = durable.Configurations().back().members;
  const bool prepared = std::any_of(members.begin(), members.end(), [&](const Member& member) {
    const auto& lengths = epochs_.at(epoch).prepared;
    const auto found = lengths.find(member);
    return member.id == target && found != lengths.end() && found->second >= last;
  });
  REQUIRE(prepared, kFinished, Name(who), " hands over to node ", ToInt(target), ", which has not prepared entry ",
          last);
}

// Two processes can only be in the section of one epoch if one took the other for dead and did not wait for its reply.
void ProtocolChecks::CheckSection(const ProcessId& who, const replica::View& view) {
  PerNode& own = StateOf(who);
  own.in_section.reset();
  if (!view.in_section) return;
  own.in_section = Section{.epoch = view.section_epoch, .without = view.section_without};
  const auto waited_for = [](const Section& section, NodeId other) {
    return std::find(section.without.begin(), section.without.end(), other) == section.without.end();
  };
  for (const auto& [other, state] : nodes_state_) {
    if (other == who.node || !state.in_section || state.in_section->epoch != own.in_section->epoch) continue;
    REQUIRE(!waited_for(*own.in_section, other) || !waited_for(*state.in_section, who.node), kSection, Name(who),
            " and node ", ToInt(other), " are both in the write section of epoch ", ToString(view.section_epoch));
  }
}

void ProtocolChecks::CheckRaise(const ProcessId& who, const replica::View& view, PerNode* node) const {
  REQUIRE(voters_.VotedSince(view.voters.index, {who.node, who.incarnation}), "11 only a voter stands for election",
          Name(who), " raises epoch ", ToString(view.promised));
  const Configuration& known = view.voters.index == 0 ? configurations().front() : view.voters;
  const auto is_voter = [&known](NodeId id) { return known.HasId(id); };
  const bool voted = static_cast<size_t>(std::ranges::count_if(node->prevotes, is_voter)) + 1 >= QuorumOf(known);
  const bool overtaken = view.accepted.node == who.node;
  const bool token = node->tokens.contains({view.accepted, view.last_index, view.last_hash});
  REQUIRE(voted || overtaken || token, kRaised, Name(who), " raises epoch ", ToString(view.promised), " with ",
          node->prevotes.size(), " prevotes");
  node->prevotes.clear();
}

void ProtocolChecks::Sent(const ProcessId& who, const peer::v1::Envelope& envelope, const LogModel& durable) {
  // A step can first say what was synced before it, and then make a higher promise.
  const Epoch promised = StateOf(who).promised_before;
  using Body = peer::v1::Envelope::BodyCase;
  switch (envelope.body_case()) {
    case Body::kHeartbeat: {
      const peer::v1::Heartbeat& heartbeat = envelope.heartbeat();
      CheckPromisedClaim(who, "HEARTBEAT", FromProto(heartbeat.promised()), durable);
      CheckLogClaim(who, "HEARTBEAT", FromProto(heartbeat.accepted()), heartbeat.last_index(), durable);
      CheckCommitClaim(who, "HEARTBEAT", heartbeat.commit());
      break;
    }
    case Body::kElection:
      CheckLogClaim(who, "ELECTION", FromProto(envelope.election().accepted()), envelope.election().last_index(),
                    durable);
      break;
    case Body::kElectionOk:
      CheckLogClaim(who, "ELECTION_OK", FromProto(envelope.election_ok().accepted()),
                    envelope.election_ok().last_index(), durable);
      break;
    case Body::kPromiseRequest:
      OnPromiseRequest(who, FromProto(envelope.promise_request().epoch()));
      CheckPromisedClaim(who, "PROMISE_REQUEST", FromProto(envelope.promise_request().epoch()), durable);
      break;
    case Body::kPrevote:
      CheckAdmitted(who, "PREVOTE");
      for (PerNode* node : Receivers(envelope.target())) node->prevotes.insert(who.node);
      break;
    case Body::kPromise:
      CheckAdmitted(who, "PROMISE");
      CheckPromiseMessage(who, envelope.promise(), durable);
      REQUIRE(FromProto(envelope.promise().epoch()) >= promised, kPromises, Name(who), " sends PROMISE ",
              ToString(FromProto(envelope.promise().epoch())), " below its promise ", ToString(promised));
      break;
    case Body::kSync:
      Own(who, FromProto(envelope.sync().epoch()), "SYNC");
      // The leader's own ADOPT record may not be on its disk yet. It only counts itself once it is.
      CheckPromisedClaim(who, "SYNC", FromProto(envelope.sync().epoch()), durable);
      CheckCommitClaim(who, "SYNC", envelope.sync().commit());
      break;
    case Body::kReject:
      CheckPromisedClaim(who, "REJECT", FromProto(envelope.reject().promised()), durable);
      break;
    case Body::kPrepare:
      Own(who, FromProto(envelope.prepare().epoch()), "PREPARE");
      CheckPromisedClaim(who, "PREPARE", FromProto(envelope.prepare().epoch()), durable);
      CheckCommitClaim(who, "PREPARE", envelope.prepare().commit());
      break;
    case Body::kPrepareOk: {
      const Epoch epoch = FromProto(envelope.prepare_ok().epoch());
      REQUIRE(durable.accepted() == epoch && durable.last_index() >= envelope.prepare_ok().last_index(), kDurable,
              Name(who), "'s PREPARE_OK says ", ToString(epoch), " and length ", envelope.prepare_ok().last_index(),
              ", its disk ", ToString(durable.accepted()), " and ", durable.last_index());
      REQUIRE(epoch >= promised, kPromises, Name(who), " sends PREPARE_OK for ", ToString(epoch), " below its promise ",
              ToString(promised));
      break;
    }
    case Body::kLeaderAnnounce:
      Own(who, FromProto(envelope.leader_announce().epoch()), "LEADER_ANNOUNCE");
      CheckCommitClaim(who, "LEADER_ANNOUNCE", envelope.leader_announce().commit());
      break;
    case Body::kHandover: {
      const peer::v1::Handover& token = envelope.handover();
      const NodeId target{envelope.target()};
      Own(who, FromProto(token.epoch()), "HANDOVER");
      CheckHandover(who, target, token, durable);
      for (PerNode* node : Receivers(envelope.target())) {
        node->tokens.insert({FromProto(token.epoch()), token.last_index(), token.last_hash()});
      }
      break;
    }
    case Body::kForm:
      REQUIRE(durable.metadata().cluster_id == envelope.form().cluster_id(), kDurable, Name(who),
              "'s FORM isn't on its disk");
      break;
    case Body::kRoute:
      CheckRoute(who, envelope.route(), durable);
      break;
    case Body::kMailboxPush:
      CheckMail(who, envelope.mailbox_push().inner());
      REQUIRE(envelope.mailbox_push().inner().source() == ToInt(who.node), kMail, Name(who),
              " leaves mail for another sender");
      break;
    case Body::kMailboxDeliver:
      CheckMail(who, envelope.mailbox_deliver().inner());
      break;
    default:
      break;
  }
}

void ProtocolChecks::StraySent(const ProcessId& who, const peer::v1::Envelope& envelope) {
  if (envelope.has_promise()) epochs_[FromProto(envelope.promise().epoch())].stray_promised = true;
  if (!envelope.has_route()) return;
  const peer::v1::Route& route = envelope.route();
  passed_[{route.inner().source(), route.life(), route.sequence()}].ttl = route.ttl();
  if (NodeId{route.inner().source()} == who.node) StraySent(who, route.inner());
}

void ProtocolChecks::CheckRoute(const ProcessId& who, const peer::v1::Route& route, const LogModel& durable) {
  ++relayed_;
  const peer::v1::Envelope& inner = route.inner();
  const bool own = NodeId{inner.source()} == who.node;
  if (own) Sent(who, inner, durable);  // it must be as true as a direct message
  Passed& passed = passed_[{inner.source(), route.life(), route.sequence()}];
  const auto describe = [&] {
    return absl::StrCat(Name(who), ": ", inner.source(), "->", inner.target(), " #", route.sequence(), " with ttl ",
                        route.ttl());
  };
  REQUIRE(passed.by.insert(who.life).second, kRelays, describe(), ", for the second time");
  REQUIRE(route.ttl() > 0 && route.ttl() < (own ? nodes_ : passed.ttl), kRelays, describe());
  passed.ttl = route.ttl();
}

void ProtocolChecks::CheckMail(const ProcessId& who, const peer::v1::Envelope& mail) const {
  const bool lasting = mail.has_leader_announce() || (mail.has_forward_reply() && mail.forward_reply().has_result());
  REQUIRE(lasting && !mail.forward_reply().result().has_lease(), kMail, Name(who), " has mail of kind ",
          static_cast<int>(mail.body_case()));
}

void ProtocolChecks::Stepped(const ProcessId& who, const replica::View& view, const LogModel& written,
                             const LogModel& durable) {
  PerNode& node = StateOf(who);
  if (node.life != who.life) {
    node.life = who.life;
    node.view_promised = view.promised;
    node.commit = 0;
    node.served = {};
    node.handed_over_at.reset();
    node.prevotes.clear();
  }
  voters_.CheckChosen(who.node, view.voters);
  if (view.promised > node.view_promised && view.promised.node == who.node) CheckRaise(who, view, &node);
  CheckSection(who, view);
  REQUIRE(!view.handed_over || node.handed_over_at.value_or(view.last_index) == view.last_index, kFinished, Name(who),
          " still adds entries after its HANDOVER: it has ", view.last_index);
  node.handed_over_at = view.handed_over ? std::optional(view.last_index) : std::nullopt;
  REQUIRE(view.promised >= node.view_promised, kPromises, Name(who), " went back from ", ToString(node.view_promised),
          " to ", ToString(view.promised));
  node.promised_before = node.view_promised;
  node.view_promised = view.promised;
  REQUIRE(view.accepted <= view.promised, kPromises, Name(who), " accepted ", ToString(view.accepted),
          " above its promise ", ToString(view.promised));
  REQUIRE(view.synced_promised <= durable.promised() && view.synced_accepted <= durable.accepted(), kDurable, Name(who),
          " believes ", ToString(view.synced_promised), " and ", ToString(view.synced_accepted),
          " to be on its disk, where ", ToString(durable.promised()), " and ", ToString(durable.accepted()), " are");
  if (view.synced_accepted == durable.accepted()) {
    REQUIRE(view.synced_last_index <= durable.last_index(), kDurable, Name(who), " believes ", view.synced_last_index,
            " entries to be on its disk, where ", durable.last_index(), " are");
  }
  if (view.commit > node.commit) {
    REQUIRE(view.commit <= chosen_last(), kCommitted, Name(who), " commits ", view.commit, " in epoch ",
            ToString(view.accepted), " when Q nodes are prepared up to ", chosen_last());
    REQUIRE(view.commit > written.last_index() || written.HashAt(view.commit) == ChosenHash(view.commit), kSameApplied,
            Name(who), " commits another entry ", view.commit, " than Q nodes prepared");
    node.commit = view.commit;
  }
  voters_.CheckDecided(who.node, std::max(view.commit, view.voters.index));
  if (view.serving && node.served != view.accepted) {
    node.served = view.accepted;
    REQUIRE(view.accepted.node == who.node, kOneOwner, Name(who), " serves in epoch ", ToString(view.accepted));
    CheckComplete(who, view.accepted, written, "serving");
  }
  REQUIRE(view.applied <= durable.last_index(), kAppliedSynced, Name(who), " applied ", view.applied, " with ",
          durable.last_index(), " synced");
}

void ProtocolChecks::Applying(const ProcessId& who, const Entry& entry, const LogModel& durable) {
  const LogIndex index = entry.header.index;
  REQUIRE(index <= chosen_last(), kCommitted, Name(who), " applies entry ", index, " when Q nodes are prepared up to ",
          chosen_last());
  REQUIRE(entry.header.Hash() == ChosenHash(index), kSameApplied, Name(who), " applies another entry ", index,
          " than Q nodes prepared");
  REQUIRE(durable.HashAt(index) == entry.header.Hash(), kAppliedSynced, Name(who), " applies entry ", index,
          " that its disk doesn't have (", durable.last_index(), " entries)");
}

void ProtocolChecks::Applied(const ProcessId& who, const queue::AppliedState& state) {
  if (applied_.size() < state.index) applied_.resize(state.index);
  queue::AppliedState& first = applied_[state.index - 1];
  if (first.index == 0) first = state;
  REQUIRE(first == state, kSameApplied, Name(who), "'s state after entry ", state.index,
          " differs from that of another node");
}

}  // namespace fila::sim
