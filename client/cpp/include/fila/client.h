// Fila's client library. Give it the address of any node: it finds the leader and follows it.
//
//   fila::client::Client client;  // reads FILA_SERVERS; or client({.servers = {"127.0.0.1:50051"}})
//   const absl::StatusOr<fila::client::Enqueued> added = client.Enqueue("emails", "hello");
//
// To process tasks, use Worker (worker.h): it takes them, extends their leases and acknowledges them.
//
// Retries: the client retries a call until Options::timeout, unless the error is final. Retries are safe, because they
// all have the same ids. If you leave task_id or request_id empty, the client creates one. So each call has
// its own request_id, and adds a cancelled task again, or redrives a dead letter, while its retries do neither.
//
// Failures: either a failed call did nothing, or its outcome is unknown and it may have taken effect. The status code
// alone does not say which; OutcomeUnknown(status) does. After an unknown outcome, repeat the call with the same ids.
// Set them yourself if you want to be able to do that.
//
// Batching: the client sends the tasks of Enqueue and EnqueueAsync together, up to 1,000 per message, and for
// any number of queues. A full or forbidden queue holds up no other. While Options::messages_in_flight_max messages are
// unanswered, new tasks wait for the next one. Each queue's tasks are sent in the order of the calls. If the connection
// breaks, the unconfirmed tasks are sent again in the same order. Only a task that a node refuses for the moment can
// fall behind later ones, but never behind one with the same replace_key: that one is not sent until the earlier call
// has ended. Acks are batched too.
//
// Choice of node: the client looks for the leader again when a connection breaks, when leadership moves, or when the
// leader stops answering. If it can't reach the leader within Options::leader_patience, it calls another node, which
// forwards the calls. It gives a node more time on a slow network, and looks a name up again when a node is silent.
//
// Choice of cluster: Options::servers decide which cluster is meant. The client calls another address only after the
// node there has reported the same cluster id. If the servers report a new id, as after a restore, it follows them.
// If they disagree, it believes the newest voters, and not a node that leads alone after a reinstall. So the answer of
// a single voter waits up to 0.5 s for those of the other servers.
//
// Threads: all functions are thread-safe. Callbacks run on the library's threads, sometimes several at once. Keep them
// short. They must not block (so no blocking calls of this library), and must not destroy the client.
// If one throws, that is written to stderr, and the client goes on.
//
// Fork: gRPC does not survive one. If a client exists during a fork, all calls in the child fail, also those of new
// clients. The parent is not affected, and neither is a program that the child executes.
#ifndef FILA_CLIENT_CPP_INCLUDE_FILA_CLIENT_H_
#define FILA_CLIENT_CPP_INCLUDE_FILA_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/cluster.pb.h"
#include "fila/v1/queue.pb.h"
#include "fila/v1/schedule.pb.h"
#include "fila/v1/set.pb.h"
#include "fila/v1/worker.pb.h"
#include "security.h"
#include "types.h"

namespace fila::client {

struct ClientParts;

class Client {
 public:
  // Connects on the first call. If the options are unusable, it logs why, and every call fails with status().
  explicit Client(Options options = {});
  // Waits for the tasks that were added without a callback, for at most Options::timeout. Then it ends unfinished calls
  // with CANCELLED, waits until their callbacks have returned, and logs how many tasks that dropped. The outcome of
  // calls that were already sent can be unknown.
  ~Client();
  Client(const volatile Client&) = delete;  // volatile, or `Client({})` would be ambiguous
  Client& operator=(const Client&) = delete;

  // OK, unless no call can work: INVALID_ARGUMENT for bad options, or FAILED_PRECONDITION after a fork.
  absl::Status status() const;

  // Adds a task and waits for the receipt. An empty queue name means "default". At the limits in Options, it first
  // waits for room.
  absl::StatusOr<Enqueued> Enqueue(std::string_view queue, TaskOrPayload task);
  // Adds a task without waiting. If this returns OK, `done` will be called exactly once. Otherwise `done` is not
  // called: RESOURCE_EXHAUSTED means that the limits in Options are reached, INVALID_ARGUMENT that the task is too
  // large to send. Without `done`, a later failure is logged, and it waits for room, unless a callback calls it.
  absl::Status EnqueueAsync(std::string_view queue, TaskOrPayload task, EnqueueCallback done = nullptr);
  // Waits until the tasks that any thread has given to EnqueueAsync or EnqueueBatchAsync so far have ended, and their
  // callbacks have returned. That takes at most Options::timeout. OK means that all were added. Otherwise it returns
  // the first failure since the last Flush, and how many there were; a thread always learns of those of its own tasks.
  // After `timeout`, it returns DEADLINE_EXCEEDED, and the tasks stay on their way.
  absl::Status Flush(absl::Duration timeout = absl::InfiniteDuration());
  // Adds any number of tasks in their order, and waits for the receipts. A bad task fails alone. But once a task has
  // timed out, those that were not sent yet fail too.
  ManyEnqueued EnqueueMany(std::string_view queue, std::vector<v1::NewTask> tasks);
  // The same for any other list of tasks or payloads, such as a std::vector<std::string>.
  template <typename List = std::initializer_list<std::string_view>>
  ManyEnqueued EnqueueMany(std::string_view queue, const List& list) {
    std::vector<v1::NewTask> tasks;
    for (const auto& one : list) tasks.push_back(TaskOrPayload(one).task);
    return EnqueueMany(queue, std::move(tasks));
  }
  // Adds 1 to 1,000 tasks in one call. Returns one result per task, in order. Retries only the whole call, never a
  // single task that failed. If an earlier attempt got no answer, the outcome of a failed task is unknown, unless its
  // error proves that the task was not added. If tasks share a replace_key, the batch is made atomic, or a retry could
  // add a refused one after a later one. Batches that are in progress at the same time have no order. If the request's
  // queue is "-", each task names its own.
  absl::StatusOr<std::vector<absl::StatusOr<Enqueued>>> EnqueueBatch(v1::EnqueueBatchRequest request);
  void EnqueueBatchAsync(v1::EnqueueBatchRequest request, BatchCallback done);

  // Waits until a task is done, also through outages, and returns its whole result(). If it ends in another way, the
  // error is FAILED_PRECONDITION, and ReasonOf gives "TASK_DEAD", "TASK_CANCELLED" or "TASK_REPLACED". It gives
  // "RESULT_INCOMPLETE" if the task is done, but its result was dropped or cut. After `timeout`, the error is
  // DEADLINE_EXCEEDED, or the reason why no node answered. NOT_FOUND: the task is unknown, or ended too long ago.
  absl::StatusOr<v1::WaitTaskResponse> WaitUntilDone(std::string_view queue, std::string_view task_id,
                                                     absl::Duration timeout = absl::InfiniteDuration());

  // Leases tasks. Waits up to request.wait for the first one; the time limit is request.wait + Options::timeout. If the
  // call fails, tasks that it may have leased are returned at once, and the attempt does not count. The outcome is
  // unknown only if no node confirms that within seconds.
  absl::StatusOr<v1::DequeueResponse> Dequeue(v1::DequeueRequest request);
  // Returns a function that cancels the call. After that, `done` gets CANCELLED as soon as any leased tasks are back in
  // the queue. If tasks arrived just before, `done` gets them instead, and you must handle them.
  CancelCall DequeueAsync(v1::DequeueRequest request, Callback<v1::DequeueResponse> done);

  // Acknowledges one task. Acks are sent in batches. ALREADY_DONE can be the answer to a retry of this same call.
  void AckAsync(std::string_view queue, v1::LeaseRef lease, AckCallback done);
  // These and the following calls are documented with the RPCs of the same name in fila/v1/queue.proto, admin.proto,
  // schedule.proto and set.proto.
  absl::StatusOr<v1::AckResponse> Ack(v1::AckRequest request);
  absl::StatusOr<v1::CompleteAndEnqueueResponse> CompleteAndEnqueue(v1::CompleteAndEnqueueRequest request);
  void CompleteAndEnqueueAsync(v1::CompleteAndEnqueueRequest request, Callback<v1::CompleteAndEnqueueResponse> done,
                               absl::Duration timeout = absl::InfiniteDuration());  // if below that in Options
  // The time limit is request.wait + Options::timeout. Unlike WaitUntilDone, it leaves result_problem() to you.
  absl::StatusOr<v1::WaitTaskResponse> WaitTask(v1::WaitTaskRequest request);
  absl::StatusOr<v1::NackResponse> Nack(v1::NackRequest request);
  void NackAsync(v1::NackRequest request, Callback<v1::NackResponse> done);
  absl::StatusOr<v1::ExtendLeaseResponse> ExtendLease(v1::ExtendLeaseRequest request);
  void ExtendLeaseAsync(v1::ExtendLeaseRequest request, Callback<v1::ExtendLeaseResponse> done);

  absl::StatusOr<v1::CreateQueueResponse> CreateQueue(v1::CreateQueueRequest request);
  absl::StatusOr<v1::UpdateQueueResponse> UpdateQueue(v1::UpdateQueueRequest request);
  absl::StatusOr<v1::PauseQueueResponse> PauseQueue(v1::PauseQueueRequest request);
  absl::StatusOr<v1::ResumeQueueResponse> ResumeQueue(v1::ResumeQueueRequest request);
  // A retry does not cancel later tasks, because it has the same request_id.
  absl::StatusOr<v1::PurgeQueueResponse> PurgeQueue(v1::PurgeQueueRequest request);
  // If a retry finds no queue, this succeeds with index 0.
  absl::StatusOr<v1::DeleteQueueResponse> DeleteQueue(v1::DeleteQueueRequest request);

  absl::StatusOr<v1::GetQueueStatsResponse> GetQueueStats(v1::GetQueueStatsRequest request);
  absl::StatusOr<v1::ListQueuesResponse> ListQueues(v1::ListQueuesRequest request);
  absl::StatusOr<v1::GetTaskResponse> GetTask(v1::GetTaskRequest request);
  absl::StatusOr<v1::GetTaskStatusResponse> GetTaskStatus(v1::GetTaskStatusRequest request);
  absl::StatusOr<v1::ListTasksResponse> ListTasks(v1::ListTasksRequest request);
  absl::StatusOr<v1::ListCausesResponse> ListCauses(v1::ListCausesRequest request);
  absl::StatusOr<v1::ListFailuresResponse> ListFailures(v1::ListFailuresRequest request);
  absl::StatusOr<v1::FindTaskResponse> FindTask(v1::FindTaskRequest request);
  absl::StatusOr<v1::GetHealthResponse> GetHealth(v1::GetHealthRequest request);
  absl::StatusOr<v1::ListGroupsResponse> ListGroups(v1::ListGroupsRequest request);
  absl::StatusOr<v1::UpdateGroupResponse> UpdateGroup(v1::UpdateGroupRequest request);
  absl::StatusOr<v1::CancelTasksResponse> CancelTasks(v1::CancelTasksRequest request);
  absl::StatusOr<v1::ReleaseTasksResponse> ReleaseTasks(v1::ReleaseTasksRequest request);
  absl::StatusOr<v1::RunTasksResponse> RunTasks(v1::RunTasksRequest request);
  // A retry does not redrive more tasks, because it has the same request_id.
  absl::StatusOr<v1::RedriveTasksResponse> RedriveTasks(v1::RedriveTasksRequest request);
  // A retry does not add a second copy, because it has the same new_task_id.
  absl::StatusOr<v1::RerunTaskResponse> RerunTask(v1::RerunTaskRequest request);
  absl::StatusOr<v1::EraseTasksResponse> EraseTasks(v1::EraseTasksRequest request);

  // A retry creates the same schedule, so it succeeds.
  absl::StatusOr<v1::CreateScheduleResponse> CreateSchedule(v1::CreateScheduleRequest request);
  absl::StatusOr<v1::ListSchedulesResponse> ListSchedules(v1::ListSchedulesRequest request);
  absl::StatusOr<v1::PauseScheduleResponse> PauseSchedule(v1::PauseScheduleRequest request);
  absl::StatusOr<v1::ResumeScheduleResponse> ResumeSchedule(v1::ResumeScheduleRequest request);
  // A retry does not add a second task, because it has the same task_id.
  absl::StatusOr<v1::RunScheduleResponse> RunSchedule(v1::RunScheduleRequest request);
  // If a retry finds no schedule, this succeeds with index 0.
  absl::StatusOr<v1::DeleteScheduleResponse> DeleteSchedule(v1::DeleteScheduleRequest request);

  // Tasks join a set with NewTask.set. Wait for their receipts before you close it.
  absl::StatusOr<v1::OpenSetResponse> OpenSet(v1::OpenSetRequest request);
  absl::StatusOr<v1::CloseSetResponse> CloseSet(v1::CloseSetRequest request);
  // The time limit is request.wait + Options::timeout.
  absl::StatusOr<v1::GetSetResponse> GetSet(v1::GetSetRequest request);
  absl::StatusOr<v1::ListSetsResponse> ListSets(v1::ListSetsRequest request);
  // If a retry finds no set, this succeeds with index 0.
  absl::StatusOr<v1::DeleteSetResponse> DeleteSet(v1::DeleteSetRequest request);

  absl::StatusOr<v1::ListWorkersResponse> ListWorkers(v1::ListWorkersRequest request);

  // Moves leadership to a node; if node_id is 0, to the best other one. Returns when that node leads.
  // FAILED_PRECONDITION means that it was not ready, and the leader has not changed.
  absl::StatusOr<v1::TransferLeadershipResponse> TransferLeadership(v1::TransferLeadershipRequest request);

  // Lets a node vote again after its disk was replaced; see ClusterService. Repeating it is harmless. This call,
  // AddMember and RemoveMember set seen_configuration_index if you don't.
  absl::StatusOr<v1::ReplaceMemberResponse> ReplaceMember(v1::ReplaceMemberRequest request);

  // Tells the cluster where a node runs, so that no voter needs it in `peers`; see ClusterService. Repeating it is
  // harmless.
  absl::StatusOr<v1::IntroduceNodeResponse> IntroduceNode(v1::IntroduceNodeRequest request);

  // Makes a joining node a voter; see ClusterService. It does not wait for the node to catch up, but fails with
  // FAILED_PRECONDITION until then. Repeating it is harmless.
  absl::StatusOr<v1::AddMemberResponse> AddMember(v1::AddMemberRequest request);

  // Takes a node's vote away, whether it is running or gone; see ClusterService. Repeating it is harmless.
  absl::StatusOr<v1::RemoveMemberResponse> RemoveMember(v1::RemoveMemberRequest request);

  // Compares the task states of all nodes. This reads all data, so set a long Options::timeout.
  absl::StatusOr<v1::VerifyReplicasResponse> VerifyReplicas(v1::VerifyReplicasRequest request);

  // Moves cluster time forward to the nodes' wall clocks; see ClusterService. Repeating it is harmless.
  absl::StatusOr<v1::CatchUpClockResponse> CatchUpClock(v1::CatchUpClockRequest request);

  // These ask all Options::servers, for up to 12 s, and use the most credible one. It answers with what it
  // knows itself, so they work without a leader. Voters that other calls have found are asked last.
  absl::StatusOr<v1::GetClusterStatusResponse> GetClusterStatus();
  absl::StatusOr<v1::ListQueuesResponse> ListLocalQueues(v1::ListQueuesRequest request);

 private:
  friend class SetMembers;
  friend class WorkerCore;
  struct Sharing {};

  // A second handle on the same parts. They end with the last one.
  Client(const Client& other, Sharing);
  absl::StatusOr<ClientParts*> parts() const;  // or status()
  // DequeueAsync, but it sends nothing while `held` returns true. The last call of that comes before `done`.
  CancelCall DequeueUnlessHeld(v1::DequeueRequest request, Callback<v1::DequeueResponse> done,
                               std::function<bool()> held);

  absl::Status problem_;
  std::function<void(const std::string&)> log_;
  std::shared_ptr<ClientParts> parts_;  // null with a problem_
};

enum class Health {
  kServing,      // ready to serve clients
  kNotServing,   // answers, but can't serve clients
  kUnreachable,  // does not answer
};

// Asks a node's gRPC health service about the queue service. Takes up to 2 s, or `timeout`.
Health CheckHealth(const std::string& server, const std::shared_ptr<const Security>& security = nullptr);
Health CheckHealth(const std::string& server, const std::shared_ptr<const Security>& security, absl::Duration timeout);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_INCLUDE_FILA_CLIENT_H_
