// fila.v1.ClusterService.
#include <thread>
#include <utility>

#include "server/frontend/grpc/cluster/clock_call.h"
#include "server/frontend/grpc/cluster/events_call.h"
#include "server/frontend/grpc/cluster/introduce_call.h"
#include "server/frontend/grpc/cluster/snapshot_call.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/core/read_call.h"
#include "server/frontend/shared/requests/member_errors.h"
#include "server/frontend/shared/workers/worker_census.h"

namespace fila::api {
namespace {

grpc::ServerUnaryReactor* GetClusterStatus(const Arrival& arrival, const v1::GetClusterStatusRequest&, NoPlan&&,
                                           v1::GetClusterStatusResponse* response) {
  *response = arrival.env->backend->ClusterStatus();
  return FinishAtOnce(arrival.context, arrival.env->backend, arrival.lamport, grpc::Status::OK);
}

grpc::ServerUnaryReactor* GetHealth(const Arrival& arrival, const v1::GetHealthRequest&, NoPlan&&,
                                    v1::GetHealthResponse* response) {
  return ReadCall::StartDiagnosis(arrival, [env = arrival.env, caller = arrival.permit.caller, response](std::string*) {
    std::shared_ptr<const Roster> roster;  // a shared answer needs none
    const auto workers_of = [&](std::string_view queue) {
      if (roster == nullptr) roster = env->census->Look();
      return roster->WorkersOf(queue);
    };
    *response = env->backend->Health(workers_of, [&](std::string_view queue) {
      return !Authorize(caller, security::Permission::kAdmin, queue).has_value();
    });
    return grpc::Status::OK;
  });
}

template <typename Request, typename Command>
void NoteSeenIndex(const Arrival& arrival, const Request& request, Command* command) {
  if (request.has_seen_configuration_index()) return command->set_seen_index(request.seen_configuration_index());
  if (const std::optional<LogIndex> seen = arrival.env->backend->SeenConfiguration()) command->set_seen_index(*seen);
}

grpc::ServerUnaryReactor* ReplaceMember(const Arrival& arrival, const v1::ReplaceMemberRequest& request, NoPlan&&,
                                        v1::ReplaceMemberResponse* response) {
  if (request.node_id() == 0) return Refuse(arrival, BadField("node_id", "NODE_ID_MISSING", "1 or more"));
  storage::v1::ReplaceMember command;
  command.set_node_id(request.node_id());
  command.set_recover(request.recover());
  NoteSeenIndex(arrival, request, &command);
  const auto answer = [&request, response](const storage::v1::CommandResult& result) {
    switch (result.configuration().status()) {
      case storage::v1::CONFIGURATION_STATUS_ADMITTED:
        response->set_index(result.configuration().index());
        return grpc::Status::OK;
      case storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER:
        response->set_already_member(true);
        return grpc::Status::OK;
      case storage::v1::CONFIGURATION_STATUS_NO_SUCH_NODE:
        return ToGrpcStatus(NoSuchNode(request.node_id()));
      case storage::v1::CONFIGURATION_STATUS_NOT_MEMBER:
        return ToGrpcStatus(NoVoterToReplace(request.node_id()));
      case storage::v1::CONFIGURATION_STATUS_NOT_REACHABLE:
        return ToGrpcStatus(NodeNotReachable(request.node_id()));
      default:
        storage::v1::ChangeMember change;
        change.set_node_id(request.node_id());
        return ToGrpcStatus(RefusalOfChange(change, result.configuration()).value_or(Unreadable()));
    }
  };
  return StartCommand(arrival, CommandClass::kReplaceMember, command.SerializeAsString(), answer);
}

void NoteRepeat(storage::v1::ConfigurationStatus status, v1::AddMemberResponse* response) {
  response->set_already_member(status == storage::v1::CONFIGURATION_STATUS_ALREADY_MEMBER);
}

void NoteRepeat(storage::v1::ConfigurationStatus status, v1::RemoveMemberResponse* response) {
  response->set_not_member(status == storage::v1::CONFIGURATION_STATUS_NOT_MEMBER);
}

template <typename Response>
grpc::ServerUnaryReactor* ChangeMember(const Arrival& arrival, storage::v1::ChangeMember change, Response* response) {
  if (change.node_id() == 0) return Refuse(arrival, BadField("node_id", "NODE_ID_MISSING", "1 or more"));
  change.set_upgraded(true);
  const auto answer = [change, response](const storage::v1::CommandResult& result) {
    const storage::v1::ConfigurationOutcome& outcome = result.configuration();
    if (const Refusal refusal = RefusalOfChange(change, outcome)) return ToGrpcStatus(*refusal);
    NoteRepeat(outcome.status(), response);
    response->set_index(outcome.index());
    *response->mutable_voters() = outcome.voters();
    return grpc::Status::OK;
  };
  return StartCommand(arrival, CommandClass::kChangeMember, change.SerializeAsString(), answer);
}

grpc::ServerUnaryReactor* AddMember(const Arrival& arrival, const v1::AddMemberRequest& request, NoPlan&&,
                                    v1::AddMemberResponse* response) {
  storage::v1::ChangeMember change;
  change.set_node_id(request.node_id());
  change.set_validate_only(request.validate_only());
  NoteSeenIndex(arrival, request, &change);
  return ChangeMember(arrival, std::move(change), response);
}

grpc::ServerUnaryReactor* RemoveMember(const Arrival& arrival, const v1::RemoveMemberRequest& request, NoPlan&&,
                                       v1::RemoveMemberResponse* response) {
  storage::v1::ChangeMember change;
  change.set_node_id(request.node_id());
  change.set_remove(true);
  NoteSeenIndex(arrival, request, &change);
  return ChangeMember(arrival, std::move(change), response);
}

// Deletes itself.
class TransferCall final : public grpc::ServerUnaryReactor, public OutcomeSink {
 public:
  static grpc::ServerUnaryReactor* Start(const Arrival& arrival, const v1::TransferLeadershipRequest& request, NoPlan&&,
                                         v1::TransferLeadershipResponse* response) {
    auto* call = new TransferCall(arrival, response);
    arrival.env->backend->SubmitTransfer(
        NodeId{request.node_id()}, arrival.remaining, arrival.lamport,
        [call](CallOutcome&& outcome) { call->env_->replier.Push(call, 0, std::move(outcome)); });
    return call;
  }

 private:
  TransferCall(const Arrival& arrival, v1::TransferLeadershipResponse* response)
      : env_(arrival.env), context_(arrival.context), observed_(arrival.lamport), response_(response) {}

  After OnOutcome(uint64_t /*slot*/, CallOutcome&& outcome) override {
    StampMetadata(context_, env_->backend, observed_, outcome.lamport);
    if (outcome.end != CallEnd::kDone) {
      Finish(Fail(*env_, *context_, outcome.end));
    } else {
      response_->set_leader_id(ToInt(env_->backend->leader().id));
      Finish(grpc::Status::OK);
    }
    return After::kNothing;
  }

  void OnDone() override { delete this; }

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  const uint64_t observed_;
  v1::TransferLeadershipResponse* const response_;
};

// Has its own thread, because it waits for all nodes. Deletes itself.
class VerifyCall final : public grpc::ServerUnaryReactor {
 public:
  static grpc::ServerUnaryReactor* Start(const Arrival& arrival, const v1::VerifyReplicasRequest& request, NoPlan&&,
                                         v1::VerifyReplicasResponse* response) {
    StampMetadata(arrival.context, arrival.env->backend, arrival.lamport, 0);
    auto* call = new VerifyCall;
    std::thread([call, arrival, repair = request.repair(), response] {
      absl::StatusOr<v1::VerifyReplicasResponse> verified =
          arrival.env->backend->VerifyReplicas(repair, arrival.remaining);
      if (verified.ok()) *response = *std::move(verified);
      call->Finish(StatusOf(arrival, verified.status()));
    }).detach();
    return call;
  }

 private:
  static grpc::Status StatusOf(const Arrival& arrival, const absl::Status& status) {
    if (status.ok()) return grpc::Status::OK;
    if (absl::IsFailedPrecondition(status)) return ToGrpcStatus(FromCallEnd(CallEnd::kRestoring));
    if (!absl::IsResourceExhausted(status)) {
      return Fail(*arrival.env, *arrival.context, WhyNoLeader(*arrival.env->backend));
    }
    return ToGrpcStatus(Overloaded("This node is already comparing the task states; nothing was done. Retry later."));
  }

  void OnDone() override { delete this; }
};

}  // namespace

void AddClusterMethods(EntryService* service) {
  service->Unary("GetClusterStatus", nullptr, &GetClusterStatus, Deadline::kIgnored);
  service->Unary("GetHealth", nullptr, &GetHealth);
  service->Unary("ReplaceMember", nullptr, &ReplaceMember);
  service->Unary("IntroduceNode", nullptr, &IntroduceNode);
  service->Unary("AddMember", nullptr, &AddMember);
  service->Unary("RemoveMember", nullptr, &RemoveMember);
  service->Unary("TransferLeadership", nullptr, &TransferCall::Start);
  service->Unary("VerifyReplicas", nullptr, &VerifyCall::Start);
  service->Unary("CatchUpClock", nullptr, &CatchUpClock);
  service->ServerStream<EventsCall, v1::WatchEventsRequest, v1::WatchEventsResponse>("WatchEvents", Deadline::kIgnored);
  service->ServerStream<SnapshotCall, v1::CreateSnapshotRequest, v1::CreateSnapshotResponse>("CreateSnapshot",
                                                                                             Deadline::kChecked);
}

}  // namespace fila::api
