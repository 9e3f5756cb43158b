#include "server/transport/services/roll_call.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "fila/peer/v1/roll_call.grpc.pb.h"
#include "server/transport/peer_channel.h"
#include "server/transport/raw_call.h"
#include "server/transport/services/peer_check.h"

namespace fila::transport {
namespace {

using peer::v1::RollCallRequest;
using peer::v1::RollCallResponse;
using peer::v1::RollCallService;
using RollClock = std::chrono::steady_clock;

constexpr auto kRollCallWait = std::chrono::milliseconds(500);
constexpr auto kRollCallTimeout = std::chrono::seconds(2);
// For so long after a peer was late, nobody waits for it.
constexpr auto kLatePeerPause = std::chrono::seconds(5);
// An answer counts for so long.
constexpr auto kAnswerAgeMax = std::chrono::seconds(2);

class GrpcRollCall final : public RollCall {
 public:
  GrpcRollCall(MeshOptions options, std::function<std::string()> cluster_id, Report report)
      : options_(std::move(options)), cluster_id_(std::move(cluster_id)), report_(std::move(report)) {}
  ~GrpcRollCall() override { Stop(); }

  grpc::Service* service() override { return &service_; }

  Answers Ask(const std::vector<NodeId>& nodes) override {
    std::vector<Peer*> asked;
    for (const NodeId id : nodes) {
      if (const std::optional<PeerAddress> address = options_.peers.Find(id)) asked.push_back(Send(*address));
    }
    std::unique_lock lock(mutex_);
    const RollClock::time_point began = RollClock::now();
    const auto is_awaited = [began](const Peer* peer) { return peer->call != nullptr && began >= peer->late_until; };
    answered_.wait_until(lock, began + kRollCallWait, [&] { return std::ranges::none_of(asked, is_awaited); });
    const RollClock::time_point now = RollClock::now();
    Answers answers;
    for (Peer* peer : asked) {
      if (is_awaited(peer)) peer->late_until = now + kLatePeerPause;
      if (peer->answer != nullptr && now - peer->answered < kAnswerAgeMax) answers[peer->address.id] = peer->answer;
    }
    return answers;
  }

  void Stop() override {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    for (auto& [id, peer] : peers_) {
      if (peer.call != nullptr) peer.call->context.TryCancel();
    }
    answered_.wait(lock, [this] {
      return std::ranges::all_of(peers_, [](const auto& peer) { return peer.second.call == nullptr; });
    });
  }

 private:
  struct Call {
    grpc::ClientContext context;
    RollCallRequest request;
    RollCallResponse response;
    RollClock::time_point began = RollClock::now();
  };

  struct Peer {
    PeerAddress address;
    std::shared_ptr<RollCallService::Stub> stub;
    std::unique_ptr<Call> call;  // at most one at a time
    bool failed = false;         // its last call
    RollClock::time_point late_until;
    std::shared_ptr<const RollCallResponse> answer;
    RollClock::time_point answered;
  };

  struct Service final : RollCallService::WithRawCallbackMethod_RollCall<RollCallService::Service> {
    explicit Service(GrpcRollCall* of) : owner(of) {}

    grpc::ServerUnaryReactor* RollCall(grpc::CallbackServerContext* context, const grpc::ByteBuffer* in,
                                       grpc::ByteBuffer* out) override {
      const auto answer = [&](const RollCallRequest& request, RollCallResponse* response) {
        grpc::Status status = CheckPeerCall(owner->options_, owner->cluster_id_(), *context, request);
        if (status.ok()) *response = owner->report_();
        return status;
      };
      return AnswerRawCall<RollCallRequest, RollCallResponse>(context, *in, out, answer);
    }

    GrpcRollCall* const owner;
  };

  Peer* Send(const PeerAddress& address) {
    auto made = std::make_unique<Call>();
    Call* const call = made.get();
    call->request.set_cluster_id(cluster_id_());
    call->request.set_node_id(ToInt(options_.self));
    call->request.set_target_id(ToInt(address.id));
    call->context.set_deadline(std::chrono::system_clock::now() + kRollCallTimeout);
    std::unique_lock lock(mutex_);
    Peer* const peer = &peers_[address.id];
    if (std::exchange(peer->address, address).address != address.address) peer->stub = nullptr;
    if (stopping_ || peer->call != nullptr) return peer;
    // After a failure, a new channel avoids gRPC's backoff.
    if (peer->stub == nullptr || peer->failed) {
      peer->stub = RollCallService::NewStub(MakePeerChannel(peer->address, options_.security));
    }
    peer->call = std::move(made);
    const std::shared_ptr<RollCallService::Stub> stub = peer->stub;
    lock.unlock();
    stub->async()->RollCall(&call->context, &call->request, &call->response,
                            [this, peer](const grpc::Status& status) { OnAnswer(peer, status); });
    return peer;
  }

  void OnAnswer(Peer* peer, const grpc::Status& status) {
    std::unique_ptr<Call> call;  // destroyed without the lock
    const std::lock_guard lock(mutex_);
    call = std::move(peer->call);
    peer->failed = !status.ok();
    peer->answered = RollClock::now();
    peer->answer = status.ok() ? std::make_shared<const RollCallResponse>(std::move(call->response)) : nullptr;
    if (status.ok() && peer->answered - call->began < kRollCallWait) peer->late_until = {};
    answered_.notify_all();
  }

  const MeshOptions options_;
  const std::function<std::string()> cluster_id_;
  const Report report_;
  Service service_{this};

  std::mutex mutex_;
  std::condition_variable answered_;
  std::map<NodeId, Peer> peers_;  // only grows
  bool stopping_ = false;
};

}  // namespace

std::unique_ptr<RollCall> RollCall::Make(const MeshOptions& options, std::function<std::string()> cluster_id,
                                         Report report) {
  return std::make_unique<GrpcRollCall>(options, std::move(cluster_id), std::move(report));
}

}  // namespace fila::transport
