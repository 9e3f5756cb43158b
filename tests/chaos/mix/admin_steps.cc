// What operators do to queues, tasks and schedules, and what the settings do.
#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"
#include "tests/integration/process.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

constexpr char kEverySetting[] =
    " lease_duration { seconds: 900 } max_attempts: 2 retry_delay { seconds: 3600 } retry_delay_max { seconds: 7200 }"
    " dedup_window { seconds: 1800 } default_ttl { seconds: 86400 } expired_tasks: EXPIRED_TASKS_DROP"
    " ordered_groups: true dead_letter_retention { seconds: 86400 } max_tasks: 3 max_bytes: 100 max_leased: 1"
    " rate { per_second: 1000.5 burst: 10 } time_limit { seconds: 86400 } max_leased_per_group: 4"
    " rate_per_group { per_second: 2.5 burst: 3 } keep_done { seconds: 86400 } keep_done_bytes: 5000"
    " max_tasks_per_group: 6 ";

// Matches a task with kTaskFields.
constexpr char kFilter[] =
    " headers { key: 'k' value: 'ü &=+' } priority: 7 group: 'group/ü' max_age { seconds: 86400 } ";

void Settings(Story& s) {
  const std::string settings = StrCat("settings {", kEverySetting, "}");
  s.Call("CreateQueue", settings).Has("settings", kEverySetting);
  s.Refused("QUEUE_DIFFERS", "CreateQueue");
  s.Call("UpdateQueue", "settings { max_attempts: 5 } update_mask { paths: 'max_attempts' paths: 'max_tasks' }")
      .Is("settings.max_attempts settings.max_tasks settings.max_bytes", "5 0 100");
  s.Call("UpdateQueue", settings).Has("settings", kEverySetting);
  s.Call("GetQueueStats", "consistency: READ_CONSISTENCY_LINEARIZABLE").Has("settings", kEverySetting);
  s.Refused("QUEUE_FULL", "Enqueue", StrCat("task { payload: '", std::string(101, 'x'), "' }"));
  s.Call("EnqueueBatch", Tasks(3)).Counts("results.receipt", 3);
  s.Refused("QUEUE_FULL", "Enqueue", "task {}");
  s.Call("Nack", s.Call("Dequeue", "max_tasks: 3").Is("tasks.task_id", "0").Leases()).Is("results.dead", "false");
  ExpectCounts(s, "2 0 1 0");
  s.Call("CancelTasks", "selection { filter { states: TASK_STATE_READY } }").Is("cancelled", "2");
  s.Call("RunTasks", "selection { filter {} }").Is("started", "1");
  s.Call("Nack", Take(s).Is("tasks.attempt", "2").Leases()).Is("results.dead", "true");
}

void ARateLimit(Story& s) {
  s.Call("CreateQueue", "settings { rate { per_second: 0.001 burst: 2 } }");
  s.Call("EnqueueBatch", Tasks(3, kTaskFields));
  Take(s, 3).Is("tasks.task_id", "0 1");
  Take(s, 3).Counts("tasks", 0);
}

// The lowest rate: only what comes back unused can be delivered again.
void ARateIsRefunded(Story& s) {
  const Reply created = s.Call("CreateQueue", "settings { rate { per_second: 3.7335723e-07 burst: 2 } }");
  created.Expect(std::abs(std::stod(created.Text("settings.rate.per_second")) / 3.7335723e-07 - 1) < 2e-9, "that rate");
  s.Call("EnqueueBatch", Tasks(3, kTaskFields));
  const Reply first = Take(s).Is("tasks.task_id tasks.priority tasks.no_reserve", "0 7 true");
  s.Call("Nack", Take(s, 3).Is("tasks.task_id", "1").Leases() + "not_begun: true").Settled("results.status", 1);
  s.Call("Nack", first.Leases() + "delay {}").Settled("results.status", 1);
  Take(s, 3).Is("tasks.task_id", "0");
  Take(s, 3).Counts("tasks", 0);
}

void SettingsReachExistingTasks(Story& s) {
  const auto update = [&](const std::string& settings) {
    s.Call("UpdateQueue", StrCat("apply_to_existing: true settings { ", settings, " }"))
        .Is("applied_to_existing", "true");
  };
  s.Call("EnqueueBatch", Tasks(3));
  Add(s, "own", "ttl { seconds: 86400 }");
  s.Call("Nack", Take(s).Leases() + "reject: true").Settled("results.status", 1);
  s.Call("UpdateQueue", "settings { default_ttl { seconds: 1 } }").Is("applied_to_existing", "false");
  s.Call("GetTask", "task_id: '1'").Counts("task.expire_time", 0);
  update("default_ttl { seconds: 1 }");
  s.Await("GetQueueStats", "", kCounts, "1 0 0 3");
  update("dead_letter_retention { seconds: 1 }");
  s.Await("GetQueueStats", "", kCounts, "1 0 0 0");
  ExpectCounts(s, "1 0 0 0");
  Take(s, 9).Is("tasks.task_id", "own");
}

void ALimitPerGroup(Story& s) {
  const auto ack = [&](const Reply& taken) { s.Call("Ack", taken.Leases()).Settled("results.status", 1); };
  s.Call("CreateQueue", "settings { max_leased_per_group: 2 }");
  s.Call("EnqueueBatch", Tasks(5, "group: 'many' priority: 5") + "tasks { task_id: 'top' group: 'many' priority: 9 }");
  const Reply first = Take(s).Is("tasks.task_id", "top");
  const Reply second = Take(s, 9).Is("tasks.task_id", "0");
  s.Call("EnqueueBatch", "tasks { group: 'few' } tasks { priority: 1 } tasks { priority: 1 } tasks { priority: 1 }");
  Take(s, 9).Counts("tasks", 4);
  ExpectCounts(s, "4 6 0 0");
  ack(first);
  const Reply third = Take(s, 9).Is("tasks.task_id", "1");
  s.Call("UpdateQueue", "settings { max_leased_per_group: 1 }");
  ack(second);
  Take(s, 9).Counts("tasks", 0);
  ack(third);
  Take(s, 9).Is("tasks.task_id", "2");
  s.Call("UpdateQueue", "settings { max_leased_per_group: 0 }");
  Take(s, 9).Is("tasks.task_id", "3 4");
}

// The shortest times that the settings allow.
void ThingsExpire(Story& s) {
  s.Call("CreateQueue", "settings { max_attempts: 1 lease_duration { seconds: 1 } expired_tasks: EXPIRED_TASKS_DEAD }");
  Add(s, "leased", kTaskFields);
  s.Call("Dequeue");
  Add(s, "late", "ttl { seconds: 1 } priority: 3");
  s.Call("CreateQueue",
         "queue: '$q-drop' settings { default_ttl { seconds: 1 } dedup_window { seconds: 1 } "
         "expired_tasks: EXPIRED_TASKS_DROP }");
  s.Call("Enqueue", "queue: '$q-drop' task { task_id: 'a' group: 'g' }");
  s.Call("CreateQueue",
         "queue: '$q-dead' settings { default_ttl { seconds: 1 } dead_letter_retention { seconds: 1 } }");
  s.Call("Enqueue", "queue: '$q-dead' task { task_id: 'a' group: 'g' }");
  s.Await("GetQueueStats", "", kCounts, "0 0 0 2");
  s.Call("ListTasks").Is("tasks.task.last_attempt.end", "ATTEMPT_END_EXPIRED ATTEMPT_END_TOO_LATE");
  s.Call("CreateQueue", "queue: '$q-hangs' settings { max_attempts: 1 time_limit { seconds: 1 } }");
  s.Call("Enqueue", "queue: '$q-hangs' task { task_id: 'a' }");
  s.Call("Dequeue", "queue: '$q-hangs' lease_duration { seconds: 3600 }").Is("tasks.time_limit.seconds", "1");
  s.Await("GetTask", "queue: '$q-hangs' task_id: 'a'", "task.state attempts.end",
          "TASK_STATE_DEAD ATTEMPT_END_TIMED_OUT");
  s.Await("GetTask", "queue: '$q-drop' task_id: 'a'", "", "TASK_NOT_FOUND");
  s.Await("GetQueueStats", "queue: '$q-dead'", kCounts, "0 0 0 0");
}

void PauseAndDelete(Story& s) {
  s.Call("EnqueueBatch", Tasks(3, kTaskFields));
  s.Call("PauseQueue", "deliveries: true enqueues: true");
  s.Call("GetQueueStats").Is("deliveries_paused enqueues_paused", "true true");
  s.Refused("QUEUE_PAUSED", "Enqueue", "task {}");
  Take(s).Counts("tasks", 0);
  s.Call("ResumeQueue", "deliveries: true enqueues: true");
  const std::string lease = Take(s).Is("tasks.task_id", "0").Leases();
  s.Refused("QUEUE_NOT_EMPTY", "DeleteQueue");
  s.Call("PurgeQueue", "request_id: 'p'").Is("cancelled", "3");
  s.Call("Ack", lease).Is("results.status", "ACK_STATUS_STALE_LEASE");
  Add(s, "after", kTaskFields);
  s.Call("PurgeQueue", "request_id: 'p'").Is("cancelled", "3");
  ExpectCounts(s, "1 0 0 0");
  s.Call("DeleteQueue", "force: true");
  s.Refused("QUEUE_NOT_FOUND", "GetQueueStats");
  Add(s, "after", "payload: 'the id is free again'");
}

// Checks a method that chooses among the tasks of Filters. In `request`, CHOICE stands for the fields that choose.
void Chooses(Story& s, const std::string& method, const std::string& request, const std::string& count) {
  const auto call = [&](const std::string& choice) {
    return s.Call(method, absl::StrReplaceAll(request, {{"CHOICE", choice}}));
  };
  call("dry_run: true filter { min_age { seconds: 86400 } }").Is(count, "0");
  call("dry_run: true filter { worker_id: 'nobody' }").Is(count, "0");
  call(StrCat("dry_run: true filter {", kFilter, "}")).Is(count, "1");
  call(StrCat("filter {", kFilter, "}")).Is(count, "1");
  call("task_ids: ['header', 'priority', 'group']").Is(count, "3");
}

void Filters(Story& s) {
  const std::string fields = StrCat(kTaskFields, "delay { seconds: 3600 }");
  Add(s, "match", fields);
  Add(s, "header", absl::StrReplaceAll(fields, {{"key: 'k'", "key: 'other'"}}));
  Add(s, "priority", absl::StrReplaceAll(fields, {{"priority: 7", "priority: 0"}}));
  Add(s, "group", absl::StrReplaceAll(fields, {{"group/", "other/"}}));
  const auto lists = [&](const std::string& filter, const std::string& ids) {
    s.Call("ListTasks", StrCat("consistency: READ_CONSISTENCY_LINEARIZABLE filter {", filter, "}"))
        .Is("tasks.task.task_id", ids);
  };
  lists(StrCat(kFilter, "states: TASK_STATE_DELAYED"), "match");
  lists("priority: 0", "priority");
  lists("min_age { seconds: 86400 }", "");
  Chooses(s, "RunTasks", "selection { CHOICE }", "started");
  Take(s, 4).Counts("tasks", 4);
  lists("worker_id: 'w' states: TASK_STATE_LEASED", "match header priority group");
  Chooses(s, "ReleaseTasks", "selection { CHOICE }", "released");
  s.Call("Nack", Take(s, 4).Leases() + "reject: true").Settled("results.status", 4);
  lists("states: [TASK_STATE_READY, TASK_STATE_LEASED]", "");
  Chooses(s, "RedriveTasks", "CHOICE", "redriven");
  ExpectCounts(s, "4 0 0 0");
  Chooses(s, "CancelTasks", "selection { CHOICE }", "cancelled");
  s.Call("WaitTask", "task_id: 'match'").Is("end", "TASK_END_CANCELLED");
}

void RedriveElsewhere(Story& s) {
  s.Call("EnqueueBatch", Tasks(3, kTaskFields));
  s.Call("Nack", Take(s, 3).Leases() + "reject: true").Settled("results.status", 3);
  const std::string redrive = "max_tasks: 2 request_id: 'r' to_queue: '$q-to' rate: 0.001";
  s.Call("RedriveTasks", redrive).Is("redriven dead", "2 1");
  s.Call("RedriveTasks", redrive).Is("redriven dead", "2 1");
  ExpectCounts(s, "0 0 0 1");
  s.Call("ListTasks", "queue: '$q-to'")
      .Is("tasks.task.task_id", "0 1")
      .Has("tasks.task", "priority: 7 group: 'group/ü'");
  s.Call("GetTask", "queue: '$q-to' task_id: '1'").Is("task.state", "TASK_STATE_DELAYED");
}

void Schedules(Story& s) {
  const std::string task = StrCat("queue: '$q' task {", kTaskFields, "delay { seconds: 3600 } } ");
  const std::string ticking = StrCat("schedule { name: '$q' every { seconds: 1 } missed: MISSED_TICKS_ALL ", task, "}");
  s.Call("CreateSchedule", StrCat("schedule { name: '$q' cron: '0 0 29 2 *' time_zone: 'Europe/Lisbon' "
                                  "missed: MISSED_TICKS_SKIP overlap: OVERLAP_ALLOW ",
                                  task, "}"))
      .Counts("next_time", 1);
  s.Call("CreateSchedule",
         "schedule { name: '$q-rare' every { seconds: 31622400 } missed: MISSED_TICKS_LATEST queue: '$q' }");
  s.Call("RunSchedule", "name: '$q' task_id: 'now'").Is("receipt.task_id", "now");
  ExpectTaskFields(s, "$q", "now", "DELAYED");
  s.Call("CancelTasks", "selection { task_ids: 'now' }");
  s.Refused("TASK_ID_ENDED", "Enqueue", "task { task_id: 'now' }");
  for (const char* duplicate : {"false", "true"}) {
    s.Call("RunSchedule", "name: '$q' task_id: 'now' request_id: 'again'").Is("receipt.duplicate", duplicate);
    s.Call("CancelTasks", "selection { task_ids: 'now' }");
  }
  FindInPages(s, "ListSchedules", "schedules.schedule.name");
  FindInPages(s, "ListQueues", "queues.queue");
  s.Refused("SCHEDULE_DIFFERS", "CreateSchedule", ticking);
  s.Call("CreateSchedule", ticking + " replace: true");
  s.Await("ListTasks", "page_size: 1", "tasks.task.priority", "7");
  s.Call("PauseSchedule", "name: '$q'");
  const Reply ticks = s.Call("ListTasks", "page_size: 1000");
  ExpectTaskFields(s, "$q", ticks.All("tasks.task.task_id").front(), "DELAYED");
  ExpectCounts(s, StrCat("0 0 ", ticks.All("tasks").size(), " 0"));
  s.Call("ResumeSchedule", "name: '$q'").Counts("next_time", 1);
  s.Call("DeleteSchedule", "name: '$q'");
  s.Refused("SCHEDULE_NOT_FOUND", "RunSchedule", "name: '$q'");
}

void TicksThatWouldOverlap(Story& s) {
  s.Call("CreateQueue");
  s.Call("CreateSchedule",
         "schedule { name: '$q' queue: '$q' every { seconds: 1 } missed: MISSED_TICKS_ALL overlap: OVERLAP_SKIP }");
  s.Await("GetQueueStats", "", kCounts, "1 0 0 0");
  const Reply first = Take(s, 9).Counts("tasks", 1);
  Reply listed;
  const bool skipped = testing::WaitUntil(kMixPatience / 2, [&] {
    if (s.stage().stopping) throw Abandoned("the mix is stopping");
    listed = s.Call("ListSchedules", "page_size: 1000");
    const std::vector<std::string> names = listed.All("schedules.schedule.name");
    const auto own = static_cast<size_t>(std::ranges::find(names, s.Name()) - names.begin());
    return listed.Expect(own < names.size(), "the schedule is listed").All("schedules.skipped")[own] != "0";
  });
  listed.Expect(skipped, "a tick is skipped");
  ExpectCounts(s, "0 1 0 0");
  s.Call("Nack", first.Leases() + "reject: true").Settled("results.status", 1);
  s.Await("GetQueueStats", "", kCounts, "1 0 0 1");
}

}  // namespace

std::vector<Step> AdminSteps() {
  return {{"Settings", Settings},
          {"ARateLimit", ARateLimit},
          {"ARateIsRefunded", ARateIsRefunded},
          {"SettingsReachExistingTasks", SettingsReachExistingTasks},
          {"ThingsExpire", ThingsExpire},
          {"PauseAndDelete", PauseAndDelete},
          {"Filters", Filters},
          {"RedriveElsewhere", RedriveElsewhere},
          {"Schedules", Schedules},
          {"ALimitPerGroup", ALimitPerGroup},
          {"TicksThatWouldOverlap", TicksThatWouldOverlap}};
}

}  // namespace fila::chaos
