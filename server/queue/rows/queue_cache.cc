#include "server/queue/rows/queue_cache.h"

#include <tuple>
#include <utility>

#include "common/base/invariant.h"

namespace fila::queue {

CachedQueue* QueueCache::Find(std::string_view name) {
  const auto cached = by_name_.find(std::string(name));
  if (cached != by_name_.end()) return cached->second.get();
  if (!ledger_->uncounted().Get(QueueKey(name, &key_), &value_)) return nullptr;
  return Add(name, DecodeQueue(value_));
}

CachedQueue* QueueCache::FindEvenDormant(std::string_view name) {
  CachedQueue* queue = Find(name);
  return queue != nullptr ? queue : Find(DormantQueueName(name));
}

CachedQueue* QueueCache::Find(uint32_t number) {
  const auto cached = by_number_.find(number);
  if (cached != by_number_.end()) return cached->second;
  const bool known = ledger_->uncounted().Get(NumberKey(RowKind::kQueueName, number, &key_), &value_);
  FILA_INVARIANT(known, "a row names a queue that does not exist");
  CachedQueue* queue = Find(std::string(value_));
  FILA_INVARIANT(queue != nullptr && queue->row.number == number, "a queue's number and name differ");
  return queue;
}

CachedQueue* QueueCache::Create(std::string_view name, const QueueRow& row,
                                const storage::v1::StoredQueueSettings& settings) {
  ledger_->Put(NumberKey(RowKind::kQueueName, row.number, &key_), name);
  CachedQueue* queue = Add(name, row);
  ChangeSettings(queue, settings);
  return queue;
}

CachedQueue* QueueCache::Add(std::string_view name, const QueueRow& row) {
  auto queue = std::make_unique<CachedQueue>();
  queue->name = name;
  queue->row = row;
  queue->settings = ReadSettings(*queue).settings();
  CachedQueue* added = queue.get();
  by_name_.emplace(added->name, std::move(queue));
  by_number_.emplace(row.number, added);
  return added;
}

storage::v1::StoredQueueSettings QueueCache::ReadSettings(const CachedQueue& queue) {
  storage::v1::StoredQueueSettings settings;
  if (ledger_->uncounted().Get(NumberKey(RowKind::kSettings, queue.row.number, &key_), &value_)) {
    std::ignore = settings.ParseFromString(value_);
  }
  return settings;
}

void QueueCache::ChangeSettings(CachedQueue* queue, const storage::v1::StoredQueueSettings& settings) {
  Touch(queue);
  queue->settings = settings.settings();
  ledger_->Put(NumberKey(RowKind::kSettings, queue->row.number, &key_), settings.SerializeAsString());
}

void QueueCache::Rename(CachedQueue* queue, std::string name) {
  Touch(queue);
  ledger_->Delete(QueueKey(queue->name, &key_));
  ledger_->Put(NumberKey(RowKind::kQueueName, queue->row.number, &key_), name);
  auto node = by_name_.extract(queue->name);
  queue->name = name;
  node.key() = std::move(name);
  by_name_.insert(std::move(node));
}

void QueueCache::Forget(CachedQueue* queue) {
  const uint32_t number = queue->row.number;
  ledger_->Delete(QueueKey(queue->name, &key_));
  ledger_->Delete(NumberKey(RowKind::kQueueName, number, &key_));
  ledger_->Delete(NumberKey(RowKind::kSettings, number, &key_));
  std::erase(changed_, queue);
  by_number_.erase(number);
  by_name_.erase(std::string(queue->name));
}

void QueueCache::Touch(CachedQueue* queue) {
  if (queue->changed) return;
  queue->changed = true;
  changed_.push_back(queue);
}

void QueueCache::WriteChanged() {
  for (CachedQueue* queue : changed_) {
    value_.clear();
    Encode(queue->row, &value_);
    ledger_->Put(QueueKey(queue->name, &key_), value_);
    queue->changed = false;
  }
  changed_.clear();
  if (by_name_.size() <= kQueuesCachedMax) return;
  by_number_.clear();
  by_name_.clear();
}

}  // namespace fila::queue
