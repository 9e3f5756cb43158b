// filad: one node of a Fila cluster. Reads the flags, builds the node's parts, waits for a signal, and stops the parts
// again.
#include <pthread.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/base/uuid.h"
#include "common/base/version.h"
#include "common/cluster/save_first.h"
#include "common/text/quoted.h"
#include "common/time/bundled_zones.h"
#include "server/common/log.h"
#include "server/common/net/listen.h"
#include "server/filad/dashboard.h"
#include "server/filad/logging.h"
#include "server/filad/monitoring.h"
#include "server/filad/service_reporter.h"
#include "server/frontend/grpc/server.h"
#include "server/frontend/http/api/page_entry.h"
#include "server/frontend/http/api/rest_api.h"
#include "server/frontend/http/server/http_server.h"
#include "server/frontend/legacy_json/gateway.h"
#include "server/frontend/shared/connections/budget.h"
#include "server/frontend/shared/workers/worker_census.h"
#include "server/migration/backup.h"
#include "server/node/base/fault.h"
#include "server/node/node.h"
#include "server/node/storage/journal_hold.h"
#include "server/node/storage/state_transfer.h"
#include "server/node/storage/storage.h"
#include "server/replica/state/address_book.h"
#include "server/security/security.h"
#include "server/settings/flags.h"
#include "server/settings/node_config.h"
#include "server/store/snapshot_file.h"
#include "server/transport/mesh.h"
#include "server/transport/server_settings.h"
#include "server/transport/services/relay.h"
#include "server/transport/services/roll_call.h"
#include "server/transport/services/state_copy.h"

// jemalloc reads this at start. A thread of its own returns unused memory to the system.
extern "C" const char* malloc_conf;
const char* malloc_conf = "background_thread:true,narenas:4,dirty_decay_ms:30000";

namespace fila {
namespace {

// How long calls can take to finish after SIGTERM, including the transfer of leadership, but not stop_delay.
constexpr absl::Duration kStopLimit = absl::Seconds(5);
// How long to wait for another node to take over. If none does, the others elect a leader after this process has ended.
constexpr absl::Duration kHandOverLimit = absl::Seconds(2);
// How long stopping the parts can take after that.
constexpr absl::Duration kTakeDownLimit = absl::Seconds(2);

// Reports a failed start in one line. If the user can fix it, the line looks like the one for a wrong flag. Returns the
// exit code.
int StartFailed(const absl::Status& status) {
  if (absl::IsDataLoss(status)) {
    return WrongUse(
        absl::StrCat(status.message(),
                     ". This disk has lost data, and nothing on it was changed. To copy everything from the "
                     "other nodes, ",
                     kSaveThenEmpty, ", start it again, then run `fila cluster replace-member`. ", kPutBack));
  }
  const bool fault =
      absl::IsInternal(status) || absl::IsUnknown(status) || absl::IsResourceExhausted(status) || MayWorkLater(status);
  if (!fault) return WrongUse(std::string(status.message()));
  LOG(ERROR) << "start_failed reason=" << Quoted(status.message());
  return node::kExitFault;
}

replica::Addresses PeersSetting(const NodeConfig& config) {
  replica::Addresses peers;
  for (const PeerConfig& peer : config.peers) peers[peer.id] = peer.address;
  return peers;
}

// With those that operators have introduced.
replica::Addresses AllPeers(const NodeConfig& config, const node::Storage& storage) {
  return replica::PeersOf(config.id, PeersSetting(config), storage.recovered.log.metadata.addresses);
}

replica::Options ReplicaOptions(const NodeConfig& config, const store::SnapshotFile* snapshot) {
  replica::Options options;
  options.id = config.id;
  options.members = config.Members();
  options.advertised_address = config.advertise;
  options.addresses = PeersSetting(config);
  options.awaits_restore = snapshot != nullptr;
  options.checks_callers = !config.auth_file.empty();
  options.heartbeat_interval = config.heartbeat_interval;
  options.heartbeat_timeout = config.heartbeat_timeout;
  options.election_timeout = config.election_timeout;
  options.prepare_timeout = config.prepare_timeout;
  options.time_sync_interval = config.time_sync_interval;
  options.readmit_wiped = config.readmit_wiped ? replica::Readmit::kByLeader : replica::Readmit::kByOperator;
  options.mutex_mode = config.mutex_mode == "classic" ? replica::MutexMode::kClassic : replica::MutexMode::kCached;
  options.preempt = config.preempt;
  options.handover_interval = config.handover_interval;
  options.seed = RandomNumber();
  options.new_cluster_id = MakeUuid();
  return options;
}

security::SecurityOptions SecurityOptions(const NodeConfig& config) {
  return {
      .self = config.id,
      .tls = {.certificate = config.tls_cert, .key = config.tls_key, .authorities = config.tls_ca},
      .peer_tls = {.certificate = config.peer_tls_cert, .key = config.peer_tls_key, .authorities = config.peer_tls_ca},
      .auth_file = config.auth_file};
}

// Where browsers find this node's page, and clients its HTTP API. Empty: there is none.
std::string PageUrl(const NodeConfig& config) {
  if (config.http_port == 0) return "";
  const std::string host = config.advertise.substr(0, config.advertise.rfind(':'));
  return absl::StrCat(config.tls_cert.empty() ? "http://" : "https://", config.http_advertise.empty()
                                                                            ? absl::StrCat(host, ":", *config.http_port)
                                                                            : config.http_advertise);
}

transport::MeshOptions MeshOptions(const NodeConfig& config, const node::Storage& storage,
                                   const security::PeerSecurity* security) {
  transport::MeshOptions options;
  options.security = security;
  options.self = config.id;
  options.incarnation = storage.recovered.log.metadata.incarnation;
  options.advertised_address = config.advertise;
  options.page_url = PageUrl(config);
  options.peers.Set(AllPeers(config, storage));
  options.stream_silence = std::max(options.stream_silence, absl::ToChronoNanoseconds(config.heartbeat_timeout));
  return options;
}

api::ApiSettings ApiSettings(const NodeConfig& config) {
  return {.max_payload_bytes = config.max_payload_bytes,
          .max_request_bytes = config.max_request_bytes,
          .request_timeout = config.request_timeout,
          .lease_default = config.lease_default,
          .dedup_window = config.dedup_window,
          .max_attempts = config.max_attempts};
}

absl::StatusOr<std::vector<ListeningSocket>> ListenForCalls(const NodeConfig& config) {
  return Listen({.host = config.host, .port = config.port, .flag = "--port"});
}

api::ApiServerOptions ServerOptions(const NodeConfig& config, const security::Security& security,
                                    std::vector<ListeningSocket> sockets, size_t connections_max,
                                    std::vector<grpc::Service*> peer_services) {
  api::ApiServerOptions options;
  options.sockets = std::move(sockets);
  options.credentials = security.client_credentials();
  if (security.peers() != nullptr) options.peer_credentials = security.peers()->server_credentials();
  options.access = security.access();
  options.settings = ApiSettings(config);
  options.caps = {.connections_max = connections_max,
                  .per_address_max = config.connections_per_address_max,
                  .streams_per_address_max = config.streams_per_address_max};
  options.extra_services = std::move(peer_services);
  options.configure = transport::ConfigurePeerServer;
  static_assert(api::kMessageBytesMax >= transport::kPeerMessageBytesMax, "one limit serves both");
  return options;
}

// Takes the port; null if it is turned off.
absl::StatusOr<std::unique_ptr<gateway::Gateway>> ListenForJson(const NodeConfig& config,
                                                                const security::Access* access, size_t connections_max,
                                                                std::shared_ptr<api::WorkerRegistry> workers) {
  if (config.json_port == 0) return nullptr;
  return gateway::Gateway::Listen({.host = config.host,
                                   .port = *config.json_port,
                                   .self = config.id,
                                   .settings = ApiSettings(config),
                                   .reply_hosts = config.json_reply_hosts,
                                   .access = access,
                                   .connections_max = connections_max,
                                   .workers = std::move(workers)});
}

std::vector<std::string> OwnHosts(const NodeConfig& config) {
  std::vector<std::string> names = config.http_allowed_hosts;
  names.insert(names.end(), {config.host, config.advertise});
  if (!config.http_advertise.empty()) names.push_back(config.http_advertise);
  return names;
}

// Takes the port; null if it is turned off.
absl::StatusOr<std::unique_ptr<http::HttpServer>> ListenForHttp(const NodeConfig& config,
                                                                const security::Security& security,
                                                                size_t descriptors_max) {
  if (config.http_port == 0) return nullptr;
  return http::HttpServer::Listen(
      {.host = config.host,
       .port = *config.http_port,
       .connections_max = descriptors_max - std::min(descriptors_max / 2, http::kTurnedAwayMax),
       .tls = security.client_tls(),
       .access = security.access(),
       .own_hosts = OwnHosts(config)});
}

// Raises the limit of open files, as shells usually set only 1,024, and shares it out: connections must not take the
// descriptors that the store needs.
connections::Wishes ShareOutFiles(const NodeConfig& config) {
  const connections::Wishes wishes = {
      .connections = config.connections_max,
      .json_connections = config.json_port == 0 ? 0 : gateway::kConnectionsMax,
      .http_descriptors = config.http_port == 0 ? 0 : http::kConnectionsMax + http::kTurnedAwayMax};
  rlimit limit;
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return wishes;
  const rlim_t before = limit.rlim_cur;
  limit.rlim_cur = std::min(limit.rlim_max, std::max<rlim_t>(before, connections::DescriptorsFor(wishes)));
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0) limit.rlim_cur = before;
  return connections::ShareOut(wishes, limit.rlim_cur);
}

// A node has about 50 threads. With the usual 8 MiB each, their unused stacks would take 400 MiB of a limit on data,
// such as systemd's LimitDATA. 2 MiB is what threads get where the stack has no limit.
void ShrinkThreadStacks() {
  constexpr size_t kStackBytes = size_t{2} << 20;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_setattr_default_np(&attributes);
  pthread_attr_destroy(&attributes);
}

// Blocks SIGTERM and SIGINT in this thread and all that it starts, so that only WaitForStop gets them.
sigset_t BlockStopSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

// Returns at the first signal; a second one ends the process at once.
void WaitForStop(const sigset_t& signals, node::Node* node) {
  int signal = 0;
  while (sigwait(&signals, &signal) != 0) {
  }
  node->Announce(absl::StrCat("node_stopping signal=", signal == SIGTERM ? "SIGTERM" : "SIGINT"));
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

// Everything that must be open before there can be a node.
struct Opened {
  std::unique_ptr<security::Security> security;
  std::unique_ptr<gateway::Gateway> json;         // null: turned off
  std::unique_ptr<http::HttpServer> http;         // null: turned off
  std::unique_ptr<store::SnapshotFile> snapshot;  // to restore; null: none
  node::Storage storage;
  std::shared_ptr<api::WorkerRegistry> workers;
};

bool RestoreFileIsGone(const NodeConfig& config) {
  std::error_code error;
  return !config.restore.empty() && !std::filesystem::exists(config.restore, error) && !error;
}

// The disk comes last: it stays as it is if a port is taken or a certificate is bad.
absl::StatusOr<Opened> Open(const NodeConfig& config, const connections::Wishes& shares) {
  // Only checks that the port for calls is free. Until the node can serve, clients must go elsewhere and not wait here.
  if (absl::Status status = ListenForCalls(config).status(); !status.ok()) return status;
  absl::StatusOr<std::unique_ptr<security::Security>> security = security::Security::Open(SecurityOptions(config));
  if (!security.ok()) return security.status();
  const auto workers = std::make_shared<api::WorkerRegistry>();
  absl::StatusOr<std::unique_ptr<gateway::Gateway>> json =
      ListenForJson(config, (*security)->access(), shares.json_connections, workers);
  if (!json.ok()) return json.status();
  absl::StatusOr<std::unique_ptr<http::HttpServer>> http = ListenForHttp(config, **security, shares.http_descriptors);
  if (!http.ok()) return http.status();
  absl::StatusOr<std::unique_ptr<store::SnapshotFile>> snapshot =
      config.restore.empty() ? nullptr : migration::OpenBackup(config.restore);
  // A node with a new disk gets the tasks from its peers.
  if (!config.peers.empty() && RestoreFileIsGone(config)) snapshot = std::unique_ptr<store::SnapshotFile>();
  std::error_code unreadable;  // OpenStorage reports that
  const bool is_new = !std::filesystem::exists(config.data_dir + "/store", unreadable) && !unreadable;
  if (!snapshot.ok() && is_new) return snapshot.status();
  absl::StatusOr<node::Storage> storage = node::OpenStorage({.data_dir = config.data_dir,
                                                             .id = config.id,
                                                             .members = config.Members(),
                                                             .journal_retain = config.journal_retain,
                                                             .reserve_bytes = config.min_free_disk});
  if (!storage.ok()) return storage.status();
  if (const std::string why = WhyNoPeer(config); !why.empty() && !AllPeers(config, *storage).empty()) {
    return absl::FailedPreconditionError("this node remembers peers that were introduced to it, but " + why);
  }
  // A cluster that has everything from the file needs it no longer. It refuses another one. A migration extends the id.
  const bool is_another = snapshot.ok() && *snapshot != nullptr &&
                          !storage->store->restored_id().starts_with((*snapshot)->header().snapshot_id());
  if (storage->store->restore_state() == queue::RestoreState::kComplete && !is_another) {
    snapshot = std::unique_ptr<store::SnapshotFile>();
  }
  if (snapshot.ok() && *snapshot != nullptr) snapshot = migration::MigrateBackup(*std::move(snapshot), config.data_dir);
  if (!snapshot.ok()) return snapshot.status();
  return Opened{*std::move(security), *std::move(json),    *std::move(http),
                *std::move(snapshot), *std::move(storage), workers};
}

// A node and the parts around it, in the order in which they need each other.
class Process {
 public:
  // `config` outlives it.
  Process(const NodeConfig& config, Opened opened) : config_(config), opened_(std::move(opened)) {
    if (opened_.snapshot != nullptr) {
      node_.Restore(std::move(opened_.snapshot));
    } else if (RestoreFileIsGone(config)) {
      node_.AwaitRestore(config.restore);
    }
  }

  node::Node* node() { return &node_; }
  // Starts to serve. If it fails, nothing has started.
  absl::Status Start(size_t connections_max);
  // Hands over leadership, answers the calls in progress, and stops all parts. After Start.
  void Stop();

 private:
  const NodeConfig& config_;
  Opened opened_;
  node::Storage& storage_ = opened_.storage;
  const transport::MeshOptions mesh_options_ = MeshOptions(config_, storage_, opened_.security->peers());
  const std::unique_ptr<transport::StateClient> state_client_ = transport::StateClient::Make(mesh_options_);
  node::StateTransfer states_{storage_.directory->store_path(), config_.min_free_disk, storage_.store.get(),
                              state_client_.get()};
  node::JournalHold hold_;
  node::Node node_{{.data_dir = config_.data_dir, .min_free_disk = config_.min_free_disk, .hold = &hold_},
                   ReplicaOptions(config_, opened_.snapshot.get()),
                   std::move(storage_.recovered),
                   storage_.journal.get(),
                   storage_.store.get(),
                   &states_,
                   NodeId{config_.standby}};
  const std::unique_ptr<transport::Mesh> mesh_ = transport::Mesh::Make(mesh_options_, &node_);
  node::StateGiver state_giver_{storage_.store.get(), &hold_, [this] { return node_.ClusterId(); },
                                mesh_options_.peers};
  const std::unique_ptr<transport::StateServer> state_server_ =
      transport::StateServer::Make(config_.id, &state_giver_, opened_.security->peers());
  const std::shared_ptr<api::BroadcastHub> broadcasts_ = std::make_shared<api::BroadcastHub>();
  const std::unique_ptr<transport::Relay> relay_ = transport::Relay::Make(
      mesh_options_, [this] { return node_.ClusterId(); }, std::bind_front(&api::BroadcastHub::Publish, broadcasts_),
      std::bind_front(&node::Node::IsAbsent, &node_));
  const std::unique_ptr<transport::RollCall> roll_call_ = transport::RollCall::Make(
      mesh_options_, [this] { return node_.ClusterId(); }, [this] { return opened_.workers->Report(); });
  const std::shared_ptr<api::WorkerCensus> census_ = std::make_shared<api::WorkerCensus>(
      &node_, opened_.workers.get(), std::bind_front(&transport::RollCall::Ask, roll_call_.get()));
  std::unique_ptr<api::ApiServer> server_;
  std::unique_ptr<rest::RestApi> rest_;  // null: turned off
  std::optional<Monitoring> monitoring_;
  std::optional<Dashboard> dashboard_;
  std::optional<ServiceReporter> reporter_;
};

absl::Status Process::Start(size_t connections_max) {
  absl::StatusOr<std::vector<ListeningSocket>> sockets = ListenForCalls(config_);
  if (!sockets.ok()) return sockets.status();
  // A single node can have an auth file without certificates for peers, so it must give its state to nobody. The mesh
  // admits only known peers, and tells the others why.
  std::vector<grpc::Service*> for_peers = {mesh_->service()};
  if (WhyNoPeer(config_).empty()) {
    for_peers.insert(for_peers.end(), {state_server_->service(), relay_->service(), roll_call_->service()});
  }
  auto options = ServerOptions(config_, *opened_.security, *std::move(sockets), connections_max, std::move(for_peers));
  options.broadcasts = broadcasts_;
  options.relay = std::bind_front(&transport::Relay::Send, relay_.get());
  options.workers = opened_.workers;
  options.census = census_;
  options.settings.oldest_member = [this] { return node_.oldest_member(); };
  options.settings.agreed_version = [this] { return node_.agreed_version(); };
  options.settings.own_clock_behind = [this] { return node_.own_clock_behind(); };
  options.settings.why_no_peer = [this](const std::string& host) { return WhyNoPeer(config_, host); };
  options.settings.ready = [this] { return node_.ready(); };
  absl::StatusOr<std::unique_ptr<api::ApiServer>> server = api::ApiServer::Start(std::move(options), &node_);
  if (!server.ok()) return server.status();
  server_ = *std::move(server);
  node_.Announce(absl::StrCat("node_started id=", ToInt(config_.id), " port=", config_.port,
                              " data_dir=", config_.data_dir, " version=", Version()));
  if (connections_max < config_.connections_max) {
    LOG(WARNING) << "connections_limited to=" << connections_max << " reason=\"the limit of open files is too low\"";
  }
  dashboard_.emplace(DashboardOptions{.self = config_.id, .page_url = PageUrl(config_), .data_dir = config_.data_dir},
                     &node_, mesh_.get());
  node_.Start(mesh_.get(), [this] {
    server_->OnLeadershipChanged();
    dashboard_->OnLeadershipChanged();
    census_->OnLeadershipChanged();
  });
  mesh_->Start();
  if (opened_.json != nullptr) opened_.json->Start(&node_);
  monitoring_.emplace(&node_, server_.get(), opened_.security.get(), census_.get());
  if (opened_.http != nullptr) {
    http::Handlers handlers = monitoring_->handlers();
    rest_ = rest::RestApi::Make(server_->InProcessChannel(), server_->direct_methods(), opened_.security->access(),
                                std::max<size_t>(opened_.http->connections_max() * 9 / 10, 1));
    handlers.merge(rest_->handlers());
    handlers.merge(dashboard_->handlers());
    opened_.http->Start(
        rest::BehindEntry(std::move(handlers), opened_.security->access()),
        [this](const std::string& origin) { return dashboard_->Trusts(origin); },
        [this](const http::Request& request) { return rest_->IsQuick(request); });
  }
  opened_.security->Watch([this] {
    mesh_->Recheck();
    server_->Recheck();
    node_.Report(replica::ReloadProblems{opened_.security->reloads().problems()});
  });
  reporter_.emplace(&node_);
  return absl::OkStatus();
}

void Process::Stop() {
  monitoring_->Leave();
  server_->Leave();
  if (opened_.http != nullptr) opened_.http->Leave();
  reporter_->Leave(config_.stop_delay + kStopLimit + kTakeDownLimit);
  const absl::Time deadline = absl::Now() + config_.stop_delay + kStopLimit;
  if (!node_.alone()) {
    const absl::Status handed_over = node_.HandOver(kHandOverLimit);
    if (!handed_over.ok()) LOG(WARNING) << "lead_kept reason=" << Quoted(handed_over.message());
  }
  absl::SleepFor(config_.stop_delay);
  if (opened_.json != nullptr) opened_.json->Drain();
  server_->EndStreams();
  if (!node_.FinishCalls(deadline - absl::Now()).ok()) {
    LOG(WARNING) << "calls_unanswered reason=\"they waited too long\"";
  }
  const std::jthread limit = node::EndWithin(kTakeDownLimit);
  // All calls are answered. What is left are replies on their way, and clients that have sent only a part of a line.
  if (opened_.json != nullptr) opened_.json->Shutdown(absl::Now() + kTakeDownLimit / 2);
  if (opened_.http != nullptr) opened_.http->Shutdown();
  rest_.reset();
  opened_.security->Stop();
  mesh_->Stop();
  state_server_->Stop();
  relay_->Stop();
  roll_call_->Stop();
  server_->Shutdown(deadline);
  if (const absl::Status status = node_.Stop(); !status.ok()) node::EndByFault("store", status);
  LOG(INFO) << "node_stopped id=" << ToInt(config_.id);
}

int Run(const NodeConfig& config) {
  ShrinkThreadStacks();
  const sigset_t stop_signals = BlockStopSignals();
  const connections::Wishes shares = ShareOutFiles(config);
  absl::StatusOr<Opened> opened = Open(config, shares);
  if (!opened.ok()) return StartFailed(opened.status());
  Process process(config, *std::move(opened));
  if (const absl::Status status = process.Start(shares.connections); !status.ok()) return StartFailed(status);
  WaitForStop(stop_signals, process.node());
  process.Stop();
  return 0;
}

}  // namespace
}  // namespace fila

int main(int argc, char** argv) {
  umask(S_IRWXG | S_IRWXO);  // RocksDB has no setting for the modes of its files
  fila::FallBackOnBundledZones();
  fila::NodeConfig config;
  if (const std::optional<int> exit_code = fila::ReadFlags(argc, argv, &config); exit_code.has_value()) {
    return *exit_code;
  }
  fila::StartLogging(argv[0]);
  return fila::Run(config);
}
