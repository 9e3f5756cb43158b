// Operators create, change, empty and delete queues (docs/TASK-RULES.md, Operators).
#include <algorithm>
#include <utility>

#include "server/queue/machine/task_machine.h"
#include "server/queue/rules/first_release.h"

namespace fila::queue {
namespace {

using storage::v1::QueueOutcome;
using storage::v1::QueueSettings;

constexpr size_t kCallsKeptMax = 8;

void LeaveOutNoLimit(QueueSettings* settings) {
  if (settings->time_limit_us() == 0) settings->clear_time_limit_us();
  if (settings->max_leased_per_group() == 0) settings->clear_max_leased_per_group();
  if (settings->group_deliveries_per_1000s() == 0) settings->clear_group_deliveries_per_1000s();
  if (settings->group_burst() == 0) settings->clear_group_burst();
  if (settings->keep_done_us() == 0) settings->clear_keep_done_us();
  if (settings->keep_done_bytes() == 0) settings->clear_keep_done_bytes();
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

}  // namespace

// If the name has a dormant queue, the new one takes over its number and the tasks that it remembers.
CachedQueue* TaskMachine::CreateQueue(std::string_view name, const QueueSettings& settings) {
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
  if (!IsOfFirstRelease(apply_version_)) row.oldest = meta_.next_sequence;
  return queues_.Create(name, row, stored);
}

void TaskMachine::ConfigureQueue(const storage::v1::ConfigureQueueCommand& command, QueueOutcome* outcome) {
  CachedQueue* queue = queues_.Find(command.queue());
  outcome->set_index(index_);
  outcome->set_status(storage::v1::QUEUE_STATUS_OK);
  if (queue == nullptr) {
    if (!command.create()) return outcome->set_status(storage::v1::QUEUE_STATUS_NOT_FOUND);
    queue = CreateQueue(command.queue(), command.settings());
  } else if (command.create() && !queue->settings.temporary()) {
    if (!IsCreatedBy(queue->settings, command.settings())) outcome->set_status(storage::v1::QUEUE_STATUS_DIFFERENT);
  } else {
    ChangeSettings(queue, command);
    outcome->set_applied_to_existing(command.apply_to_existing() && apply_version_ >= kApplyVersionOfExpiryReviews);
  }
  *outcome->mutable_settings() = queue->settings;
}

void TaskMachine::ChangeSettings(CachedQueue* queue, const storage::v1::ConfigureQueueCommand& command) {
  storage::v1::StoredQueueSettings stored = queues_.ReadSettings(*queue);
  auto& calls = *stored.mutable_calls();
  const bool repeated = std::find(calls.begin(), calls.end(), command.call()) != calls.end();
  if (repeated && !Planted(PlantedBug::kSettingsChangedAgain)) return;
  if (stored.settings().ordered_groups()) stored.mutable_settings()->set_groups_were_ordered(true);
  if (command.settings().has_deliveries_per_1000s()) stored.mutable_settings()->clear_rate_detail();
  if (command.settings().has_group_deliveries_per_1000s()) stored.mutable_settings()->clear_group_rate_detail();
  stored.mutable_settings()->MergeFrom(command.create() ? Complete(command.settings()) : command.settings());
  stored.mutable_settings()->clear_temporary();  // an operator's change must last
  if (apply_version_ >= kApplyVersionOfTimeLimits) LeaveOutNoLimit(stored.mutable_settings());
  if (static_cast<size_t>(calls.size()) >= kCallsKeptMax) calls.erase(calls.begin());
  calls.Add(command.call());
  const uint32_t group_limit = rules_.GroupLimit(*queue);
  const DeliveryRate group_rate = rules_.GroupRate(*queue);
  const bool was_ordered = queue->settings.ordered_groups();
  queue->row.credit = TokenBucket::Convert(queue->row.credit, RateOf(queue->settings), RateOf(stored.settings()));
  if (queue->settings.keep_done_us() == 0 && stored.settings().keep_done_us() != 0 &&
      apply_version_ >= kApplyVersionOfHistory) {
    queue->row.history.places_from = queue->row.removed_below;
  }
  queues_.ChangeSettings(queue, stored);
  NoteGroupLimit(queue, group_limit);
  if (was_ordered && !queue->settings.ordered_groups() && apply_version_ >= kApplyVersionOfParkedOrder) {
    PlanWaking(queue);
  }
  if (rules_.GroupRate(*queue) != group_rate && !gates_.BeginReview(queue)) PlanSweep(queue->row.number);
  queue->row.suspect_search.blocked = 0;
  const bool unordered = command.settings().has_ordered_groups() && !queue->settings.ordered_groups();
  if (unordered && queue->settings.groups_were_ordered() && queue->row.laned > 0 &&
      apply_version_ >= kApplyVersionOfFreedLanes) {
    queue->row.free_from = std::string(LaneNameKey(queue->row.lanes, 0, "", &key_));
    if (!FreeLanes(queue)) PlanSweep(queue->row.number);
  }
  const bool reaches_tasks = command.apply_to_existing() && apply_version_ >= kApplyVersionOfExpiryReviews;
  if (reaches_tasks && !expiry_review_.Begin(queue, command.settings())) PlanSweep(queue->row.number);
}

void TaskMachine::PurgeQueue(const storage::v1::PurgeQueueCommand& command, CommandResult* result) {
  CachedQueue* queue = queues_.Find(command.queue());
  const bool by_number = command.number() != 0 && apply_version_ >= kApplyVersionOfNumberedPurges;
  if (queue == nullptr || (by_number && queue->row.number != command.number())) {
    return result->mutable_queue()->set_status(storage::v1::QUEUE_STATUS_NOT_FOUND);
  }
  if (FindOutcome(queue->row.number, command.request_id(), CommandResult::kQueue, result)) return;
  QueueOutcome* outcome = result->mutable_queue();
  outcome->set_index(index_);
  outcome->set_status(storage::v1::QUEUE_STATUS_OK);
  outcome->set_removed(queue->row.tasks());
  RemoveAll(queue);
  KeepOutcome(queue->row.number, command.request_id(), *result, &queue->outcomes);
}

void TaskMachine::DeleteQueue(const storage::v1::DeleteQueueCommand& command, QueueOutcome* outcome) {
  outcome->set_index(index_);
  outcome->set_status(storage::v1::QUEUE_STATUS_OK);
  CachedQueue* queue = queues_.Find(command.queue());
  if (queue == nullptr || queue->row.number != command.number()) return;  // an earlier copy of the command did it
  if (queue->row.tasks() != 0 && !command.force()) {
    return outcome->set_status(storage::v1::QUEUE_STATUS_NOT_EMPTY);
  }
  outcome->set_removed(queue->row.tasks());
  RemoveAll(queue);
  FreeName(queue, DeletedQueueName(queue->row.number));
  gates_.BeginReview(queue);  // the sweep goes on with it
}

void TaskMachine::FreeName(CachedQueue* queue, std::string hidden_name) {
  ready_[queue->name] = {.queue = queue->name};
  queues_.Rename(queue, std::move(hidden_name));
}

void TaskMachine::RemoveAll(CachedQueue* queue) {
  QueueRow& row = queue->row;
  queues_.Touch(queue);
  const bool empty = row.tasks() == 0 && row.oldest >= row.removed_below;
  if (empty && apply_version_ >= kApplyVersionOfLargeSweeps) row.oldest = meta_.next_sequence;
  meta_.task_count -= row.tasks();
  counts_.cancelled += row.tasks();
  row.ready = row.leased = row.delayed = row.dead = row.returned = row.laned = row.suspects = 0;
  row.freed_worker.reset();
  row.suspect_search = {};
  row.rotation = {};
  row.free_from.reset();
  row.expiry_review.reset();
  row.lanes = 0;
  row.bytes = 0;
  row.returned_from = row.dead_from = kNoSequence;
  row.head = row.removed_below = meta_.next_sequence;
  row.removed_us = now_us_;
  PlanSweep(row.number);
}

}  // namespace fila::queue
