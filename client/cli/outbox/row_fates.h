// Collects what becomes of the rows that a relay has read, and logs refusals. Not thread-safe.
#ifndef FILA_CLIENT_CLI_OUTBOX_ROW_FATES_H_
#define FILA_CLIENT_CLI_OUTBOX_ROW_FATES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/problem_log.h"

namespace fila::cli {

// Fila's error, as the table shows it.
std::string WhyNotRelayed(const absl::Status& status);
// Whether sending the same row again would fail again.
bool IsForGood(const absl::Status& refusal);

class RowFates {
 public:
  explicit RowFates(const Common& common) : refusals_(common) {}

  // `result` is OK, or a refusal for good.
  void End(const OutboxRow& row, const absl::Status& result);
  // Returns false, and does nothing, if the row already says so or is locked.
  bool Wait(const OutboxRow& row, const std::string& why);

  // Those that are not in the table yet.
  const std::vector<RowFate>& unwritten() const { return unwritten_; }
  void Written() { unwritten_.clear(); }

 private:
  std::vector<RowFate> unwritten_;
  ProblemLog refusals_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_ROW_FATES_H_
