// The client's view of a server: its address, the connections to it, and the unfinished calls there.
#ifndef FILA_CLIENT_CPP_CLUSTER_NODE_H_
#define FILA_CLIENT_CPP_CLUSTER_NODE_H_

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

#include "absl/time/time.h"
#include "client/cpp/base/failure.h"
#include "fila/security.h"
#include "fila/v1/admin.grpc.pb.h"
#include "fila/v1/cluster.grpc.pb.h"
#include "fila/v1/queue.grpc.pb.h"
#include "fila/v1/schedule.grpc.pb.h"
#include "fila/v1/set.grpc.pb.h"
#include "fila/v1/worker.grpc.pb.h"

namespace fila::client {

// The kind of a call. A poll is one that may wait at the node for a long time: for a task, or for its end.
enum class Load { kCall, kPoll };

// Whether a call is meant for one node, or is repeated at the chosen one if it is cancelled.
enum class Tie { kThisNode, kAnyNode };

// The services of a node on one connection. Thread-safe.
class Stubs {
 public:
  explicit Stubs(const std::shared_ptr<grpc::Channel>& channel)
      : queue_(channel), admin_(channel), schedule_(channel), set_(channel), worker_(channel), cluster_(channel) {}

  v1::QueueService::Stub& queue() { return queue_; }
  v1::AdminService::Stub& admin() { return admin_; }
  v1::ScheduleService::Stub& schedule() { return schedule_; }
  v1::SetService::Stub& set() { return set_; }
  v1::WorkerService::Stub& worker() { return worker_; }
  v1::ClusterService::Stub& cluster() { return cluster_; }
  // Counts the dequeues whose answers have begun to arrive, but are not complete.
  std::atomic<int>& arriving() { return arriving_; }

 private:
  v1::QueueService::Stub queue_;
  v1::AdminService::Stub admin_;
  v1::ScheduleService::Stub schedule_;
  v1::SetService::Stub set_;
  v1::WorkerService::Stub worker_;
  v1::ClusterService::Stub cluster_;
  std::atomic<int> arriving_{0};
};

// Thread-safe. Connects on the first call. All calls share the main connection, until there are so many polls that they
// would use up its streams. Further polls get connections of their own. All connections use the TLS files as they were
// when the node was made.
class Node {
 public:
  using Ptr = std::shared_ptr<Node>;

  static constexpr absl::Duration kConnectTimeout = absl::Seconds(20);

  // `connect_timeout`: for each attempt of the main connection.
  Node(std::string address, std::shared_ptr<const Security> security, absl::Duration connect_timeout = kConnectTimeout);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  const std::string& address() const { return address_; }
  absl::Duration connect_timeout() const { return connect_timeout_; }
  // The state of the main connection.
  bool connected() const { return channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY; }
  bool failing() const { return channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE; }

  // Call Add before a call starts, and Remove after it has ended. CancelCalls reaches the calls in between. Add returns
  // the stubs for the call. `bytes`: the size of its request.
  Stubs& Add(grpc::ClientContext* context, Load load = Load::kCall, size_t bytes = 0, Tie tie = Tie::kThisNode);
  void Remove(grpc::ClientContext* context);
  // Those with Tie::kAnyNode.
  bool HasMovableCalls();
  void CancelMovableCalls();
  // Cancels every unfinished call. Used when the node is silent and another one leads.
  void CancelCalls();
  // Cancels all later calls, too.
  void Close();
  // The size of the requests of the unfinished calls.
  size_t unanswered_bytes();
  // Whether tasks are arriving on the main connection. Other answers wait behind them.
  bool IsDelivering();

  // Pass every failed call through this. Nodes check a connection's certificate for as long as it is open, so a call
  // can be refused although the files were renewed. Such a failure becomes one to retry. `token_version`: from
  // Core::Stamp.
  Failure Reconsider(Failure failure, uint64_t token_version);
  // Whether a call has failed that a new Node, with the current files, may get through. Then report this one as broken.
  bool outdated() const { return outdated_; }

  // From now on, NameCluster adds this id to a call, so that a node of another cluster refuses it.
  void ExpectCluster(std::string cluster_id);
  void NameCluster(grpc::ClientContext* context);

  // Counts answers. If the count stands still while calls wait, the node is silent.
  void NoteAnswer() { answers_.fetch_add(1, std::memory_order_relaxed); }
  uint64_t answers() const { return answers_.load(std::memory_order_relaxed); }
  // Why the node can't serve now, as it says itself, for people. Empty once something else was answered.
  void NoteRefusal(std::string why);
  std::string refusal();

 private:
  struct Connection {
    explicit Connection(const std::shared_ptr<grpc::Channel>& channel) : stubs(channel) {}
    Stubs stubs;
    size_t polls = 0;
  };
  struct Call {
    Connection* poll_on = nullptr;  // null: it is no poll
    size_t bytes = 0;
    Tie tie = Tie::kThisNode;
  };

  Connection& ForPoll();

  const std::string address_;
  const std::shared_ptr<const Security> security_;
  const TlsContents tls_;
  const absl::Duration connect_timeout_;
  const std::shared_ptr<grpc::Channel> channel_;
  std::atomic<bool> outdated_{false};
  std::atomic<uint64_t> answers_{0};
  std::mutex mutex_;
  std::deque<Connection> connections_;  // the first is the main one
  std::unordered_map<grpc::ClientContext*, Call> calls_;
  bool closed_ = false;
  std::string cluster_id_;
  std::string refusal_;
  uint64_t refused_at_ = 0;  // answers() at the time
};

// Connects with this library's settings: quick to reconnect, and patient with a slow handshake. `security` null: no
// TLS.
std::shared_ptr<grpc::Channel> Connect(const std::string& address, const std::shared_ptr<const Security>& security);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_NODE_H_
