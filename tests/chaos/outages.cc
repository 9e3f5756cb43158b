#include "tests/chaos/outages.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace fila::chaos {
namespace {

std::string Seconds(absl::Duration duration) {
  return duration == absl::InfiniteDuration() ? "-" : absl::StrFormat("%.2f s", absl::ToDoubleSeconds(duration));
}

}  // namespace

std::string Outages::Table() const {
  constexpr char kRow[] = "%-22s %5s %9s %9s %9s%s\n";
  std::string table = absl::StrFormat(kRow, "fault", "times", "longest", "median", "target", "");
  for (auto [fault, times] : outages_) {
    if (times.empty()) {
      absl::StrAppendFormat(&table, kRow, fault->name, "0", "-", "-", Seconds(fault->target), "");
      continue;
    }
    std::sort(times.begin(), times.end());
    const absl::Duration longest = times.back();
    absl::StrAppendFormat(&table, kRow, fault->name, absl::StrCat(times.size()), Seconds(longest),
                          Seconds(times[times.size() / 2]), Seconds(fault->target),
                          longest > fault->target ? "  OVER" : "");
  }
  return table;
}

}  // namespace fila::chaos
