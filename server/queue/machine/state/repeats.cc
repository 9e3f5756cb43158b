#include "server/queue/machine/state/repeats.h"

#include <algorithm>
#include <utility>

#include "server/queue/rows/cluster_span.h"

namespace fila::queue {
namespace {

using storage::v1::CommandResult;
using storage::v1::EnqueueExceptionKind;

// One row lists many ended tasks to forget, which is cheaper than a row for each.
constexpr size_t kForgetGroupMax = 64;

std::string_view OutcomeKey(const CachedQueue* queue, std::string_view request_id, std::string* key) {
  return NameKey(RowKind::kOutcome, queue == nullptr ? kNoQueue : queue->row.number, request_id, key);
}

std::string NameWithCall(std::string_view name, uint32_t call) {
  std::string both(name);
  RowWriter(&both).BigEndian32(call);
  return both;
}

}  // namespace

void Repeats::Load() {
  const std::string end(1, static_cast<char>(RowKind::kReusedId) + 1);
  ledger_.uncounted().Scan(KindKey(RowKind::kReusedId, &key_), end, [this](auto, auto) {
    may_have_skips_ = true;
    return false;
  });
}

bool Repeats::FindOutcome(const CachedQueue* queue, const std::string& request_id, CommandResult::KindCase kind,
                          CommandResult* result) {
  std::string bytes;
  CommandResult first;
  const bool known = ledger_.Get(OutcomeKey(queue, request_id, &key_), &bytes) && first.ParseFromString(bytes) &&
                     first.kind_case() == kind;
  if (!known || entry_.Planted(PlantedBug::kOutcomeForgotten)) return false;
  *result = std::move(first);
  return true;
}

void Repeats::KeepOutcome(CachedQueue* queue, const std::string& request_id, const CommandResult& result) {
  if (request_id.empty()) return;
  ledger_.Put(OutcomeKey(queue, request_id, &key_), result.SerializeAsString());
  (queue == nullptr ? outcomes_ : queue->outcomes).push_back(request_id);
}

std::optional<EnqueueExceptionKind> Repeats::KeptRefusal(const CachedQueue& queue, std::string_view task_id,
                                                         uint32_t call) {
  if (entry_.now_us >= queue.row.refusals_until_us || call == 0) return std::nullopt;
  for (const std::string& name : RefusalNames(task_id, call)) {
    if (!ledger_.Get(NameKey(RowKind::kRefusal, queue.row.number, name, &key_), &value_)) continue;
    RowReader refusal(value_);
    if (refusal.BigEndian32() != call || entry_.Planted(PlantedBug::kRefusedLater)) continue;
    return static_cast<EnqueueExceptionKind>(refusal.Byte());
  }
  return std::nullopt;
}

void Repeats::KeepRefusal(CachedQueue* queue, std::string_view task_id, uint32_t call, EnqueueExceptionKind why) {
  std::vector<std::string> names = RefusalNames(task_id, call);
  const auto key_of = [&](const std::string& name) {
    return NameKey(RowKind::kRefusal, queue->row.number, name, &key_);
  };
  if (names.size() == 2 && ledger_.Get(key_of(names.front()), &value_)) names.erase(names.begin());
  value_.clear();
  RowWriter writer(&value_);
  writer.BigEndian32(call);
  writer.Byte(static_cast<uint8_t>(why));
  queues_.Touch(queue);
  queue->row.refusals_until_us = Later(entry_.now_us, kRefusalKeptUs);
  for (std::string& name : names) {
    ledger_.Put(key_of(name), value_);
    queue->refused.push_back(std::move(name));
  }
}

bool Repeats::SetHasRefused(std::string_view set, uint32_t call) {
  return call != 0 && ledger_.Get(NameKey(RowKind::kRefusal, kNoQueue, NameWithCall(set, call), &key_), &value_);
}

void Repeats::KeepRefusalOfSet(std::string_view set, uint32_t call) {
  if (call == 0) return;
  set_refusals_.push_back(NameWithCall(set, call));
  ledger_.Put(NameKey(RowKind::kRefusal, kNoQueue, set_refusals_.back(), &key_), "");
}

std::optional<TaskRow> Repeats::FindCall(const CachedQueue& queue, std::string_view task_id, uint32_t call) {
  NameKey(RowKind::kCall, queue.row.number, NameWithCall(task_id, call), &key_);
  if (call == 0 || !ledger_.Get(key_, &value_) || entry_.Planted(PlantedBug::kRetryRevives)) return std::nullopt;
  return DecodeTask(value_);
}

void Repeats::PutCall(CachedQueue* queue, std::string_view task_id, uint32_t call, const TaskRow& met,
                      std::vector<std::string>* names) {
  if (call == 0) return;
  TaskRow earlier;
  earlier.state = TaskState::kEnded;
  earlier.last_end = LeaseEnd::kCancelled;
  earlier.content_hash = met.content_hash;
  earlier.call = met.call;
  earlier.epoch = met.epoch;
  earlier.index = met.index;
  earlier.sequence = met.sequence;
  queues_.Touch(queue);
  names->push_back(NameWithCall(task_id, call));
  ledger_.Put(NameKey(RowKind::kCall, queue->row.number, names->back(), &key_), Encoded(earlier, &value_));
}

// Each ended task has exactly one plan, and the row that lists it can't be found from the task. So we count the plans
// that have lost their task, and skip as many.
void Repeats::SkipForgetting(const CachedQueue& queue, std::string_view task_id) {
  may_have_skips_ = true;
  PutSkips(SkipsOf(queue.row.number, task_id) + 1);
}

void Repeats::Forget(RowKind kind, uint32_t queue, std::string_view name) {
  const uint64_t skips = kind == RowKind::kTask && may_have_skips_ ? SkipsOf(queue, name) : 0;
  if (skips > 0) return PutSkips(skips - 1);
  ledger_.Delete(NameKey(kind, queue, name, &key_));
}

// Not counted, because nodes can differ in may_have_skips_.
uint64_t Repeats::SkipsOf(uint32_t queue, std::string_view task_id) {
  const bool known = ledger_.uncounted().Get(NameKey(RowKind::kReusedId, queue, task_id, &key_), &value_);
  return known ? RowReader(value_).Varint() : 0;
}

void Repeats::PutSkips(uint64_t skips) {
  if (skips == 0) return ledger_.Delete(key_);
  value_.clear();
  RowWriter(&value_).Varint(skips);
  ledger_.Put(key_, value_);
}

void Repeats::ScheduleForgetting() {
  uint64_t group = 0;
  ForgetLater(kNoQueue, RowKind::kOutcome, kOutcomeKeptUs, &outcomes_, &group);
  ForgetLater(kNoQueue, RowKind::kRefusal, kRefusalKeptUs, &set_refusals_, &group);
  for (CachedQueue* queue : queues_.changed()) {
    const int64_t window_us =
        queue->settings.dedup_window_us() / (entry_.Planted(PlantedBug::kDedupWindowCutShort) ? 2 : 1);
    ForgetLater(queue->row.number, RowKind::kTask, window_us, &queue->ended, &group);
    ForgetLater(queue->row.number, RowKind::kTask, std::max(window_us, kKeyedIdKeptUs), &queue->ended_keyed, &group);
    const int64_t removed_window_us = queue->ids_taken_until_us(queue->row.removed_us) - entry_.now_us;
    ForgetLater(queue->row.number, RowKind::kTask, removed_window_us, &queue->removed, &group);
    ForgetLater(queue->row.number, RowKind::kOutcome, kOutcomeKeptUs, &queue->outcomes, &group);
    ForgetLater(queue->row.number, RowKind::kRefusal, kRefusalKeptUs, &queue->refused, &group);
    ForgetLater(queue->row.number, RowKind::kCall, std::max(window_us, kOutcomeKeptUs), &queue->calls, &group);
    ForgetLater(queue->row.number, RowKind::kCall, kOutcomeKeptUs, &queue->duplicates, &group);
  }
}

// Older rules remember only the newest refusal of a task, under its id. Newer ones remember each under id and call, and
// the first also where the older ones look: a leader that has just started names the oldest rules, until it has heard
// from every member.
std::vector<std::string> Repeats::RefusalNames(std::string_view task_id, uint32_t call) const {
  if (entry_.version < kApplyVersionOfRefusals) return {std::string(task_id)};
  return {std::string(task_id), NameWithCall(task_id, call)};
}

void Repeats::ForgetLater(uint32_t queue, RowKind kind, int64_t window_us, std::vector<std::string>* names,
                          uint64_t* group) {
  const int64_t due_us = Later(entry_.now_us, window_us);
  for (size_t at = 0; at < names->size(); ++*group) {
    value_.clear();
    RowWriter writer(&value_);
    writer.Byte(static_cast<uint8_t>(kind));
    writer.Varint(queue);
    for (size_t i = 0; i < kForgetGroupMax && at < names->size(); ++i) writer.String((*names)[at++]);
    // An entry is too small to contain 2^20 tasks, so the groups of two entries never share a key.
    ledger_.Put(DueKey(RowKind::kForgetDue, due_us, entry_.index << 20 | *group, &key_), value_);
    meta_.forget_due_us = std::min(meta_.forget_due_us, due_us);
  }
  names->clear();
}

}  // namespace fila::queue
