// What producers and workers do.
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

// Two tasks with all fields: ID-later is delayed, and ID-now is ready.
std::string Later(const std::string& id) {
  return StrCat(" { task_id: '", id, "-later'", kTaskFields, "delay { seconds: 3600 } } ");
}
std::string Due(const std::string& id) {
  return StrCat(" { task_id: '", id, "-now'", kTaskFields, "webhook_id: 'msg_1' deliver_at { seconds: 1 } } ");
}

void EveryWayToAdd(Story& s) {
  Add(s, "first");
  const std::string lease =
      absl::StrReplaceAll(Take(s).Leases(), {{"leases {", "lease { result: 'done' result_problem: 'cut'"}});
  s.Call("CompleteAndEnqueue", StrCat(lease, "follow_ups { queue: '$q' task", Later("next"),
                                      "} follow_ups { queue: '$q' task", Due("next"), "}"))
      .Settled("status", 1);
  s.Call("WaitTask", "task_id: 'first' wait { seconds: 1 }").Is("end result result_problem", "TASK_END_DONE done cut");
  s.Call("Enqueue", "task" + Later("one")).Is("receipt.task_id receipt.duplicate", "one-later false");
  s.Call("Enqueue", "task" + Due("one")).Is("receipt.task_id receipt.duplicate", "one-now false");
  s.Call("EnqueueBatch", StrCat("atomic: true tasks", Later("batch"), "tasks", Due("batch")))
      .Is("results.receipt.task_id", "batch-later batch-now");
  Story::Stream stream(&s, "EnqueueStream");
  stream.Write("sequence: 1 per_task: true tasks" + Later("stream"));
  stream.Write(StrCat("sequence: 18446744073709551615 tasks { priority: 10 } tasks", Due("stream")));
  const Reply confirmed = stream.Close();
  confirmed.Is("results.position results.result.receipt.task_id", "0 0 1 stream-later stream-now")
      .Is("results.result.error.code", "3")
      .Expect(confirmed.All("confirmed_sequence").back() == "18446744073709551615", "all messages are confirmed");
  for (const std::string id : {"next", "one", "batch", "stream"}) {
    ExpectTaskFields(s, "$q", id + "-later", "DELAYED");
    ExpectTaskFields(s, "$q", id + "-now", "READY");
  }
  ExpectCounts(s, "4 0 4 0");
  Take(s, 10).Is("tasks.task_id", "next-now one-now batch-now stream-now");
}

void SeveralQueues(Story& s) {
  const std::string both = "queue: '-' tasks { queue: '$q-other' task_id: 'a' } tasks { queue: '$q' task_id: 'a' }";
  s.Call("EnqueueBatch", both + "atomic: true").Is("results.receipt.task_id", "a a");
  const std::string clash =
      "queue: '-' tasks { queue: '$q-other' task_id: 'b' } tasks { queue: '$q' task_id: 'a' payload: 'other' }";
  s.Refused("TASK_ID_CONFLICT", "EnqueueBatch", clash + "atomic: true");
  s.Refused("TASK_NOT_FOUND", "GetTask", "queue: '$q-other' task_id: 'b'");
  Story::Stream stream(&s, "EnqueueStream");
  stream.Write(clash + "sequence: 1 per_task: true");
  stream.Close().Is("results.result.receipt.task_id results.result.error.code", "b 6");
  s.Call("GetQueueStats", "queue: '$q-other'").Is("ready", "2");
  ExpectCounts(s, "1 0 0 0");
  s.Refused("TASK_QUEUE_NOT_ALLOWED", "Enqueue", "task { queue: '$q' }");
}

void PartsOfASettle(Story& s) {
  s.Call("CreateQueue", "queue: '$q-full' settings { max_tasks: 1 }");
  s.Call("EnqueueBatch", Tasks(5)).Counts("results.receipt", 5);
  const auto one = [&s] { return absl::StrReplaceAll(Take(s).Leases(), {{"leases {", "lease {"}}); };
  std::string parts = StrCat("parts { ack {", Take(s).Leases(), "} }");
  absl::StrAppend(&parts, "parts { nack {", Take(s).Leases(), "reject: true } }");
  absl::StrAppend(&parts, "parts { extend {", Take(s).Leases(), "lease_duration { seconds: 3600 } } }");
  absl::StrAppend(&parts, "parts { complete {", one(), "follow_ups { queue: '$q' task {} } } }");
  const std::string too_many = "follow_ups { queue: '$q-full' task {} }";
  absl::StrAppend(&parts, "parts { complete {", one(), too_many, too_many, "} }");
  s.Call("Settle", parts)
      .Settled("results.ack.results.status", 1)
      .Settled("results.nack.results.status", 1)
      .Settled("results.extend.results.status", 1)
      .Settled("results.complete.status", 1)
      .Is("results.error.code", "8");
  ExpectCounts(s, "1 2 0 1");
}

void Repeats(Story& s) {
  Add(s, "a", kTaskFields);
  s.Call("Enqueue", StrCat("task { task_id: 'a'", kTaskFields, "}"))
      .Is("receipt.duplicate receipt.first_state", "true FIRST_TASK_STATE_READY");
  s.Refused("TASK_ID_CONFLICT", "Enqueue", "task { task_id: 'a' payload: 'other' }");
  s.Refused("TASK_ID_CONFLICT", "EnqueueBatch", "atomic: true tasks { task_id: 'b' } tasks { task_id: 'a' }");
  s.Refused("TASK_NOT_FOUND", "GetTask", "task_id: 'b'");
  const std::string made = s.Call("Enqueue", "task { priority: 1 }").Text("receipt.task_id");
  const std::string ask =
      "max_tasks: 5 prefetch: 4 wait { seconds: 1 } worker_id: 'w' request_id: 'r' lease_duration { seconds: 900 }";
  const Reply leased = s.Call("Dequeue", ask).Is("tasks.task_id", "a " + made);
  s.Call("Dequeue", ask).Is("tasks.lease_token", leased.Text("tasks.lease_token"));
  s.Call("Ack", leased.Leases()).Settled("results.status", 2);
  s.Call("Ack", leased.Leases()).Is("results.status", "ACK_STATUS_ALREADY_DONE ACK_STATUS_ALREADY_DONE");
  s.Call("Ack", "leases { task_id: 'b' lease_token: 1 }").Is("results.status", "ACK_STATUS_NOT_FOUND");
  ExpectCounts(s, "0 0 0 0");
}

void TheDefaultQueue(Story& s) {
  s.Call("Enqueue", "queue: '' task { task_id: '$q' group: 'g' }");
  s.Call("GetTask", "queue: '' task_id: '$q'").Is("task.queue", "default");
  s.Call("CancelTasks", "queue: '' selection { task_ids: '$q' }").Is("cancelled", "1");
}

void TemporaryQueues(Story& s) {
  s.Call("Enqueue", "temporary_queue: true task { task_id: 'a' }");
  const std::string lease = absl::StrReplaceAll(Take(s).Leases(), {{"leases {", "lease {"}});
  s.Call("CompleteAndEnqueue",
         lease + "follow_ups { queue: '$q-next' temporary_queue: true task { ttl { seconds: 1 } } }")
      .Settled("status", 1);
  s.Await("GetQueueStats", "", "", "QUEUE_NOT_FOUND");
  s.Await("GetQueueStats", "queue: '$q-next'", "", "QUEUE_NOT_FOUND");
}

void TheLifeOfALease(Story& s) {
  Add(s, "a", kTaskFields);
  const std::string first = Take(s).Is("tasks.attempt", "1").Leases();
  s.Call("ExtendLease", first + "lease_duration { seconds: 43200 }").Is("results.status", "ACK_STATUS_OK");
  s.Call("Nack", first + "not_begun: true").Settled("results.status", 1);
  s.Call("Nack", Take(s).Is("tasks.attempt", "1").Leases() + "delay { seconds: 3600 } reason: 'busy'")
      .Settled("results.status", 1);
  s.Call("Ack", first).Is("results.status", "ACK_STATUS_STALE_LEASE");
  ExpectCounts(s, "0 0 1 0");
  s.Call("WaitTask", "task_id: 'a'").Is("end", "TASK_END_UNSPECIFIED");
  s.Call("RunTasks", "selection { task_ids: 'a' }").Is("started", "1");
  s.Call("Nack",
         Take(s).Is("tasks.attempt tasks.attempts_since_redrive", "2 2").Leases() + "reject: true reason: 'bad'")
      .Is("results.dead", "true");
  s.Call("WaitTask", "task_id: 'a'").Is("end reason", "TASK_END_DEAD bad");
  s.Call("GetTask", "task_id: 'a'").Is("attempts.reason attempts.worker_id", "busy bad w w");
  s.Call("ListTasks", "filter { states: TASK_STATE_DEAD }").Is("tasks.task.task_id", "a");
  s.Call("RedriveTasks", "max_tasks: 1000").Is("redriven dead", "1 0");
  s.Call("Ack", absl::StrReplaceAll(Take(s).Is("tasks.attempt tasks.attempts_since_redrive", "3 1").Leases(),
                                    {{"{", "{ result: 'at last' result_problem: 'cut'"}}))
      .Settled("results.status", 1);
  s.Call("GetTask", "task_id: 'a'").Is("task.state result result_problem", "TASK_STATE_ACKED at last cut");
}

void TasksThatMustNotRunTwice(Story& s) {
  s.Call("EnqueueBatch", Tasks(2));
  const std::string first = Take(s).Leases();
  const std::string second = Take(s).Leases();
  const std::string briefly = "lease_duration { seconds: 1 } no_retry: true";
  s.Call("ExtendLease", first + briefly);
  Story::Stream stream(&s, "Consume");
  stream.Write(StrCat("start { queue: '$q' } extend { queue: '$q'", second, briefly, "}"));
  stream.Read("extend");
  stream.Close();
  s.Await("GetQueueStats", "", kCounts, "0 0 0 2");
  s.Call("Ack", first).Settled("results.status", 1);
  ExpectCounts(s, "0 0 0 1");
}

// Only a nack keeps a lease's own reason and stack trace. The other calls accept them.
void FailuresShareACall(Story& s) {
  s.Call("EnqueueBatch", Tasks(7));
  const auto own = [&s] {
    return absl::StrReplaceAll(Take(s).Leases(), {{"{", "{ reason: 'own' stack_trace: 'mine'"}});
  };
  const auto pair = [&] {
    const std::string first = own();
    return StrCat(first, Take(s).Leases(), "reject: true reason: 'shared' stack_trace: 'ours'");
  };
  s.Call("Nack", pair()).Settled("results.status", 2);
  const std::string second = pair();
  const std::string streamed = own();
  Story::Stream stream(&s, "Consume");
  stream.Write(StrCat("start { queue: '$q' } nack { queue: '$q'", second, "}"));
  stream.Read("nack").Settled("nack.results.status", 2);
  stream.Write(StrCat("extend {", streamed, "lease_duration { seconds: 3600 } }"));
  stream.Read("extend").Settled("extend.results.status", 1);
  stream.Write(StrCat("ack {", streamed, "}"));
  stream.Read("ack").Settled("ack.results.status", 1);
  stream.Close();
  const std::string called = own();
  s.Call("ExtendLease", called + "lease_duration { seconds: 3600 }").Settled("results.status", 1);
  s.Call("Ack", called).Settled("results.status", 1);
  s.Call("CompleteAndEnqueue",
         absl::StrReplaceAll(own(), {{"leases {", "lease {"}}) + "follow_ups { queue: '$q' task {} }")
      .Settled("status", 1);
  for (int i = 0; i < 4; ++i) {
    s.Call("GetTask", StrCat("task_id: '", i, "'"))
        .Is("attempts.reason attempts.stack_trace", i % 2 == 0 ? "own mine" : "shared ours");
  }
}

void Backoffs(Story& s) {
  s.Call("CreateQueue", "settings { max_attempts: 3 retry_delay_max { nanos: 1000000 } }");
  s.Call("EnqueueBatch", Tasks(1));
  const std::string backoff = "backoff: true delay { seconds: 3600 }";
  s.Call("Nack", Take(s).Leases() + backoff).Settled("results.status", 1);
  s.Await("GetQueueStats", "", "ready", "1");
  Story::Stream stream(&s, "Consume");
  stream.Write(StrCat("start { queue: '$q' } nack {", Take(s).Leases(), backoff, "}"));
  stream.Read("nack").Settled("nack.results.status", 1);
  stream.Close();
  s.Await("GetQueueStats", "", "ready", "1");
  s.Call("Dequeue", "prefetch: 1").Counts("tasks", 0);
  Take(s).Is("tasks.last_attempt", "true");
}

void AConsumer(Story& s) {
  s.Call("EnqueueBatch", Tasks(5, kTaskFields));
  Story::Stream stream(&s, "Consume");
  stream.Write(
      "start { queue: '$q' worker_id: 'c' lease_duration { seconds: 3600 } return_unbegun: true } "
      "credit_bytes: 1000000");
  std::vector<std::string> leases;
  for (int i = 0; i < 5; ++i) {
    stream.Write("credit: 1");
    leases.push_back(stream.Read("tasks").Is("tasks.task_id", StrCat(i)).Leases());
  }
  stream.Write(StrCat("begun: 4 extend { queue: '$q'", leases[0], "lease_duration { seconds: 7200 } }"));
  stream.Read("extend").Is("extend.results.status", "ACK_STATUS_OK");
  for (const std::string& update : {leases[1] + "delay { seconds: 3600 } reason: 'busy'",
                                    leases[2] + "reject: true stack_trace: 'at 1'", leases[3] + "not_begun: true"}) {
    stream.Write(StrCat("nack { queue: '$q'", update, "}"));
    stream.Read("nack").Settled("nack.results.status", 1);
  }
  stream.Write(StrCat("ack { queue: '$q'",
                      absl::StrReplaceAll(leases[0], {{"{", "{ result: 'done' result_problem: 'cut'"}}), "}"));
  stream.Read("ack").Settled("ack.results.status", 1);
  stream.Close().Counts("tasks", 0);
  s.Call("WaitTask", "task_id: '0'").Is("result result_problem", "done cut");
  // If the node dies now, the last task stays leased. So it is enough that it returns in one run of this step.
  if (!s.Becomes("GetQueueStats", "", kCounts, "2 0 1 1", absl::Seconds(5))) {
    throw Abandoned("the task that was not begun did not return");
  }
}

// Every call takes a report with its lease, but only an extension keeps it. Its checkpoint outlasts the lease.
void ProgressReports(Story& s) {
  const auto reporting = [](const Reply& taken, int done) {
    return absl::StrReplaceAll(taken.Leases(), {{"{", StrCat("{ checkpoint: '", done, "' checkpoint_number: ", done,
                                                             " progress { done: ", done, " total: 9 note: 'ü' }")}});
  };
  const auto shown = [&] { return s.Call("GetTask", "task_id: '0'"); };
  s.Call("EnqueueBatch", Tasks(3));
  const Reply first = Take(s);
  s.Call("ExtendLease", reporting(first, 1) + "lease_duration { seconds: 3600 }").Settled("results.status", 1);
  s.Call("ExtendLease", first.Leases() + "lease_duration { seconds: 3600 }").Settled("results.status", 1);
  shown().Is("task.progress.done task.progress.total task.progress.note checkpoint", "1 9 ü 1");
  s.Call("Nack", reporting(first, 2) + "not_begun: true").Settled("results.status", 1);
  const Reply second = Take(s).Is("tasks.task_id tasks.checkpoint", "0 2");
  s.Call("ExtendLease", reporting(first, 3)).Is("results.status", "ACK_STATUS_STALE_LEASE");
  shown().Counts("task.progress", 0).Is("checkpoint", "2");
  Story::Stream stream(&s, "Consume");
  stream.Write(StrCat("start { queue: '$q' } extend {", reporting(second, 4), "lease_duration { seconds: 3600 } }"));
  stream.Read("extend").Settled("extend.results.status", 1);
  shown().Is("task.progress.done", "4");
  stream.Write(StrCat("nack {", reporting(second, 5), "not_begun: true }"));
  stream.Read("nack").Settled("nack.results.status", 1);
  stream.Write(StrCat("ack {", reporting(Take(s), 6), "}"));
  stream.Read("ack").Settled("ack.results.status", 1);
  stream.Close();
  shown().Counts("task.progress", 0);
  s.Call("Ack", reporting(Take(s), 7)).Settled("results.status", 1);
  s.Call("CompleteAndEnqueue",
         absl::StrReplaceAll(reporting(Take(s), 8), {{"leases {", "lease {"}}) + "follow_ups { queue: '$q' task {} }")
      .Settled("status", 1);
}

void AWorkerDies(Story& s) {
  s.Call("CreateQueue", "settings { max_attempts: 3 }");
  s.Call("EnqueueBatch", Tasks(3, kTaskFields));
  s.Call("Dequeue", "max_tasks: 3 lease_duration { seconds: 1 }").Counts("tasks", 3);
  s.Await("GetQueueStats", "", kCounts, "3 0 0 0");
  Add(s, "new", kTaskFields);
  const Reply first = Take(s, 9).Is("tasks.task_id", "0 new");
  Take(s, 9).Counts("tasks", 0);
  s.Call("Dequeue", "max_tasks: 9 worker_id: 'other' lease_duration { seconds: 3600 }").Is("tasks.task_id", "1");
  s.Call("Ack", first.Leases()).Settled("results.status", 2);
  Take(s, 9).Is("tasks.task_id", "2");
}

void GroupsTakeTurns(Story& s) {
  s.Call("EnqueueBatch", Tasks(3, "group: 'many'") + "tasks { task_id: 'x' group: 'few' }");
  const Reply two = Take(s, 2);
  two.Expect(two.Text("tasks.task_id") == "0 x" || two.Text("tasks.task_id") == "x 0", "one task of each group");
  s.Call("Ack", two.Leases()).Settled("results.status", 2);
  s.Call("CreateQueue", "queue: '$q-ordered' settings { ordered_groups: true }");
  s.Call("EnqueueBatch",
         "queue: '$q-ordered'" + Tasks(2, "group: 'g'") + "tasks { task_id: 'x' group: 'g' priority: 1 }");
  for (const char* next : {"x", "0", "1"}) {
    const Reply one = s.Call("Dequeue", "queue: '$q-ordered' max_tasks: 3 lease_duration { seconds: 3600 }");
    s.Call("Ack", "queue: '$q-ordered'" + one.Is("tasks.task_id", next).Leases()).Settled("results.status", 1);
  }
}

// A ready task, as RandomWork expects it.
struct Waiting {
  uint64_t priority = 0;
  std::string group;
};

// Takes one task. None that waits may have a higher priority, or be an older one of the same priority and group.
void WorkOnce(Story& s, std::map<int, Waiting>* ready) {
  const Reply taken = Take(s).Counts("tasks", 1);
  const auto task = ready->find(static_cast<int>(taken.Sum("tasks.task_id")));
  taken.Expect(task != ready->end(), "a task that is ready");
  for (const auto& [id, other] : *ready) {
    const Waiting& own = task->second;
    const bool older = other.priority == own.priority && other.group == own.group && id < task->first;
    taken.Expect(other.priority <= own.priority && !older, StrCat("task ", id, " comes first"));
  }
  if (s.random().Chance(0.3)) {
    s.Call("Nack", taken.Leases() + "not_begun: true").Settled("results.status", 1);
  } else {
    s.Call("Ack", taken.Leases()).Settled("results.status", 1);
    ready->erase(task);
  }
}

void RandomWork(Story& s) {
  std::map<int, Waiting> ready;
  for (int id = 0; id < 24; ++id) {
    const uint64_t choice = ready.empty() ? 0 : s.random().Below(10);
    if (choice < 6) {
      ready[id] = {s.random().Pick<uint64_t>({0, 0, 1, 9}), s.random().Pick<std::string>({"", "a", "b"})};
      Add(s, StrCat(id), StrCat("priority: ", ready[id].priority, " group: '", ready[id].group, "'"));
    } else if (choice < 9) {
      WorkOnce(s, &ready);
    } else {
      s.Call("CancelTasks", StrCat("selection { task_ids: '", ready.begin()->first, "' }")).Is("cancelled", "1");
      ready.erase(ready.begin());
    }
    if (id % 4 == 0) ExpectCounts(s, StrCat(ready.size(), " 0 0 0"));
  }
  while (!ready.empty()) WorkOnce(s, &ready);
  Take(s).Counts("tasks", 0);
}

// Adds tasks for the audit. Unlike other steps, it repeats its calls until they are confirmed.
void AddToArchive(Story& s) {
  for (int i = 0; i < 5; ++i) {
    const std::string id = s.Name(StrCat("$q-", i));
    const std::string payload = StrCat(id, std::string(s.random().Below(i == 0 ? 50'000 : 100), '.'));
    const uint64_t priority = s.random().Below(10);
    const std::string group = StrCat("g", s.random().Below(4));
    const Reply added = s.Insist("Enqueue", StrCat("queue: '", kArchive, "' task { task_id: '", id, "' payload: '",
                                                   payload, "' priority: ", priority, " group: '", group, "' }"));
    added.Is("receipt.task_id", id);
    const std::lock_guard lock(s.stage().mutex);
    s.stage().archived[id] = {.payload = payload, .priority = priority, .group = group};
  }
}

}  // namespace

std::vector<Step> TaskSteps() {
  return {{"EveryWayToAdd", EveryWayToAdd},
          {"SeveralQueues", SeveralQueues},
          {"PartsOfASettle", PartsOfASettle},
          {"Repeats", Repeats},
          {"TheDefaultQueue", TheDefaultQueue},
          {"TheLifeOfALease", TheLifeOfALease},
          {"TasksThatMustNotRunTwice", TasksThatMustNotRunTwice},
          {"FailuresShareACall", FailuresShareACall},
          {"AConsumer", AConsumer},
          {"GroupsTakeTurns", GroupsTakeTurns},
          {"RandomWork", RandomWork},
          {"AddToArchive", AddToArchive},
          {"AWorkerDies", AWorkerDies},
          {"ProgressReports", ProgressReports},
          {"TemporaryQueues", TemporaryQueues},
          {"Backoffs", Backoffs}};
}

}  // namespace fila::chaos
