// Fake nodes on loopback for the client's tests. Each test scripts their behaviour.
#ifndef FILA_TESTS_UNIT_CLIENT_HELPER_H_
#define FILA_TESTS_UNIT_CLIENT_HELPER_H_

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/v1/admin.grpc.pb.h"
#include "fila/v1/cluster.grpc.pb.h"
#include "fila/v1/queue.grpc.pb.h"
#include "fila/v1/set.grpc.pb.h"
#include "google/rpc/error_details.pb.h"
#include "grpc/health/v1/health.grpc.pb.h"
#include "tests/unit/client/cpp/fake_node_checks.h"

namespace fila::testing {

// An error like those of real nodes. Its ErrorInfo means that nothing was done.
inline google::rpc::Status FilaError(int code, const std::string& reason, int retry_ms = -1) {
  google::rpc::Status status;
  status.set_code(code);
  status.set_message(reason);
  google::rpc::ErrorInfo info;
  info.set_domain("fila");
  info.set_reason(reason);
  std::ignore = status.add_details()->PackFrom(info);
  if (retry_ms >= 0) {
    google::rpc::RetryInfo retry;
    retry.mutable_retry_delay()->set_nanos(retry_ms * 1'000'000);
    std::ignore = status.add_details()->PackFrom(retry);
  }
  return status;
}

inline grpc::Status ToGrpc(const google::rpc::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()), status.message(), status.SerializeAsString()};
}

// The state shared by all fake nodes of a test: who leads, which tasks were accepted, and so on.
struct FakeCluster {
  static constexpr int64_t kBackoff = -1;

  struct Accepted {
    std::string queue, id, payload;
  };

  std::mutex mutex;
  std::condition_variable changed;
  std::string cluster_id = "test";
  uint32_t leader = 1;
  uint64_t round = 1;
  std::map<uint32_t, std::string> addresses;  // advertised
  std::vector<Accepted> accepted;             // in order, each id once
  std::set<std::string> ids;
  std::vector<std::string> seen;                                   // ids in the order of arrival, repeats included
  std::map<std::string, std::vector<std::string>> request_ids_of;  // by payload, also of refused attempts
  std::vector<v1::Event> events;  // of all nodes; each node sends its own and ends the stream
  std::deque<v1::LeasedTask> to_lease;
  std::vector<std::string> acked, nacked, rejected, extended;
  std::vector<std::string> nack_notes, extension_notes;  // of progress
  std::vector<int64_t> nack_delays_ms;                   // one per lease, or kBackoff
  uint32_t silent = 0;                                   // the node that the others can't hear
  uint64_t refused_returns = 0;  // Nacks with not_begun that were refused because takes_back is false
  bool takes_back = true;
  uint64_t questions = 0;                  // GetClusterStatus calls at all nodes
  bool leader_answers_late = false;        // the leader answers GetClusterStatus after 50 ms
  std::map<uint32_t, uint64_t> committed;  // by node id; missing: 0
  std::vector<v1::Task> dead;
  std::vector<std::string> request_ids;
  std::map<std::string, std::vector<v1::LeasedTask>> leased;  // by request_id
  std::vector<std::string> not_begun;                         // returned to `to_lease`
  std::set<std::string> asked_at_once;                        // request_ids of dequeues without a wait

  // Locks the mutex, for reading the state while nodes run.
  std::unique_lock<std::mutex> Look() { return std::unique_lock<std::mutex>(mutex); }

  void Lead(uint32_t id) {
    std::lock_guard lock(mutex);
    leader = id;
    ++round;
    changed.notify_all();
  }

  std::string epoch() const { return absl::StrCat(round, ".", leader); }

  // Call this with the mutex held.
  v1::Receipt Accept(const std::string& queue, const v1::NewTask& task) {
    const std::string id = task.task_id().empty() ? absl::StrCat("made-", seen.size()) : task.task_id();
    seen.push_back(id);
    v1::Receipt receipt;
    receipt.set_task_id(id);
    receipt.set_epoch(epoch());
    receipt.set_replicas_synced(2);
    receipt.set_duplicate(!ids.insert(id).second);
    if (!receipt.duplicate()) accepted.push_back({queue, id, task.payload()});
    receipt.set_index(ids.size());
    changed.notify_all();
    return receipt;
  }

  // Waits for `condition`. Returns false after 10 s.
  bool Await(const std::function<bool()>& condition) {
    std::unique_lock lock(mutex);
    return changed.wait_for(lock, std::chrono::seconds(10), condition);
  }
};

class FakeNode {
 public:
  FakeNode(FakeCluster& cluster, uint32_t id, int port = 0)
      : cluster_(cluster), id_(id), queue_(*this), status_(*this), admin_(*this) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(absl::StrCat("127.0.0.1:", port), grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&health_);
    builder.RegisterService(&queue_);
    builder.RegisterService(&status_);
    builder.RegisterService(&admin_);
    builder.RegisterService(&sets_);
    server_ = builder.BuildAndStart();
    address_ = absl::StrCat("127.0.0.1:", port);
    std::lock_guard lock(cluster_.mutex);
    cluster_.addresses[id] = address_;
  }
  ~FakeNode() { Kill(); }

  const std::string& address() const { return address_; }

  // Like kill -9: breaks every connection.
  void Kill() {
    if (server_ == nullptr) return;
    {
      std::lock_guard lock(cluster_.mutex);
      dead_ = true;
      cluster_.changed.notify_all();
    }
    server_->Shutdown(std::chrono::system_clock::now());
    server_->Wait();
    server_ = nullptr;
  }

  // The script and some counters, guarded by the cluster's mutex.
  uint64_t messages = 0;  // of EnqueueStreams
  uint64_t streams = 0;
  uint64_t batches = 0;  // EnqueueBatch calls
  uint64_t atomic_batches = 0;
  uint64_t ack_calls = 0;
  std::vector<v1::SettleRequest> settles;
  std::vector<std::string> completed;                            // task ids
  std::map<std::string, google::rpc::Status> completion_errors;  // by task id, for all its attempts
  std::map<std::string, int> completion_attempts;
  grpc::Status settle_error;  // for all Settles
  bool answering = true;      // answers EnqueueStream, EnqueueBatch and Ack; otherwise these wait
  std::set<uint64_t> cuts;    // breaks the stream after accepting these messages, without an answer; the first is 1
  std::string poison;         // a task with this payload ends the stream with INVALID_ARGUMENT
  bool rejects = false;       // ends every EnqueueStream with UNAUTHENTICATED
  std::map<std::string, std::deque<google::rpc::Status>> task_errors;  // by payload, for the next attempts of that task
  std::deque<grpc::Status> batch_errors;                               // for the next calls
  std::deque<grpc::Status> dequeue_errors;                             // for the next calls; the tasks are kept
  bool hands_out = false;         // tasks from an EnqueueStream can be leased at once
  uint64_t answers_after = 0;     // answers EnqueueStreams only some time after this many acks
  bool last_attempt = false;      // a nacked task becomes a dead letter
  bool answers_too_late = false;  // answers a dequeue with tasks only after it was cancelled

 private:
  void Stamp(grpc::ServerContext* context) {
    std::lock_guard lock(cluster_.mutex);
    context->AddInitialMetadata("fila-lamport", "100");
    context->AddInitialMetadata("fila-leader", cluster_.addresses[cluster_.leader]);
    context->AddInitialMetadata("fila-epoch", cluster_.epoch());
  }

  // Call this with the mutex held. Returns the errors scripted for this task first.
  v1::EnqueueResult Decide(const std::string& queue, const v1::NewTask& task) {
    v1::EnqueueResult result;
    cluster_.request_ids_of[task.payload()].push_back(task.request_id());
    auto& errors = task_errors[task.payload()];
    if (const auto invalid = CheckTask(queue, task)) {
      *result.mutable_error() = *invalid;
    } else if (!errors.empty()) {
      cluster_.seen.push_back(task.task_id());
      *result.mutable_error() = errors.front();
      errors.pop_front();
    } else {
      *result.mutable_receipt() = cluster_.Accept(queue, task);
    }
    return result;
  }

  class Health final : public grpc::health::v1::Health::Service {
    grpc::Status Check(grpc::ServerContext*, const grpc::health::v1::HealthCheckRequest*,
                       grpc::health::v1::HealthCheckResponse* response) override {
      response->set_status(grpc::health::v1::HealthCheckResponse::SERVING);
      return grpc::Status::OK;
    }
  };

  // Answers at once. A set finishes with the third call that wants to wait for it.
  class Sets final : public v1::SetService::Service {
    grpc::Status GetSet(grpc::ServerContext*, const v1::GetSetRequest* request, v1::GetSetResponse* response) override {
      const bool finished = request->wait().seconds() > 0 && ++waits_ >= 3;
      response->mutable_set()->set_state(finished ? v1::SET_STATE_FINISHED : v1::SET_STATE_CLOSED);
      return ++calls_ > 4 ? grpc::Status(grpc::StatusCode::NOT_FOUND, "asked too often") : grpc::Status::OK;
    }

    std::atomic<int> calls_ = 0;
    std::atomic<int> waits_ = 0;
  };

  class Queue final : public v1::QueueService::Service {
   public:
    explicit Queue(FakeNode& node) : node_(node), cluster_(node.cluster_) {}

    grpc::Status Enqueue(grpc::ServerContext* context, const v1::EnqueueRequest* request,
                         v1::EnqueueResponse* response) override {
      node_.Stamp(context);
      const std::lock_guard lock(cluster_.mutex);
      const v1::EnqueueResult result = node_.Decide(request->queue(), request->task());
      if (result.has_error()) return ToGrpc(result.error());
      *response->mutable_receipt() = result.receipt();
      return grpc::Status::OK;
    }

    grpc::Status EnqueueStream(
        grpc::ServerContext* context,
        grpc::ServerReaderWriter<v1::EnqueueStreamResponse, v1::EnqueueStreamRequest>* stream) override {
      node_.Stamp(context);
      stream->SendInitialMetadata();
      v1::EnqueueStreamRequest request;
      std::vector<v1::EnqueueStreamResponse> held;
      std::unique_lock lock(cluster_.mutex);
      ++node_.streams;
      if (node_.rejects) return ToGrpc(FilaError(16, "UNAUTHENTICATED"));
      lock.unlock();
      while (stream->Read(&request)) {
        if (grpc::Status refused = CheckRequest(request); !refused.ok()) return refused;
        v1::EnqueueStreamResponse response;
        response.set_confirmed_sequence(request.sequence());
        lock.lock();
        ++node_.messages;
        cluster_.changed.notify_all();
        cluster_.changed.wait(lock, [&] { return node_.answering || node_.dead_ || context->IsCancelled(); });
        for (int i = 0; i < request.tasks_size(); ++i) {
          if (!node_.poison.empty() && request.tasks(i).payload() == node_.poison) {
            return ToGrpc(FilaError(3, "INVALID_TASK"));
          }
          v1::EnqueueStreamResult* result = response.add_results();
          result->set_sequence(request.sequence());
          result->set_position(static_cast<uint32_t>(i));
          const bool several = request.queue() == "-";
          const std::string queue = several ? request.tasks(i).queue() : request.queue();
          if (several) request.mutable_tasks(i)->clear_queue();
          *result->mutable_result() = node_.Decide(queue, request.tasks(i));
        }
        if (node_.cuts.count(node_.messages) > 0) return {grpc::StatusCode::UNAVAILABLE, "cut"};
        if (node_.hands_out) HandOut(response);
        held.push_back(std::move(response));
        if (cluster_.accepted.size() >= node_.answers_after) {
          if (node_.answers_after > 0) AwaitAcks(lock);
          for (const v1::EnqueueStreamResponse& one : held) stream->Write(one);
          held.clear();
        }
        lock.unlock();
      }
      return grpc::Status::OK;
    }

    grpc::Status EnqueueBatch(grpc::ServerContext* context, const v1::EnqueueBatchRequest* request,
                              v1::EnqueueBatchResponse* response) override {
      node_.Stamp(context);
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::unique_lock lock(cluster_.mutex);
      ++node_.batches;
      if (request->atomic()) ++node_.atomic_batches;
      cluster_.changed.notify_all();
      cluster_.changed.wait(lock, [&] { return node_.answering || node_.dead_; });
      if (!node_.batch_errors.empty()) {
        const grpc::Status error = node_.batch_errors.front();
        node_.batch_errors.pop_front();
        return error;
      }
      for (const v1::NewTask& task : request->tasks()) *response->add_results() = node_.Decide(request->queue(), task);
      return grpc::Status::OK;
    }

    grpc::Status Dequeue(grpc::ServerContext* context, const v1::DequeueRequest* request,
                         v1::DequeueResponse* response) override {
      node_.Stamp(context);
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::unique_lock lock(cluster_.mutex);
      cluster_.request_ids.push_back(request->request_id());
      cluster_.changed.notify_all();
      if (!node_.dequeue_errors.empty()) {
        const grpc::Status error = node_.dequeue_errors.front();
        node_.dequeue_errors.pop_front();
        return error;
      }
      if (const auto known = cluster_.leased.find(request->request_id()); known != cluster_.leased.end()) {
        response->mutable_tasks()->Assign(known->second.begin(), known->second.end());
        return grpc::Status::OK;
      }
      const auto wait =
          std::chrono::seconds(request->wait().seconds()) + std::chrono::nanoseconds(request->wait().nanos());
      const auto until = std::chrono::steady_clock::now() + wait;
      while (cluster_.to_lease.empty() && !node_.dead_ && !context->IsCancelled()) {
        // Cancelling a call notifies no condition variable, so check every 10 ms.
        const auto look = std::chrono::steady_clock::now() + std::chrono::milliseconds(10);
        if (look > until) break;
        cluster_.changed.wait_until(lock, look);
      }
      // IsCancelled() can lag behind the repeat that a client sends after it has cancelled. A real node then releases
      // the tasks when the call ends, which a synchronous handler can't see. So the repeat ends the first call.
      if (request->has_wait() && cluster_.asked_at_once.contains(request->request_id())) return grpc::Status::OK;
      if (!request->has_wait()) cluster_.asked_at_once.insert(request->request_id());
      const int most = request->max_tasks() == 0 ? 1 : static_cast<int>(request->max_tasks());
      while (!cluster_.to_lease.empty() && response->tasks_size() < most && !context->IsCancelled()) {
        cluster_.to_lease.front().mutable_lease_duration()->set_seconds(30);
        cluster_.leased[request->request_id()].push_back(cluster_.to_lease.front());
        *response->add_tasks() = std::move(cluster_.to_lease.front());
        cluster_.to_lease.pop_front();
      }
      if (response->tasks().empty()) return grpc::Status::OK;
      cluster_.changed.notify_all();
      while (node_.answers_too_late && !context->IsCancelled()) {
        cluster_.changed.wait_for(lock, std::chrono::milliseconds(10));
      }
      return grpc::Status::OK;
    }

    grpc::Status Ack(grpc::ServerContext* context, const v1::AckRequest* request, v1::AckResponse* response) override {
      node_.Stamp(context);
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::unique_lock lock(cluster_.mutex);
      ++node_.ack_calls;
      cluster_.changed.notify_all();
      cluster_.changed.wait(lock, [&] { return node_.answering || node_.dead_; });
      for (const v1::LeaseRef& lease : request->leases()) {
        cluster_.acked.push_back(lease.task_id());
        v1::AckResult* result = response->add_results();
        result->set_task_id(lease.task_id());
        result->set_status(lease.lease_token() == 0 ? v1::ACK_STATUS_STALE_LEASE : v1::ACK_STATUS_OK);
      }
      return grpc::Status::OK;
    }

    grpc::Status Nack(grpc::ServerContext* context, const v1::NackRequest* request,
                      v1::NackResponse* response) override {
      node_.Stamp(context);
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::lock_guard lock(cluster_.mutex);
      cluster_.changed.notify_all();
      if (request->not_begun() && !cluster_.takes_back) {
        ++cluster_.refused_returns;
        return ToGrpc(FilaError(14, "NO_LEADER"));
      }
      if (request->not_begun()) return TakeBack(*request, response);
      for (const v1::LeaseRef& lease : request->leases()) {
        const int64_t delay_ms = request->delay().seconds() * 1000 + request->delay().nanos() / 1'000'000;
        cluster_.nack_delays_ms.push_back(request->backoff() ? FakeCluster::kBackoff : delay_ms);
        cluster_.nacked.push_back(absl::StrCat(lease.task_id(), ": ", request->reason()));
        if (lease.has_progress()) cluster_.nack_notes.push_back(lease.progress().note());
        if (request->reject()) cluster_.rejected.push_back(lease.task_id());
        v1::NackResult* result = response->add_results();
        result->set_task_id(lease.task_id());
        result->set_status(v1::ACK_STATUS_OK);
        result->set_dead(node_.last_attempt || request->reject());
      }
      return grpc::Status::OK;
    }

    grpc::Status TakeBack(const v1::NackRequest& request, v1::NackResponse* response) {
      for (const v1::LeaseRef& lease : request.leases()) {
        cluster_.not_begun.push_back(lease.task_id());
        response->add_results()->set_status(v1::ACK_STATUS_OK);
        for (auto& [request_id, tasks] : cluster_.leased) {
          const auto task = std::find_if(tasks.begin(), tasks.end(),
                                         [&](const v1::LeasedTask& one) { return one.task_id() == lease.task_id(); });
          if (task == tasks.end()) continue;
          cluster_.to_lease.push_back(*task);
          tasks.erase(task);
        }
      }
      std::erase_if(cluster_.leased, [](const auto& one) { return one.second.empty(); });
      return grpc::Status::OK;
    }

    grpc::Status ExtendLease(grpc::ServerContext*, const v1::ExtendLeaseRequest* request,
                             v1::ExtendLeaseResponse* response) override {
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::lock_guard lock(cluster_.mutex);
      for (const v1::LeaseRef& lease : request->leases()) {
        cluster_.extended.push_back(lease.task_id());
        if (lease.has_progress()) cluster_.extension_notes.push_back(lease.progress().note());
        response->add_results()->set_status(v1::ACK_STATUS_OK);
      }
      cluster_.changed.notify_all();
      return grpc::Status::OK;
    }

    grpc::Status CompleteAndEnqueue(grpc::ServerContext*, const v1::CompleteAndEnqueueRequest* request,
                                    v1::CompleteAndEnqueueResponse* response) override {
      const std::lock_guard lock(cluster_.mutex);
      const std::string& id = request->lease().task_id();
      ++node_.completion_attempts[id];
      cluster_.changed.notify_all();
      if (node_.completion_errors.contains(id)) return ToGrpc(node_.completion_errors[id]);
      node_.completed.push_back(id);
      response->set_status(v1::ACK_STATUS_OK);
      return grpc::Status::OK;
    }

    grpc::Status Settle(grpc::ServerContext* context, const v1::SettleRequest* request,
                        v1::SettleResponse* response) override {
      {
        const std::lock_guard lock(cluster_.mutex);
        node_.settles.push_back(*request);
        if (!node_.settle_error.ok()) return node_.settle_error;
      }
      for (const v1::SettlePart& part : request->parts()) {
        v1::SettleResult& result = *response->add_results();
        grpc::Status status;
        if (part.has_ack()) status = Ack(context, &part.ack(), result.mutable_ack());
        if (part.has_nack()) status = Nack(context, &part.nack(), result.mutable_nack());
        if (part.has_extend()) status = ExtendLease(context, &part.extend(), result.mutable_extend());
        if (part.has_complete()) status = CompleteAndEnqueue(context, &part.complete(), result.mutable_complete());
        if (!status.ok() && !result.mutable_error()->ParseFromString(status.error_details())) return status;
      }
      return grpc::Status::OK;
    }

   private:
    void HandOut(const v1::EnqueueStreamResponse& response) {
      for (const v1::EnqueueStreamResult& added : response.results()) {
        if (!added.result().has_receipt()) continue;
        v1::LeasedTask leased;
        leased.set_task_id(added.result().receipt().task_id());
        leased.set_lease_token(1);
        cluster_.to_lease.push_back(leased);
      }
      cluster_.changed.notify_all();
    }

    void AwaitAcks(std::unique_lock<std::mutex>& lock) {
      cluster_.changed.wait(lock, [&] { return cluster_.acked.size() >= node_.answers_after || node_.dead_; });
      cluster_.changed.wait_for(lock, std::chrono::milliseconds(200), [&] { return node_.dead_; });
      node_.answers_after = 0;
    }

    FakeNode& node_;
    FakeCluster& cluster_;
  };

  class Status final : public v1::ClusterService::Service {
   public:
    explicit Status(FakeNode& node) : node_(node), cluster_(node.cluster_) {}

    grpc::Status GetClusterStatus(grpc::ServerContext*, const v1::GetClusterStatusRequest*,
                                  v1::GetClusterStatusResponse* response) override {
      std::unique_lock lock(cluster_.mutex);
      ++cluster_.questions;
      cluster_.changed.notify_all();
      if (cluster_.leader_answers_late && cluster_.leader == node_.id_) {
        cluster_.changed.wait_for(lock, std::chrono::milliseconds(50), [&] { return node_.dead_; });
      }
      response->set_cluster_id(cluster_.cluster_id);
      response->set_node_id(node_.id_);
      response->set_leader_id(cluster_.leader);
      response->set_epoch(cluster_.epoch());
      response->set_commit_index(CommittedAt(node_.id_));
      response->mutable_rates()->set_enqueued(1'234'567.8);
      response->mutable_rates()->set_leased(1'234'567.8);
      response->mutable_rates()->set_acked(0.26);
      for (const auto& [id, address] : cluster_.addresses) {
        v1::Member* member = response->add_members();
        member->set_node_id(id);
        member->set_address(address);
        if (id == cluster_.silent) continue;
        member->set_reachable(true);
        member->set_prepared_index(CommittedAt(id));
        member->set_committed_index(CommittedAt(id));
        member->set_role(id == cluster_.leader ? v1::MEMBER_ROLE_LEADER : v1::MEMBER_ROLE_FOLLOWER);
      }
      return grpc::Status::OK;
    }

    uint64_t CommittedAt(uint32_t id) const {
      const auto found = cluster_.committed.find(id);
      return found == cluster_.committed.end() ? 0 : found->second;
    }

    // Node 2 has a new disk, node 1 is a member, and other nodes don't exist.
    grpc::Status ReplaceMember(grpc::ServerContext*, const v1::ReplaceMemberRequest* request,
                               v1::ReplaceMemberResponse* response) override {
      if (request->node_id() > 2) return ToGrpc(FilaError(5, "NO_SUCH_NODE"));
      response->set_already_member(request->node_id() == 1);
      if (request->node_id() == 2) response->set_index(17);
      return grpc::Status::OK;
    }

    grpc::Status TransferLeadership(grpc::ServerContext*, const v1::TransferLeadershipRequest* request,
                                    v1::TransferLeadershipResponse* response) override {
      if (request->node_id() > 3) return ToGrpc(FilaError(5, "NO_SUCH_NODE"));
      response->set_leader_id(request->node_id() == 0 ? 2 : request->node_id());
      return grpc::Status::OK;
    }

    // Sends a part of the snapshot, and then hangs.
    grpc::Status CreateSnapshot(grpc::ServerContext* context, const v1::CreateSnapshotRequest*,
                                grpc::ServerWriter<v1::CreateSnapshotResponse>* writer) override {
      v1::CreateSnapshotResponse first;
      first.set_index(1);
      writer->Write(first);
      std::unique_lock lock(cluster_.mutex);
      while (!node_.dead_ && !context->IsCancelled()) cluster_.changed.wait_for(lock, std::chrono::milliseconds(10));
      return grpc::Status::CANCELLED;
    }

    grpc::Status WatchEvents(grpc::ServerContext*, const v1::WatchEventsRequest* request,
                             grpc::ServerWriter<v1::WatchEventsResponse>* writer) override {
      std::lock_guard lock(cluster_.mutex);
      v1::WatchEventsResponse response;
      for (const v1::Event& event : cluster_.events) {
        if (event.node_id() == node_.id_) *response.add_events() = event;
      }
      writer->Write(response);
      return request->recent_only() ? grpc::Status::OK : ToGrpc(FilaError(14, "NODE_STOPPING"));
    }

   private:
    FakeNode& node_;
    FakeCluster& cluster_;
  };

  class Admin final : public v1::AdminService::Service {
   public:
    explicit Admin(FakeNode& node) : node_(node), cluster_(node.cluster_) {}

    grpc::Status GetQueueStats(grpc::ServerContext*, const v1::GetQueueStatsRequest* request,
                               v1::GetQueueStatsResponse* response) override {
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      if (request->queue() == "absent") return ToGrpc(FilaError(5, "QUEUE_NOT_FOUND"));
      std::lock_guard lock(cluster_.mutex);
      response->set_queue(request->queue().empty() ? "default" : request->queue());
      response->set_ready(cluster_.accepted.size());
      return grpc::Status::OK;
    }

    grpc::Status ListQueues(grpc::ServerContext*, const v1::ListQueuesRequest* request,
                            v1::ListQueuesResponse* response) override {
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::lock_guard lock(cluster_.mutex);
      v1::QueueSummary* queue = response->add_queues();
      queue->set_queue("default");
      queue->set_ready(cluster_.accepted.size());
      const auto committed = cluster_.committed.find(node_.id_);
      if (committed != cluster_.committed.end()) response->set_index(committed->second);
      return grpc::Status::OK;
    }

    grpc::Status GetTask(grpc::ServerContext*, const v1::GetTaskRequest* request,
                         v1::GetTaskResponse* response) override {
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::lock_guard lock(cluster_.mutex);
      for (const v1::Task& task : cluster_.dead) {
        if (task.task_id() != request->task_id()) continue;
        *response->mutable_task() = task;
        *response->add_attempts() = task.last_attempt();
        response->set_payload("payload of " + task.task_id());
        return grpc::Status::OK;
      }
      return ToGrpc(FilaError(5, "TASK_NOT_FOUND"));
    }

    // Two tasks per page.
    grpc::Status ListTasks(grpc::ServerContext*, const v1::ListTasksRequest* request,
                           v1::ListTasksResponse* response) override {
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::lock_guard lock(cluster_.mutex);
      size_t at = request->page_token().empty() ? 0 : std::stoul(request->page_token());
      for (const size_t end = at + 2; at < std::min(end, cluster_.dead.size()); ++at) {
        *response->add_tasks()->mutable_task() = cluster_.dead[at];
      }
      if (at < cluster_.dead.size()) response->set_next_page_token(std::to_string(at));
      return grpc::Status::OK;
    }

    // Redrives two tasks per call.
    grpc::Status RedriveTasks(grpc::ServerContext*, const v1::RedriveTasksRequest* request,
                              v1::RedriveTasksResponse* response) override {
      if (grpc::Status refused = CheckRequest(*request); !refused.ok()) return refused;
      std::lock_guard lock(cluster_.mutex);
      const auto named = [&](const v1::Task& task) {
        const auto& ids = request->task_ids();
        return ids.empty() ? response->redriven() < 2 : std::find(ids.begin(), ids.end(), task.task_id()) != ids.end();
      };
      std::erase_if(cluster_.dead, [&](const v1::Task& task) {
        if (!named(task)) return false;
        response->set_redriven(response->redriven() + 1);
        return true;
      });
      if (!request->task_ids().empty()) {
        response->set_not_dead(static_cast<uint64_t>(request->task_ids_size()) - response->redriven());
      }
      response->set_dead(cluster_.dead.size());
      if (request->has_filter() && !cluster_.dead.empty()) response->set_next_page_token("3");
      return grpc::Status::OK;
    }

   private:
    FakeNode& node_;
    FakeCluster& cluster_;
  };

  FakeCluster& cluster_;
  const uint32_t id_;
  Health health_;
  Sets sets_;
  Queue queue_;
  Status status_;
  Admin admin_;
  bool dead_ = false;
  std::unique_ptr<grpc::Server> server_;
  std::string address_;
};

}  // namespace fila::testing

#endif  // FILA_TESTS_UNIT_CLIENT_HELPER_H_
