#include "common/cluster/fitness.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace fila {
namespace {

constexpr uint64_t kUsualLagMax = 100;

bool IsLowOnDisk(const v1::Member& member) { return member.condition() == "disk low"; }

}  // namespace

bool CountsInQuorums(const v1::Member& member) {
  return member.reachable() && member.role() != v1::MEMBER_ROLE_BLANK && member.role() != v1::MEMBER_ROLE_UNSPECIFIED;
}

std::string WhyUnfit(const v1::Member& member, uint64_t index, const v1::Member* leaving) {
  if (!CountsInQuorums(member)) {
    if (!member.condition().empty()) return member.condition();
    return member.reachable() ? "can't vote" : "is down";
  }
  if (leaving != nullptr && !CountsInQuorums(*leaving)) return "";
  const bool excused = leaving != nullptr && IsLowOnDisk(*leaving) && IsLowOnDisk(member);
  if (!member.condition().empty() && !excused) return member.condition();
  if (member.relay_id() != 0) return absl::StrCat("is reached only through node ", member.relay_id());
  const uint64_t has = std::min(member.prepared_index(), member.committed_index());
  return has < index ? absl::StrCat("lags by ", index - has, " entries") : "";
}

uint64_t IndexToHave(const v1::GetClusterStatusResponse& status) {
  uint64_t newest = status.commit_index();
  for (const v1::Member& member : status.members()) {
    if (CountsInQuorums(member)) newest = std::max<uint64_t>(newest, member.committed_index());
  }
  return newest - std::min(newest, kUsualLagMax);
}

void NoteUnfit(v1::GetClusterStatusResponse* status) {
  const uint64_t index = IndexToHave(*status);
  for (auto* nodes : {status->mutable_members(), status->mutable_non_voters()}) {
    for (v1::Member& node : *nodes) node.set_unfit(WhyUnfit(node, index));
  }
}

}  // namespace fila
