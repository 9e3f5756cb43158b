// Debouncing: a task with a key replaces the waiting task with that key.
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

void EveryWayToReplace(Story& s) {
  const std::string key = " replace_key: 'key/ü' delay { seconds: 86400 } max_delay { seconds: 3600 } ";
  std::string waiting = "first";
  Add(s, waiting, key);
  const int64_t first_us = s.Call("GetTask", "task_id: 'first'").Microseconds("task.enqueue_time").at(0);
  const auto replaced_by = [&](const std::string& id) {
    s.Call("WaitTask", StrCat("task_id: '", waiting, "'")).Is("end replaced_by", "TASK_END_CANCELLED " + id);
    const Reply task = s.Call("ListTasks").Is("tasks.task.task_id tasks.task.replace_key", id + " key/ü");
    task.Expect(task.Microseconds("tasks.task.due_time") == std::vector<int64_t>{first_us + 3'600'000'000},
                "it is due an hour after the first task was added");
    waiting = id;
  };
  Add(s, "one", key + kTaskFields);
  replaced_by("one");
  s.Call("EnqueueBatch", Tasks(1, key)).Counts("results.receipt", 1);
  replaced_by("0");
  Story::Stream stream(&s, "EnqueueStream");
  stream.Write(StrCat("sequence: 1 tasks { task_id: 'streamed'", key, "}"));
  stream.Close().Counts("results.result.error", 0);
  replaced_by("streamed");
  Add(s, "plain");
  s.Call("CompleteAndEnqueue", StrCat(absl::StrReplaceAll(Take(s).Leases(), {{"leases {", "lease {"}}),
                                      "follow_ups { queue: '$q' task { task_id: 'next'", key, "} }"))
      .Settled("status", 1);
  replaced_by("next");
  s.Call("CreateSchedule", StrCat("schedule { name: '$q' queue: '$q' every { seconds: 31622400 } task {", key, "} }"));
  s.Call("RunSchedule", "name: '$q' task_id: 'tick'");
  replaced_by("tick");
  s.Call("OpenSet", StrCat("name: '$q' task {", key, "}"));
  replaced_by(s.Call("CloseSet", "name: '$q'").Text("set.task_id"));
}

// The queue is full, and has no dedup window.
void OnlyAWaitingTaskIsReplaced(Story& s) {
  const std::string key = "replace_key: 'k'";
  s.Call("CreateQueue", "settings { max_tasks: 3 dedup_window {} }");
  Add(s, "running", key);
  const Reply running = Take(s).Is("tasks.task_id", "running");
  Add(s, "old", key);
  Add(s, "behind");
  s.Refused("QUEUE_FULL", "Enqueue", "task { replace_key: 'other' }");
  Add(s, "new", key);
  s.Call("Enqueue", StrCat("task { task_id: 'old' ", key, " }"))
      .Is("receipt.duplicate receipt.first_state", "true FIRST_TASK_STATE_CANCELLED");
  s.Refused("TASK_ID_CONFLICT", "Enqueue", StrCat("task { task_id: 'behind' payload: 'other' ", key, " }"));
  s.Call("Ack", running.Leases()).Settled("results.status", 1);
  Take(s, 9).Is("tasks.task_id", "new behind");
}

void AnOlderTaskDoesNotRunAfterANewerOne(Story& s) {
  Add(s, "old", "replace_key: 'k'");
  const Reply old = Take(s).Is("tasks.task_id tasks.no_reserve", "old true");
  Add(s, "new", "replace_key: 'k'");
  Take(s).Counts("tasks", 0);
  s.Call("Nack", old.Leases() + "snooze: true").Settled("results.status", 1);
  Take(s, 2).Is("tasks.task_id", "new");
  s.Call("WaitTask", "task_id: 'old'").Is("end replaced_by", "TASK_END_CANCELLED new");
  ExpectCounts(s, "0 1 0 0");
}

// Sends versions of one payload, three at a time, while the last one still runs. Late copies are harmless: ids are
// remembered, and a lease that reaches nobody expires.
void TheNewestPayloadRunsDespiteFaults(Story& s) {
  constexpr uint64_t kVersions = 12;
  const auto send = [&](uint64_t version) {
    return s.Insist("Enqueue",
                    StrCat("task { task_id: '", version, "' payload: '", version, "' priority: ", version % 2,
                           " replace_key: 'k' delay { seconds: 3600 } max_delay { nanos: 200000000 } }"));
  };
  s.Insist("CreateQueue", "settings { max_attempts: 1000 dedup_window { seconds: 86400 } }").Counts("settings", 1);
  std::set<uint64_t> started = {0};
  std::string running;
  for (uint64_t newest = 0; newest < kVersions;) {
    for (int i = 0; i < 3; ++i) send(++newest).Counts("receipt", 1);
    send(1 + s.random().Below(newest - 1)).Is("receipt.duplicate", "true");
    WorkUntil(s, StrCat("a run starts with version ", newest), "lease_duration { seconds: 3 }",
              [&](const Reply& taken) {
                if (!running.empty()) s.Insist("Ack", running).Counts("results", 1);
                running = taken.Leases();
                if (running.empty()) return false;
                const uint64_t version = taken.Is("tasks.payload", taken.Text("tasks.task_id")).Sum("tasks.payload");
                taken.Expect(version >= *started.rbegin(), StrCat("no version before ", *started.rbegin()));
                started.insert(version);
                return version == newest;
              });
  }
  for (uint64_t version = 1; version <= kVersions; ++version) {
    const Reply task = s.Call("GetTask", StrCat("task_id: '", version, "'"));
    if (task.Text("task.state") != "TASK_STATE_CANCELLED") continue;
    // A task that was delivered, if only to a node that then died, is replaced by whichever newer one is delivered.
    task.Expect(task.Sum("task.replaced_by") > version, "a newer version has replaced it");
    task.Expect(!started.contains(version) || task.Sum("task.attempt") > 0, "it was not replaced as a waiting task");
  }
}

}  // namespace

std::vector<Step> ReplaceSteps() {
  return {{"EveryWayToReplace", EveryWayToReplace},
          {"OnlyAWaitingTaskIsReplaced", OnlyAWaitingTaskIsReplaced},
          {"AnOlderTaskDoesNotRunAfterANewerOne", AnOlderTaskDoesNotRunAfterANewerOne},
          {"TheNewestPayloadRunsDespiteFaults", TheNewestPayloadRunsDespiteFaults}};
}

}  // namespace fila::chaos
