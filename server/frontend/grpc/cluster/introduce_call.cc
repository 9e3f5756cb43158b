#include "server/frontend/grpc/cluster/introduce_call.h"

#include <chrono>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/text/host_port.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/member_errors.h"

namespace fila::api {
namespace {

// Ten of them must fit in a node's metadata.
constexpr size_t kPeerAddressBytesMax = 120;

class IntroduceCall final : public CommandCall {
 public:
  IntroduceCall(storage::v1::ChangeMember change, v1::IntroduceNodeResponse* response)
      : change_(std::move(change)), response_(response) {}

  void Start(const Arrival& arrival) {
    const auto began = std::chrono::steady_clock::now();
    const auto checked = [this, arrival, began](const absl::StatusOr<Incarnation>& disk) {
      if (!disk.ok()) {
        StampMetadata(arrival.context, arrival.env->backend, arrival.lamport, 0);
        return Finish(ToGrpcStatus(NewcomerRefused(change_, disk.status())));
      }
      change_.set_incarnation(ToInt(*disk));
      Arrival later = arrival;
      later.remaining -= absl::FromChrono(std::chrono::steady_clock::now() - began);
      Submit(CommandClass::kChangeMember, change_.SerializeAsString(), later);
    };
    arrival.env->backend->CheckNewcomer(NodeId{change_.node_id()}, std::string(change_.address()), checked);
  }

 private:
  grpc::Status Reply(storage::v1::CommandResult&& result) override {
    const storage::v1::ConfigurationStatus status = result.configuration().status();
    response_->set_already_known(status == storage::v1::CONFIGURATION_STATUS_ALREADY_KNOWN);
    const Refusal refusal = RefusalOfChange(change_, result.configuration());
    return refusal ? ToGrpcStatus(*refusal) : grpc::Status::OK;
  }

  storage::v1::ChangeMember change_;
  v1::IntroduceNodeResponse* const response_;
};

}  // namespace

grpc::ServerUnaryReactor* IntroduceNode(const Arrival& arrival, const v1::IntroduceNodeRequest& request, NoPlan&&,
                                        v1::IntroduceNodeResponse* response) {
  if (request.node_id() == 0) return Refuse(arrival, BadField("node_id", "NODE_ID_MISSING", "1 or more"));
  const absl::StatusOr<HostPort> address = ParseHostPort(request.address());
  if (!address.ok() || request.address().size() > kPeerAddressBytesMax) {
    return Refuse(arrival, BadField("address", "ADDRESS_INVALID",
                                    absl::StrCat("must be host:port, in at most ", kPeerAddressBytesMax, " bytes")));
  }
  storage::v1::ChangeMember change;
  change.set_node_id(request.node_id());
  change.set_address(JoinHostPort(address->host, address->port));
  if (const std::string why = arrival.env->settings.why_no_peer(address->host); !why.empty()) {
    return Refuse(arrival, NewcomerRefused(change, absl::FailedPreconditionError(why)));
  }
  auto* call = new IntroduceCall(std::move(change), response);
  call->Start(arrival);
  return call;
}

}  // namespace fila::api
