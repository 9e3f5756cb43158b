#include "common/rate_text.h"

#include <array>
#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila {
namespace {

constexpr double kSecondsPerDay = 86'400;
constexpr std::array<std::pair<const char*, double>, 4> kRateUnits = {
    {{"second", 1}, {"minute", 60}, {"hour", 3600}, {"day", kSecondsPerDay}}};

bool IsWhole(double number) { return number > 0.5 && std::abs(number - std::round(number)) < number * 1e-7; }

}  // namespace

std::string RateInWords(double per_second) {
  // Scripts may read these, so they stay as every release has written them.
  if (IsWhole(per_second * 1000)) return absl::StrCat(per_second, " per second");
  for (const auto& [unit, seconds] : kRateUnits) {
    if (IsWhole(per_second * seconds) && per_second < 1000) return absl::StrCat(per_second * seconds, " per ", unit);
  }
  for (const auto& [unit, seconds] : kRateUnits) {
    if (per_second * seconds >= 1) return absl::StrCat(per_second * seconds, " per ", unit);
  }
  return absl::StrCat("1 per ", 1 / (per_second * kSecondsPerDay), " days");
}

}  // namespace fila
