#include "client/cli/outbox/row_fates.h"

#include "absl/strings/str_cat.h"
#include "client/cli/base/output.h"
#include "client/cli/outbox/batch_sender.h"
#include "client/cpp/base/failure.h"
#include "common/text/cut_text.h"

namespace fila::cli {

// A node's message names the task's place in a batch, which means nothing in the table.
std::string WhyNotRelayed(const absl::Status& status) {
  std::string text(status.message());
  if (text.starts_with("tasks[") || text.starts_with("task.")) text.erase(0, text.find('.') + 1);
  const std::string reason = client::OutcomeUnknown(status) ? "" : client::ReasonOf(status);
  return Escape(reason.empty() ? text : absl::StrCat(text, " (", reason, ")"));
}

bool IsForGood(const absl::Status& refusal) {
  return !IsClusterOutage(refusal) &&
         (absl::IsInvalidArgument(refusal) || absl::IsAlreadyExists(refusal) || client::IsSetNotOpen(refusal));
}

void RowFates::End(const OutboxRow& row, const absl::Status& result) {
  if (result.ok()) return unwritten_.push_back({.key = row.key});
  unwritten_.push_back({.key = row.key, .kind = RowFate::Kind::kRefused, .why = WhyNotRelayed(result)});
  const std::string queue(CutText(row.queue, 80));
  refusals_.Report(queue, absl::StrCat("refused row ", row.key.id, queue.empty() ? "" : " for queue ", queue, ": ",
                                       unwritten_.back().why, "; fila outbox status lists all"));
}

bool RowFates::Wait(const OutboxRow& row, const std::string& why) {
  if (why == row.waits_for || row.is_locked) return false;
  unwritten_.push_back({.key = row.key, .kind = RowFate::Kind::kWaits, .why = why});
  return true;
}

}  // namespace fila::cli
