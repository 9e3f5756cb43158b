// Temporary queues delete themselves (docs/TASK-RULES.md). One that has been empty for a while becomes dormant: it
// has no name that a call could use, but still recognises repeated enqueues and acks. The next queue with its name
// takes over what it remembers. Otherwise it is forgotten after its dedup window.
//
// A row of kind kForgetDue says when to look at a queue. If the plan changes, the row stays and does nothing when it is
// due. So no search for due rows has to pass deleted ones.
#include <algorithm>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/cluster_span.h"

namespace fila::queue {
namespace {

// An empty queue stays for one or two such periods. All looks are at the end of one, so a busy queue needs only one row
// per period. A shorter dedup window shortens it.
constexpr int64_t kLookPeriodUs = 3'000'000;
// Sets the keys of looks apart from those that ForgetLater makes.
constexpr uint64_t kLookKeysFrom = uint64_t{1} << 63;

bool MayGo(const CachedQueue& queue) {
  return queue.settings.temporary() && queue.row.tasks() == 0 && queue.row.groups == 0 &&
         (!queue.deleted() || queue.dormant());
}

}  // namespace

void TaskMachine::PlanLookAtQueue(CachedQueue* queue) {
  if (!MayGo(*queue)) return;
  const int64_t window_us = queue->settings.dedup_window_us();
  const int64_t period_us = std::clamp(window_us, int64_t{1}, kLookPeriodUs);
  const int64_t kept_us = std::max(window_us, queue->row.had_keys ? kKeyedIdKeptUs : 0);
  const int64_t look_us = (Later(now_us_, queue->dormant() ? kept_us : period_us) / period_us + 1) * period_us;
  queue->row.look_us = look_us;
  if (ledger_.Get(DueKey(RowKind::kForgetDue, look_us, kLookKeysFrom | queue->row.number, &key_), &value_)) return;
  value_.clear();
  RowWriter writer(&value_);
  writer.Byte(static_cast<uint8_t>(RowKind::kQueue));
  writer.Varint(queue->row.number);
  ledger_.Put(key_, value_);
  meta_.forget_due_us = std::min(meta_.forget_due_us, look_us);
}

void TaskMachine::LookAtQueue(uint32_t number, int64_t due_us) {
  if (!ledger_.Get(NumberKey(RowKind::kQueueName, number, &key_), &value_)) return;
  CachedQueue* queue = queues_.Find(number);
  if (queue->row.look_us != due_us || queue->changed || !MayGo(*queue)) return;
  if (queue->dormant()) return queues_.Forget(queue);
  // Each step of a sweep changes the queue, which plans another look.
  if (!ledger_.Get(NumberKey(RowKind::kSweep, number, &key_), &value_)) FreeName(queue, DormantQueueName(queue->name));
}

}  // namespace fila::queue
