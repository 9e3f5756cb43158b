// What is wrong with the nodes, and what an operator should do about it. tests/operating/mistakes_test.py follows
// this advice.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/save_first.h"
#include "server/replica/core.h"
#include "server/replica/damaged_state.h"

namespace fila::replica {
namespace {

std::string WithChoice(const char* condition) { return absl::StrCat(condition, ". ", kCompareSides); }

constexpr char kForkedData[] = "set aside: its data is from the time when it was the only voter";
constexpr char kOtherHistory[] = "set aside: its data has another history than that of the majority";
constexpr char kCannotCatchUp[] = "can't catch up: its data has another history";

}  // namespace

// Only a majority of the other voters can let a new disk vote.
std::string Replica::Impl::WipedCondition(NodeId id, bool old_copy) const {
  const std::string wiped = absl::StrCat("wiped: ", old_copy ? "came back with an older copy of its data, and " : "");
  if (TooFewVotersLeft()) return wiped + "can't vote, and too few voters are left to let it";
  return absl::StrCat(wiped, "can't vote until you run `fila cluster replace-member --node ", ToInt(id), "`",
                      leader() ? "" : ", which needs a majority");
}

std::string Replica::Impl::OwnCondition() const {
  if (IsSetAside()) return WithChoice(metadata_.displaced ? kOtherHistory : kForkedData);
  if (copier_.state_damaged()) return kStoreDamagedCondition;
  if (!faulty_.empty()) return absl::StrCat(faulty_.size(), " damaged log entries");
  if (disk_low_) return "disk low";
  return voters_.HasId(options_.id) && !SelfIsMember() ? WipedCondition(options_.id, metadata_.WasOldCopy()) : "";
}

std::string Replica::Impl::ConditionOf(NodeId id) const {
  const peer::v1::Heartbeat& heartbeat = *peers_.at(id).heartbeat;
  if (heartbeat.set_aside()) return WithChoice(kOtherHistory);
  if (HasOtherHistory(id)) return WithChoice(kCannotCatchUp);
  // Any other blank node joins at once.
  if (Formed() && !leader() && heartbeat.role() == peer::v1::ROLE_BLANK) return "waits to restore its backup";
  if (heartbeat.state_damaged()) return kStoreDamagedCondition;
  if (heartbeat.disk_low()) return "disk low";
  return voters_.HasId(id) && !IsMember(id, links_.disk(id)) ? WipedCondition(id, heartbeat.old_copy()) : "";
}

std::string Replica::Impl::ConditionWithoutLink(NodeId id) const {
  const Peer& peer = peers_.at(id);
  if (IsRival(id) && IsSetAside()) return WithChoice("has another history than the node that answers");
  if (peer.rival && IsRival(id)) return WithChoice(peer.rival->heartbeat.set_aside() ? kOtherHistory : kCannotCatchUp);
  if (Reachable(id)) return "";
  if (!peer.answer) {
    if (!setting_.contains(id) || setting_.at(id).empty() || listed_.at(id) == setting_.at(id)) return "";
    return absl::StrCat(
        "does not answer at ", listed_.at(id), ", where it was moved to. If it is back at the address in ",
        "`peers`, run `fila cluster replace-member --node ", ToInt(id), " --address ", setting_.at(id), "`");
  }
  if (!peer.answer->refusal.empty()) return !Formed() || SelfIsMember() ? peer.answer->refusal : "";
  if (!Formed() && !peer.answer->cluster_id.empty() && std::ranges::count(peer.answer->voters, options_.id) > 0) {
    return absl::StrCat("does not connect to node ", ToInt(options_.id),
                        ". If that has moved, run `fila cluster replace-member --node ", ToInt(options_.id),
                        " --address ", options_.advertised_address, "`");
  }
  if (!IsOfOtherCluster(peer)) return "";
  if (voters_.HasId(id) || ClaimOnOwnId(id)) return WithChoice("belongs to another cluster");
  return "belongs to another cluster. Unless it is to join this one, drop it from `peers`";
}

void Replica::Impl::WarnOfOpenNodes(v1::GetClusterStatusResponse* status) const {
  std::vector<NodeId> open;
  if (!options_.checks_callers) open.push_back(options_.id);
  bool others_check = options_.checks_callers;
  for (const auto& [id, peer] : peers_) {
    if (!Reachable(id) || !peer.heartbeat || !peer.heartbeat->has_checks_callers()) continue;
    others_check = others_check || peer.heartbeat->checks_callers();
    if (!peer.heartbeat->checks_callers()) open.push_back(id);
  }
  if (!others_check) return;
  for (const NodeId id : open) {
    status->add_warnings(absl::StrCat("node ", ToInt(id), " lacks the auth file of the others: its callers can do ",
                                      "anything. Set its `auth_file`, and restart it"));
  }
}

void Replica::Impl::AddWarnings(v1::GetClusterStatusResponse* status) const {
  if (!Formed()) {
    if (!formation_problem_.empty()) status->add_warnings(formation_problem_);
    return;
  }
  WarnOfOpenNodes(status);
  if (status->recovery_source_id() != 0) {
    status->add_warnings(absl::StrCat("too few nodes can vote, but node ", status->recovery_source_id(),
                                      " has all that the others have. If a node has the wrong disk, put its own back. ",
                                      "Otherwise, run `fila cluster recover` to go on with that data"));
  }
  if (voters_.size() % 2 == 0) {
    status->add_warnings(absl::StrCat("the number of voters is even: ", voters_.size(), " voters are no safer than ",
                                      voters_.size() - 1, ". Add or remove one"));
  }
  const std::vector<NodeId> voters = IdsOf(voters_.committed().members);
  for (const NodeId id : ListedIds()) {
    if (id != options_.id && (!voters_.HasId(id) || !Reachable(id))) continue;
    std::vector<NodeId> missing = voters;
    std::erase_if(missing, [&](NodeId voter) { return Lists(id, voter); });
    if (missing.empty()) continue;
    status->add_warnings(absl::StrCat("the `peers` of node ", ToInt(id), " lack ",
                                      missing.size() == 1 ? "voter " : "voters ", JoinIds(missing),
                                      ": complete the list, and restart node ", ToInt(id)));
  }
}

}  // namespace fila::replica
