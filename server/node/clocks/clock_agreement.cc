#include "server/node/clocks/clock_agreement.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "common/proto/proto_time.h"

namespace fila::node {
namespace {

// Clocks that differ by more than this don't confirm each other.
constexpr int64_t kAgreeingClocksUs = 60'000'000;

}  // namespace

std::optional<int64_t> AgreedLagUs(const v1::GetClusterStatusResponse& status, int64_t recorded_us) {
  std::vector<int64_t> lags;
  for (const v1::Member& voter : status.members()) {
    if (!voter.reachable() || !voter.has_clock_offset()) continue;
    lags.push_back(-absl::ToInt64Microseconds(FromProto(voter.clock_offset())));
  }
  const int majority = status.members_size() / 2 + 1;
  if (status.leader_id() == 0 || std::ssize(lags) < majority) return std::nullopt;
  std::ranges::sort(lags);
  // A majority shows at least the first bound, and a majority at most the second. Of three clocks, both are the median.
  const int64_t lag_us = std::clamp(recorded_us, lags[lags.size() - majority], lags[majority - 1]);
  const auto confirms = [lag_us](int64_t other_us) { return std::abs(other_us - lag_us) <= kAgreeingClocksUs; };
  if (std::ranges::count_if(lags, confirms) < majority) return std::nullopt;
  return lag_us;
}

}  // namespace fila::node
