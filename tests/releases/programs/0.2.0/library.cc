// A program written against what release aae15b6 added to the C++ library. Frozen: never edit it.
#include <cstdint>
#include <cstdlib>
#include <future>
#include <map>
#include <stdexcept>
#include <stop_token>
#include <string>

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
Request ForTheSet() {
  Request request;
  request.set_name("cc");
  return request;
}

template <typename Request>
Request ForTheFilm() {
  Request request;
  request.set_queue("cc");
  request.set_task_id("film");
  return request;
}

// The task "slow" runs into its time limit. The other one ends when the cluster shows its progress.
void Work(client::Client& fila) {
  std::promise<client::Worker*> started;
  const std::shared_future<client::Worker*> self = started.get_future();
  const auto handle = [&](const v1::LeasedTask& task, const std::stop_token& stop) {
    if (task.task_id() == "slow") {
      std::promise<void> stopped;
      const std::future<void> has_stopped = stopped.get_future();
      const std::stop_callback on_stop(stop, [&] { stopped.set_value(); });
      has_stopped.wait();
      return client::Verdict{};
    }
    v1::Progress progress;
    progress.set_done(3);
    self.get()->ReportProgress(task, progress);
    for (uint64_t shown = 0; shown != 3 && !stop.stop_requested();) {
      shown = fila.GetTask(ForTheFilm<v1::GetTaskRequest>()).value().task().progress().done();
    }
    return client::Verdict{.delay = client::kAutomaticDelay, .result_problem = "no result"};
  };
  std::map<std::string, client::Interruption> ends;
  client::Worker worker(fila, {.queue = "cc", .tasks_max = 2, .log = [](const std::string&) {}}, handle,
                        [&](const v1::LeasedTask& task, const client::Verdict&, const client::Settlement& settlement) {
                          ends[task.task_id()] = settlement.interruption;
                        });
  started.set_value(&worker);
  Expect(worker.Wait().ok(), "the worker ends well");
  Expect(ends.at("slow") == client::Interruption::kTimedOut && ends.at("film") == client::Interruption::kNone,
         "only the slow task timed out");
}

void Run(client::Client& fila) {
  v1::CreateQueueRequest create;
  create.set_queue("cc");
  create.mutable_settings()->set_max_attempts(1);
  create.mutable_settings()->set_max_leased_per_group(1);
  Expect(fila.CreateQueue(create).value().settings().max_leased_per_group() == 1, "the queue has its limit");
  auto open = ForTheSet<v1::OpenSetRequest>();
  open.set_queue("cc-end");
  Expect(fila.OpenSet(open).value().set().state() == v1::SET_STATE_OPEN, "the set is open");
  v1::NewTask task;
  task.set_set("cc");
  task.set_group("g");
  for (const auto& [id, seconds] : {std::pair{"slow", 1}, std::pair{"film", 120}}) {
    task.set_task_id(id);
    task.mutable_time_limit()->set_seconds(seconds);
    Expect(fila.Enqueue("cc", task).ok(), "a member is added");
  }
  Expect(fila.CloseSet(ForTheSet<v1::CloseSetRequest>()).value().set().pending() == 2, "it waits for two members");
  Work(fila);

  Expect(fila.WaitTask(ForTheFilm<v1::WaitTaskRequest>()).value().result_problem() == "no result", "it says why");
  Expect(fila.Enqueue("cc", task).value().receipt.first_state() == v1::FIRST_TASK_STATE_DONE, "a duplicate is done");
  const v1::TaskSet set = fila.GetSet(ForTheSet<v1::GetSetRequest>()).value().set();
  Expect(set.state() == v1::SET_STATE_FINISHED && set.done() == 1 && set.failed() == 1, "the set has finished");
  Expect(!fila.ListSets({}).value().sets().empty(), "it is listed");
  Expect(fila.DeleteSet(ForTheSet<v1::DeleteSetRequest>()).ok(), "it is deleted");
  Expect(client::RetryDelay(1) >= absl::Milliseconds(100), "a retry waits");
}

}  // namespace

int main() {                                                // NOLINT(bugprone-exception-escape)
  const char* const servers = std::getenv("FILA_SERVERS");  // NOLINT(concurrency-mt-unsafe)
  client::Client fila({.servers = absl::StrSplit(servers, ',')});
  Run(fila);
}
