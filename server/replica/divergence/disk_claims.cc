#include "server/replica/divergence/disk_claims.h"

#include <algorithm>
#include <tuple>

namespace fila::replica {
namespace {

auto LogEndOf(const DiskClaim& claim) { return std::tie(claim.accepted, claim.last_index); }

// Messages can be out of order, and most name only the promise or only the log.
bool RaiseClaim(const DiskClaim& to, DiskClaim* claim) {
  const DiskClaim before = *claim;
  claim->promised = std::max(claim->promised, to.promised);
  if (LogEndOf(to) > LogEndOf(*claim)) {
    claim->accepted = to.accepted;
    claim->last_index = to.last_index;
  }
  return *claim != before;
}

bool ClaimsLess(const DiskClaim& a, const DiskClaim& b) {
  return std::tie(a.cuts, a.accepted, a.last_index, a.promised) <
         std::tie(b.cuts, b.accepted, b.last_index, b.promised);
}

}  // namespace

bool NoteClaim(const DiskClaim& claim, std::vector<DiskClaim>* claims) {
  DiskClaim* lowest = nullptr;
  int others = 0;
  for (DiskClaim& known : *claims) {
    if (known.member != claim.member) continue;
    if (known.life == claim.life) return RaiseClaim(claim, &known);
    ++others;
    if (lowest == nullptr || ClaimsLess(known, *lowest)) lowest = &known;
  }
  if (others < 2) {
    claims->push_back(claim);
  } else {
    *lowest = claim;
  }
  return true;
}

bool FallsShortOf(const DiskClaim& disk, const DiskClaim& earlier) {
  if (disk.member != earlier.member) return false;
  if (disk.cuts > earlier.cuts) {
    return earlier.last_index > disk.last_index + kEntriesCutMax * (disk.cuts - earlier.cuts) &&
           LogEndOf(disk) < LogEndOf(earlier);
  }
  return disk.promised < earlier.promised || LogEndOf(disk) < LogEndOf(earlier);
}

}  // namespace fila::replica
