#include "client/cpp/cluster/survey.h"

#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/text/plural.h"
#include "fila/client.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

// Older findings are ignored. While calls wait, every node is asked more often than this.
constexpr auto kFresh = std::chrono::seconds(3);

// "node 3 is", "nodes 1 and 3 are", "nodes 1, 2 and 5 are".
std::string Nodes(const std::vector<uint32_t>& ids) {
  if (ids.size() == 1) return absl::StrCat("node ", ids[0], " is");
  const std::vector<uint32_t> first(ids.begin(), ids.end() - 1);
  return absl::StrCat("nodes ", absl::StrJoin(first, ", "), " and ", ids.back(), " are");
}

// For when no node answered.
std::string DescribeSilence(const std::vector<std::string>& reasons) {
  if (reasons.empty()) return "";
  // A node that answers wrongly explains more than one that is down.
  const std::string* shown = &reasons.front();
  for (const std::string& reason : reasons) {
    if (!NobodyAnswers(absl::UnavailableError(reason))) shown = &reason;
  }
  return reasons.size() == 1 ? *shown : absl::StrCat("none of ", reasons.size(), " nodes responds; ", *shown);
}

}  // namespace

void Survey::Answered(const std::string& address, const v1::GetClusterStatusResponse& answer) {
  Put(address, {.at = steady_clock::now(), .answer = answer, .why = ""});
}

void Survey::Failed(const std::string& address, std::string why) {
  Put(address, {.at = steady_clock::now(), .answer = std::nullopt, .why = std::move(why)});
}

void Survey::Put(const std::string& address, Finding finding) {
  std::lock_guard lock(mutex_);
  std::erase_if(findings_, [&](const auto& old) { return old.second.at < finding.at - kFresh; });
  findings_.insert_or_assign(address, std::move(finding));
}

std::string Survey::Describe() const {
  std::lock_guard lock(mutex_);
  const auto fresh_from = steady_clock::now() - kFresh;
  std::vector<std::string> reasons;
  std::map<uint32_t, std::string> members;  // by id, with their conditions
  std::set<uint32_t> responding;
  bool led = false;
  std::string warnings;
  // Only the newest voters count. A blank node reports its whole list instead.
  const auto recency = [](const v1::GetClusterStatusResponse& answer) {
    return std::pair<bool, uint64_t>(!answer.cluster_id().empty(), answer.configuration_index());
  };
  std::pair<bool, uint64_t> newest;
  for (const auto& [address, finding] : findings_) {
    if (finding.at < fresh_from) continue;
    if (!finding.answer.has_value()) {
      reasons.push_back(finding.why);
      continue;
    }
    responding.insert(finding.answer->node_id());
    if (recency(*finding.answer) < newest) continue;
    if (recency(*finding.answer) > newest) {
      newest = recency(*finding.answer);
      members.clear();
      led = false;
      warnings.clear();
    }
    if (warnings.empty()) warnings = WarningsAboutPeers(*finding.answer);
    led = led || finding.answer->leader_id() != 0;
    for (const v1::Member& member : finding.answer->members()) {
      members[member.node_id()] = member.condition();
      if (member.reachable()) responding.insert(member.node_id());
    }
  }
  if (responding.empty()) return DescribeSilence(reasons);
  std::vector<uint32_t> missing;
  std::string conditions;
  for (const auto& [id, condition] : members) {
    if (responding.count(id) == 0) missing.push_back(id);
    if (!condition.empty()) absl::StrAppend(&conditions, "; node ", id, ": ", condition);
  }
  const size_t there = members.size() - missing.size();
  const size_t needed = members.size() / 2 + 1;
  if (there >= needed && led) return "";
  if (members.size() == 1 && there == 1) return absl::StrCat("the only voter does not lead yet", conditions, warnings);
  return absl::StrCat(
      there, " of ", NumberOf(members.size(), "node"), there == 1 ? " responds, " : " respond, ",
      there < needed ? NumberOf(needed, "is needed", "are needed") : "but they have not elected a leader yet",
      missing.empty() ? "" : absl::StrCat("; ", Nodes(missing), " unreachable"), conditions, warnings);
}

std::string WarningsAboutPeers(const v1::GetClusterStatusResponse& answer) {
  std::string text;
  for (const std::string& warning : answer.warnings()) {
    if (warning.find("`peers`") != std::string::npos) absl::StrAppend(&text, "; ", warning);
  }
  return text;
}

}  // namespace fila::client
