#include "server/queue/machine/operations/queue_book.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/proto/proto_fields.h"
#include "server/queue/rows/cluster_span.h"
#include "server/queue/rows/token_bucket.h"
#include "server/queue/rows/wake_ups.h"
#include "server/queue/rules/first_release.h"

namespace fila::queue {
namespace {

using storage::v1::CommandResult;
using storage::v1::QueueOutcome;
using storage::v1::QueueSettings;

constexpr size_t kCallsKeptMax = 8;

// The settings that came after `burst` are only stored if they are not 0, so that older queues keep their bytes.
void LeaveOutNoLimit(QueueSettings* settings) {
  std::vector<const ProtoField*> fields;
  QueueSettings::GetReflection()->ListFields(*settings, &fields);
  for (const ProtoField* field : fields) {
    if (field->number() <= QueueSettings::kBurstFieldNumber || field->message_type() != nullptr) continue;
    if (NumberField(*settings, field) == 0) QueueSettings::GetReflection()->ClearField(settings, field);
  }
}

// Sets all fields that version 0.1.0 has, so that equal settings have equal bytes.
QueueSettings Complete(const QueueSettings& settings) {
  QueueSettings complete;
  complete.set_dedup_window_us(0);
  complete.set_max_attempts(0);
  complete.set_lease_duration_us(0);
  complete.set_retry_delay_us(0);
  complete.set_retry_delay_max_us(0);
  complete.set_enqueues_paused(false);
  complete.set_deliveries_paused(false);
  complete.set_default_ttl_us(0);
  complete.set_drop_expired(false);
  complete.set_ordered_groups(false);
  complete.set_dead_retention_us(0);
  complete.set_groups_were_ordered(false);
  complete.set_max_tasks(0);
  complete.set_max_bytes(0);
  complete.set_max_leased(0);
  complete.set_deliveries_per_1000s(0);
  complete.set_burst(0);
  complete.MergeFrom(settings);
  LeaveOutNoLimit(&complete);
  return complete;
}

// Whether the details of two rates agree. A stored one without any may be an older release's rounding of the request.
bool MeansTheSame(const DeliveryRate& stored, const DeliveryRate& asked) {
  const bool was_rounded = stored.period_us == kRatePeriodUs && !stored.catch_up;
  return stored.period_us == asked.period_us || (was_rounded && asked.period_us <= asked.deliveries * kRatePeriodUs);
}

// Whether a queue with these settings could have been created with `asked`. Pausing is no setting of that kind.
bool IsCreatedBy(QueueSettings settings, const QueueSettings& asked) {
  QueueSettings wanted = Complete(asked);
  wanted.set_enqueues_paused(settings.enqueues_paused());
  wanted.set_deliveries_paused(settings.deliveries_paused());
  wanted.set_groups_were_ordered(settings.groups_were_ordered());
  if (MeansTheSame(RateOf(settings), RateOf(wanted))) {
    wanted.clear_rate_detail();
    settings.clear_rate_detail();
  }
  if (MeansTheSame(RatePerGroupOf(settings), RatePerGroupOf(wanted))) {
    wanted.clear_group_rate_detail();
    settings.clear_group_rate_detail();
  }
  return wanted.SerializeAsString() == settings.SerializeAsString();
}

// An empty queue stays for one or two such periods. All wake-ups are at the end of one, so a busy queue needs only one
// row per period. A shorter dedup window shortens it.
constexpr int64_t kWakeUpPeriodUs = 3'000'000;

bool MayGo(const CachedQueue& queue) {
  return queue.settings.temporary() && queue.row.tasks() == 0 && queue.row.groups == 0 &&
         (!queue.deleted() || queue.dormant());
}

}  // namespace

// If the name has a dormant queue, the new one takes over its number and the tasks that it remembers.
CachedQueue* QueueBook::Create(std::string_view name, const QueueSettings& settings) {
  storage::v1::StoredQueueSettings stored;
  *stored.mutable_settings() = Complete(settings);
  if (CachedQueue* dormant = queues_.Find(DormantQueueName(name))) {
    queues_.Rename(dormant, std::string(name));
    queues_.ChangeSettings(dormant, stored);
    dormant->row.added = 0;
    dormant->row.oldest = meta_.next_sequence;
    return dormant;
  }
  QueueRow row;
  row.number = meta_.next_queue++;
  if (!IsOfFirstRelease(entry_.version)) row.oldest = meta_.next_sequence;
  return queues_.Create(name, row, stored);
}

void QueueBook::Configure(const storage::v1::ConfigureQueueCommand& command, QueueOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  outcome->set_index(entry_.index);
  outcome->set_status(storage::v1::QUEUE_STATUS_OK);
  if (queue == nullptr) {
    if (!command.create()) return outcome->set_status(storage::v1::QUEUE_STATUS_NOT_FOUND);
    queue = Create(command.queue(), command.settings());
  } else if (command.create() && !queue->settings.temporary()) {
    if (!IsCreatedBy(queue->settings, command.settings())) outcome->set_status(storage::v1::QUEUE_STATUS_DIFFERENT);
  } else {
    ChangeSettings(queue, command);
    outcome->set_applied_to_existing(command.apply_to_existing() && entry_.version >= kApplyVersionOfExpiryReviews);
  }
  *outcome->mutable_settings() = queue->settings;
}

void QueueBook::ChangeSettings(CachedQueue* queue, const storage::v1::ConfigureQueueCommand& command) {
  storage::v1::StoredQueueSettings stored = queues_.ReadSettings(*queue);
  auto& calls = *stored.mutable_calls();
  const bool repeated = std::find(calls.begin(), calls.end(), command.call()) != calls.end();
  if (repeated && !entry_.Planted(PlantedBug::kSettingsChangedAgain)) return;
  if (stored.settings().ordered_groups()) stored.mutable_settings()->set_groups_were_ordered(true);
  if (command.settings().has_deliveries_per_1000s()) stored.mutable_settings()->clear_rate_detail();
  if (command.settings().has_group_deliveries_per_1000s()) stored.mutable_settings()->clear_group_rate_detail();
  stored.mutable_settings()->MergeFrom(command.create() ? Complete(command.settings()) : command.settings());
  stored.mutable_settings()->clear_temporary();  // an operator's change must last
  if (entry_.version >= kApplyVersionOfTimeLimits) LeaveOutNoLimit(stored.mutable_settings());
  if (static_cast<size_t>(calls.size()) >= kCallsKeptMax) calls.erase(calls.begin());
  calls.Add(command.call());
  const uint32_t group_limit = rules_.GroupLimit(*queue);
  const DeliveryRate group_rate = rules_.GroupRate(*queue);
  const bool was_ordered = queue->settings.ordered_groups();
  queue->row.credit = TokenBucket::Convert(queue->row.credit, RateOf(queue->settings), RateOf(stored.settings()));
  if (queue->settings.keep_done_us() == 0 && stored.settings().keep_done_us() != 0 &&
      entry_.version >= kApplyVersionOfHistory) {
    queue->row.history.places_from = queue->row.removed_below;
  }
  queues_.ChangeSettings(queue, stored);
  lanes_.NoteGroupLimit(queue, group_limit);
  if (was_ordered && !queue->settings.ordered_groups() && entry_.version >= kApplyVersionOfParkedOrder) {
    lanes_.PlanWaking(queue);
  }
  if (rules_.GroupRate(*queue) != group_rate && !gates_.BeginReview(queue)) sweeper_.Plan(queue->row.number);
  queue->row.suspect_search.blocked = 0;
  const bool unordered = command.settings().has_ordered_groups() && !queue->settings.ordered_groups();
  if (unordered && queue->settings.groups_were_ordered() && queue->row.laned > 0 &&
      entry_.version >= kApplyVersionOfFreedLanes) {
    if (!lanes_.BeginFreeing(queue)) sweeper_.Plan(queue->row.number);
  }
  const bool reaches_tasks = command.apply_to_existing() && entry_.version >= kApplyVersionOfExpiryReviews;
  if (reaches_tasks && !expiry_review_.Begin(queue, command.settings())) sweeper_.Plan(queue->row.number);
}

void QueueBook::Purge(const storage::v1::PurgeQueueCommand& command, CommandResult* result) {
  CachedQueue* queue = queues_.Find(command.queue());
  const bool by_number = command.number() != 0 && entry_.version >= kApplyVersionOfNumberedPurges;
  if (queue == nullptr || (by_number && queue->row.number != command.number())) {
    return result->mutable_queue()->set_status(storage::v1::QUEUE_STATUS_NOT_FOUND);
  }
  if (repeats_.FindOutcome(queue, command.request_id(), CommandResult::kQueue, result)) return;
  QueueOutcome* outcome = result->mutable_queue();
  outcome->set_index(entry_.index);
  outcome->set_status(storage::v1::QUEUE_STATUS_OK);
  outcome->set_removed(queue->row.tasks());
  states_.RemoveAll(queue);
  sweeper_.Plan(queue->row.number);
  repeats_.KeepOutcome(queue, command.request_id(), *result);
}

void QueueBook::Delete(const storage::v1::DeleteQueueCommand& command, QueueOutcome* outcome) {
  outcome->set_index(entry_.index);
  outcome->set_status(storage::v1::QUEUE_STATUS_OK);
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr || queue->row.number != command.number()) return;  // an earlier copy of the command did it
  if (queue->row.tasks() != 0 && !command.force()) {
    return outcome->set_status(storage::v1::QUEUE_STATUS_NOT_EMPTY);
  }
  outcome->set_removed(queue->row.tasks());
  states_.RemoveAll(queue);
  sweeper_.Plan(queue->row.number);
  FreeName(queue, DeletedQueueName(queue->row.number));
  gates_.BeginReview(queue);  // the sweep goes on with it
}

void QueueBook::FreeName(CachedQueue* queue, std::string hidden_name) {
  ready_hints_.NoteGone(queue->name);
  queues_.Rename(queue, std::move(hidden_name));
}

void QueueBook::ConfigureGroup(const storage::v1::ConfigureGroupCommand& command, CommandResult* result) {
  if (entry_.version < kApplyVersionOfGroupGates) return;
  if (repeats_.FindOutcome(nullptr, command.request_id(), CommandResult::kQueue, result)) return;
  result->mutable_queue()->set_index(entry_.index);
  gates_.Configure(command, result->mutable_queue());
  repeats_.KeepOutcome(nullptr, command.request_id(), *result);
}

void QueueBook::PlanWakeUp(CachedQueue* queue) {
  if (!MayGo(*queue)) return;
  const int64_t window_us = queue->settings.dedup_window_us();
  const int64_t period_us = std::clamp(window_us, int64_t{1}, kWakeUpPeriodUs);
  const int64_t kept_us = std::max(window_us, queue->row.had_keys ? kKeyedIdKeptUs : 0);
  const int64_t wake_up_us = (Later(entry_.now_us, queue->dormant() ? kept_us : period_us) / period_us + 1) * period_us;
  queue->row.wake_up_us = wake_up_us;
  AddWakeUp(RowKind::kQueue, queue->row.number, wake_up_us, &meta_, &ledger_);
}

void QueueBook::WakeUp(uint32_t number, int64_t due_us) {
  if (!ledger_.Get(NumberKey(RowKind::kQueueName, number, &key_), &value_)) return;
  CachedQueue* queue = queues_.Find(number);
  if (queue->row.wake_up_us != due_us || queue->changed || !MayGo(*queue)) return;
  if (queue->dormant()) return queues_.Forget(queue);
  // Each step of a sweep changes the queue, which plans another wake-up.
  if (!sweeper_.IsPlanned(number)) FreeName(queue, DormantQueueName(queue->name));
}

}  // namespace fila::queue
