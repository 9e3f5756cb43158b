#include "common/text/rate_text.h"

#include <array>
#include <cmath>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila {
namespace {

constexpr int64_t kCountShownMax = 10'000'000;  // above it, IsWhole holds by chance
constexpr double kSecondsPerDay = 86'400;
constexpr std::array<std::pair<const char*, double>, 4> kRateUnits = {
    {{"second", 1}, {"minute", 60}, {"hour", 3600}, {"day", kSecondsPerDay}}};
constexpr std::array<std::pair<const char*, double>, 2> kLongRateUnits = {
    {{"week", 7 * kSecondsPerDay}, {"30 days", 30 * kSecondsPerDay}}};

// Storing a rate changes its last digits.
bool IsWhole(double number) { return number > 0.5 && std::abs(number - std::round(number)) <= number * 1e-8; }

}  // namespace

std::string RateInWords(double per_second) {
  const bool short_decimal = IsWhole(per_second * 1000);
  for (const auto& [unit, seconds] : kRateUnits) {
    const int64_t count = std::llround(per_second * seconds);
    if (IsWhole(per_second * seconds) && count <= kCountShownMax) return absl::StrCat(count, " per ", unit);
    if (short_decimal && per_second > 1) break;  // 2.5 per second reads better than 150 per minute
  }
  if (short_decimal) return absl::StrCat(per_second, " per second");
  std::map<int64_t, std::string> texts;  // by their number; the smallest reads best
  for (const auto& [unit, seconds] : kLongRateUnits) {
    const int64_t count = std::llround(per_second * seconds);
    if (IsWhole(per_second * seconds)) texts.emplace(count, absl::StrCat(count, " per ", unit));
  }
  for (const auto& [unit, seconds] : kRateUnits) {
    const int64_t period = std::llround(1 / (per_second * seconds));
    if (IsWhole(1 / (per_second * seconds))) texts.emplace(period, absl::StrCat("1 per ", period, " ", unit, "s"));
  }
  if (!texts.empty() && per_second < 1) return texts.begin()->second;
  for (const auto& [unit, seconds] : kRateUnits) {
    if (per_second * seconds >= 1) return absl::StrCat(per_second * seconds, " per ", unit);
  }
  return absl::StrCat("1 per ", 1 / (per_second * kSecondsPerDay), " days");
}

}  // namespace fila
