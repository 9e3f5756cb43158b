// `fila schedule`: tasks at regular times.

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/cli/base/options.h"
#include "client/cli/base/private_output.h"
#include "client/cli/base/report.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "common/proto/proto_time.h"
#include "common/time/local_zone.h"
#include "common/time/time_text.h"
#include "fila/pages.h"

namespace fila::cli {
namespace {

struct ScheduleSettings {
  std::string name;
  std::string cron;  // empty: `every` is set
  std::string time_zone;
  absl::Duration every = kUnset;
  std::string queue;
  std::string payload;
  TaskFields task;
  std::string missed = "latest";  // or "skip" or "all"
  std::string overlap = "allow";  // or "skip"
  bool replace = false;
};

// In UTC, and then on the clocks of the schedule's zone, or else of the reader's, if those differ from UTC.
std::string TimeOf(const google::protobuf::Timestamp& tick, const v1::Schedule& schedule) {
  const absl::Time time = FromProto(tick);
  const std::string text = absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", time, absl::UTCTimeZone());
  const auto also = [&](absl::TimeZone zone, const std::string& label) {
    return absl::StrCat(text, " (", absl::FormatTime("%a %H:%M", time, zone), " ", label, ")");
  };
  const std::string name = schedule.time_zone().empty() ? "UTC" : schedule.time_zone();
  const absl::TimeZone own = ParseTimeZone(name).value_or(absl::UTCTimeZone());
  if (own != absl::UTCTimeZone()) return also(own, name);
  const absl::TimeZone local = LocalZoneAt(time);
  return local.At(time).offset == 0 ? text : also(local, "local time");
}

template <typename Response>
std::string NextOf(const Response& response, const v1::Schedule& schedule) {
  if (!response.has_next_time()) return "the schedule is paused\n";
  return absl::StrCat("next task at ", TimeOf(response.next_time(), schedule), "\n");
}

std::string TimesOf(const v1::Schedule& schedule) {
  if (schedule.has_every()) return absl::StrCat("every ", absl::FormatDuration(FromProto(schedule.every())));
  return absl::StrCat(schedule.cron(), schedule.time_zone().empty() ? "" : " ", schedule.time_zone());
}

std::string LastRunOf(const v1::ListedSchedule& listed) {
  if (!listed.has_last_time()) return "-";
  const v1::ScheduleRun& run = listed.last_run();
  if (run.outcome() == v1::RUN_OUTCOME_UNSPECIFIED || !v1::RunOutcome_IsValid(run.outcome())) return "unknown";
  return absl::StrCat(absl::AsciiStrToLower(absl::StripPrefix(v1::RunOutcome_Name(run.outcome()), "RUN_OUTCOME_")),
                      run.reason().empty() ? "" : ": ", run.reason());
}

std::vector<std::string> Row(const v1::ListedSchedule& listed) {
  const v1::Schedule& schedule = listed.schedule();
  return {schedule.name(),
          TimesOf(schedule),
          schedule.queue(),
          listed.paused() ? "paused" : TimeOf(listed.next_time(), schedule),
          absl::StrCat(listed.tasks(), listed.skipped() == 0 ? "" : absl::StrCat(" (", listed.skipped(), " skipped)")),
          listed.problem().empty() ? "-" : listed.problem(),
          LastRunOf(listed)};
}

template <typename Request>
Request Named(const ScheduleSettings& settings) {
  Request request;
  request.set_name(settings.name);
  return request;
}

std::optional<v1::Schedule> ScheduleNamed(const Common& common, const std::string& name) {
  return ScheduleForNotes(common, [&](const v1::ListedSchedule& listed) { return listed.schedule().name() == name; });
}

void NotePauses(const Common& common, Console& console, const std::optional<v1::Schedule>& schedule) {
  if (!schedule) return;
  Leftovers left(common, console, schedule->queue());
  left.PausedEnqueues();
  left.PausedDeliveries(schedule->task().group());
}

void NoteAddedTasks(const Common& common, Console& console, const std::optional<v1::Schedule>& schedule) {
  if (schedule) Leftovers(common, console, schedule->queue()).TasksOfSchedule(schedule->name());
}

int RunScheduleCreate(const Common& common, const ScheduleSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::CreateScheduleRequest request;
  v1::Schedule* schedule = request.mutable_schedule();
  schedule->set_name(settings.name);
  schedule->set_queue(settings.queue);
  if (settings.every != kUnset) {
    *schedule->mutable_every() = ToProto(settings.every);
  } else {
    schedule->set_cron(settings.cron);
    schedule->set_time_zone(settings.time_zone);
  }
  const absl::StatusOr<std::string> payload = settings.payload == "-" ? ReadPayload("-", console) : settings.payload;
  if (!payload.ok()) return FailToRead(console, "-", payload.status());
  *schedule->mutable_task() = ToTask(settings.task, *payload);
  v1::MissedTicks missed = v1::MISSED_TICKS_UNSPECIFIED;
  std::ignore = v1::MissedTicks_Parse("MISSED_TICKS_" + absl::AsciiStrToUpper(settings.missed), &missed);
  schedule->set_missed(missed);
  if (settings.overlap == "skip") schedule->set_overlap(v1::OVERLAP_SKIP);
  request.set_replace(settings.replace);
  const int exit_code =
      Report<v1::CreateScheduleResponse>(common, console, "schedule create", client.CreateSchedule(request),
                                         [&](const auto& created) { return NextOf(created, *schedule); });
  if (exit_code == kExitDone) NotePauses(common, console, *schedule);
  return exit_code;
}

int RunScheduleList(const Common& common, Console& console) {
  MakeOutputPrivate(console);
  client::Client client(OptionsOf(common));
  std::vector<std::vector<std::string>> rows = {{"schedule", "when", "queue", "next", "tasks", "problem", "last run"}};
  for (const auto& page : client::Pages(client, &client::Client::ListSchedules)) {
    if (!page.ok()) return Fail(console, "schedule list", page.status());
    for (const v1::ListedSchedule& schedule : page->schedules()) {
      if (common.format == Format::kJson) console.out << Print(ToJson(schedule)) << '\n';
      rows.push_back(Row(schedule));
    }
  }
  if (common.format == Format::kPeople) console.out << Table(rows, Numbers::kLeft);
  console.out.flush();
  return kExitDone;
}

int RunSchedulePause(const Common& common, const ScheduleSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const int exit_code = Report<v1::PauseScheduleResponse>(
      common, console, "schedule pause", client.PauseSchedule(Named<v1::PauseScheduleRequest>(settings)),
      [](const auto&) { return "paused\n"; });
  if (exit_code == kExitDone) NoteAddedTasks(common, console, ScheduleNamed(common, settings.name));
  return exit_code;
}

int RunScheduleResume(const Common& common, const ScheduleSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const auto resumed = client.ResumeSchedule(Named<v1::ResumeScheduleRequest>(settings));
  const auto schedule = resumed.ok() ? ScheduleNamed(common, settings.name) : std::nullopt;
  const int exit_code = Report<v1::ResumeScheduleResponse>(
      common, console, "schedule resume", resumed,
      [&](const auto& done) { return NextOf(done, schedule.value_or(v1::Schedule())); });
  NotePauses(common, console, schedule);
  return exit_code;
}

int RunScheduleRun(const Common& common, const ScheduleSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const int exit_code = Report<v1::RunScheduleResponse>(
      common, console, "schedule run", client.RunSchedule(Named<v1::RunScheduleRequest>(settings)),
      [](const auto& run) { return absl::StrCat("added task ", run.receipt().task_id(), "\n"); });
  if (exit_code == kExitDone) NotePauses(common, console, ScheduleNamed(common, settings.name));
  return exit_code;
}

int RunScheduleDelete(const Common& common, const ScheduleSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const auto before = ScheduleNamed(common, settings.name);
  const int exit_code = Report<v1::DeleteScheduleResponse>(
      common, console, "schedule delete", client.DeleteSchedule(Named<v1::DeleteScheduleRequest>(settings)),
      [](const auto&) { return "deleted\n"; });
  if (exit_code == kExitDone) NoteAddedTasks(common, console, before);
  return exit_code;
}

}  // namespace

void DeclareSchedule(Command fila) {
  auto& to = fila.New<ScheduleSettings>();
  const Command schedule = fila.Group("schedule", "add tasks at regular times, like cron");
  const auto add = [&](const char* name, const char* help, Command::Runner<ScheduleSettings> run) {
    const Command command = schedule.Add(name, help, to, run);
    command.Text("name", to.name, "name of the schedule", QueueProblem).Type("SCHEDULE").Required();
    return command;
  };
  const Command create = add("create", "create a schedule", RunScheduleCreate);
  create.Text("--payload,payload", to.payload, "the payload of its tasks; - reads it from stdin");
  const Option cron = create.Text(
      "--cron", to.cron,
      "minute, hour, day of the month, month and day of the week, as \"30 6 * * mon-fri\"; or @daily and the like");
  create.Text("--time-zone", to.time_zone, "for --cron, such as Europe/Lisbon [UTC]").Needs(cron);
  const Option every =
      create.Duration("--every", to.every, "add a task each time this long has passed", absl::Seconds(1), kScheduleMax);
  every.Excludes(cron);
  create.Queue("--queue", to.queue, "queue [default]");
  DeclareTaskFields(create, to.task);
  create.Choice("--missed", to.missed,
                "if tasks could not be added for over a minute: add none of them, the latest, or all [latest]",
                {"skip", "latest", "all"});
  create.Choice("--overlap", to.overlap, "while the previous task has not ended: add the next one, or skip it [allow]",
                {"allow", "skip"});
  create.Flag("--replace", to.replace,
              "change the schedule with this name, if there is one; it stays paused if it was");
  create.Check([cron, every](const Console&) {
    return cron.given() || every.given() ? "" : "create: say when, as in: fila schedule create report --every 10m";
  });
  schedule.Add("list", "show all schedules", RunScheduleList);
  add("pause", "stop a schedule; what it misses is not made up for", RunSchedulePause);
  add("resume", "end a pause", RunScheduleResume);
  add("run", "add the task of a schedule now", RunScheduleRun);
  add("delete", "delete a schedule; its tasks stay in their queue", RunScheduleDelete);
}

}  // namespace fila::cli
