#include "client/cpp/work/outcome_text.h"

#include "absl/strings/str_cat.h"
#include "common/text/cut_text.h"

namespace fila::client {

std::string DescribeOutcome(const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement) {
  constexpr size_t kShownReasonBytesMax = 1024;
  const bool done = verdict.kind == Verdict::Kind::kAck;
  const bool failed = verdict.kind == Verdict::Kind::kNack;
  const absl::StatusOr<v1::AckStatus>& answer = settlement.status;
  const bool confirmed = answer.ok() && (*answer == v1::ACK_STATUS_OK || *answer == v1::ACK_STATUS_ALREADY_DONE);
  if (confirmed && !failed) return "";
  const std::string attempt = absl::StrCat("attempt ", task.attempt());
  if (settlement.interruption == Interruption::kTimedOut) return attempt + " timed out";
  const std::string reason = failed ? ": " + std::string(CutText(verdict.reason, kShownReasonBytesMax)) : "";
  if (confirmed)
    return absl::StrCat(attempt, " failed", settlement.dead ? ", and it is now a dead letter" : "", reason);
  const std::string what = done ? " is done" : failed ? " failed" : " has ended";
  if (answer.ok()) {
    return absl::StrCat(attempt, what, ", but too late: it had timed out, was cancelled, or had lost its lease",
                        reason);
  }
  return absl::StrCat(attempt, what, ", but no node confirmed that (", answer.status().message(),
                      "), so it may be delivered again when its lease expires", reason);
}

}  // namespace fila::client
