// What stays of ended tasks, and why dead letters failed.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

// Matches a task with kTaskFields.
constexpr char kOfTaskFields[] =
    " headers { key: 'k' value: 'ü &=+' } priority: 7 group: 'group/ü' max_age { seconds: 86400 } ";

void EndedTasksAreKept(Story& s) {
  s.Call("CreateQueue", "settings { keep_done { seconds: 86400 } max_tasks: 3 }");
  s.Call("EnqueueBatch", Tasks(3, kTaskFields));
  s.Call("Nack", Take(s).Leases() + "delay {} reason: 'no' stack_trace: 'at line 1'").Settled("results.status", 1);
  s.Call("Ack", Take(s, 2).Leases()).Settled("results.status", 2);
  s.Call("CancelTasks", "selection { task_ids: '2' }").Is("cancelled", "1");
  const std::string both = "states: [TASK_STATE_ACKED, TASK_STATE_CANCELLED] ";
  const std::string always = " ended_from { seconds: 1 } ended_before { seconds: 99999999999 } ";
  s.Call("ListTasks", StrCat("filter {", both, kOfTaskFields, always, "}"))
      .Is("tasks.task.task_id tasks.task.history_number", "2 1 0 3 2 1");
  s.Call("ListTasks", StrCat("task_id: '0' filter {", both, "history_number: 1 }")).Is("tasks.task.worker_id", "w");
  ExpectTaskFields(s, "$q", "0", "ACKED", /*expires=*/false);
  s.Call("GetTask", "task_id: '0' history_number: 1").Is("attempts.reason attempts.stack_trace", "no at line 1");
  s.Call("GetTaskStatus", "task_id: '0' consistency: READ_CONSISTENCY_LINEARIZABLE")
      .Is("state attempt", "TASK_STATE_ACKED 2");
  s.Call("RerunTask", "task_id: '0' history_number: 1 new_task_id: 'copy' request_id: 'r'").Is("task_id", "copy");
  ExpectTaskFields(s, "$q", "copy", "READY", /*expires=*/false);

  const auto erase = [&](const std::string& choice) {
    return s.Call("EraseTasks", StrCat("selection {", choice, "}"));
  };
  erase("dry_run: true filter { min_age { seconds: 86400 } }").Is("erased", "0");
  erase("dry_run: true page_token: '2' filter {}").Is("erased", "2");
  erase(StrCat("filter { states: TASK_STATE_ACKED worker_id: 'w' history_number: 2", kOfTaskFields, always, "}"))
      .Is("erased", "1");
  erase("task_ids: ['0', 'copy']").Is("erased", "1");
  s.Refused("TASK_NOT_KEPT", "RerunTask", "task_id: '0'");
  s.Call("GetQueueStats").Is("ready kept", "1 1");
  s.Call("UpdateQueue", "settings { keep_done { seconds: 1 } }");
  s.Await("GetQueueStats", "", "ready kept kept_bytes", "1 0 0");
}

void CausesChooseWhatTheyShowed(Story& s) {
  const auto fail = [&](const std::string& reason) {
    s.Call("Nack", StrCat(Take(s).Leases(), "reject: true reason: '", reason, "'")).Settled("results.status", 1);
  };
  s.Call("EnqueueBatch", Tasks(5, kTaskFields));
  for (const char* reason : {"HTTP 503 for 1", "HTTP 404 for 2", "HTTP 503 for 3", "HTTP 404 for 4"}) fail(reason);
  s.Call("ListCauses", "filter { min_age { seconds: 86400 } worker_id: 'w' }").Counts("causes", 0);
  const std::string first_three =
      StrCat("consistency: READ_CONSISTENCY_LINEARIZABLE max_causes: 2 max_tasks: 3 filter {", kOfTaskFields, "}");
  const Reply shown = s.Call("ListCauses", first_three)
                          .Is("causes.tasks causes.pattern incomplete", "2 1 HTTP 503 for # HTTP 404 for # true");
  fail("HTTP 503 for 5");
  const auto of_cause = [&](const std::string& field, size_t row) {
    return StrCat("filter { states: TASK_STATE_DEAD_OF_CAUSE cause: '", shown.All(field).at(row), "'", kOfTaskFields,
                  "}");
  };
  s.Call("ListTasks", of_cause("causes.kind", 0)).Is("tasks.task.task_id", "0 2 4");
  s.Call("CancelTasks", StrCat("selection {", of_cause("causes.id", 0), "}")).Is("cancelled", "2");
  s.Call("RedriveTasks", of_cause("causes.id", 1)).Is("redriven dead", "1 2");
}

void RetriesRunWithoutScheduledTasks(Story& s) {
  s.Call("EnqueueBatch", "tasks { task_id: '$q' } tasks { delay { seconds: 86400 } }");
  s.Call("Nack", StrCat(Take(s).Leases(), "delay { seconds: 86400 } reason: 'the gateway is down'"))
      .Settled("results.status", 1);
  s.Call("GetQueueStats").Is("delayed retrying retrying_delayed", "2 1 1");
  const std::string retries = "filter { states: TASK_STATE_RETRYING }";
  const std::string kind = s.Call("ListCauses", retries).Is("causes.tasks", "1").Text("causes.kind");
  s.Call("ListFailures", StrCat("cause: '", kind, "' ended_from { seconds: 1 } ended_before { seconds: 99999999999 } ",
                                "max_causes: 1 max_tasks: 100000 consistency: READ_CONSISTENCY_LINEARIZABLE"))
      .Is("failures.example_reason", "the gateway is down");
  s.Call("FindTask", "task_id: '$q' consistency: READ_CONSISTENCY_LINEARIZABLE").Is("tasks.retrying", "true");
  s.Call("ReleaseTasks", StrCat("selection {", retries, "}")).Is("released", "0");
  s.Call("RunTasks", StrCat("selection {", retries, "}"));
  s.Call("GetQueueStats").Is("ready delayed retrying retrying_delayed", "1 1 1 0");
  s.Call("GetHealth").Counts("level", 1);
}

void FailuresAreListedForOneGroup(Story& s) {
  s.Call("EnqueueBatch", "tasks { group: '$q' } tasks { group: '$q' } tasks { group: 'other' }");
  for (int i = 0; i < 3; ++i) {
    s.Call("Nack", StrCat(Take(s, 1).Leases(), "reject: true reason: 'no such account'")).Settled("results.status", 1);
  }
  s.Call("ListCauses").Is("causes.groups.dead", "2 1");
  s.Call("ListFailures", "group: '$q'").Is("dead failures.groups.dead", "2 2");
}

void GroupsAreListedByName(Story& s) {
  s.Call("EnqueueBatch", "tasks { group: 'c' } tasks { group: 'c' } tasks { group: 'b' } tasks { group: 'a' }");
  const Reply first = s.Call("ListGroups", "by_name: true max_groups: 2").Is("groups.group", "a b");
  s.Call("ListGroups", StrCat("by_name: true page_token: '", first.Text("next_page_token"), "'"))
      .Is("groups.group", "c");
}

}  // namespace

std::vector<Step> HistorySteps() {
  return {{"EndedTasksAreKept", EndedTasksAreKept},
          {"CausesChooseWhatTheyShowed", CausesChooseWhatTheyShowed},
          {"RetriesRunWithoutScheduledTasks", RetriesRunWithoutScheduledTasks},
          {"FailuresAreListedForOneGroup", FailuresAreListedForOneGroup},
          {"GroupsAreListedByName", GroupsAreListedByName}};
}

}  // namespace fila::chaos
