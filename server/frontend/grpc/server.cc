#include "server/frontend/grpc/server.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <thread>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "common/base/invariant.h"
#include "grpcpp/resource_quota.h"
#include "grpcpp/server.h"
#include "grpcpp/server_builder.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/grpc/health_service.h"
#include "server/frontend/grpc/reflection_service.h"
#include "server/frontend/shared/leases/lease_keeper.h"
#include "server/frontend/shared/workers/worker_census.h"

namespace fila::api {
namespace {

// gRPC parses all bytes that it has read, even after the connection is closed. Its default of 4 MiB has room for
// 100,000 new streams.
constexpr int kReadBytesMax = 16 << 10;
// What a client's stream can send before the node reads it, and so about what it can send in one round trip. Left to
// itself, gRPC raises this to many megabytes under load.
constexpr int kUnreadBytesMax = 512 << 10;
constexpr int kHandshakeTimeoutMs = 10'000;
// A bearer token and tracing headers take 4 KiB at most. gRPC keeps the metadata of every open call in memory.
constexpr int kMetadataBytesMax = 16 << 10;
// Memory for incomplete calls. At this limit, gRPC ends calls, including those of other clients.
constexpr size_t kCallBytesMax = size_t{512} << 20;
// Closes connections that have had no call for this long. Clients reconnect at their next call.
constexpr int kIdleMaxMs = 300'000;
// gRPC pings a silent client, and closes the connection after this much silence in all. Then tasks that were leased for
// its waiting calls go back to their queues.
constexpr absl::Duration kConnectionSilenceMax = absl::Seconds(40);

constexpr char kQueueService[] = "fila.v1.QueueService";
constexpr char kAdminService[] = "fila.v1.AdminService";
constexpr char kScheduleService[] = "fila.v1.ScheduleService";
constexpr char kSetService[] = "fila.v1.SetService";
constexpr char kWorkerService[] = "fila.v1.WorkerService";
constexpr char kBroadcastService[] = "fila.v1.BroadcastService";
constexpr char kClusterService[] = "fila.v1.ClusterService";

std::vector<std::string> PublicServices() {
  return {kQueueService,
          kAdminService,
          kScheduleService,
          kSetService,
          kWorkerService,
          kBroadcastService,
          kClusterService,
          grpc::health::v1::Health::service_full_name(),
          "grpc.reflection.v1.ServerReflection",
          "grpc.reflection.v1alpha.ServerReflection"};
}

class GrpcApiServer final : public ApiServer {
 public:
  GrpcApiServer(const ApiServerOptions& options, Backend* backend)
      : env_{.backend = backend,
             .settings = options.settings,
             .replier = {},
             .streams = {},
             .waiting = {},
             .retries = {},
             .access = options.access,
             .broadcasts = options.broadcasts,
             .relay = options.relay,
             .workers = options.workers,
             .census = options.census,
             .hang_up = [this](const std::string& peer) { HangUp(peer); },
             .pulse_of = [this](const std::string& peer) { return PulseOf(peer); },
             .leases = LeaseKeeper::Start(backend, options.settings.request_timeout)},
        queue_(&env_, kQueueService),
        admin_(&env_, kAdminService),
        schedules_(&env_, kScheduleService),
        sets_(&env_, kSetService),
        workers_(&env_, kWorkerService),
        broadcasts_(&env_, kBroadcastService),
        cluster_(&env_, kClusterService),
        health_(&env_),
        catalog_(PublicServices()),
        reflection_v1_(MakeReflectionServiceV1(&catalog_)),
        reflection_v1alpha_(MakeReflectionServiceV1Alpha(&catalog_)) {
    backend->ends().Follow([this](std::span<const EndKey> keys) { env_.waiters.OnEnds(keys); });
    AddQueueMethods(&queue_);
    AddAdminMethods(&admin_);
    AddScheduleMethods(&schedules_);
    AddSetMethods(&sets_);
    AddWorkerMethods(&workers_);
    AddBroadcastMethods(&broadcasts_);
    AddClusterMethods(&cluster_);
  }

  ~GrpcApiServer() override { Shutdown(absl::Now()); }

  absl::Status Serve(ApiServerOptions options) {
    const std::vector<int64_t> others = connections::StreamMeter::Servers();
    // gRPC has one time between pings for all connections of a server, so the crowd gets a server of its own.
    server_ = ServeClients(options, kPingAfter, &clients_);
    crowd_server_ = ServeClients(options, kPingCrowdAfter, &crowd_);
    if (server_ == nullptr || crowd_server_ == nullptr || !ServePeers(options)) {
      return absl::InternalError("cannot serve gRPC; see the lines above");
    }
    return Accept(std::move(options), others);
  }

  int port() const override { return port_; }

  std::shared_ptr<grpc::Channel> InProcessChannel() override {
    grpc::ChannelArguments arguments;
    arguments.SetMaxReceiveMessageSize(kMessageBytesMax);
    return server_->InProcessChannel(arguments);
  }

  DirectMethods direct_methods() const override { return queue_.direct_methods(); }

  connections::ConnectionsReading connections() const override { return acceptor_->Read(); }

  size_t open_streams() override { return env_.streams.size(); }

  void OnLeadershipChanged() override {
    health_.Refresh();
    env_.leases->OnLeadershipChanged();
    if (!env_.backend->sends_away()) return;
    env_.replier.Post([this] {
      if (const std::optional<CallEnd> why = env_.backend->sends_away()) env_.streams.SendAway(*why);
    });
  }

  void Leave() override { health_.Leave(); }

  void Recheck() override {
    if (env_.access == nullptr) return;
    env_.streams.RecheckAll();
    env_.waiting.RecheckAll();
    health_.Recheck();
  }

  void EndStreams() override { env_.streams.DrainAll(); }

  void Shutdown(absl::Time deadline) override {
    if (server_ != nullptr) {
      health_.Shutdown();
      EndStreams();
      if (acceptor_ != nullptr) acceptor_->Stop();
      env_.large_enqueues.Stop();
      // Each waits until its slowest client has left, and the other's clients must not stay here meanwhile.
      std::thread crowd([&] {
        if (crowd_server_ != nullptr) crowd_server_->Shutdown(absl::ToChronoTime(deadline));
      });
      server_->Shutdown(absl::ToChronoTime(deadline));
      crowd.join();
      if (peer_server_ != nullptr) peer_server_->Shutdown(absl::ToChronoTime(deadline));
      server_.reset();
      crowd_server_.reset();
      peer_server_.reset();
    }
    env_.backend->ends().Follow(nullptr);
    env_.leases->Stop();
    env_.reads.Stop();
    env_.looks.Stop();
    env_.replier.Stop();
  }

 private:
  using HandOver = grpc::experimental::ExternalConnectionAcceptor;
  static constexpr auto kFromDescriptor = grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD;

  void HangUp(const std::string& peer) {
    if (const std::optional<connections::Endpoint> from = connections::Endpoint::Parse(peer)) acceptor_->HangUp(*from);
  }

  Pulse PulseOf(const std::string& peer) {
    const std::optional<connections::Endpoint> from = connections::Endpoint::Parse(peer);
    if (!from.has_value() || !accepting_) return {};
    const connections::Silence silence = acceptor_->SilenceOf(*from);
    return {.silence = silence.lasted, .ping_after = silence.is_of_few ? kPingAfter : kPingCrowdAfter};
  }

  void RegisterPublicServices(grpc::ServerBuilder* builder) {
    for (grpc::Service* service :
         std::initializer_list<grpc::Service*>{&queue_, &admin_, &schedules_, &sets_, &workers_, &broadcasts_,
                                               &cluster_, &health_, reflection_v1_.get(), reflection_v1alpha_.get()}) {
      builder->RegisterService(service);
    }
  }

  std::unique_ptr<grpc::Server> ServeClients(const ApiServerOptions& options, absl::Duration ping_after,
                                             std::unique_ptr<HandOver>* hand_over) {
    grpc::ServerBuilder builder;
    Configure(options, ping_after, &builder);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kUnreadBytesMax);
    RegisterPublicServices(&builder);
    *hand_over = builder.experimental().AddExternalConnectionAcceptor(
        kFromDescriptor, options.credentials != nullptr ? options.credentials : grpc::InsecureServerCredentials());
    return builder.BuildAndStart();
  }

  // gRPC has one setting of the window for all connections of a server. So nodes get another server, where the window
  // grows with the link. Clients' servers have their services too, for nodes that don't mark their connections.
  bool ServePeers(const ApiServerOptions& options) {
    if (options.extra_services.empty() && options.peer_credentials == nullptr) return true;
    grpc::ServerBuilder builder;
    Configure(options, kPingCrowdAfter, &builder);
    if (options.peer_credentials != nullptr) {
      RegisterPublicServices(&builder);  // only a node's certificate gets here
      peers_ = builder.experimental().AddExternalConnectionAcceptor(kFromDescriptor, options.peer_credentials);
    } else if (options.credentials == nullptr) {
      marked_ =
          builder.experimental().AddExternalConnectionAcceptor(kFromDescriptor, grpc::InsecureServerCredentials());
    }
    peer_server_ = builder.BuildAndStart();
    return peer_server_ != nullptr;
  }

  void Configure(const ApiServerOptions& options, absl::Duration ping_after, grpc::ServerBuilder* builder) {
    if (options.configure) options.configure(builder);
    for (grpc::Service* service : options.extra_services) builder->RegisterService(service);
    builder->AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, connections::kStreamsPerConnectionMax);
    builder->AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kHandshakeTimeoutMs);
    builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, static_cast<int>(absl::ToInt64Milliseconds(ping_after)));
    builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS,
                                static_cast<int>(absl::ToInt64Milliseconds(kConnectionSilenceMax - ping_after)));
    builder->AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    // The acceptor often reads gRPC's counters. Without this, it would have to skip gRPC's trace of events each time.
    builder->AddChannelArgument(GRPC_ARG_MAX_CHANNEL_TRACE_EVENT_MEMORY_PER_NODE, 0);
    builder->AddChannelArgument(GRPC_ARG_TCP_MAX_READ_CHUNK_SIZE, kReadBytesMax);
    builder->AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, kMetadataBytesMax);
    builder->AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kIdleMaxMs);
    // gRPC checks a message's size only after decompressing it, so decompression is off. Clients that compress get an
    // error.
    builder->AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
    builder->SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
    builder->SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
    builder->SetResourceQuota(quota_.Resize(kCallBytesMax));
    builder->SetMaxReceiveMessageSize(kMessageBytesMax);
    builder->SetMaxSendMessageSize(kMessageBytesMax);
  }

  // Newer versions of gRPC insist on a `listener`, but any of ours will do.
  static connections::HandOver PassTo(HandOver* acceptor, int listener) {
    if (acceptor == nullptr) return nullptr;
    return [acceptor, listener](int fd) {
      HandOver::NewConnectionParameters connection;
      connection.listener_fd = listener;
      connection.fd = fd;
      acceptor->HandleNewConnection(&connection);
    };
  }

  absl::Status Accept(ApiServerOptions options, const std::vector<int64_t>& others) {
    port_ = options.sockets.front().port();
    const int listener = options.sockets.front().fd();
    std::vector<int64_t> ours = connections::StreamMeter::Servers();
    std::erase_if(ours, [&](int64_t server) { return std::ranges::find(others, server) != others.end(); });
    auto meter = std::make_unique<connections::StreamMeter>(std::move(ours));
    absl::StatusOr<std::unique_ptr<connections::Acceptor>> acceptor =
        connections::Acceptor::Start({.sockets = std::move(options.sockets),
                                      .caps = options.caps,
                                      .to_clients = PassTo(clients_.get(), listener),
                                      .to_peers = PassTo(peers_.get(), listener),
                                      .to_marked = PassTo(marked_.get(), listener),
                                      .streams = std::move(meter),
                                      .to_crowd = PassTo(crowd_.get(), listener),
                                      .few_max = kFewConnectionsMax});
    if (!acceptor.ok()) return acceptor.status();
    acceptor_ = *std::move(acceptor);
    accepting_ = true;
    return absl::OkStatus();
  }

  ApiEnv env_;
  EntryService queue_;
  EntryService admin_;
  EntryService schedules_;
  EntryService sets_;
  EntryService workers_;
  EntryService broadcasts_;
  EntryService cluster_;
  HealthService health_;
  ReflectionCatalog catalog_;
  std::unique_ptr<grpc::Service> reflection_v1_;
  std::unique_ptr<grpc::Service> reflection_v1alpha_;
  int port_ = 0;
  std::unique_ptr<HandOver> clients_;
  std::unique_ptr<HandOver> crowd_;
  std::unique_ptr<HandOver> peers_;   // with TLS between nodes
  std::unique_ptr<HandOver> marked_;  // without any TLS
  grpc::ResourceQuota quota_{"calls"};
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<grpc::Server> crowd_server_;
  std::unique_ptr<grpc::Server> peer_server_;
  std::unique_ptr<connections::Acceptor> acceptor_;
  std::atomic<bool> accepting_ = false;  // a first call can come before acceptor_ is set
};

}  // namespace

absl::StatusOr<std::unique_ptr<ApiServer>> ApiServer::Start(ApiServerOptions options, Backend* backend) {
  FILA_INVARIANT(!options.sockets.empty(), "a server has a socket to listen on");
  // Debian's Abseil checks for deadlocks whenever gRPC takes a lock. That costs a tenth of each call, and uses one
  // global lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  if (options.workers == nullptr) {
    options.workers = std::make_shared<WorkerRegistry>();
    options.census = std::make_shared<WorkerCensus>(backend, options.workers.get(), nullptr);
  }
  auto server = std::make_unique<GrpcApiServer>(options, backend);
  if (absl::Status status = server->Serve(std::move(options)); !status.ok()) return status;
  return server;
}

}  // namespace fila::api
