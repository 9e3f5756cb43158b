// `fila queue create`, `update`, `pause`, `resume`, `purge` and `delete`.
#include "absl/strings/str_cat.h"
#include "client/cli/base/options.h"
#include "client/cli/base/report.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/queue_keys.h"
#include "client/cli/queues/setting_notes.h"

namespace fila::cli {
namespace {

struct QueueChangeSettings {
  std::string queue;
  // create and update
  v1::QueueSettings asked;
  // update
  bool existing = false;
  // pause and resume
  bool deliveries = false;
  bool enqueues = false;
  // delete
  bool force = false;
};

int RunQueueCreate(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::CreateQueueRequest request;
  request.set_queue(settings.queue);
  *request.mutable_settings() = settings.asked;
  const auto created = client.CreateQueue(request);
  const int exit_code = Report<v1::CreateQueueResponse>(
      common, console, "queue create", created, [](const auto& done) { return SettingsTable(done.settings()); });
  if (!created.ok()) return exit_code;
  NoteAdjusted(console, request.settings(), created->settings());
  return exit_code;
}

int RunQueueUpdate(const Common& common, const QueueChangeSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::UpdateQueueRequest request;
  request.set_queue(settings.queue);
  *request.mutable_settings() = settings.asked;
  request.set_apply_to_existing(settings.existing);
  client::Client for_notes(OptionsForNotes(common));
  const auto before = StatsForNotes(for_notes, settings.queue);
  const auto updated = client.UpdateQueue(request);
  const int exit_code = Report<v1::UpdateQueueResponse>(
      common, console, "queue update", updated, [](const auto& done) { return SettingsTable(done.settings()); });
  if (!updated.ok()) return exit_code;
  NoteUpdate(for_notes, console, request, before ? std::optional(before->settings()) : std::nullopt,
             updated->settings());
  return exit_code;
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
                       to.asked);
  const Command update = add("update", "change settings of a queue; others stay", RunQueueUpdate);
  DeclareQueueSettings(update, to.asked);
  update.Flag("--existing", to.existing,
              "apply --ttl and --dead-retention to the tasks in the queue too, counted from when each was first due or "
              "died; they can expire at once");
  update.Check([update, &to](const Console&) {
    if (to.existing && !to.asked.has_default_ttl() && !to.asked.has_dead_letter_retention()) {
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
