// What shows why work stands still: reasons, workers, groups, previews and traces.
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

constexpr char kStoryParent[] = "00-11111111111111112222222222222222-3333333333333333-01";
constexpr char kStoryInfo[] = " worker_info { host: 'pod-ü' library: 'mix/1' } ";

void TracesStayWithTheirTasks(Story& s) {
  const std::string context = StrCat(" traceparent: '", kStoryParent, "' tracestate: 'a=b' ");
  Add(s, "one", context);
  s.Call("Enqueue", "task { task_id: 'one' " + absl::StrReplaceAll(context, {{"33", "44"}}) + "}")
      .Is("receipt.duplicate", "true");
  s.Call("EnqueueBatch", Tasks(1, context)).Counts("results.receipt", 1);
  Story::Stream stream(&s, "EnqueueStream");
  stream.Write(StrCat("sequence: 1 tasks { task_id: 'streamed'", context, "}"));
  stream.Close().Counts("results.result.error", 0);
  s.Call("OpenSet", StrCat("name: '$q' task {", context, "}"));
  s.Call("CloseSet", "name: '$q'").Is("set.state", "SET_STATE_FINISHED");
  const Reply first = Take(s).Is("tasks.task_id tasks.traceparent", StrCat("one ", kStoryParent));
  s.Call("CompleteAndEnqueue", StrCat(absl::StrReplaceAll(first.Leases(), {{"leases {", "lease {"}}),
                                      "follow_ups { queue: '$q' task { task_id: 'next'", context, "} }"))
      .Settled("status", 1);
  Take(s, 10).Counts("tasks", 4).Has("tasks", context);
}

// What a worker has said of itself is lost with its node, so only its leases are certain.
void WorkersShowTheirTasks(Story& s) {
  s.Call("EnqueueBatch", Tasks(2));
  const Reply taken = s.Call("Dequeue", StrCat("worker_id: 'a' lease_duration { seconds: 3600 }", kStoryInfo));
  s.Call("ExtendLease", StrCat(taken.Leases(), "worker_id: 'a' lease_duration { seconds: 3600 }", kStoryInfo))
      .Settled("results.status", 1);
  Story::Stream stream(&s, "Consume");
  stream.Write(
      StrCat("start { queue: '$q' worker_id: 'b' lease_duration { seconds: 3600 }", kStoryInfo, "} credit: 1"));
  const std::string lease = stream.Read("tasks").Leases();
  stream.Write(StrCat("extend {", lease, "worker_id: 'b' lease_duration { seconds: 3600 }", kStoryInfo, "}"));
  stream.Read("extend").Settled("extend.results.status", 1);
  s.MoveTo(s.node() % s.nodes() + 1);
  s.Await("ListWorkers", "", "workers.worker_id workers.tasks.task_id total_workers", "a b 0 1 2");
  const Reply page = s.Call("ListWorkers", "page_size: 1").Counts("workers", 1);
  s.Await("ListWorkers", StrCat("page_token: '", page.Text("next_page_token"), "'"), "workers.worker_id", "b");
}

void ATaskSaysWhatItWaitsFor(Story& s) {
  const auto expect = [&](const std::string& kind, const std::string& blocking) {
    const Reply task = s.Call("GetTask", "task_id: '1'");
    task.Expect(absl::StrContains(task.Text("task.waits_for.kind"), kind), "it waits for " + kind);
    task.Is("task.waits_for.blocking.task_id", blocking);
  };
  s.Call("CreateQueue", "settings { ordered_groups: true }");
  s.Call("EnqueueBatch", Tasks(2, "group: 'g'"));
  const Reply first = Take(s);
  expect("WAIT_KIND_GROUP_ORDER", "0");
  s.Call("Ack", first.Leases()).Settled("results.status", 1);
  s.Call("PauseQueue");
  expect("WAIT_KIND_PAUSE", "");
  s.Call("GetQueueStats").Is("oldest_task_id demand", "1 0");
}

void ListsShowGroupsAndPayloads(Story& s) {
  Add(s, "few", "group: 'a' payload: 'ü <b>'");
  s.Call("EnqueueBatch", Tasks(2, kTaskFields));
  s.Call("ListGroups", "max_groups: 1 consistency: READ_CONSISTENCY_LINEARIZABLE")
      .Is("groups.group groups.tasks total_groups", "group/ü 2 2");
  s.Call("ListTasks", "with_preview: true page_size: 1")
      .Is("tasks.preview.text tasks.preview.payload_bytes", "ü <b> 6");
}

}  // namespace

std::vector<Step> InsightSteps() {
  return {{"TracesStayWithTheirTasks", TracesStayWithTheirTasks},
          {"WorkersShowTheirTasks", WorkersShowTheirTasks},
          {"ATaskSaysWhatItWaitsFor", ATaskSaysWhatItWaitsFor},
          {"ListsShowGroupsAndPayloads", ListsShowGroupsAndPayloads}};
}

}  // namespace fila::chaos
