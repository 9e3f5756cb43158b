#include "server/health/words.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace fila::health {

std::string Counted(uint64_t count, const char* noun) {
  std::string digits = absl::StrCat(count);
  for (size_t end = digits.size(); end > 3; end -= 3) digits.insert(end - 3, 1, ',');
  return absl::StrCat(digits, " ", noun, count == 1 ? "" : "s");
}

std::string Lasting(absl::Duration time) {
  const auto seconds = static_cast<uint64_t>(std::max<int64_t>(absl::ToInt64Seconds(time), 0));
  if (time < absl::Minutes(2)) return Counted(seconds, "second");
  if (time < absl::Hours(2)) return Counted(seconds / 60, "minute");
  return time < absl::Hours(48) ? Counted(seconds / 3'600, "hour") : Counted(seconds / 86'400, "day");
}

std::string GroupNamed(const std::string& name) { return absl::StrCat("group \"", name, "\""); }

}  // namespace fila::health
