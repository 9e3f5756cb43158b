#include "server/queue/machine/snoozer.h"

#include <cstdint>

#include "common/cut_text.h"
#include "server/queue/apply_version.h"

namespace fila::queue {

bool Snoozer::Handles(const storage::v1::NackCommand& nack) const {
  return nack.snooze() && *machine_.apply_version >= kApplyVersionOfSnoozes;
}

void Snoozer::Snooze(CachedQueue* queue, std::string_view task_id, TaskRow* row, const storage::v1::NackCommand& nack) {
  const int64_t until_us = Later(*machine_.now_us, nack.delay_us());
  if (nack.whole_group()) gates_->Snooze(queue, row->lane, until_us);
  machine_.moves->LeaveState(queue, row);
  KeepNewest(row->token, kNacksKeptMax, &row->nacked);
  row->last_end = LeaseEnd::kSnoozed;
  if (!machine_.Planted(PlantedBug::kSnoozeUsesAttempt)) --row->attempt;
  if (*machine_.apply_version >= kApplyVersionOfHarmlessSnoozes && !machine_.Planted(PlantedBug::kSnoozeKeepsSuspect)) {
    row->suspicion = Suspicion::kNone;
  }
  if (row->snoozes < UINT32_MAX) ++row->snoozes;
  row->snooze_reason = CutText(nack.reason(), kAttemptReasonBytesMax);
  ++machine_.counts->snoozed;
  machine_.moves->ReturnToQueue(queue, task_id, row, until_us);
}

}  // namespace fila::queue
