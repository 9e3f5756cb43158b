// `fila queue create`, `update`, `pause`, `resume`, `purge` and `delete`.
#include "absl/strings/str_cat.h"
#include "client/cli/base/options.h"
#include "client/cli/base/report.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/setting_notes.h"
#include "client/failure.h"
#include "common/proto_time.h"
#include "common/values.h"

namespace fila::cli {
namespace {

struct QueueChangeSettings {
  std::string queue;
  // create and update
  absl::Duration lease = kUnset;
  absl::Duration retry_delay = kUnset;
  absl::Duration retry_delay_max = kUnset;
  absl::Duration dedup_window = kUnset;
  absl::Duration ttl = kUnset;
  absl::Duration time_limit = kUnset;
  absl::Duration dead_retention = kUnset;
  absl::Duration keep_done = kUnset;
  std::optional<uint64_t> keep_done_bytes;
  std::optional<uint32_t> max_attempts;
  std::optional<uint64_t> max_tasks;
  std::optional<uint64_t> max_bytes;
  std::optional<uint32_t> max_leased;
  std::optional<uint32_t> max_leased_per_group;
  std::optional<double> rate;
  uint32_t burst = 0;
  std::optional<double> rate_per_group;
  uint32_t burst_per_group = 0;
  std::string expired;  // "dead", "drop" or empty
  std::optional<bool> ordered_groups;
  // update
  bool existing = false;
  // pause and resume
  bool deliveries = false;
  bool enqueues = false;
  // delete
  bool force = false;
};

void FillSettings(const QueueChangeSettings& from, v1::QueueSettings* to) {
  if (from.lease != kUnset) *to->mutable_lease_duration() = ToProto(from.lease);
  if (from.max_attempts.has_value()) to->set_max_attempts(*from.max_attempts);
  if (from.retry_delay != kUnset) *to->mutable_retry_delay() = ToProto(from.retry_delay);
  if (from.retry_delay_max != kUnset) *to->mutable_retry_delay_max() = ToProto(from.retry_delay_max);
  if (from.dedup_window != kUnset) *to->mutable_dedup_window() = ToProto(from.dedup_window);
  if (from.ttl != kUnset) *to->mutable_default_ttl() = ToProto(from.ttl);
  if (from.time_limit != kUnset) *to->mutable_time_limit() = ToProto(from.time_limit);
  if (from.dead_retention != kUnset) *to->mutable_dead_letter_retention() = ToProto(from.dead_retention);
  if (from.keep_done != kUnset) *to->mutable_keep_done() = ToProto(from.keep_done);
  if (from.keep_done_bytes.has_value()) to->set_keep_done_bytes(*from.keep_done_bytes);
  if (from.max_tasks.has_value()) to->set_max_tasks(*from.max_tasks);
  if (from.max_bytes.has_value()) to->set_max_bytes(*from.max_bytes);
  if (from.max_leased.has_value()) to->set_max_leased(*from.max_leased);
  if (from.max_leased_per_group.has_value()) to->set_max_leased_per_group(*from.max_leased_per_group);
  if (from.rate.has_value()) {
    to->mutable_rate()->set_per_second(*from.rate);
    to->mutable_rate()->set_burst(from.burst);
  }
  if (from.rate_per_group.has_value()) {
    to->mutable_rate_per_group()->set_per_second(*from.rate_per_group);
    to->mutable_rate_per_group()->set_burst(from.burst_per_group);
  }
  if (from.expired == "dead") to->set_expired_tasks(v1::EXPIRED_TASKS_DEAD);
  if (from.expired == "drop") to->set_expired_tasks(v1::EXPIRED_TASKS_DROP);
  if (from.ordered_groups.has_value()) to->set_ordered_groups(*from.ordered_groups);
}

void DeclareQueueSettings(Command command, QueueChangeSettings& to) {
  const absl::Duration zero;
  command.Duration("--lease", to.lease, "lease duration of workers that ask for none; 0: the node's default", zero,
                   absl::Hours(12));
  command.Number("--max-attempts", to.max_attempts, "attempts before a task is a dead letter; 0: no limit", 0, 1000);
  command.Duration("--time-limit", to.time_limit, "an attempt that takes longer fails; 0: no limit", zero,
                   kScheduleMax);
  command.Duration("--retry-delay", to.retry_delay, "the delay after a task's first failure; 0: 100ms, doubling", zero,
                   kScheduleMax);
  command.Duration("--retry-delay-max", to.retry_delay_max, "double the delay with each attempt, up to this", zero,
                   kScheduleMax);
  command.Duration("--ttl", to.ttl, "don't deliver tasks later than this after they were added; 0: no limit", zero,
                   kScheduleMax);
  command.Choice("--expired", to.expired, "make tasks that were too late dead letters, or drop them", {"dead", "drop"});
  const auto ordered = [&to](const std::string& text) { return Store(text, ParseSwitch(text), to.ordered_groups); };
  command.Value("--ordered-groups", "process each group in order, one task at a time", ordered).Type("TEXT:{yes,no}");
  command.Duration("--dead-retention", to.dead_retention, "drop dead letters after this time; 0: never", zero,
                   kScheduleMax);
  command.Duration(
      "--keep-done", to.keep_done,
      "keep done and cancelled tasks in a history for this time; 0: keep none, and drop those that are there", zero,
      kScheduleMax);
  command.Size("--keep-done-bytes", to.keep_done_bytes, "drop the oldest of them beyond this size; 0: 1GiB", kAny);
  command.Duration("--dedup-window", to.dedup_window, "remember the ids of finished tasks for this time",
                   absl::Seconds(1), kWeek);
  command.Number("--max-tasks", to.max_tasks, "refuse new tasks while the queue has this many; 0: no limit", 0, kAny);
  command.Size("--max-bytes", to.max_bytes, "the same for their payloads and headers; 0: no limit", kAny);
  command.Number("--max-leased", to.max_leased, "let workers have this many tasks at a time; 0: no limit", 0,
                 kCountMax);
  command.Number("--max-leased-per-group", to.max_leased_per_group, "the same for each group; 0: no limit", 0,
                 kCountMax);
  const Option rate =
      command.Rate(to.rate, "deliver this many tasks per second, as 0.5, 30/min or 1/day; 0: no limit", 0);
  command
      .Number("--burst", to.burst, "with --rate: deliver this many at once after a pause [as many as in 0.1 s]", 1,
              kRateMax)
      .Needs(rate);
  const Option per_group =
      command.Rate(to.rate_per_group, "as --rate, for each group; 0: no limit", 0, "--rate-per-group");
  command.Number("--burst-per-group", to.burst_per_group, "as --burst, with --rate-per-group", 1, kRateMax)
      .Needs(per_group);
}

// An older node ignores these settings. If they are all that an update has, it refuses that as empty.
template <typename Response>
bool LacksHistory(const v1::QueueSettings& asked, const absl::StatusOr<Response>& response) {
  if (!asked.has_keep_done() && !asked.has_keep_done_bytes()) return false;
  return response.ok() ? !response->settings().has_keep_done()
                       : client::ReasonOf(response.status()) == "SETTINGS_EMPTY";
}

int FailWithoutHistory(Console& console, const std::string& what) {
  return Fail(
      console, what,
      absl::FailedPreconditionError(
          "the queue keeps no history: --keep-done needs version 0.4.0 on all nodes; other settings are saved"));
}

int RunQueueCreate(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::CreateQueueRequest request;
  request.set_queue(settings.queue);
  FillSettings(settings, request.mutable_settings());
  const auto created = client.CreateQueue(request);
  if (LacksHistory(request.settings(), created)) return FailWithoutHistory(console, "queue create");
  const int exit_code = Report<v1::CreateQueueResponse>(
      common, console, "queue create", created, [](const auto& done) { return SettingsTable(done.settings()); });
  if (!created.ok()) return exit_code;
  NoteRoundedRates(console, settings.queue, request.settings(), created->settings());
  return exit_code;
}

int RunQueueUpdate(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::UpdateQueueRequest request;
  request.set_queue(settings.queue);
  FillSettings(settings, request.mutable_settings());
  request.set_apply_to_existing(settings.existing);
  client::Client for_notes(OptionsForNotes(common));
  const auto before = StatsForNotes(for_notes, settings.queue);
  const auto updated = client.UpdateQueue(request);
  if (LacksHistory(request.settings(), updated)) return FailWithoutHistory(console, "queue update");
  const int exit_code = Report<v1::UpdateQueueResponse>(
      common, console, "queue update", updated, [](const auto& done) { return SettingsTable(done.settings()); });
  if (!updated.ok()) return exit_code;
  NoteUpdate(for_notes, console, request, before ? std::optional(before->settings()) : std::nullopt,
             updated->settings());
  if (!settings.existing || updated->applied_to_existing()) return exit_code;
  return Fail(console, "queue update",
              absl::FailedPreconditionError("the settings are saved, but not applied to the tasks in the queue: "
                                            "--existing needs version 0.4.0 on all nodes; repeat the command then"));
}

int RunQueuePause(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::PauseQueueRequest request;
  request.set_queue(settings.queue);
  request.set_deliveries(settings.deliveries);
  request.set_enqueues(settings.enqueues);
  return Report<v1::PauseQueueResponse>(
      common, console, "queue pause", client.PauseQueue(std::move(request)), [&](const auto&) {
        const auto stats = StatsForNotes(client, settings.queue);
        const uint64_t leased = stats ? stats->leased() : 0;
        if (leased == 0) return std::string("paused\n");
        return absl::StrCat("paused; workers still have ", NumberOf(leased, "task"), "\n");
      });
}

int RunQueueResume(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::ResumeQueueRequest request;
  request.set_queue(settings.queue);
  request.set_deliveries(settings.deliveries);
  request.set_enqueues(settings.enqueues);
  const int exit_code = Report<v1::ResumeQueueResponse>(
      common, console, "queue resume", client.ResumeQueue(std::move(request)), [](const auto&) { return "resumed\n"; });
  if (exit_code != kExitDone) return exit_code;
  Leftovers left(common, console, settings.queue);
  left.PausedEnqueues();
  left.PausedDeliveries(std::nullopt);
  return exit_code;
}

int RunQueuePurge(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::PurgeQueueRequest request;
  request.set_queue(settings.queue);
  const int exit_code = Report<v1::PurgeQueueResponse>(
      common, console, "queue purge", client.PurgeQueue(std::move(request)),
      [](const auto& purged) { return "cancelled " + std::to_string(purged.cancelled()) + "\n"; });
  if (exit_code == kExitDone) Leftovers(common, console, settings.queue).History();
  return exit_code;
}

int RunQueueDelete(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::DeleteQueueRequest request;
  request.set_queue(settings.queue);
  request.set_force(settings.force);
  const auto deleted = client.DeleteQueue(std::move(request));
  const int exit_code = Report<v1::DeleteQueueResponse>(common, console, "queue delete", deleted,
                                                        [](const auto&) { return "deleted\n"; });
  if (!deleted.ok()) return exit_code;
  NoteSchedules(common, console, settings.queue);
  NoteSets(common, console, settings.queue);
  return exit_code;
}

}  // namespace

void DeclareQueueChanges(Command queue) {
  auto& to = queue.New<QueueChangeSettings>();
  const auto add = [&](const char* name, const char* help, Command::Runner<QueueChangeSettings> run) {
    const Command command = queue.Add(name, help, to, run);
    command.Queue("--queue,queue", to.queue, "the queue").Required();
    return command;
  };
  DeclareQueueSettings(add("create", "create a queue; the first task does that too, with defaults", RunQueueCreate),
                       to);
  const Command update = add("update", "change settings of a queue; others stay", RunQueueUpdate);
  DeclareQueueSettings(update, to);
  update.Flag("--existing", to.existing,
              "apply --ttl and --dead-retention to the tasks in the queue too, counted from when each was added or "
              "died; they can expire at once");
  update.Check([update, &to](const Console&) {
    if (to.existing && to.ttl == kUnset && to.dead_retention == kUnset) {
      return "--existing requires --ttl or --dead-retention";
    }
    return update.options_given() > 1 ? ""
                                      : "update: say what to change, as in: fila queue update mail --max-attempts 5";
  });
  const Command pause =
      add("pause", "stop deliveries, or new tasks with --enqueues; running tasks go on", RunQueuePause);
  pause.Flag("--deliveries", to.deliveries, "stop deliveries (the default)");
  pause.Flag("--enqueues", to.enqueues, "refuse new tasks");
  const Command resume = add("resume", "end a pause", RunQueueResume);
  resume.Flag("--deliveries", to.deliveries, "only deliver again");
  resume.Flag("--enqueues", to.enqueues, "only accept new tasks again");
  add("purge", "cancel all tasks of a queue", RunQueuePurge);
  add("delete", "delete a queue with its settings and its history", RunQueueDelete)
      .Flag("--force", to.force, "delete its tasks, too");
}

}  // namespace fila::cli
