// The functions that start each RPC, for UnaryCall.
#ifndef FILA_CLIENT_CPP_CLUSTER_CALLS_H_
#define FILA_CLIENT_CPP_CLUSTER_CALLS_H_

#include <functional>
#include <utility>

#include "client/cpp/cluster/node.h"

namespace fila::client {

// FILA_CLIENT_CALL(Ack, queue) defines StartAck, which calls QueueService/Ack on a node.
#define FILA_CLIENT_CALL(METHOD, SERVICE)                                                                  \
  inline void Start##METHOD(Stubs& node, grpc::ClientContext* context, const v1::METHOD##Request* request, \
                            v1::METHOD##Response* response, std::function<void(grpc::Status)> done) {      \
    node.SERVICE().async()->METHOD(context, request, response, std::move(done));                           \
  }

FILA_CLIENT_CALL(EnqueueBatch, queue)
FILA_CLIENT_CALL(Dequeue, queue)
FILA_CLIENT_CALL(Ack, queue)
FILA_CLIENT_CALL(CompleteAndEnqueue, queue)
FILA_CLIENT_CALL(WaitTask, queue)
FILA_CLIENT_CALL(Nack, queue)
FILA_CLIENT_CALL(ExtendLease, queue)
FILA_CLIENT_CALL(Settle, queue)
FILA_CLIENT_CALL(CreateQueue, admin)
FILA_CLIENT_CALL(UpdateQueue, admin)
FILA_CLIENT_CALL(PauseQueue, admin)
FILA_CLIENT_CALL(ResumeQueue, admin)
FILA_CLIENT_CALL(PurgeQueue, admin)
FILA_CLIENT_CALL(DeleteQueue, admin)
FILA_CLIENT_CALL(GetQueueStats, admin)
FILA_CLIENT_CALL(ListQueues, admin)
FILA_CLIENT_CALL(GetTask, admin)
FILA_CLIENT_CALL(GetTaskStatus, admin)
FILA_CLIENT_CALL(ListTasks, admin)
FILA_CLIENT_CALL(ListCauses, admin)
FILA_CLIENT_CALL(ListFailures, admin)
FILA_CLIENT_CALL(FindTask, admin)
FILA_CLIENT_CALL(ListGroups, admin)
FILA_CLIENT_CALL(UpdateGroup, admin)
FILA_CLIENT_CALL(CancelTasks, admin)
FILA_CLIENT_CALL(ReleaseTasks, admin)
FILA_CLIENT_CALL(RunTasks, admin)
FILA_CLIENT_CALL(RedriveTasks, admin)
FILA_CLIENT_CALL(RerunTask, admin)
FILA_CLIENT_CALL(EraseTasks, admin)
FILA_CLIENT_CALL(CreateSchedule, schedule)
FILA_CLIENT_CALL(ListSchedules, schedule)
FILA_CLIENT_CALL(PauseSchedule, schedule)
FILA_CLIENT_CALL(ResumeSchedule, schedule)
FILA_CLIENT_CALL(RunSchedule, schedule)
FILA_CLIENT_CALL(DeleteSchedule, schedule)
FILA_CLIENT_CALL(OpenSet, set)
FILA_CLIENT_CALL(CloseSet, set)
FILA_CLIENT_CALL(GetSet, set)
FILA_CLIENT_CALL(ListSets, set)
FILA_CLIENT_CALL(DeleteSet, set)
FILA_CLIENT_CALL(ListSetMembers, set)
FILA_CLIENT_CALL(CancelSetMembers, set)
FILA_CLIENT_CALL(RedriveSetMembers, set)
FILA_CLIENT_CALL(ListWorkers, worker)
FILA_CLIENT_CALL(GetClusterStatus, cluster)
FILA_CLIENT_CALL(GetHealth, cluster)
FILA_CLIENT_CALL(ReplaceMember, cluster)
FILA_CLIENT_CALL(IntroduceNode, cluster)
FILA_CLIENT_CALL(AddMember, cluster)
FILA_CLIENT_CALL(RemoveMember, cluster)
FILA_CLIENT_CALL(TransferLeadership, cluster)
FILA_CLIENT_CALL(VerifyReplicas, cluster)
FILA_CLIENT_CALL(CatchUpClock, cluster)

#undef FILA_CLIENT_CALL

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_CALLS_H_
