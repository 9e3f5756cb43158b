#include "client/cpp/cluster/node.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::client {
namespace {

constexpr int kReconnectFirstMs = 100;  // the minimum that gRPC allows
constexpr int kReconnectMostMs = 500;
constexpr int kLookUpPauseMs = 1000;  // gRPC's default is 30 s
constexpr int kReceivedBytesMax = 16 << 20;
// A node allows 512 streams on a connection, and by default 8,192 from one address. It refuses waits beyond 7,000, so
// these connections always have a stream left for a dequeue.
constexpr size_t kMainPollsMax = 64;
constexpr size_t kPollsMax = 500;  // on each other connection
constexpr size_t kConnectionsMax = 16;

TlsContents TlsOf(const std::shared_ptr<const Security>& security) {
  return security == nullptr ? TlsContents() : security->Reread().tls;
}

std::shared_ptr<grpc::Channel> ConnectWith(const std::string& address, const Security* security, const TlsContents& tls,
                                           absl::Duration timeout = Node::kConnectTimeout) {
  // Callers check this first, to give the reason. If one does not, it gets a channel that never connects.
  if (security != nullptr && !security->CheckServer(address).ok()) return grpc::CreateChannel(address, nullptr);
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectFirstMs);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, static_cast<int>(absl::ToInt64Milliseconds(timeout)));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMostMs);
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kLookUpPauseMs);
  // Otherwise the channels of a process share connections, and their delays after a failure.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetMaxReceiveMessageSize(kReceivedBytesMax);
  if (tls.authorities.empty()) return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  const grpc::SslCredentialsOptions options{
      .pem_root_certs = tls.authorities, .pem_private_key = tls.key, .pem_cert_chain = tls.certificate};
  return grpc::CreateCustomChannel(address, grpc::SslCredentials(options), arguments);
}

}  // namespace

std::shared_ptr<grpc::Channel> Connect(const std::string& address, const std::shared_ptr<const Security>& security) {
  return ConnectWith(address, security.get(), TlsOf(security));
}

Node::Node(std::string address, std::shared_ptr<const Security> security, absl::Duration connect_timeout)
    : address_(std::move(address)),
      security_(std::move(security)),
      tls_(TlsOf(security_)),
      connect_timeout_(connect_timeout),
      channel_(ConnectWith(address_, security_.get(), tls_, connect_timeout)) {
  connections_.emplace_back(channel_);
}

Stubs& Node::Add(grpc::ClientContext* context, Load load, size_t bytes, Tie tie) {
  std::lock_guard lock(mutex_);
  if (closed_) context->TryCancel();
  Connection* const poll_on = load == Load::kPoll ? &ForPoll() : nullptr;
  calls_[context] = {.poll_on = poll_on, .bytes = bytes, .tie = tie};
  if (poll_on == nullptr) return connections_.front().stubs;
  ++poll_on->polls;
  return poll_on->stubs;
}

// If all connections are full, the poll waits in gRPC until another one ends.
Node::Connection& Node::ForPoll() {
  if (connections_.front().polls < kMainPollsMax) return connections_.front();
  const auto emptiest = std::min_element(connections_.begin() + 1, connections_.end(),
                                         [](const Connection& a, const Connection& b) { return a.polls < b.polls; });
  const bool room = emptiest != connections_.end() && emptiest->polls < kPollsMax;
  if (room || connections_.size() == kConnectionsMax) return *emptiest;
  return connections_.emplace_back(ConnectWith(address_, security_.get(), tls_));
}

void Node::Remove(grpc::ClientContext* context) {
  std::lock_guard lock(mutex_);
  const auto call = calls_.find(context);
  if (call->second.poll_on != nullptr) --call->second.poll_on->polls;
  calls_.erase(call);
}

size_t Node::unanswered_bytes() {
  std::lock_guard lock(mutex_);
  size_t bytes = 0;
  for (const auto& [context, call] : calls_) bytes += call.poll_on == nullptr ? call.bytes : 0;
  return bytes;
}

bool Node::IsDelivering() {
  std::lock_guard lock(mutex_);
  return connections_.front().stubs.arriving() > 0;
}

Failure Node::Reconsider(Failure failure, uint64_t token_version) {
  const bool unknown = absl::IsUnauthenticated(failure.status);
  const bool refused = unknown || absl::IsPermissionDenied(failure.status);
  if (security_ == nullptr || !(refused || failure.connection)) return failure;
  const Security::Reading files = security_->Reread();
  // Without a new certificate, keep the connection: there the node says what is wrong, but a handshake just fails.
  const bool renewed = refused ? files.tls.certificate != tls_.certificate : files.tls != tls_;
  if (renewed) outdated_ = true;
  if (!refused) return failure;
  if (unknown && !files.problem.ok()) {
    failure.status = absl::UnauthenticatedError(absl::StrCat(
        failure.status.message(), " This client's certificate files are unusable: ", files.problem.message()));
  }
  failure.retry = renewed || security_->token_version() != token_version || (unknown && files.may_settle);
  if (failure.retry) failure.status = absl::UnavailableError(failure.status.message());
  return failure;
}

void Node::ExpectCluster(std::string cluster_id) {
  std::lock_guard lock(mutex_);
  cluster_id_ = std::move(cluster_id);
}

void Node::NameCluster(grpc::ClientContext* context) {
  std::lock_guard lock(mutex_);
  if (!cluster_id_.empty()) context->AddMetadata("fila-cluster", cluster_id_);
}

void Node::NoteRefusal(std::string why) {
  std::lock_guard lock(mutex_);
  refusal_ = std::move(why);
  refused_at_ = answers();
}

std::string Node::refusal() {
  std::lock_guard lock(mutex_);
  return refused_at_ == answers() ? refusal_ : "";
}

void Node::CancelCalls() {
  // The lock keeps the contexts alive. It can't deadlock: a cancelled call ends on another thread, not in TryCancel.
  std::lock_guard lock(mutex_);
  for (const auto& [context, call] : calls_) context->TryCancel();
}

bool Node::HasMovableCalls() {
  std::lock_guard lock(mutex_);
  return std::any_of(calls_.begin(), calls_.end(), [](const auto& call) { return call.second.tie == Tie::kAnyNode; });
}

void Node::CancelMovableCalls() {
  std::lock_guard lock(mutex_);
  for (const auto& [context, call] : calls_) {
    if (call.tie == Tie::kAnyNode) context->TryCancel();
  }
}

void Node::Close() {
  {
    std::lock_guard lock(mutex_);
    closed_ = true;
  }
  CancelCalls();
}

}  // namespace fila::client
