#include "server/replica/status/advice.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/cluster/save_first.h"
#include "server/replica/damaged_state.h"
#include "server/replica/log/wire.h"

namespace fila::replica {
namespace {

Condition WithChoice(v1::DataVerdict verdict, const char* text) {
  return {.text = absl::StrCat(text, ". ", kCompareSides), .verdict = verdict};
}

constexpr char kForkedData[] = "set aside: its data is from the time when it was the only voter";
constexpr char kOtherHistory[] = "set aside: its data has another history than that of the majority";
constexpr char kCannotCatchUp[] = "can't catch up: its data has another history";

// Only a majority of the other voters can let a new disk vote.
Condition ConditionOfDisk(const StatusView& view, Member disk, bool old_copy) {
  if (!view.voters.IsWiped(disk.id, disk.incarnation)) return {};
  Condition wiped{.text = absl::StrCat("wiped: ", old_copy ? "came back with an older copy of its data, and " : ""),
                  .verdict = old_copy ? v1::DATA_VERDICT_OLDER_COPY : v1::DATA_VERDICT_WIPED};
  if (view.too_few_voters) {
    wiped.text += "can't vote, and too few voters are left to let it";
  } else {
    absl::StrAppend(&wiped.text, "can't vote until you run `fila cluster replace-member --node ", ToInt(disk.id), "`",
                    view.leader ? "" : ", which needs a majority");
  }
  return wiped;
}

void WarnOfOpenNodes(const StatusView& view, v1::GetClusterStatusResponse* status) {
  std::vector<NodeId> open;
  if (!view.options.checks_callers) open.push_back(view.options.id);
  bool others_check = view.options.checks_callers;
  for (const auto& [id, peer] : view.peers) {
    if (!view.links.Reachable(id) || !peer.heartbeat) continue;
    others_check = others_check || peer.heartbeat->checks_callers();
    if (!peer.heartbeat->checks_callers()) open.push_back(id);
  }
  if (!others_check) return;
  for (const NodeId id : open) {
    status->add_warnings(absl::StrCat("node ", ToInt(id), " lacks the auth file of the others: its callers can do ",
                                      "anything. Set its `auth_file`, and restart it"));
  }
}

void WarnOfFailedReloads(const StatusView& view, v1::GetClusterStatusResponse* status) {
  const auto warn = [status](NodeId id, const auto& problems) {
    for (const std::string& problem : problems) {
      status->add_warnings(absl::StrCat("node ", ToInt(id), " failed to reload ", problem,
                                        ". It still uses the old one. Fix that before the node restarts"));
    }
  };
  warn(view.options.id, view.reload_problems);
  for (const auto& [id, peer] : view.peers) {
    if (view.links.Reachable(id) && peer.heartbeat) warn(id, peer.heartbeat->reload_problems());
  }
}

std::string FreeAbout(uint64_t bytes) { return absl::StrCat("free about ", (bytes >> 20) + 1, " MiB more"); }

std::string NoRoomForCopy(uint64_t bytes) { return "lacks disk space to catch up: " + FreeAbout(bytes); }

// These are warnings, because programs look for "disk low" and the damage in a node's condition.
void WarnOfFullDisks(const StatusView& view, v1::GetClusterStatusResponse* status) {
  const auto warn = [status](NodeId id, const char* purpose, uint64_t bytes) {
    if (bytes == 0) return;
    status->add_warnings(absl::StrCat("node ", ToInt(id), " lacks disk space to ", purpose, ": ", FreeAbout(bytes)));
  };
  constexpr char kWrite[] = "write its store and give space back";
  constexpr char kRepair[] = "replace its damaged store";
  warn(view.options.id, kWrite, view.store_lacks_bytes);
  if (view.state_damaged) warn(view.options.id, kRepair, view.copy_lacks_bytes);
  for (const auto& [id, peer] : view.peers) {
    if (!view.links.Reachable(id) || !peer.heartbeat) continue;
    warn(id, kWrite, peer.heartbeat->store_lacks_bytes());
    if (peer.heartbeat->state_damaged()) warn(id, kRepair, peer.heartbeat->copy_lacks_bytes());
  }
}

// The voters that the node is known to lack in its `peers`.
std::vector<NodeId> UnlistedVoters(const StatusView& view, NodeId id) {
  std::vector<NodeId> missing = IdsOf(view.voters.committed().members);
  std::erase_if(missing, [&](NodeId voter) {
    if (id == view.options.id) return voter == id || view.listed.contains(voter);
    const auto& heartbeat = view.peers.at(id).heartbeat;
    return !heartbeat || MayList(*heartbeat, voter);
  });
  return missing;
}

void WarnOfShortLists(const StatusView& view, v1::GetClusterStatusResponse* status) {
  std::set<NodeId> ids = {view.options.id};
  for (const auto& [id, address] : view.listed) {
    if (view.voters.HasId(id) && view.links.Reachable(id)) ids.insert(id);
  }
  for (const NodeId id : ids) {
    const std::vector<NodeId> missing = UnlistedVoters(view, id);
    if (missing.empty()) continue;
    status->add_warnings(absl::StrCat("the `peers` of node ", ToInt(id), " lack ",
                                      missing.size() == 1 ? "voter " : "voters ", JoinIds(missing),
                                      ": complete the list, and restart node ", ToInt(id)));
  }
}

}  // namespace

Condition OwnCondition(const StatusView& view) {
  if (view.own.set_aside) {
    return WithChoice(v1::DATA_VERDICT_SET_ASIDE, view.metadata.displaced ? kOtherHistory : kForkedData);
  }
  const Condition disk =
      ConditionOfDisk(view, {view.options.id, view.metadata.incarnation}, view.metadata.WasOldCopy());
  if (view.state_damaged) return {kStoreDamagedCondition, disk.verdict};
  if (view.damaged_entries > 0) return {absl::StrCat(view.damaged_entries, " damaged log entries"), disk.verdict};
  if (view.copy_lacks_bytes != 0) return {NoRoomForCopy(view.copy_lacks_bytes), disk.verdict};
  return {view.disk_low ? "disk low" : disk.text, disk.verdict};
}

Condition ConditionOf(const StatusView& view, NodeId id) {
  const peer::v1::Heartbeat& heartbeat = *view.peers.at(id).heartbeat;
  if (heartbeat.set_aside()) return WithChoice(v1::DATA_VERDICT_SET_ASIDE, kOtherHistory);
  if (view.guard.HistoryOf(id).differs) return WithChoice(v1::DATA_VERDICT_OTHER_HISTORY, kCannotCatchUp);
  // Any other blank node joins at once.
  if (view.formed && !view.leader && heartbeat.role() == peer::v1::ROLE_BLANK) return {"waits to restore its backup"};
  const Condition disk = ConditionOfDisk(view, {id, view.links.disk(id)}, heartbeat.old_copy());
  if (heartbeat.state_damaged()) return {kStoreDamagedCondition, disk.verdict};
  if (heartbeat.copy_lacks_bytes() != 0) return {NoRoomForCopy(heartbeat.copy_lacks_bytes()), disk.verdict};
  return {heartbeat.disk_low() ? "disk low" : disk.text, disk.verdict};
}

Condition ConditionWithoutLink(const StatusView& view, NodeId id) {
  const std::optional<PeerAnswered>& answer = view.guard.AnswerOf(id);
  const PeerHistory history = view.guard.HistoryOf(id);
  if (history.rival && view.own.set_aside) {
    return WithChoice(v1::DATA_VERDICT_OTHER_HISTORY, "has another history than the node that answers");
  }
  if (history.rival_set_aside) return WithChoice(v1::DATA_VERDICT_SET_ASIDE, kOtherHistory);
  if (history.rival) return WithChoice(v1::DATA_VERDICT_OTHER_HISTORY, kCannotCatchUp);
  if (view.links.Reachable(id)) return {};
  if (!answer) {
    if (!view.setting.contains(id) || view.setting.at(id).empty() || view.listed.at(id) == view.setting.at(id))
      return {};
    return {absl::StrCat(
        "does not answer at ", view.listed.at(id), ", where it was moved to. If it is back at the address in ",
        "`peers`, run `fila cluster replace-member --node ", ToInt(id), " --address ", view.setting.at(id), "`")};
  }
  if (!answer->refusal.empty()) {
    if (!view.formed) return {answer->refusal};
    if (!view.voters.IsMember(view.options.id, view.metadata.incarnation)) return {};
    return {answer->refusal, answer->runs_alone ? v1::DATA_VERDICT_MAY_LEAD_ALONE : v1::DATA_VERDICT_NO_DOUBT};
  }
  if (!view.formed && !answer->cluster_id.empty() && std::ranges::count(answer->voters, view.options.id) > 0) {
    return {absl::StrCat("does not connect to node ", ToInt(view.options.id),
                         ". If that has moved, run `fila cluster replace-member --node ", ToInt(view.options.id),
                         " --address ", view.options.advertised_address, "`")};
  }
  if (!history.other_cluster) return {};
  if (view.voters.HasId(id) || history.opponent) {
    return WithChoice(v1::DATA_VERDICT_OTHER_HISTORY, "belongs to another cluster");
  }
  return {"belongs to another cluster. Unless it is to join this one, drop it from `peers`"};
}

void AddWarnings(const StatusView& view, v1::GetClusterStatusResponse* status) {
  WarnOfFailedReloads(view, status);
  if (!view.formed) {
    if (!view.formation_problem.empty()) status->add_warnings(view.formation_problem);
    return;
  }
  WarnOfOpenNodes(view, status);
  if (view.recovery_source != kNoNode) {
    status->add_warnings(absl::StrCat("too few nodes can vote, but node ", ToInt(view.recovery_source),
                                      " has all that the others have. If a node has the wrong disk, put its own back. ",
                                      "Otherwise, run `fila cluster recover` to go on with that data"));
  }
  if (view.own.held_by_old_rules) {
    status->add_warnings(absl::StrCat("node ", ToInt(view.options.id), " holds writes back, because a leader of 0.6.0 ",
                                      "follows older rules until it has heard every node. Start the missing node, ",
                                      "or run `fila cluster transfer --to ", ToInt(view.options.id), "`"));
  }
  if (view.voters.size() % 2 == 0) {
    status->add_warnings(absl::StrCat("the number of voters is even: ", view.voters.size(),
                                      " voters are no safer than ", view.voters.size() - 1, ". Add or remove one"));
  }
  WarnOfShortLists(view, status);
  WarnOfFullDisks(view, status);
}

}  // namespace fila::replica
