// The modes of `fila bench` that use the client library.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/bench/bench_modes.h"
#include "client/cpp/base/call_ids.h"

namespace fila::cli {
namespace {

constexpr int kPolls = 4;  // unanswered dequeues
constexpr uint32_t kTasksOfPoll = 1000;
constexpr int64_t kPollWaitSeconds = 1;

client::Options LibraryOptions(const BenchRun& run) {
  client::Options options = OptionsOf(run.common);
  options.outstanding_calls_max = run.settings.concurrency + 1;
  options.outstanding_bytes_max = std::max<size_t>(options.outstanding_bytes_max,
                                                   (run.settings.payload_bytes + 256) * (run.settings.concurrency + 1));
  return options;
}

v1::NewTask MakeTask(BenchRun& run) {
  v1::NewTask task;
  task.set_payload(run.payloads.Next());
  return task;
}

// Gives a place to the next tasks, after a pause if the last ones failed.
void Continue(BenchRun& run, const absl::Status& last, uint64_t most, BenchRun::Start start) {
  last.ok() ? run.Next(most, std::move(start)) : run.NextAfter(kPauseAfterError, most, std::move(start));
}

// Adds a task, and the next one when this one has ended.
void Enqueue(client::Client& client, BenchRun& run, const BenchTurn& turn) {
  const auto end = [&client, &run, turn](const absl::Status& status) {
    Continue(run, status, 1, [&client, &run](const BenchTurn& next) { Enqueue(client, run, next); });
    status.ok() ? run.Success(turn) : run.Failure(turn, status);
  };
  const absl::Status accepted = client.EnqueueAsync(
      run.NextQueue(), MakeTask(run), [end](const absl::StatusOr<client::Enqueued>& result) { end(result.status()); });
  if (!accepted.ok()) end(accepted);
}

// Adds a batch, and the next one, of up to `most` tasks, when this one has ended.
void EnqueueBatch(client::Client& client, BenchRun& run, uint64_t most, const BenchTurn& turn) {
  v1::EnqueueBatchRequest request;
  request.set_queue(run.queue);
  for (uint64_t i = 0; i < turn.tasks; ++i) *request.add_tasks() = MakeTask(run);
  client.EnqueueBatchAsync(
      std::move(request),
      [&client, &run, most, turn](const absl::StatusOr<std::vector<absl::StatusOr<client::Enqueued>>>& results) {
        Continue(run, results.status(), most,
                 [&client, &run, most](const BenchTurn& next) { EnqueueBatch(client, run, most, next); });
        if (!results.ok()) return run.Failure(turn, results.status());
        const auto failed = static_cast<uint64_t>(
            std::count_if(results->begin(), results->end(), [](const auto& result) { return !result.ok(); }));
        const BenchTurn added{.start = turn.start, .tasks = turn.tasks - failed};
        if (failed > 0) {
          run.Failure({.start = turn.start, .tasks = failed}, absl::InternalError("tasks of a batch failed"));
        }
        if (added.tasks > 0) run.Success(added);
      });
}

// Adds, leases and acknowledges every task. A task is complete when both answers are in, to its enqueue and to its ack.
// Their order varies, because a worker can be faster than the answer to the producer.
class Cycle {
 public:
  explicit Cycle(BenchRun& run) : run_(run), client_(LibraryOptions(run)) {}

  void Run() {
    for (uint64_t i = 0; i < run_.settings.concurrency; ++i) Next(absl::OkStatus());
    for (int i = 0; i < kPolls; ++i) Poll();
    run_.AwaitAll();
    std::unique_lock lock(mutex_);
    ended_ = true;
    for (client::CancelCall& cancel : cancels_) {
      if (cancel != nullptr) cancel();
    }
    idle_.wait(lock, [this] { return polls_ == 0; });
  }

 private:
  struct Life {
    BenchTurn turn;
    bool enqueued = false;
    std::optional<absl::Status> acked;
  };

  void Next(const absl::Status& last) {
    Continue(run_, last, 1, [this](const BenchTurn& turn) { Begin(turn); });
  }

  void Begin(const BenchTurn& turn) {
    v1::NewTask task = MakeTask(run_);
    client::FillIds(task);
    const std::string id = task.task_id();
    {
      std::lock_guard lock(mutex_);
      lives_[id] = {.turn = turn};
    }
    const absl::Status accepted =
        client_.EnqueueAsync(run_.queue, std::move(task), [this, id](absl::StatusOr<client::Enqueued> result) {
          if (!result.ok()) return End(id, result.status());
          Note(id, [](Life& life) { life.enqueued = true; });
        });
    if (!accepted.ok()) End(id, accepted);
  }

  // Records one of the two answers. Ends the task if it has both.
  template <typename Change>
  void Note(const std::string& id, Change change) {
    std::unique_lock lock(mutex_);
    const auto at = lives_.find(id);
    if (at == lives_.end()) return;
    change(at->second);
    if (!at->second.enqueued || !at->second.acked.has_value()) return;
    const absl::Status status = *at->second.acked;
    lock.unlock();
    End(id, status);
  }

  // Ends a task once: if it is delivered twice, only its first ack counts.
  void End(const std::string& id, const absl::Status& status) {
    std::unique_lock lock(mutex_);
    const auto at = lives_.find(id);
    if (at == lives_.end()) return;
    const BenchTurn turn = at->second.turn;
    lives_.erase(at);
    lock.unlock();
    Next(status);
    status.ok() ? run_.Success(turn) : run_.Failure(turn, status);
  }

  // Fails the tasks that wait to be leased, because no task can be leased. Otherwise the benchmark would never end.
  void FailWaiting(const absl::Status& status) {
    std::vector<std::string> waiting;
    {
      std::lock_guard lock(mutex_);
      for (const auto& [id, life] : lives_) {
        if (life.enqueued) waiting.push_back(id);
      }
    }
    for (const std::string& id : waiting) End(id, status);
  }

  void Poll() {
    v1::DequeueRequest request;
    request.set_queue(run_.queue);
    request.set_max_tasks(kTasksOfPoll);
    request.set_worker_id("bench");
    request.mutable_wait()->set_seconds(kPollWaitSeconds);
    {
      std::lock_guard lock(mutex_);
      if (ended_) return;
      ++polls_;
    }
    client::CancelCall cancel = client_.DequeueAsync(
        std::move(request), [this](absl::StatusOr<v1::DequeueResponse> response) { OnTasks(std::move(response)); });
    std::lock_guard lock(mutex_);
    if (ended_) cancel();
    cancels_[next_cancel_++ % cancels_.size()] = std::move(cancel);
  }

  void OnTasks(absl::StatusOr<v1::DequeueResponse> response) {
    if (response.ok()) {
      for (v1::LeasedTask& task : *response->mutable_tasks()) {
        v1::LeaseRef lease;
        lease.set_task_id(task.task_id());
        lease.set_lease_token(task.lease_token());
        client_.AckAsync(run_.queue, std::move(lease),
                         [this, id = task.task_id()](absl::StatusOr<v1::AckStatus> status) {
                           // If the lease has expired, the task is delivered again.
                           if (status.ok() && *status != v1::ACK_STATUS_OK && *status != v1::ACK_STATUS_ALREADY_DONE)
                             return;
                           Note(id, [&status](Life& life) { life.acked = status.status(); });
                         });
      }
    } else if (!absl::IsCancelled(response.status())) {
      FailWaiting(response.status());
    }
    Poll();
    std::lock_guard lock(mutex_);
    --polls_;
    idle_.notify_all();
  }

  BenchRun& run_;
  std::mutex mutex_;
  std::condition_variable idle_;
  std::unordered_map<std::string, Life> lives_;
  bool ended_ = false;
  int polls_ = 0;
  size_t next_cancel_ = 0;
  std::array<client::CancelCall, kPolls * 2> cancels_;
  client::Client client_;  // last: its callbacks use the rest
};

}  // namespace

void BenchLibrary(BenchRun& run) {
  client::Client client(LibraryOptions(run));
  for (uint64_t i = 0; i < run.settings.concurrency; ++i) {
    run.Next(1, [&client, &run](const BenchTurn& turn) { Enqueue(client, run, turn); });
  }
  run.AwaitAll();
}

void BenchBatch(BenchRun& run) {
  client::Client client(LibraryOptions(run));
  for (uint64_t free = run.settings.concurrency; free > 0;) {
    const uint64_t size = std::min(free, run.settings.batch);
    run.Next(size, [&client, &run, size](const BenchTurn& turn) { EnqueueBatch(client, run, size, turn); });
    free -= size;
  }
  run.AwaitAll();
}

void BenchCycle(BenchRun& run) { Cycle(run).Run(); }

}  // namespace fila::cli
