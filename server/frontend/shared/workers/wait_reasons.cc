#include "server/frontend/shared/workers/wait_reasons.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/proto/proto_time.h"
#include "common/text/rate_text.h"
#include "server/common/tasks/delivery_rate.h"

namespace fila::api {
namespace {

using storage::v1::Hold;

// A sentence names fewer tasks than `blocking` can have.
constexpr int kTasksInSentenceMax = 3;

// After this silence, a worker is not simply between two calls.
constexpr int64_t kNotableSilenceSeconds = 2;

constexpr char kIsSuspect[] = "It is a suspect: its last attempt may have killed a worker. ";

std::string Counted(uint64_t count, const char* noun) { return absl::StrCat(count, " ", noun, count == 1 ? "" : "s"); }

std::string RateIn(const Hold& hold) {
  const DeliveryRate rate{.deliveries = static_cast<uint32_t>(hold.value()),
                          .period_us = hold.period_us() == 0 ? kRatePeriodUs : hold.period_us()};
  return RateInWords(rate.per_second());
}

std::string DoingOf(const Hold::Holder& holder) {
  if (holder.held()) return "waits for a running task with its debounce key";
  if (holder.state() == storage::v1::TASK_STATE_DELAYED) return "waits for its retry";
  if (holder.state() == storage::v1::TASK_STATE_READY) {
    return holder.suspect() ? "is a suspect and waits for a worker" : "is ahead of it";
  }
  return holder.worker_id().empty() ? "is running" : "is running on worker " + holder.worker_id();
}

// A sentence about the holders, after a space. Empty if none can be named.
std::string HoldersIn(const Hold& hold, Ids ids) {
  if (ids == Ids::kHidden || hold.holders().empty()) return "";
  std::vector<std::string> parts;
  for (int i = 0; i < std::min(hold.holders_size(), kTasksInSentenceMax); ++i) {
    const Hold::Holder& holder = hold.holders(i);
    parts.push_back(absl::StrCat(i == 0 ? " Task " : "task ", holder.task_id(), " ", DoingOf(holder)));
  }
  if (hold.holder_count() > parts.size())
    parts.push_back(absl::StrCat("and ", hold.holder_count() - parts.size(), " more"));
  return absl::StrJoin(parts, "; ") + ".";
}

std::string OrderText(const Hold& hold, Ids ids) {
  const std::string holders = HoldersIn(hold, ids);
  return "Its group is ordered, so it runs one task at a time." +
         (holders.empty() ? " Another task must end first." : holders);
}

std::string FreedText(const Hold& hold, Ids ids) {
  const bool named = ids == Ids::kShown && !hold.holders().empty() && !hold.holders(0).worker_id().empty();
  return absl::StrCat(
      named ? "Worker " + hold.holders(0).worker_id() : "One worker",
      " gets no new tasks until it has finished its own, because a suspect (a task that may have killed "
      "a worker) needs a worker to itself. Other workers can take this task.");
}

// A task, or a whole group.
struct Waiter {
  std::string task_id;
  std::string group;
  const char* group_words = "Its group";  // begin a sentence about the group
};

// Leaves out a name that is not known, or that a shell would need quoted.
std::string ArgumentFor(const std::string& name, const char* placeholder, Ids ids) {
  const auto is_plain = [](char c) { return absl::ascii_isalnum(c) || absl::StrContains("-_.:@/", c); };
  const bool named =
      ids == Ids::kShown && !name.empty() && !name.starts_with('-') && std::ranges::all_of(name, is_plain);
  return named ? name : placeholder;
}

std::string RunCommand(const Waiter& task, const WaitContext& context) {
  return absl::StrCat("`fila task run --queue ", context.queue, " ", ArgumentFor(task.task_id, "ID", context.ids), "`");
}

// For the holds that a group shows too.
std::pair<v1::WaitKind, std::string> GroupKindAndText(const Waiter& waiter, const Hold& hold,
                                                      const WaitContext& context) {
  const char* const group = waiter.group_words;
  const std::string resume =
      absl::StrCat("fila group resume ", context.queue, " ", ArgumentFor(waiter.group, "GROUP", context.ids));
  switch (hold.kind()) {
    case Hold::KIND_GROUP_PAUSE:
      return {v1::WAIT_KIND_GROUP_PAUSE, absl::StrCat(group, " is paused. Resume it with: ", resume)};
    case Hold::KIND_GROUP_SNOOZE:
      return {v1::WAIT_KIND_GROUP_SNOOZE,
              absl::StrCat(group, " was snoozed by a worker. `", resume, "` ends that now.")};
    case Hold::KIND_GROUP_RATE:
      return {v1::WAIT_KIND_GROUP_RATE,
              absl::StrCat(group, " has reached its rate of ", RateIn(hold), " (--rate-per-group, or its own).")};
    case Hold::KIND_GROUP_LIMIT:
      return {v1::WAIT_KIND_GROUP_LIMIT,
              absl::StrCat(group, " has reached its limit of ", Counted(hold.value(), "task"),
                           " at a time (--max-leased-per-group, or its own).", HoldersIn(hold, context.ids))};
    default:
      return {v1::WAIT_KIND_UNSPECIFIED, ""};
  }
}

std::pair<v1::WaitKind, std::string> KindAndText(const Waiter& waiter, const Hold& hold, const WaitContext& context) {
  const std::string holders = HoldersIn(hold, context.ids);
  switch (hold.kind()) {
    case Hold::KIND_PAUSE:
      return {v1::WAIT_KIND_PAUSE,
              absl::StrCat("Deliveries are paused. Resume them with: fila queue resume ", context.queue)};
    case Hold::KIND_DISK_LOW:
      return {v1::WAIT_KIND_DISK_LOW,
              "Disk space was low when a worker last asked, and finishing the queue's tasks takes more than it frees."};
    case Hold::KIND_DELAY:
      return {v1::WAIT_KIND_DELAY, "It is delayed. " + RunCommand(waiter, context) + " ends the delay now."};
    case Hold::KIND_RETRY:
      return {v1::WAIT_KIND_RETRY, "Its last attempt failed, and it waits for its retry. " +
                                       RunCommand(waiter, context) + " retries it now."};
    case Hold::KIND_SNOOZE:
      return {v1::WAIT_KIND_SNOOZE, "A worker has snoozed it. " + RunCommand(waiter, context) + " ends that now."};
    case Hold::KIND_KEY:
      return {v1::WAIT_KIND_KEY, "Only one task with its debounce key runs at a time." + holders};
    case Hold::KIND_GROUP_ORDER:
      return {v1::WAIT_KIND_GROUP_ORDER, OrderText(hold, context.ids)};
    case Hold::KIND_FORMER_ORDER:
      return {
          v1::WAIT_KIND_GROUP_ORDER,
          "Its group was stopped while groups were ordered, and goes on when a task that had begun ends." + holders};
    case Hold::KIND_QUEUE_LIMIT:
      return {v1::WAIT_KIND_QUEUE_LIMIT,
              absl::StrCat("The queue has reached its limit of ", Counted(hold.value(), "task"),
                           " at a time (--max-leased).", holders)};
    case Hold::KIND_RATE:
      return {v1::WAIT_KIND_RATE, absl::StrCat("The queue has reached its rate of ", RateIn(hold), " (--rate).")};
    case Hold::KIND_SUSPECTS_MAX:
      return {v1::WAIT_KIND_SUSPECT,
              absl::StrCat(kIsSuspect, "A queue runs at most ", hold.value(), " suspects at a time.", holders)};
    case Hold::KIND_PRIORITY:
      return {v1::WAIT_KIND_PRIORITY, absl::StrCat("Tasks with priority ", hold.value(), " come first.", holders)};
    case Hold::KIND_LAST_ATTEMPT:
      return {
          v1::WAIT_KIND_SUSPECT,
          absl::StrCat(kIsSuspect, "For its final attempt, it needs a worker that has no other task of this queue.")};
    case Hold::KIND_ONE_SUSPECT_EACH:
      return {v1::WAIT_KIND_SUSPECT, absl::StrCat(kIsSuspect, "It needs a worker that has no other suspect.", holders)};
    case Hold::KIND_WORKER_TAKEN:
      return {
          v1::WAIT_KIND_SUSPECT,
          "A worker gets no other task during the final attempt of a suspect (a task that may have killed a worker). "
          "Other workers can take this task." +
              holders};
    case Hold::KIND_WORKER_FREED:
      return {v1::WAIT_KIND_SUSPECT, FreedText(hold, context.ids)};
    default:
      return GroupKindAndText(waiter, hold, context);
  }
}

using Reasons = google::protobuf::RepeatedPtrField<v1::WaitReason>;

v1::WaitReason* AddReason(v1::WaitKind kind, std::string text, Reasons* reasons) {
  v1::WaitReason* reason = reasons->Add();
  reason->set_kind(kind);
  reason->set_text(std::move(text));
  return reason;
}

void AddHold(const Waiter& waiter, const Hold& hold, const WaitContext& context, Reasons* reasons) {
  // Credit grows while nothing is applied. But a task is delayed until an entry says otherwise.
  if (hold.kind() == Hold::KIND_RATE && hold.until_us() <= context.now_us) return;
  const bool about_worker = hold.kind() == Hold::KIND_WORKER_TAKEN || hold.kind() == Hold::KIND_WORKER_FREED;
  if (about_worker && context.attendance.has_value() && context.attendance->waiting == 0) return;  // it asks for none
  auto [kind, text] = KindAndText(waiter, hold, context);
  v1::WaitReason* reason = AddReason(kind, std::move(text), reasons);
  if (hold.until_us() != 0) *reason->mutable_until() = ToProto(absl::FromUnixMicros(hold.until_us()));
  for (const Hold::Holder& holder : hold.holders()) {
    if (context.ids == Ids::kHidden || holder.task_id().empty()) continue;
    v1::BlockingTask* blocking = reason->add_blocking();
    blocking->set_task_id(holder.task_id());
    blocking->set_worker_id(holder.worker_id());
  }
}

// A node can't tell a busy worker from one that has died, until its lease ends.
std::string SilenceOf(const Attendance& attendance) {
  const int64_t seconds = attendance.silent_us / 1'000'000;
  if (seconds < kNotableSilenceSeconds) return "";
  return attendance.workers == 1 ? absl::StrCat(" Or it has stopped: it was last heard ", seconds, " s ago.")
                                 : absl::StrCat(" Or they have stopped: none was heard for ", seconds, " s.");
}

void AddWorkers(const storage::v1::TaskDetails& task, const Attendance& attendance, Reasons* reasons) {
  if (attendance.workers == 0) {
    AddReason(v1::WAIT_KIND_NO_WORKER,
              "No worker takes tasks from this queue. Start one, or check which queue your workers name.", reasons);
  } else if (attendance.waiting == 0 && task.state() == storage::v1::TASK_STATE_READY) {
    const std::string busy = attendance.workers == 1 ? "The queue's only worker is busy."
                                                     : absl::StrCat("All ", attendance.workers, " workers are busy.");
    const char* const advice = reasons->empty() ? " More workers would shorten the wait." : "";
    AddReason(v1::WAIT_KIND_WORKERS_BUSY, absl::StrCat(busy, SilenceOf(attendance), advice), reasons);
  }
}

// Whether it only matters if the queue has workers.
bool NeedsWorkers(const Hold& hold) {
  return hold.kind() >= Hold::KIND_PRIORITY && hold.kind() <= Hold::KIND_WORKER_FREED;
}

}  // namespace

// First what stops the task whatever the workers do, then the workers, then what only matters if there are some.
Reasons WaitReasonsOf(const storage::v1::TaskDetails& task, const WaitContext& context) {
  Reasons reasons;
  if (!IsWaiting(task)) return reasons;
  const Waiter waiter = {.task_id = task.task_id(), .group = task.group()};
  for (const Hold& hold : task.holds()) {
    if (!NeedsWorkers(hold)) AddHold(waiter, hold, context, &reasons);
  }
  if (context.attendance.has_value()) AddWorkers(task, *context.attendance, &reasons);
  for (const Hold& hold : task.holds()) {
    if (NeedsWorkers(hold)) AddHold(waiter, hold, context, &reasons);
  }
  return reasons;
}

Reasons WaitReasonsOf(const storage::v1::GroupCounts& group, const std::string& queue) {
  Reasons reasons;
  const Waiter waiter = {.group = group.group(), .group_words = "The group"};
  for (const Hold& hold : group.holds()) AddHold(waiter, hold, {.queue = queue}, &reasons);
  return reasons;
}

}  // namespace fila::api
