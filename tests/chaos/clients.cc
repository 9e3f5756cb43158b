#include "tests/chaos/clients.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/chaos/caller.h"

namespace fila::chaos {
namespace {

using Leases = std::vector<v1::LeaseRef>;

constexpr int kProducers = 2;
constexpr int kWorkers = 3;
constexpr absl::Duration kBetweenEnqueues = absl::Milliseconds(25);
constexpr absl::Duration kBetweenKept = absl::Milliseconds(100);
constexpr absl::Duration kRetryPause = absl::Milliseconds(20);
constexpr absl::Duration kDequeueWait = absl::Milliseconds(500);
constexpr int kBatchMax = 5;
constexpr int kTakenMax = 10;
// A repeated enqueue must come before the ledger forgets its task.
constexpr absl::Duration kRepeatWithin = absl::Seconds(10);
static_assert(kRepeatWithin < kRemembered);
constexpr size_t kRecentMax = 64;

constexpr uint32_t kDrainedAtOnce = 100;
constexpr absl::Duration kDrainPatience = absl::Seconds(60);

// Enqueues tasks, one call at a time, and retries each until its outcome is known. Repeats some enqueues later.
class Producer {
 public:
  Producer(Caller caller, std::vector<std::string> queues) : caller_(std::move(caller)), queues_(std::move(queues)) {}

  void Run(const std::stop_token& stop, absl::Duration interval) {
    while (Pause(stop, interval)) {
      if (!recent_.empty() && caller_.random().Chance(0.1)) {
        Repeat();
      } else {
        EnqueueNew(stop);
      }
    }
  }

 private:
  struct Recent {
    absl::Time at;
    std::string queue;
    TaskNumber task = 0;
  };

  void EnqueueNew(const std::stop_token& stop) {
    const std::string queue = caller_.random().Pick(queues_);
    const bool single = caller_.random().Chance(0.6);
    std::vector<TaskNumber> tasks(single ? 1 : caller_.random().Below(kBatchMax) + 1);
    for (TaskNumber& task : tasks) task = caller_.ledger().NewTask();
    for (bool maybe_enqueued = false;;) {
      const std::vector<Answer> answers = caller_.Enqueue(queue, tasks);
      const auto count = [&](Answer answer) { return std::count(answers.begin(), answers.end(), answer); };
      maybe_enqueued = maybe_enqueued || count(Answer::kUnknown) > 0;
      if (count(Answer::kUnknown) + count(Answer::kRefused) == 0) break;
      // Giving up after a refusal: this task must never be delivered.
      if (!maybe_enqueued && caller_.random().Chance(0.5)) return;
      if (!Pause(stop, kRetryPause)) return;
    }
    recent_.push_back({Now(), queue, tasks.back()});
    if (recent_.size() > kRecentMax) recent_.pop_front();
  }

  void Repeat() {
    const Recent& one = recent_[caller_.random().Below(recent_.size())];
    if (Now() - one.at > kRepeatWithin) return recent_.clear();
    caller_.Enqueue(one.queue, {one.task}, caller_.random().Chance(0.25) ? Payload::kConflicting : Payload::kUsual);
  }

  Caller caller_;
  const std::vector<std::string> queues_;
  std::deque<Recent> recent_;
};

// Leases tasks and acknowledges most of them. Nacks some, acknowledges some too late, and repeats some calls.
class Worker {
 public:
  explicit Worker(Caller caller) : caller_(std::move(caller)) {}

  void Run(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      if (!late_.empty() && late_.front().due < Now()) {
        caller_.Ack(late_.front().queue, late_.front().leases);
        late_.pop_front();
      }
      const std::string queue = caller_.random().Pick(BusyQueues());
      const auto tasks_max = static_cast<uint32_t>(caller_.random().Below(kTakenMax) + 1);
      const Leases leases = caller_.Dequeue(queue, tasks_max, kDequeueWait);
      if (leases.empty()) {
        Pause(stop, kRetryPause);
      } else {
        Handle(queue, leases);
      }
    }
  }

 private:
  struct Late {
    absl::Time due;
    std::string queue;
    Leases leases;
  };

  void Handle(const std::string& queue, const Leases& leases) {
    const uint64_t choice = caller_.random().Below(100);  // percent
    if (choice < 10) {
      const absl::Duration delay = absl::Milliseconds(caller_.random().Chance(0.5) ? 0 : 300);
      caller_.Nack(queue, leases, delay);
      if (caller_.random().Chance(0.2)) caller_.Nack(queue, leases, delay);
      if (caller_.random().Chance(0.2)) caller_.Ack(queue, leases);
    } else if (choice < 15) {
      late_.push_back({Now() + kLease, queue, leases});
    } else {
      if (choice < 25) caller_.Extend(queue, leases);
      caller_.Ack(queue, leases);
      if (choice > 90) caller_.Ack(queue, leases);
    }
  }

  Caller caller_;
  std::deque<Late> late_;
};

bool DrainQueue(const std::string& queue, testing::Api* api, Caller* caller) {
  for (absl::Time progress = Now(); Now() - progress < kDrainPatience;) {
    const Leases leases = caller->Dequeue(queue, kDrainedAtOnce, kRetryPause);
    if (!leases.empty()) {
      if (queue == kKeptQueue) {
        for (const v1::LeaseRef& lease : leases) caller->ledger().AddInOrder(lease.task_id());
      }
      caller->Ack(queue, leases);
      progress = Now();
      continue;
    }
    v1::GetQueueStatsResponse stats;
    const testing::CallStatus status = api->Stats(queue, &stats);
    if (status.code == grpc::StatusCode::NOT_FOUND) return true;  // never used in a short run
    if (status.ok() && stats.ready() + stats.leased() + stats.delayed() + stats.dead() == 0) return true;
  }
  return false;
}

}  // namespace

const std::vector<std::string>& BusyQueues() {
  static const std::vector<std::string> queues = {"busy-1", "busy-2", "busy-3"};
  return queues;
}

Clients::Clients(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed, const NodeFilter& filter) {
  int name = 0;
  const auto produce = [&](const std::vector<std::string>& queues, absl::Duration interval) {
    threads_.emplace_back([producer = Producer(Caller(cluster, ledger, seed, ++name, filter), queues),
                           interval](const std::stop_token& stop) mutable { producer.Run(stop, interval); });
  };
  for (int i = 0; i < kProducers; ++i) produce(BusyQueues(), kBetweenEnqueues);
  produce({kKeptQueue}, kBetweenKept);
  for (int i = 0; i < kWorkers; ++i) {
    threads_.emplace_back([worker = Worker(Caller(cluster, ledger, seed, ++name, filter))](
                              const std::stop_token& stop) mutable { worker.Run(stop); });
  }
}

void Clients::Stop() {
  for (std::jthread& thread : threads_) thread.request_stop();
  threads_.clear();
}

bool DrainAll(const testing::Cluster& cluster, Ledger* ledger, const NodeFilter& filter) {
  Caller caller(cluster, ledger, 0, 0, filter);
  testing::Api api(cluster.address(1));
  std::vector<std::string> queues = BusyQueues();
  queues.push_back(kKeptQueue);
  return std::all_of(queues.begin(), queues.end(),
                     [&](const std::string& queue) { return DrainQueue(queue, &api, &caller); });
}

}  // namespace fila::chaos
