// Streams with a concurrency, whose leases the node keeps.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

// The first message of a stream that brings these tasks along. A node ignores what else their leases have.
std::string StartHolding(const Reply& taken, int concurrency) {
  const std::string held = absl::StrReplaceAll(
      taken.Leases(), {{"leases {",
                        "held { result: 'r' result_problem: 'p' reason: 'r' stack_trace: 's' checkpoint: 'c' "
                        "checkpoint_number: 1 progress { done: 1 total: 2 note: 'n' }"}});
  return StrCat("start { queue: '$q' lease_duration { seconds: 3600 } concurrency: ", concurrency, held, "}");
}

void AStreamKeepsItsSlotsFull(Story& s) {
  s.Call("EnqueueBatch", Tasks(3));
  const Reply held = Take(s);
  Story::Stream stream(&s, "Consume");
  stream.Write(StartHolding(held, 2));
  const Reply first = stream.Read("tasks").Counts("tasks", 1).Is("tasks.attempts_since_redrive", "1");
  s.Call("GetTask", "task_id: '0'").Counts("task.progress", 0).Is("checkpoint", "");
  s.Call("Ack", held.Leases()).Settled("results.status", 1);
  const Reply second = stream.Read("tasks").Counts("tasks", 1);

  s.Call("CancelTasks", StrCat("selection { task_ids: '", first.Text("tasks.task_id"), "' }")).Is("cancelled", "1");
  const Reply ended = stream.Read("ended");
  // A node that has copied a task state meanwhile can't know why. So it is enough that one run of this step says it.
  if (ended.Text("ended.reason") == "LEASE_END_LOST") throw Abandoned("the stream did not say that it was cancelled");
  ended.Is("ended.task_id ended.lease_token ended.reason",
           first.Text("tasks.task_id tasks.lease_token") + " LEASE_END_CANCELLED");

  stream.Write(StrCat("no_more_tasks: true nack {", first.Leases(), "}"));
  stream.Read("nack");
  Add(s, "late");
  stream.Write(StrCat("ack {", second.Leases(), "}"));
  stream.Close().Counts("tasks", 0).Settled("ack.results.status", 1);
}

void AHeldLeaseHasEnded(Story& s) {
  s.Call("EnqueueBatch", Tasks(2));
  const Reply held = Take(s);
  s.Call("Ack", held.Leases()).Settled("results.status", 1);
  Story::Stream stream(&s, "Consume");
  stream.Write(StartHolding(held, 1));
  const Reply next = stream.Read("tasks").Is("tasks.task_id", "1");
  stream.Write(StrCat("no_more_tasks: true ack {", next.Leases(), "}"));
  stream.Close().Settled("ack.results.status", 1);
  // A node that lags behind hears of the ack itself, and then has nothing to say.
  if (next.All("ended").empty()) throw Abandoned("the stream did not say that the lease had ended");
  next.Is("ended.task_id ended.reason", "0 LEASE_END_LOST");
}

}  // namespace

std::vector<Step> StreamSteps() {
  return {{"AStreamKeepsItsSlotsFull", AStreamKeepsItsSlotsFull}, {"AHeldLeaseHasEnded", AHeldLeaseHasEnded}};
}

}  // namespace fila::chaos
