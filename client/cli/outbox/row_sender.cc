#include "client/cli/outbox/row_sender.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/base/arguments.h"
#include "client/cli/outbox/row_task.h"
#include "client/cpp/base/failure.h"
#include "common/proto/proto_time.h"

namespace fila::cli {
namespace {

// Finding the rows that a node refuses takes many calls, so a round ends after this many, and the next queue goes on.
constexpr int kRoundCallsMax = 32;
// It also ends at the first bad row after this time. A full queue is found only once, but bad rows can go on and on.
constexpr absl::Duration kRoundSearchTime = absl::Milliseconds(200);

client::Options OptionsOfRelay(Common common) {
  common.timeout = std::min(common.timeout, kLockedCallMax);
  common.on_wait = nullptr;
  return OptionsOf(common);
}

}  // namespace

RowSender::RowSender(const Common& common, OutboxTable& table, QueueHolds& holds, GroupHolds& group_holds,
                     RowFates& fates, const absl::Notification& stop)
    : table_(table),
      holds_(holds),
      group_holds_(group_holds),
      fates_(fates),
      stop_(stop),
      sender_(OptionsOfRelay(common)),
      fila_problems_(common),
      row_problems_(common),
      group_problems_(common),
      sets_(common, table, sender_, fates) {}

absl::StatusOr<RowSender::Progress> RowSender::Send(std::vector<OutboxRow> rows) {
  progress_ = {};
  asked_sets_.clear();
  absl::StatusOr<std::deque<TaskRow>> tasks = TasksOf(std::move(rows));
  if (!tasks.ok()) return tasks.status();
  std::deque<TaskRow>& outgoing = *tasks;
  // A queue or group that may refuse again must not spoil the others' batch.
  const auto held = std::stable_partition(outgoing.begin(), outgoing.end(), [this](const TaskRow& one) {
    return !holds_.Has(one.row.queue) && !group_holds_.Has(one.row);
  });
  std::deque<TaskRow> doubtful(std::make_move_iterator(held), std::make_move_iterator(outgoing.end()));
  outgoing.erase(held, outgoing.end());
  absl::Status status = SendAll(outgoing);
  if (status.ok()) status = SendAll(doubtful);
  if (!status.ok()) return status;
  const absl::StatusOr<bool> had_strays = sets_.EndStrays();
  if (!had_strays.ok()) return had_strays.status();
  if (*had_strays) progress_.freed_rows = true;
  return progress_;
}

absl::StatusOr<std::deque<TaskRow>> RowSender::TasksOf(std::vector<OutboxRow> rows) {
  std::deque<TaskRow> outgoing;
  std::vector<SetChange> changes;
  std::set<int64_t> refused;
  std::optional<std::string> waiting_queue;
  for (OutboxRow& row : rows) {
    absl::StatusOr<RowRequest> request = RequestOfRow(row);
    if (request.ok() && !std::holds_alternative<v1::NewTask>(*request)) {
      last_queue_ = row.queue;
      if (!row.is_locked) changes.push_back({std::move(row), *std::move(request)});
    } else if (row.queue == waiting_queue) {
      continue;
    } else if (row.is_locked) {
      waiting_queue = row.queue;
      HoldQueue(row, absl::FailedPreconditionError("another transaction has locked one of them"));
    } else if (request.ok()) {
      outgoing.push_back({std::move(row), std::get<v1::NewTask>(*std::move(request))});
    } else {
      EndRow(row, "", request.status());
      refused.insert(row.key.id);
    }
  }
  const absl::StatusOr<SetSender::Outcome> outcome = sets_.Send(std::move(changes), refused, outgoing);
  if (!outcome.ok()) return outcome.status();
  if (outcome->changed) progress_.freed_rows = true;
  if (outcome->answered) fila_problems_.Recover("Fila answers again");
  if (!Reached(outcome->outage)) outgoing.clear();
  return outgoing;
}

bool RowSender::RefuseLateMembers(std::deque<TaskRow>& outgoing, size_t size, const absl::Status& refusal) {
  std::set<std::string> in_batch, late;
  for (size_t i = 0; i < size; ++i) in_batch.insert(outgoing[i].task.set());
  in_batch.erase("");
  if (in_batch.size() == 1) {
    late = in_batch;
  } else {
    // The refusal names no set. If the relay may not ask about one, halving the batch finds it.
    std::vector<v1::GetSetRequest> questions;
    for (const std::string& set : in_batch) {
      if (asked_sets_.insert(set).second) questions.emplace_back().set_name(set);
    }
    const auto answers = sender_.GetSets(questions);
    for (size_t i = 0; i < answers.size(); ++i) {
      const bool is_finished = answers[i].ok() && answers[i]->set().state() == v1::SET_STATE_FINISHED;
      if (is_finished || absl::IsNotFound(answers[i].status())) late.insert(questions[i].name());
    }
  }
  std::erase_if(outgoing, [&](const TaskRow& one) {
    if (!late.contains(one.task.set())) return false;
    EndRow(one.row, one.task.set(), refusal);
    return true;
  });
  return !late.empty();
}

// A batch that fails as a whole is halved until it has one queue, and for a bad task until that is alone.
absl::Status RowSender::SendAll(std::deque<TaskRow>& outgoing) {
  int calls = 0;
  const absl::Time end = SinceBoot() + kRoundSearchTime;
  for (size_t size = kRoundRowsMax; !outgoing.empty() && !stop_.HasBeenNotified();) {
    if (absl::Status locked = table_.KeepLock(); !locked.ok()) return locked;
    size = std::min(size, outgoing.size());
    const absl::StatusOr<std::vector<absl::Status>> results = SendBatch(outgoing, size);
    ++calls;
    const absl::Status& whole = results.status();
    const bool reached = Reached(whole);
    if (reached) fila_problems_.Recover("Fila answers again");
    if (!reached) size = outgoing.size();
    if (reached && client::IsSetNotOpen(whole)) {
      if (absl::Status locked = table_.KeepLock(); !locked.ok()) return locked;
      if (RefuseLateMembers(outgoing, size, whole)) continue;
    }
    const bool about_cluster =
        !reached || (absl::IsResourceExhausted(whole) && client::ReasonOf(whole) != "QUEUE_FULL");
    const bool one_queue = outgoing[0].row.queue == outgoing[size - 1].row.queue;
    if (!whole.ok() && !about_cluster && size > 1 && (!one_queue || IsForGood(whole))) {
      size = one_queue ? size / 2 : FirstQueues(outgoing, size);
      continue;
    }
    last_queue_ = outgoing[size - 1].row.queue;
    const bool passed = PassFullGroup(outgoing, size, whole);
    if (!passed) TakeResults(outgoing, size, results);
    const std::vector<RowFate>& fates = fates_.unwritten();
    const bool was_bad = !fates.empty() && fates.back().kind == RowFate::Kind::kRefused;  // they often come in runs
    // A refusal names only one group, and each costs the node as much as its whole batch.
    if (passed) size = std::max<size_t>(size / 2, 1);
    if (!passed && (size > 1 || !was_bad)) size *= 2;
    if (outgoing.empty() || (calls < kRoundCallsMax && (!was_bad || SinceBoot() < end))) continue;
    progress_.cut_short_after = last_queue_;
    break;
  }
  return absl::OkStatus();
}

size_t RowSender::FirstQueues(const std::deque<TaskRow>& outgoing, size_t size) {
  std::vector<size_t> starts;
  for (size_t i = 1; i < size; ++i) {
    if (outgoing[i].row.queue != outgoing[i - 1].row.queue) starts.push_back(i);
  }
  return starts[(starts.size() - 1) / 2];
}

absl::StatusOr<std::vector<absl::Status>> RowSender::SendBatch(const std::deque<TaskRow>& outgoing, size_t size) {
  const absl::Time now = table_.Now();
  v1::EnqueueBatchRequest request;
  // When each is due, and what Fila is asked for.
  std::vector<std::tuple<const OutboxRow*, absl::Time, absl::Time>> delayed;
  for (size_t i = 0; i < size; ++i) {
    const OutboxRow& row = outgoing[i].row;
    v1::NewTask& task = *request.add_tasks() = outgoing[i].task;
    task.set_queue(row.queue);
    const absl::Time created = std::min(row.created, now);
    const absl::Duration delay = FromProto(task.delay());
    if (delay > absl::ZeroDuration()) {
      const absl::Duration shift = due_shifts_.For(row, created + delay);
      *task.mutable_delay() = ToProto(std::min(delay + shift, kScheduleMax));
      // The shift must take none of the time in which the task can run.
      const absl::Duration ttl = FromProto(task.ttl());
      if (ttl > absl::ZeroDuration()) *task.mutable_ttl() = ToProto(std::min(ttl + shift, kScheduleMax));
      if (created + delay + shift > now) delayed.emplace_back(&row, created + delay, created + delay + shift);
    }
    CountFromInsert(now - created, task);
  }
  auto results = sender_.Send(std::move(request));
  const absl::Duration late = table_.Now() - now + table_.clock_lag();
  if (!results.ok()) return results;
  for (const auto& [row, due, asked] : delayed) due_shifts_.Add(*row, due, asked + late);
  return results;
}

bool RowSender::Reached(const absl::Status& status) {
  if (!IsClusterOutage(status)) return true;
  const char* const kind = absl::IsUnauthenticated(status) ? "unauthenticated" : "unavailable";
  fila_problems_.Report(kind, absl::StrCat("waiting for Fila: ", status.message()));
  return false;
}

bool RowSender::PassFullGroup(std::deque<TaskRow>& outgoing, size_t size, const absl::Status& refusal) {
  const std::optional<std::string> group = client::FullGroupOf(refusal);
  if (!group.has_value()) return false;
  const std::string queue = outgoing.front().row.queue;
  const auto is_held = [&](const TaskRow& one) { return one.row.queue == queue && one.row.group == *group; };
  const auto first = std::ranges::find_if(outgoing, is_held);
  if (std::cmp_greater_equal(first - outgoing.begin(), size) || !HoldGroup(first->row, refusal)) return false;
  std::erase_if(outgoing, is_held);
  return true;
}

void RowSender::TakeResults(std::deque<TaskRow>& outgoing, size_t size,
                            const absl::StatusOr<std::vector<absl::Status>>& results) {
  std::optional<std::string> waiting_queue;
  std::optional<std::pair<std::string, std::string>> waiting_group;  // with its queue
  for (size_t i = 0; i < size; ++i, outgoing.pop_front()) {
    const OutboxRow& row = outgoing.front().row;
    const absl::Status& result = results.ok() ? (*results)[i] : results.status();
    if (result.ok() || IsForGood(result)) {
      EndRow(row, outgoing.front().task.set(), result);
    } else if (results.ok() && client::FullGroupOf(result).has_value() && HoldGroup(row, result)) {
      waiting_group.emplace(row.queue,
                            row.group);  // each row of this batch has its own queue, so only the last can have more
    } else if (row.queue != waiting_queue) {
      waiting_queue = row.queue;
      HoldQueue(row, result);
    }
  }
  while (!outgoing.empty() && outgoing.front().row.queue == waiting_queue) outgoing.pop_front();
  if (!waiting_group.has_value()) return;
  std::erase_if(outgoing, [&](const TaskRow& one) {
    return one.row.queue == waiting_group->first && one.row.group == waiting_group->second;
  });
}

void RowSender::EndRow(const OutboxRow& row, const std::string& set, const absl::Status& result) {
  if (holds_.Ease(row.queue)) progress_.freed_rows = true;
  if (group_holds_.Ease(row)) progress_.freed_rows = true;
  if (client::IsSetNotOpen(result)) return sets_.AddStray(row, set, result);
  fates_.End(row, result);
}

void RowSender::HoldQueue(const OutboxRow& row, const absl::Status& refusal) {
  holds_.Hold(row.queue, SinceBoot());
  const std::string why = WhyNotRelayed(refusal);
  fates_.Wait(row, why);
  if (IsClusterOutage(refusal)) return;
  row_problems_.Report(absl::StrCat(client::ReasonOf(refusal), " ", row.queue),
                       absl::StrCat("the rows for queue ", row.queue, " wait: ", why));
}

bool RowSender::HoldGroup(const OutboxRow& row, const absl::Status& refusal) {
  if (!group_holds_.Hold(row, SinceBoot())) return false;
  const std::string why = WhyNotRelayed(refusal);
  fates_.Wait(row, kOnlyGroupWaits + why);
  group_problems_.Report(
      absl::StrCat(row.queue, " ", row.group),
      absl::StrCat("the rows of one group for queue ", row.queue, " wait, and the others go on: ", why));
  return true;
}

}  // namespace fila::cli
