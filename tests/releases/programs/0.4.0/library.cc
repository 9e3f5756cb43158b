// A program written against what release 40540e68 added to the C++ library. Frozen: never edit it.
#include <cstdlib>
#include <future>
#include <stdexcept>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/client.h"
#include "client/worker.h"

namespace {

namespace v1 = fila::v1;
namespace client = fila::client;

void Expect(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

template <typename Request>
Request ForTheQueue() {
  Request request;
  request.set_queue("cc");
  return request;
}

template <typename Request>
Request ForTheTask() {
  auto request = ForTheQueue<Request>();
  request.set_task_id("bill");
  return request;
}

void AddToTwoQueues(client::Client& fila) {
  auto create = ForTheQueue<v1::CreateQueueRequest>();
  create.mutable_settings()->mutable_keep_done()->set_seconds(3600);
  create.mutable_settings()->set_max_attempts(1);
  Expect(fila.CreateQueue(create).ok(), "the queue has a history");
  v1::EnqueueBatchRequest batch;
  batch.set_queue("-");
  batch.set_atomic(true);
  for (const char* queue : {"cc", "cc-audit"}) {
    v1::NewTask& task = *batch.add_tasks();
    task.set_queue(queue);
    task.set_task_id("bill");
    task.set_priority(4);
  }
  Expect(fila.EnqueueBatch(batch).value().at(1).ok(), "both tasks are added");
}

// The worker passes over the task and pauses. Then it takes the task once more, and fails it.
void Work(client::Client& fila) {
  std::promise<client::Worker*> started;
  const std::shared_future<client::Worker*> self = started.get_future();
  const auto handle = [&](const v1::LeasedTask& task) -> client::Verdict {
    if (task.snoozes() > 0) {
      return {.kind = client::Verdict::Kind::kNack,
              .reason = "priority " + std::to_string(task.priority()),
              .stack_trace = "in send"};
    }
    self.get()->Pause();
    self.get()->TakeOne();
    return {.kind = client::Verdict::Kind::kSnooze, .delay = absl::Milliseconds(10), .passed_over = true};
  };
  client::Worker worker(fila, {.queue = "cc", .tasks_max = 1, .log = [](const std::string&) {}}, handle, {});
  started.set_value(&worker);
  Expect(worker.Wait().ok(), "the worker ends well");
  const v1::GetTaskStatusResponse status = fila.GetTaskStatus(ForTheTask<v1::GetTaskStatusRequest>()).value();
  Expect(status.state() == v1::TASK_STATE_DEAD && status.reason() == "priority 4", "the status says why it died");
}

void UseTheHistory(client::Client& fila) {
  auto cancel = ForTheQueue<v1::CancelTasksRequest>();
  v1::TaskFilter& filter = *cancel.mutable_selection()->mutable_filter();
  filter.set_cause(fila.ListCauses(ForTheQueue<v1::ListCausesRequest>()).value().causes().at(0).id());
  filter.add_states(v1::TASK_STATE_DEAD_OF_CAUSE);
  Expect(fila.CancelTasks(cancel).ok(), "the task is cancelled by its cause");
  const v1::GetTaskResponse kept = fila.GetTask(ForTheTask<v1::GetTaskRequest>()).value();
  Expect(kept.task().history_number() == 1 && kept.attempts().at(0).stack_trace() == "in send", "it is kept whole");
  Expect(!fila.RerunTask(ForTheTask<v1::RerunTaskRequest>()).value().task_id().empty(), "its copy gets an id");
  auto erase = ForTheQueue<v1::EraseTasksRequest>();
  erase.mutable_selection()->add_task_ids("bill");
  Expect(fila.EraseTasks(erase).value().erased() == 1, "it is erased");
}

}  // namespace

int main() {                                               // NOLINT(bugprone-exception-escape)
  const char* const listed = std::getenv("FILA_SERVERS");  // NOLINT(concurrency-mt-unsafe)
  const std::vector<std::string> servers = absl::StrSplit(listed, ',');
  client::Client fila({.servers = servers});
  AddToTwoQueues(fila);
  Work(fila);
  UseTheHistory(fila);
  v1::IntroduceNodeRequest introduce;
  introduce.set_node_id(1);
  introduce.set_address(servers.front());
  Expect(fila.IntroduceNode(introduce).ok(), "node 1 is introduced at the address that it has");
}
