#include "server/migration/steps.h"

#include <array>
#include <span>

#include "absl/strings/str_cat.h"
#include "server/common/other_format.h"
#include "server/journal/format.h"
#include "server/store/format_version.h"

namespace fila::migration {
namespace {

// Oldest first. No release had the store formats 2 to 4.
constexpr std::array kStoreSteps{StoreStep{.from = 1, .to = 5, .convert = ConvertStore1}};
constexpr std::array kJournalSteps{JournalStep{.from = 1, .to = 2, .convert = ConvertSegment1}};

template <typename Step>
absl::StatusOr<std::vector<Step>> Chain(std::span<const Step> steps, uint64_t format, uint64_t today,
                                        const std::string& name) {
  if (format > today) return OtherFormat(absl::StrCat(name, " has"), format, today);
  std::vector<Step> chain;
  uint64_t reached = format;
  for (const Step& step : steps) {
    if (step.from != reached) continue;
    chain.push_back(step);
    reached = step.to;
  }
  if (reached == today) return chain;
  return absl::FailedPreconditionError(absl::StrCat(name, " has format ", format,
                                                    ", and this build can't migrate that to format ", today,
                                                    ". No release wrote it: use the build that did"));
}

}  // namespace

absl::StatusOr<std::vector<StoreStep>> StoreSteps(uint64_t format, const std::string& name) {
  if (store::IsCurrentFormat(format)) return std::vector<StoreStep>();
  if (format > store::kFormatVersion) return OtherFormat(absl::StrCat(name, " has"), format, store::kFormatVersion);
  return Chain<StoreStep>(kStoreSteps, format, store::kFirstFormatVersion, name);
}

absl::StatusOr<std::vector<JournalStep>> JournalSteps(uint64_t format, const std::string& name) {
  return Chain<JournalStep>(kJournalSteps, format, journal::kFormatVersion, name);
}

}  // namespace fila::migration
