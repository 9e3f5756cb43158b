// Sets of tasks, and the follow-up task that each adds at its end.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

constexpr char kOwnSet[] = "name: '$q'";
constexpr char kSetCounts[] = "set.state set.pending set.done set.failed";
constexpr char kOpenOwnSet[] = "queue: '$q-end' name: '$q' ";
constexpr char kEndQueue[] = "queue: '$q-end' ";

void ExpectSet(Story& s, const std::string& counts) { s.Call("GetSet", kOwnSet).Is(kSetCounts, "SET_STATE_" + counts); }

// The set has finished, and its follow-up is the last of `added` tasks that its queue ever got.
Reply ExpectFollowUp(Story& s, int done, int failed, int added = 1) {
  const Reply set = s.Call("GetSet", StrCat(kOwnSet, " consistency: READ_CONSISTENCY_LINEARIZABLE"));
  set.Is(kSetCounts, StrCat("SET_STATE_FINISHED 0 ", done, " ", failed));
  s.Call("GetQueueStats", kEndQueue).Is("added", StrCat(added));
  Reply task = s.Call("GetTask", StrCat(kEndQueue, "task_id: '", set.Text("set.task_id"), "'"));
  const std::vector<std::string> names = task.All("headers.key");
  const std::vector<std::string> values = task.All("headers.value");
  const auto expect = [&](const std::string& name, const std::string& value) {
    const auto at = static_cast<size_t>(std::ranges::find(names, name) - names.begin());
    task.Expect(at < names.size() && values[at] == value, StrCat("the header ", name, ": ", value));
  };
  expect("fila-set", s.Name());
  expect("fila-set-done", StrCat(done));
  expect("fila-set-failed", StrCat(failed));
  return task;
}

// Ends the only task of `taken`, and adds a member to the story's set.
std::string CompleteWithMember(const Reply& taken, const std::string& id) {
  return StrCat(absl::StrReplaceAll(taken.Leases(), {{"leases {", "lease {"}}),
                "follow_ups { queue: '$q' task { task_id: '", id, "' set: '$q' } }");
}

void EveryWayToJoin(Story& s) {
  const std::string open =
      StrCat(kOpenOwnSet, "abandon_after { seconds: 86400 } task {", kTaskFields, "delay { seconds: 3600 } }");
  s.Call("OpenSet", open).Is("set.state set.abandon_after.seconds", "SET_STATE_OPEN 86400");
  s.Refused("SET_DIFFERS", "OpenSet", kOpenOwnSet);
  s.Call("OpenSet", "name: '$q-other'");  // so that there is a second page
  FindInPages(s, "ListSets", "sets.name");
  Add(s, "one", "set: '$q'");
  s.Call("Enqueue", "task { task_id: 'one' set: '$q' }").Is("receipt.duplicate", "true");
  s.Call("Ack", Take(s).Is("tasks.set", s.Name()).Leases()).Settled("results.status", 1);
  ExpectSet(s, "OPEN 0 1 0");
  s.Call("EnqueueBatch", Tasks(1, "set: '$q'")).Counts("results.receipt", 1);
  s.Call("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 1 1 0");
  Story::Stream stream(&s, "EnqueueStream");
  stream.Write("sequence: 1 tasks { task_id: 'streamed' set: '$q' }");
  stream.Close().Counts("results.result.error", 0);
  s.Call("GetTask", "task_id: 'streamed'").Is("task.set", s.Name());
  s.Refused("EXPIRES_BEFORE_DUE", "Enqueue", "task { delay { seconds: 86400 } ttl { seconds: 86400 } }");
  Add(s, "outsider", "delay { seconds: 86400 }");
  s.Call("Enqueue", "task { task_id: 'outsider' set: '$q-none' }").Is("receipt.warning.reason", "ID_OUTSIDE_SET");
  s.Call("CancelTasks", "selection { task_ids: 'outsider' }");
  s.Call("Ack", Take(s).Leases()).Settled("results.status", 1);
  s.Call("CompleteAndEnqueue", CompleteWithMember(Take(s), "last")).Settled("status", 1);
  ExpectSet(s, "CLOSED 1 3 0");
  s.Refused("QUEUE_NOT_FOUND", "GetQueueStats", kEndQueue);
  s.Call("Ack", Take(s).Leases()).Settled("results.status", 1);
  s.Call("OpenSet", open).Is("set.state warning.reason", "SET_STATE_FINISHED SET_FINISHED");
  s.Call("CloseSet", kOwnSet);
  s.Refused("SET_NOT_OPEN", "Enqueue", "task { set: '$q' }");
  ExpectFollowUp(s, 4, 0)
      .Is("task.state task.priority task.group task.time_limit.seconds", "TASK_STATE_DELAYED 7 group/ü 86400")
      .Is("payload", std::string("a\0\377", 3))
      .Counts("headers", 4);
}

// The follow-up's queue is full and paused.
void EveryWayToFail(Story& s) {
  s.Call("CreateQueue", StrCat(kEndQueue, "settings { max_tasks: 1 }"));
  s.Call("Enqueue", StrCat(kEndQueue, "task {}"));
  s.Call("PauseQueue", StrCat(kEndQueue, "deliveries: true enqueues: true"));
  s.Call("OpenSet", kOpenOwnSet);
  s.Call("EnqueueBatch", Tasks(3, "set: '$q'")).Counts("results.receipt", 3);
  s.Call("EnqueueBatch", "queue: '$q-gone'" + Tasks(2, "set: '$q'")).Counts("results.receipt", 2);
  s.Call("Nack", Take(s).Leases() + "reject: true").Settled("results.status", 1);
  s.Call("RedriveTasks", "max_tasks: 1000").Is("redriven", "1");
  s.Call("Ack", Take(s).Is("tasks.task_id", "0").Is("tasks.set", s.Name()).Leases()).Settled("results.status", 1);
  s.Call("CancelTasks", "selection { task_ids: '1' }").Is("cancelled", "1");
  s.Call("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 3 1 1");
  s.Call("Enqueue", "queue: '$q-late' task { set: '$q' ttl { seconds: 1 } }");
  s.Call("PurgeQueue").Is("cancelled", "1");
  s.Call("DeleteQueue", "queue: '$q-gone' force: true");
  s.Await("GetSet", StrCat(kOwnSet, " wait { seconds: 2 }"), "set.state", "SET_STATE_FINISHED");
  ExpectFollowUp(s, 1, 5, 2);
}

void ForgottenSets(Story& s) {
  s.Call("OpenSet", "queue: '$q-never' name: '$q-abandoned' abandon_after { seconds: 1 }");
  s.Call("OpenSet", "queue: '$q-never' name: '$q'");
  Add(s, "old", "set: '$q'");
  s.Call("CloseSet", kOwnSet);
  s.Call("DeleteSet", kOwnSet);
  s.Refused("SET_NOT_FOUND", "GetSet", kOwnSet);
  s.Call("OpenSet", kOpenOwnSet);
  s.Call("Ack", Take(s).Is("tasks.task_id", "old").Leases()).Settled("results.status", 1);
  ExpectSet(s, "OPEN 0 0 0");
  s.Call("CloseSet", kOwnSet).Is("set.state warning.reason", "SET_STATE_FINISHED SET_EMPTY");
  ExpectFollowUp(s, 0, 0);
  s.Await("GetSet", "name: '$q-abandoned'", "", "SET_NOT_FOUND");
  s.Refused("SET_NOT_OPEN", "Enqueue", "task { set: '$q-abandoned' }");
  s.Refused("QUEUE_NOT_FOUND", "GetQueueStats", "queue: '$q-never'");
}

void SetsNest(Story& s) {
  s.Refused("SET_NOT_OPEN", "OpenSet", "name: '$q-orphan' task { set: '$q-none' }");
  s.Call("OpenSet", kOpenOwnSet);
  for (int repeat = 0; repeat < 2; ++repeat) {
    s.Call("OpenSet", "name: '$q-child' task { set: '$q' }").Is("set.parent", s.Name());
  }
  s.Call("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 1 0 0");
  s.Call("OpenSet", "name: '$q-deleted' task { set: '$q' }");
  s.Call("DeleteSet", "name: '$q-deleted'");
  ExpectSet(s, "CLOSED 1 0 1");
  s.Call("OpenSet", "name: '$q-abandoned' task { set: '$q-child' } abandon_after { seconds: 1 }");
  s.Call("CloseSet", "name: '$q-child'");
  s.Await("GetSet", "name: '$q-child'", kSetCounts, "SET_STATE_FINISHED 0 0 1");
  ExpectSet(s, "CLOSED 1 0 1");
  s.Call("Ack", Take(s, 9).Is("tasks.set", s.Name()).Leases()).Settled("results.status", 1);
  ExpectFollowUp(s, 1, 1);
  s.Refused("SET_NOT_OPEN", "OpenSet", "name: '$q-late' task { set: '$q' }");
}

void AnInnerSetKeepsItsParent(Story& s) {
  const std::string inner = "name: '$q-inner' task { set: '$q' }";
  const std::string outer = StrCat(kOpenOwnSet, "abandon_after { seconds: 2 }");
  s.Call("OpenSet", outer);
  const Reply opened = s.Try("OpenSet", inner);
  if (ReasonOf(opened.status) == "SET_NOT_OPEN") throw Abandoned("the outer set was abandoned while it was empty");
  opened.Is("set.parent", s.Name());
  s.Call("OpenSet", "name: '$q-clock' abandon_after { seconds: 3 }");
  s.Await("GetSet", "name: '$q-clock'", "", "SET_NOT_FOUND");
  ExpectSet(s, "OPEN 1 0 0");
  s.Call("DeleteSet", kOwnSet);
  s.Call("OpenSet", kOpenOwnSet);
  s.Refused("SET_DIFFERS", "OpenSet", inner);
}

void RedrivenMembersCountAgain(Story& s) {
  s.Call("OpenSet", StrCat(kOpenOwnSet, "count_redriven: true")).Is("set.count_redriven", "true");
  s.Call("OpenSet", kOpenOwnSet).Is("set.count_redriven", "true");
  s.Call("EnqueueBatch", Tasks(3, "set: '$q'")).Counts("results.receipt", 3);
  s.Call("Nack", Take(s, 3).Leases() + "reject: true").Settled("results.status", 3);
  ExpectSet(s, "OPEN 0 0 3");
  for (int repeat = 0; repeat < 2; ++repeat)
    s.Call("RedriveTasks", "task_ids: '0' request_id: 'r'").Is("redriven", "1");
  s.Call("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 1 0 2");
  s.Call("RedriveTasks", "task_ids: '1' to_queue: '$q-to'").Is("redriven", "1");
  s.Call("Ack", Take(s).Is("tasks.set", s.Name()).Leases()).Settled("results.status", 1);
  ExpectSet(s, "CLOSED 1 1 1");
  const Reply moved = s.Call("Dequeue", "queue: '$q-to' lease_duration { seconds: 3600 }").Is("tasks.set", s.Name());
  s.Call("Ack", "queue: '$q-to'" + moved.Leases()).Settled("results.status", 1);
  s.Call("RedriveTasks", "task_ids: '2'").Is("redriven", "1");  // too late
  s.Call("Ack", Take(s).Is("tasks.set", "").Leases()).Settled("results.status", 1);
  ExpectFollowUp(s, 2, 1);
}

void ASetRecovers(Story& s) {
  s.Call("OpenSet", StrCat(kOpenOwnSet, "require_success: true from_outbox: true"));
  s.Call("EnqueueBatch", Tasks(3, "set: '$q'")).Counts("results.receipt", 3);
  s.Refused("SET_FROM_OUTBOX", "CloseSet", kOwnSet);
  s.Call("CloseSet", StrCat(kOwnSet, " force: true")).Is(kSetCounts, "SET_STATE_CLOSED 3 0 0");
  s.Call("Nack", Take(s, 3).Leases() + "reject: true").Settled("results.status", 3);
  ExpectSet(s, "FAILED 0 0 3");
  const std::string list = StrCat(kOwnSet, " with_results: true consistency: READ_CONSISTENCY_LINEARIZABLE ");
  const std::string failed = list + "states: [SET_MEMBER_STATE_DEAD, SET_MEMBER_STATE_CANCELLED] ";
  const Reply first = s.Call("ListSetMembers", failed + "page_size: 2").Is("members.task_id", "0 1");
  const std::string rest = StrCat(" page_token: '", first.Text("next_page_token"), "'");
  s.Call("ListSetMembers", failed + rest).Is("members.task_id", "2");
  s.Call("RedriveSetMembers", kOwnSet + rest).Is("redriven", "1");
  s.Call("CancelSetMembers", kOwnSet + rest).Is("cancelled", "1");
  s.Call("RedriveSetMembers", kOwnSet).Is("redriven", "2");
  s.Call("Ack", Take(s, 2).Leases()).Settled("results.status", 2);
  s.Call("ListSetMembers", list + "states: SET_MEMBER_STATE_DONE").Is("members.task_id", "0 1");
  ExpectSet(s, "FAILED 0 2 1");
  s.Call("CloseSet", StrCat(kOwnSet, " accept_failures: true"));
  ExpectFollowUp(s, 2, 1);
}

void AnOutboxSetIsDeletedHalfway(Story& s) {
  const std::string open = StrCat(kOpenOwnSet, "from_outbox: true");
  s.Call("OpenSet", open);
  Add(s, "lost", "set: '$q'");
  s.Call("DeleteSet", kOwnSet);
  s.Refused("SET_NOT_FOUND", "GetSet", kOwnSet);
  s.Refused("SET_NOT_FOUND", "DeleteSet", kOwnSet);
  s.Refused("SET_GONE", "OpenSet", open);
  s.Call("Ack", Take(s).Leases()).Settled("results.status", 1);
  s.Call("DeleteSet", StrCat(kOwnSet, " force: true"));
  s.Call("OpenSet", open).Is(kSetCounts, "SET_STATE_OPEN 0 0 0");
}

void SetsShareATask(Story& s) {
  s.Call("OpenSet", "queue: '$q-never' name: '$q-first'");
  s.Call("OpenSet", kOpenOwnSet);
  Add(s, "shared", "set: '$q-first'");
  s.Call("Enqueue", "task { task_id: 'shared' set: '$q' }")
      .Is("receipt.duplicate", "true")
      .Counts("receipt.warning", 0);
  s.Call("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 1 0 0");
  s.Call("CancelSetMembers", "name: '$q-first'").Is("cancelled spared", "0 1");
  s.Call("ListSetMembers", StrCat(kOwnSet, " states: SET_MEMBER_STATE_PENDING")).Is("members.task_id", "shared");
  s.Call("Ack", Take(s).Leases()).Settled("results.status", 1);
  ExpectFollowUp(s, 1, 0);
}

// Takes a member, if there is one. Its id decides how it ends, so a lease that is lost changes nothing.
void WorkOnMember(Story& s) {
  const Reply taken = s.Insist("Dequeue", "wait { nanos: 200000000 } lease_duration { seconds: 3 }");
  const std::string id = taken.Text("tasks.task_id");
  if (id == "0" || id == "1") {
    s.Insist("Nack", taken.Leases() + "reject: true").Counts("results", 1);
  } else if (id == "2" || id == "3") {
    s.Insist("CompleteAndEnqueue", CompleteWithMember(taken, "after-" + id)).Counts("status", 1);
  } else if (!id.empty()) {
    s.Insist("Ack", taken.Leases()).Counts("results", 1);
  }
}

// Unlike other steps, it repeats calls with unknown outcomes, so that it goes on through failovers. Each of them is
// harmless if it arrives late: ids are remembered, and a lease that reaches nobody expires.
void AFanInOutlastsFaults(Story& s) {
  s.Insist("CreateQueue", "settings { max_attempts: 1000 dedup_window { seconds: 86400 } max_leased_per_group: 1 }")
      .Counts("settings", 1);
  s.Insist("OpenSet", kOpenOwnSet).Is("set.state", "SET_STATE_OPEN");
  for (int id = 0; id < 10; ++id) {
    s.Insist("Enqueue", StrCat("task { task_id: '", id, "' set: '$q' group: 'g' priority: ", id % 3, " }"))
        .Counts("receipt", 1);
  }
  s.Insist("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 10 0 0");
  while (s.Call("GetQueueStats").Text("ready leased delayed") != "0 0 0") {
    if (s.stage().stopping) throw Abandoned("the mix is stopping");
    WorkOnMember(s);
    const Reply leased = s.Call("ListTasks", "filter { states: TASK_STATE_LEASED group: 'g' }");
    leased.Expect(leased.All("tasks").size() <= 1, "at most one leased task of the group");
  }
  ExpectFollowUp(s, 10, 2);
}

// The same for sets within a set. Each inner one has a member that is done, and one that dies.
void NestedSetsOutlastFaults(Story& s) {
  s.Insist("CreateQueue", "settings { max_attempts: 1000 dedup_window { seconds: 86400 } }").Counts("settings", 1);
  s.Insist("OpenSet", kOpenOwnSet).Counts("set", 1);
  for (int i = 0; i < 3; ++i) {
    const std::string inner = StrCat("'$q-", i, "'");
    s.Insist("OpenSet", StrCat("name: ", inner, " task { set: '$q' }")).Counts("set", 1);
    for (const char* fate : {"done", "dies"}) {
      s.Insist("Enqueue", StrCat("task { task_id: '", fate, i, "' payload: '", fate, "' set: ", inner, " }"))
          .Counts("receipt", 1);
    }
    s.Insist("CloseSet", "name: " + inner).Is(kSetCounts, "SET_STATE_CLOSED 2 0 0");
  }
  s.Insist("CloseSet", kOwnSet).Is(kSetCounts, "SET_STATE_CLOSED 3 0 0");
  WorkUntil(s, "the outer set finishes", "lease_duration { seconds: 3 }", [&](const Reply& taken) {
    if (taken.Text("tasks.payload") == "dies") {
      s.Insist("Nack", taken.Leases() + "reject: true").Counts("results", 1);
    } else if (!taken.Leases().empty()) {
      s.Insist("Ack", taken.Leases()).Counts("results", 1);
    }
    return s.Call("GetSet", kOwnSet).Text("set.state") == "SET_STATE_FINISHED";
  });
  s.Call("GetQueueStats").Is(kCounts, "0 0 0 3").Is("added", "9");
  ExpectFollowUp(s, 3, 0);
}

}  // namespace

std::vector<Step> SetSteps() {
  return {{"EveryWayToJoin", EveryWayToJoin},
          {"EveryWayToFail", EveryWayToFail},
          {"ForgottenSets", ForgottenSets},
          {"AFanInOutlastsFaults", AFanInOutlastsFaults},
          {"SetsNest", SetsNest},
          {"AnInnerSetKeepsItsParent", AnInnerSetKeepsItsParent},
          {"RedrivenMembersCountAgain", RedrivenMembersCountAgain},
          {"ASetRecovers", ASetRecovers},
          {"AnOutboxSetIsDeletedHalfway", AnOutboxSetIsDeletedHalfway},
          {"SetsShareATask", SetsShareATask},
          {"NestedSetsOutlastFaults", NestedSetsOutlastFaults}};
}

}  // namespace fila::chaos
