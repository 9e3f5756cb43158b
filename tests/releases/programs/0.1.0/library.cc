// A program written against the C++ library of release 1c5c0f4. Frozen: never edit it.
#include <cstdlib>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>

#include "absl/strings/str_split.h"
#include "client/client.h"
#include "client/worker.h"

namespace {

namespace v1 = fila::v1;
using namespace fila::client;

void Expect(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

// Rejects the task "bad". The others get a result and a next task.
Verdict Resize(const v1::LeasedTask& task) {
  if (task.task_id() == "bad") return {.kind = Verdict::Kind::kNack, .reason = "no picture", .reject = true};
  v1::EnqueueRequest next;
  next.set_queue("cc-upload");
  next.mutable_task()->set_payload("small " + task.payload());
  return {.result = "resized", .follow_ups = {next}};
}

void Work(Client& client) {
  std::map<std::string, Settlement> ends;
  const Worker::Settled note = [&](const v1::LeasedTask& task, const Verdict&, const auto& settlement) {
    const absl::StatusOr<v1::AckStatus>& status = settlement.status;
    ends[task.task_id()] = {.status = status, .dead = settlement.dead};
  };
  Worker worker(client, {.queue = "cc-resize", .prefetch = 1, .dequeues = 2, .wait = absl::Minutes(1), .tasks_max = 2},
                Resize, [&](const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement) {
                  note(task, verdict, settlement);
                });
  Expect(worker.Wait().ok() && worker.returned() == 0 && worker.left_leased() == 0, "the worker ends well");
  worker.Hurry();
  Expect(ends["bad"].dead && ends["good"].status.ok() && !ends["good"].dead, "only the bad task is dead");
  Worker idle(client, {.queue = "cc-idle"}, Resize, nullptr);
}

void Run(Client& client) {
  v1::CreateQueueRequest create;
  create.set_queue("cc-resize");
  create.mutable_settings()->set_max_attempts(7);
  Expect(client.CreateQueue(create).value().settings().max_attempts() == 7, "the queue has its settings");
  for (const char* id : {"bad", "good"}) {
    v1::NewTask task;
    task.set_task_id(id);
    task.set_payload("cat");
    Expect(client.Enqueue("cc-resize", task).ok(), "a task is added");
  }
  Work(client);

  v1::WaitTaskRequest wait;
  wait.set_queue("cc-resize");
  wait.set_task_id("good");
  Expect(client.WaitTask(wait).value().result() == "resized", "the result is kept");
  v1::ListTasksRequest list;
  list.set_queue("cc-upload");
  list.set_with_payload(true);
  list.mutable_filter()->add_states(v1::TASK_STATE_READY);
  const v1::ListedTask listed = client.ListTasks(list).value().tasks().at(0);
  Expect(listed.payload() == "small cat" && listed.task().queue() == "cc-upload", "the next task is listed");
  v1::PurgeQueueRequest purge;
  purge.set_queue("cc-upload");
  Expect(client.PurgeQueue(purge).value().cancelled() == 1, "it is purged");
}

}  // namespace

int main() {
  Client client({.servers = absl::StrSplit(std::getenv("FILA_SERVERS"), ','),
                 .on_wait = [](const std::string& why) { std::cerr << why << std::endl; }});
  Run(client);
}
