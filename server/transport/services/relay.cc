#include "server/transport/services/relay.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <list>
#include <map>
#include <mutex>
#include <utility>

#include "fila/peer/v1/relay.grpc.pb.h"
#include "server/transport/peer_channel.h"
#include "server/transport/raw_call.h"
#include "server/transport/services/peer_check.h"

namespace fila::transport {
namespace {

using peer::v1::RelayRequest;
using peer::v1::RelayResponse;
using peer::v1::RelayService;
using RelayClock = std::chrono::steady_clock;

constexpr auto kRelayTimeout = std::chrono::seconds(2);
constexpr auto kRedialPause = std::chrono::milliseconds(200);
// What can be on its way to one peer. Beyond this, the peer misses broadcasts.
constexpr size_t kRelayedBytesMax = size_t{8} << 20;
constexpr size_t kBytesBesideRelay = size_t{8} << 10;

// A client's call. It is done when no relay refers to it any longer.
struct Publication {
  Publication(v1::PublishResponse* to, std::function<void()> then) : response(to), done(std::move(then)) {}
  ~Publication() { done(); }

  v1::PublishResponse* const response;
  const std::function<void()> done;
};

class GrpcRelay final : public Relay {
 public:
  GrpcRelay(MeshOptions options, std::function<std::string()> cluster_id, Deliver deliver,
            std::function<bool(NodeId)> absent)
      : options_(std::move(options)),
        cluster_id_(std::move(cluster_id)),
        deliver_(std::move(deliver)),
        absent_(std::move(absent)) {}
  ~GrpcRelay() override { Stop(); }

  grpc::Service* service() override { return &service_; }

  void Send(const v1::PublishRequest& request, v1::PublishResponse* response, std::function<void()> done) override {
    const auto publication = std::make_shared<Publication>(response, std::move(done));
    const size_t bytes = request.ByteSizeLong() + kBytesBesideRelay;
    RelayRequest relayed;
    relayed.set_cluster_id(cluster_id_());
    relayed.set_node_id(ToInt(options_.self));
    *relayed.mutable_publish() = request;
    for (const auto& [id, address] : options_.peers.All()) {
      if (absent_(id)) continue;
      std::unique_lock lock(mutex_);
      Peer& peer = peers_[id];
      if (std::exchange(peer.address, {id, address}).address != address) peer.stub = nullptr;
      if (stopping_ || peer.bytes + bytes > kRelayedBytesMax) continue;
      peer.bytes += bytes;
      const auto call = calls_.emplace(calls_.end());
      call->bytes = bytes;
      if (!peer.failed) call->publication = publication;
      const std::shared_ptr<RelayService::Stub> stub = StubOf(&peer);
      lock.unlock();
      relayed.set_target_id(ToInt(id));
      call->context.set_deadline(std::chrono::system_clock::now() + kRelayTimeout);
      stub->async()->Relay(&call->context, &relayed, &call->response,  // this encodes the request at once
                           [this, &peer, call](const grpc::Status& status) { OnAnswer(&peer, call, status); });
    }
  }

  void Stop() override {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    for (Call& call : calls_) call.context.TryCancel();
    answered_.wait(lock, [this] { return calls_.empty(); });
  }

 private:
  struct Peer {
    PeerAddress address;
    std::shared_ptr<RelayService::Stub> stub = nullptr;
    RelayClock::time_point dialed = {};
    bool failed = false;  // its last call
    size_t bytes = 0;     // on their way
  };

  struct Call {
    grpc::ClientContext context;
    RelayResponse response;
    size_t bytes = 0;
    std::shared_ptr<Publication> publication;  // null: the client does not wait for this
  };

  struct Service final : RelayService::WithRawCallbackMethod_Relay<RelayService::Service> {
    explicit Service(GrpcRelay* owner) : relay(owner) {}

    grpc::ServerUnaryReactor* Relay(grpc::CallbackServerContext* context, const grpc::ByteBuffer* in,
                                    grpc::ByteBuffer* out) override {
      return AnswerRawCall<RelayRequest, RelayResponse>(context, *in, out, [&](const auto& request, auto* response) {
        // The sender has checked its client's permission, so only a peer may call.
        grpc::Status status = CheckPeerCall(relay->options_, relay->cluster_id_(), *context, request);
        if (status.ok()) *response->mutable_published() = relay->deliver_(request.publish());
        return status;
      });
    }

    GrpcRelay* const relay;
  };

  // After a failure, a new channel avoids gRPC's backoff. The caller holds the lock.
  std::shared_ptr<RelayService::Stub> StubOf(Peer* peer) const {
    const RelayClock::time_point now = RelayClock::now();
    if (peer->stub == nullptr || (peer->failed && now - peer->dialed > kRedialPause)) {
      peer->stub = RelayService::NewStub(MakePeerChannel(peer->address, options_.security));
      peer->dialed = now;
    }
    return peer->stub;
  }

  void OnAnswer(Peer* peer, std::list<Call>::iterator call, const grpc::Status& status) {
    std::list<Call> ended;  // destroyed without the lock
    const std::lock_guard lock(mutex_);
    ended.splice(ended.end(), calls_, call);
    peer->bytes -= call->bytes;
    peer->failed = !status.ok();
    if (call->publication != nullptr) {
      auto& sums = *call->publication->response->mutable_listeners();
      const auto& counts = call->response.published().listeners();
      for (int i = 0; i < std::min(sums.size(), counts.size()); ++i) sums[i] += counts[i];
    }
    answered_.notify_all();
  }

  const MeshOptions options_;
  const std::function<std::string()> cluster_id_;
  const Deliver deliver_;
  const std::function<bool(NodeId)> absent_;
  Service service_{this};

  std::mutex mutex_;
  std::condition_variable answered_;
  std::map<NodeId, Peer> peers_;  // only grows
  std::list<Call> calls_;
  bool stopping_ = false;
};

}  // namespace

std::unique_ptr<Relay> Relay::Make(const MeshOptions& options, std::function<std::string()> cluster_id, Deliver deliver,
                                   std::function<bool(NodeId)> absent) {
  return std::make_unique<GrpcRelay>(options, std::move(cluster_id), std::move(deliver), std::move(absent));
}

}  // namespace fila::transport
