#include "server/queue/machine/operations/revoker.h"

#include <algorithm>
#include <vector>

#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

// No command can name a longer one.
constexpr size_t kRevokeNameBytesMax = 80 + 1 + 128;
// For this long, a repeat says too that a task was leased, because the first answer may be lost.
constexpr int64_t kLeasedRepeatedUs = 60'000'000;

}  // namespace

bool Revoker::Admit(const TaskName& task, std::span<const HeaderView> headers, TaskRow* row) {
  const auto header = std::ranges::find(headers, kRevokeKeyHeader, &HeaderView::name);
  if (header == headers.end() || entry_.version < kApplyVersionOfRevocations) return false;
  const std::string_view name = header->value;
  if (name.size() > kRevokeNameBytesMax || name.find('/') == std::string_view::npos) return false;
  row->revoke_key = name;
  const int64_t revoked_us = FindRevoked(ledger_.table(), RevokedKey(name)).value_or(RevokedRow()).revoked_us;
  Put(RevocableKey(name, Reached::kNo, task), {.revoked_us = revoked_us});
  return revoked_us != 0 && entry_.now_us - revoked_us <= kRevokedLatelyUs;
}

void Revoker::Revoke(const storage::v1::RevokeCommand& command, storage::v1::RevokeOutcome* outcome) {
  const Table& table = ledger_.table();
  const int64_t now_us = entry_.now_us;
  uint64_t newest = FindRevoked(table, RevokedKey(command.scope())).value_or(RevokedRow()).number;
  const uint64_t newest_before = newest;
  size_t tasks_left = kRevokeTasksMax;
  for (int i = 0; i < std::min(command.keys_size(), kRevokeKeysMax); ++i) {
    const std::string name = RevokeName(command.scope(), command.keys(i));
    RevokedRow row = FindRevoked(table, RevokedKey(name)).value_or(RevokedRow());
    row.revoked_us = now_us;
    if (RevokeTasks(name, &tasks_left)) row.leased_us = now_us;
    if (row.leased_us != 0 && now_us - row.leased_us <= kLeasedRepeatedUs) outcome->set_leased(true);
    // Repeats keep their slots, or they would push other keys out.
    if (row.number == 0 || row.number + kRevokeKeysMax <= newest_before) {
      row.number = ++newest;
      EnterRing(command.scope(), name, row.number);
    }
    Put(RevokedKey(name), row);
  }
  if (newest != newest_before) Put(RevokedKey(command.scope()), {.number = newest});
  outcome->set_more(tasks_left == 0);
}

bool Revoker::RevokeTasks(const std::string& name, size_t* tasks_left) {
  if (*tasks_left == 0) return false;
  const std::string prefix = RevocablePrefix(name, Reached::kNo);
  std::vector<std::string> keys;
  ledger_.Scan(prefix, RevocablePrefix(name, Reached::kYes), [&](std::string_view key, std::string_view) {
    keys.emplace_back(key);
    return --*tasks_left > 0;
  });
  bool leased = false;
  for (const std::string_view key : keys) {
    const TaskName task = RevocableTaskIn(key.substr(prefix.size()));
    ledger_.Delete(key);
    Put(RevocableKey(name, Reached::kYes, task), {.revoked_us = entry_.now_us});
    if (RevokeTask(task)) leased = true;
  }
  return leased;
}

bool Revoker::RevokeTask(const TaskName& task) {
  CachedQueue* queue = queues_.Find(task.queue);
  std::string key;
  std::string bytes;
  TaskRow row;
  if (!FindTask(ledger_.table(), queue->row, task.task_id, &key, &bytes, &row)) return false;
  if (row.state == TaskState::kDelayed) {
    states_.Leave(queue, &row);
    states_.ReturnToQueue(queue, task.task_id, &row, entry_.now_us);
  }
  return row.state == TaskState::kLeased;
}

void Revoker::EnterRing(std::string_view scope, const std::string& name, uint64_t number) {
  const std::string slot = RevokedRingKey(scope, static_cast<uint32_t>(number % kRevokedKeysKept));
  std::string oldest;
  if (ledger_.Get(slot, &oldest)) {
    const std::string key = RevokedKey(oldest);
    // It has a newer slot if it was revoked again.
    if (FindRevoked(ledger_.table(), key).value_or(RevokedRow()).number + kRevokedKeysKept == number)
      ledger_.Delete(key);
  }
  ledger_.Put(slot, name);
}

void Revoker::Put(const std::string& key, const RevokedRow& row) {
  std::string value;
  Encode(row, &value);
  ledger_.Put(key, value);
}

}  // namespace fila::queue
