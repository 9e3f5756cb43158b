// A wake-up is a row of kind kForgetDue that wakes an idle queue. If the plan changes, the row stays and does nothing
// when it is due. So no search for due rows has to pass deleted ones.
#ifndef FILA_SERVER_QUEUE_ROWS_WAKE_UPS_H_
#define FILA_SERVER_QUEUE_ROWS_WAKE_UPS_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// `at` is kQueue for a temporary queue, or kKept for a history.
inline void AddWakeUp(RowKind at, uint32_t queue, int64_t wake_up_us, MetaRow* meta, Ledger* ledger) {
  // Sets these keys apart from each other, and from those that list names to forget.
  const uint64_t keys_from = uint64_t{at == RowKind::kQueue ? 2U : 3U} << 62;
  std::string key;
  std::string value;
  if (ledger->Get(DueKey(RowKind::kForgetDue, wake_up_us, keys_from | queue, &key), &value)) return;
  value.assign(1, static_cast<char>(at));
  RowWriter(&value).Varint(queue);
  ledger->Put(key, value);
  meta->forget_due_us = std::min(meta->forget_due_us, wake_up_us);
}

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_WAKE_UPS_H_
