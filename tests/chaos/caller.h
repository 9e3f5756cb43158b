// One client of a chaos run: sends each call to a random node and records the outcome for every task. Not thread-safe.
#ifndef FILA_TESTS_CHAOS_CALLER_H_
#define FILA_TESTS_CHAOS_CALLER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/cpp/base/failure.h"
#include "fila/v1/queue.pb.h"
#include "tests/chaos/ledger.h"
#include "tests/chaos/promises.h"
#include "tests/integration/cluster.h"
#include "tests/simulation/base/random.h"

namespace fila::chaos {

// The duration of every lease, because the checks need them equal. Short, so that leases expire during faults.
inline constexpr absl::Duration kLease = absl::Seconds(3);

Answer AnswerOf(const client::Failure& failure);
Answer AnswerOf(v1::AckStatus status);

// Waits for `duration`. Returns false at once when `stop` is requested.
bool Pause(const std::stop_token& stop, absl::Duration duration);

// The payload that a task always has, or another one to provoke a conflict.
enum class Payload { kUsual, kConflicting };
v1::NewTask MakeTask(const std::string& queue, TaskNumber number, Payload payload = Payload::kUsual);
uint64_t ContentOf(const std::string& queue, const std::string& payload);

// Whether to call a node now. Called from several threads. Null stands for all nodes.
using NodeFilter = std::function<bool(int id)>;

class Caller {
 public:
  // `name` is the client's number in printed histories.
  Caller(const testing::Cluster& cluster, Ledger* ledger, uint64_t seed, int name, NodeFilter filter);

  // Sends one call and returns an answer for each task. Uses Enqueue for one task, EnqueueBatch for several.
  std::vector<Answer> Enqueue(const std::string& queue, const std::vector<TaskNumber>& tasks,
                              Payload payload = Payload::kUsual);

  // Leases up to `tasks_max` tasks and waits up to `wait` for the first. Retries an unknown outcome a few times with
  // the same request id. Also repeats some successful requests, which must return the same leases.
  std::vector<v1::LeaseRef> Dequeue(const std::string& queue, uint32_t tasks_max, absl::Duration wait);

  // These retry a few times until every answer is known.
  void Ack(const std::string& queue, const std::vector<v1::LeaseRef>& leases);
  void Nack(const std::string& queue, const std::vector<v1::LeaseRef>& leases, absl::Duration delay);
  void Extend(const std::string& queue, const std::vector<v1::LeaseRef>& leases);

  // Picks a node and notes the time.
  Call Begin(Kind kind, absl::Duration span = absl::ZeroDuration());
  v1::QueueService::Stub& stub(int node) { return nodes_[static_cast<size_t>(node - 1)]->queue(); }

  sim::Random& random() { return random_; }
  Ledger& ledger() { return *ledger_; }

 private:
  template <typename Request, typename Response>
  using Method = grpc::Status (v1::QueueService::Stub::*)(grpc::ClientContext*, const Request&, Response*);

  template <typename Request, typename Response>
  grpc::Status Send(const Call& call, Method<Request, Response> method, const Request& request, Response* response,
                    absl::Duration wait = absl::ZeroDuration());
  // Sends a request, first sent at `start`, until its outcome is known. Records the leases. Returns true on success.
  bool Ask(const v1::DequeueRequest& request, absl::Time start, absl::Duration wait, std::vector<v1::LeaseRef>* leases);
  template <typename Request, typename Response>
  void Update(Kind kind, absl::Duration span, Method<Request, Response> method, Request request,
              std::vector<v1::LeaseRef> leases);

  Ledger* const ledger_;
  const int name_;
  NodeFilter filter_;
  sim::Random random_;
  std::vector<std::unique_ptr<testing::Api>> nodes_;
  uint64_t requests_ = 0;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_CALLER_H_
