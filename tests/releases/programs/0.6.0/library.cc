// A program that uses the C++ library as the release's manual shows.
#include <atomic>
#include <stdexcept>
#include <string>
#include <vector>

#include "fila/client.h"
#include "fila/event_reader.h"
#include "fila/pages.h"
#include "fila/security.h"
#include "fila/snapshot.h"
#include "fila/worker.h"

namespace {

namespace v1 = fila::v1;
using fila::client::Attempt;
using fila::client::Client;
using fila::client::Verdict;
using fila::client::Worker;

void Expect(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

template <typename Request>
Request For(const std::string& queue) {
  Request request;
  request.set_queue(queue);
  return request;
}

v1::NewTask Task(const std::string& id, const std::string& payload) {
  v1::NewTask task;
  task.set_task_id(id);
  task.set_payload(payload);
  return task;
}

void Produce(Client& client) {
  Expect(client.Enqueue("cc", Task("good", "x")).value().receipt.task_id() == "good", "the receipt has the id");
  const absl::Status conflict = client.Enqueue("cc", Task("good", "other")).status();
  Expect(fila::client::ReasonOf(conflict) == "TASK_ID_CONFLICT" && !fila::client::OutcomeUnknown(conflict),
         "the id is taken");
  auto batch = For<v1::EnqueueBatchRequest>("cc");
  batch.set_atomic(true);
  *batch.add_tasks() = Task("bad", "");
  Expect(client.EnqueueBatch(batch).value().at(0).ok(), "a batch is added");

  Expect(client.Enqueue("cc-many", "hello").ok(), "a string is a task");
  const fila::client::ManyEnqueued many = client.EnqueueMany("cc-many", std::vector<std::string>{"a", "b"});
  Expect(many.status.ok() && many.results.size() == 2, "a list is added");
  Expect(client.EnqueueAsync("cc-many", "c").ok() && client.Flush().ok(), "Flush waits for a task");

  auto listing = For<v1::ListTasksRequest>("cc-many");
  listing.set_page_size(3);
  std::vector<int> sizes;
  for (const auto& page : fila::client::Pages(client, &Client::ListTasks, listing)) {
    sizes.push_back(page.value().tasks_size());
  }
  Expect(sizes == std::vector{3, 1}, "a listing comes in pages");
}

Verdict Export(const v1::LeasedTask& task, const Attempt& attempt) {
  if (task.payload().empty()) return Verdict::Reject("it is empty");
  if (attempt.stop_requested() || attempt.worker_stopping()) return Verdict::Retry("stopped");
  if (task.checkpoint().empty()) {
    Expect(attempt.SaveCheckpoint("7").ok(), "the checkpoint is saved");
    return Verdict::Snooze(absl::ZeroDuration());
  }
  if (task.attempt() == 1) return Verdict::Retry("once more", absl::Milliseconds(10));
  attempt.ReportProgress(1, 100);
  return Verdict::Done("page " + task.checkpoint()).Then("cc-next", Task("next", "y"));
}

void Work(Client& client) {
  Worker exporter(client, {.queue = "cc", .parallelism = 2}, Export);
  Expect(client.WaitUntilDone("cc", "good", absl::Minutes(1)).value().result() == "page 7", "the result arrives");
  Expect(fila::client::ReasonOf(client.WaitUntilDone("cc", "bad", absl::Minutes(1)).status()) == "TASK_DEAD",
         "a rejected task is dead");
  exporter.Stop();
  Expect(exporter.Wait().ok() && exporter.abandoned() == 0, "the worker ends well");

  const auto done = [](const v1::LeasedTask&) { return Verdict::Done(); };
  std::atomic<int> ended = 0;
  const auto count = [&ended](const auto&...) { ++ended; };
  Worker next(client, {.queue = "cc-next", .tasks_max = 1}, done, count);
  Worker many(client, {.queue = "cc-many", .tasks_max = 4}, done, count);
  Expect(fila::client::RunWorkers({&next, &many}).ok() && ended == 5, "two workers run, and report each attempt");
  Expect(client.GetQueueStats(For<v1::GetQueueStatsRequest>("cc-many")).value().ready() == 0, "nothing is left");
}

void UseOneNode(const std::string& server) {
  const auto security = fila::client::Security::FromEnvironment().value();
  Client client({.servers = {server}, .security = security, .log = [](const std::string&) {}});
  const std::string cluster_id = client.GetClusterStatus().value().cluster_id();

  v1::WatchEventsRequest recent;
  recent.set_recent(1);
  recent.set_recent_only(true);
  v1::WatchEventsResponse event;
  Expect(fila::client::EventReader(server, security, recent).Read(&event), "the node has an event");

  bool named = false;
  const auto take = [&](const v1::CreateSnapshotResponse& part) {
    named |= part.cluster_id() == cluster_id;
    return absl::OkStatus();
  };
  Expect(fila::client::ReadSnapshot(server, security, absl::Minutes(1), take).ok() && named, "a backup is read");
}

}  // namespace

int main() {  // NOLINT(bugprone-exception-escape)
  Client client;
  Expect(client.status().ok(), "FILA_SERVERS is good");
  Produce(client);
  Work(client);
  UseOneNode(client.GetClusterStatus().value().members(0).address());
}
