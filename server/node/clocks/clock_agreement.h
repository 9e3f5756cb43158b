// Rule 17: the wall clock is what a majority of the voters' clocks shows. No single clock counts, not even the
// leader's. Pure.
#ifndef FILA_SERVER_NODE_CLOCKS_CLOCK_AGREEMENT_H_
#define FILA_SERVER_NODE_CLOCKS_CLOCK_AGREEMENT_H_

#include <cstdint>
#include <optional>

#include "fila/v1/cluster.pb.h"

namespace fila::node {

// That wall clock minus cluster time. It is only as far from `recorded_us` as a whole majority is. Empty if there is no
// leader, or too few clocks are known and close to each other.
std::optional<int64_t> AgreedLagUs(const v1::GetClusterStatusResponse& status, int64_t recorded_us);

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_CLOCKS_CLOCK_AGREEMENT_H_
