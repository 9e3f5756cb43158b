#include "server/frontend/shared/connections/acceptor.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "common/text/names.h"
#include "server/common/log.h"
#include "server/frontend/shared/connections/client_hello.h"
#include "server/frontend/shared/connections/descriptor.h"
#include "server/frontend/shared/connections/stream_watch.h"

namespace fila::connections {
namespace {

// The numbers in epoll's events: 0 wakes the thread, the next ones are listening sockets, the rest are connections.
constexpr uint64_t kWakeNumber = 0;
constexpr ConnectionId kFirstConnection = 1'000;
constexpr int kEventsMax = 256;
// Connections to accept before other events get their turn.
constexpr int kAcceptsInARow = 64;
// Time until the next attempt when accepting fails for a lasting reason.
constexpr absl::Duration kAcceptPause = absl::Milliseconds(100);
// Lets the other calls on a connection get their errors before it is closed. It can take twice as long, which must
// still be before the retry that those errors advise.
constexpr absl::Duration kHangUpDelay = absl::Milliseconds(75);

absl::Duration ThreadTime() {
  timespec used{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return absl::DurationFromTimespec(used);
}

absl::Time MonotonicNow() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return absl::TimeFromTimespec(now);
}

std::optional<Endpoint> EndpointOf(const sockaddr_storage& address) {
  char text[INET6_ADDRSTRLEN] = {};
  uint16_t port = 0;
  if (address.ss_family == AF_INET6) {
    const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address);
    inet_ntop(AF_INET6, &v6.sin6_addr, text, sizeof(text));
    port = ntohs(v6.sin6_port);
  } else {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &v4.sin_addr, text, sizeof(text));
    port = ntohs(v4.sin_port);
  }
  const std::optional<IpAddress> parsed = IpAddress::Parse(text);
  if (!parsed.has_value()) return std::nullopt;
  return Endpoint{.address = *parsed, .port = port};
}

// One accepted connection. After it is handed over, gRPC has its own descriptor of the socket.
struct Connection {
  Descriptor socket;
  Endpoint from;
  bool is_of_few = false;  // as in Silence
};

struct HandedOver {
  int fd = -1;  // ours
  bool is_of_few = false;
};

class EpollAcceptor final : public Acceptor {
 public:
  explicit EpollAcceptor(AcceptorOptions options)
      : options_(std::move(options)), to_clients_(options_.to_clients), ledger_(options_.caps) {
    if (options_.to_peers != nullptr) to_peers_.emplace(options_.to_peers);
    if (options_.to_marked != nullptr) to_marked_.emplace(options_.to_marked);
    if (options_.to_crowd != nullptr) to_crowd_.emplace(options_.to_crowd);
    if (options_.streams != nullptr) watch_.emplace(std::move(options_.streams));
  }
  ~EpollAcceptor() override { Stop(); }

  absl::Status Open() {
    epoll_ = Descriptor(epoll_create1(EPOLL_CLOEXEC));
    wake_ = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    spare_ = OpenSpare();
    bool watched = epoll_.valid() && wake_.valid() && Watch(wake_.get(), EPOLLIN | EPOLLET, kWakeNumber);
    for (ListeningSocket& socket : options_.sockets) {
      listeners_.emplace_back(socket.Release());
      const int fd = listeners_.back().get();
      watched =
          watched && fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) == 0 && Watch(fd, EPOLLIN, listeners_.size());
    }
    if (!watched) return absl::ResourceExhaustedError(absl::StrCat("cannot watch sockets: ", std::strerror(errno)));
    thread_ = std::thread([this] {
      pthread_setname_np(pthread_self(), "acceptor");
      Run();
    });
    return absl::OkStatus();
  }

  ConnectionsReading Read() const override {
    ConnectionsReading reading{.silent = silent_.load(std::memory_order_relaxed),
                               .clients = clients_.load(std::memory_order_relaxed),
                               .peers = peers_.load(std::memory_order_relaxed),
                               .refused = {}};
    for (size_t i = 0; i < kRefusals; ++i) reading.refused[i] = refused_[i].load(std::memory_order_relaxed);
    return reading;
  }

  void HangUp(const Endpoint& from) override {
    const std::lock_guard lock(mutex_);
    if (to_hang_up_.insert(from).second) eventfd_write(wake_.get(), 1);
  }

  Silence SilenceOf(const Endpoint& from) override {
    const std::lock_guard lock(mutex_);
    const auto found = handed_over_.find(from);
    if (found == handed_over_.end()) return {};
    tcp_info info{};
    socklen_t size = sizeof(info);
    getsockopt(found->second.fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    return {.lasted = absl::Milliseconds(info.tcpi_last_data_recv), .is_of_few = found->second.is_of_few};
  }

  void Stop() override {
    if (!thread_.joinable()) return;
    // These first: a hand-over may end only when the acceptor's thread cuts its connection.
    to_clients_.Stop();
    if (to_peers_.has_value()) to_peers_->Stop();
    if (to_marked_.has_value()) to_marked_->Stop();
    if (to_crowd_.has_value()) to_crowd_->Stop();
    stopping_ = true;
    eventfd_write(wake_.get(), 1);
    thread_.join();
    listeners_.clear();
    const std::lock_guard lock(mutex_);
    handed_over_.clear();
    connections_.clear();
  }

 private:
  static Descriptor OpenSpare() { return Descriptor(open("/dev/null", O_RDONLY | O_CLOEXEC)); }

  bool Watch(int fd, uint32_t events, uint64_t number) {
    epoll_event event{.events = events, .data = {.u64 = number}};
    return epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0;
  }

  void Run() {
    std::array<epoll_event, kEventsMax> events;
    for (;;) {
      const int count = epoll_wait(epoll_.get(), events.data(), kEventsMax, WaitMs());
      now_ = MonotonicNow();
      if (stopping_) return;
      for (int i = 0; i < count; ++i) OnEvent(events[i]);
      if (now_ >= accept_again_at_) {
        accept_again_at_ = absl::InfiniteFuture();
        ListenFor(EPOLLIN);
      }
      for (const ConnectionId id : ledger_.Overdue(now_)) Refuse(id, Refusal::kSilent);
      CutStreamAbusers();
      HangUpWhenDue();
      Publish();
    }
  }

  int WaitMs() const {
    absl::Time until = std::min({ledger_.next_overdue(), accept_again_at_, hang_up_at_});
    if (watch_.has_value() && ledger_.clients() > 0) until = std::min(until, watch_->next_sweep());
    if (until == absl::InfiniteFuture()) return -1;
    // Round up. Rounding down would end the wait just too early, and many waits of 0 ms would follow.
    return static_cast<int>(absl::ToInt64Milliseconds(std::max(until - MonotonicNow(), absl::ZeroDuration())) + 1);
  }

  void OnEvent(const epoll_event& event) {
    const uint64_t number = event.data.u64;
    if (number == kWakeNumber) return;
    if (number < kFirstConnection) return Accept(listeners_[number - 1].get());
    const auto found = connections_.find(number);
    if (found == connections_.end()) return;  // closed by an event before this one
    // After a connection was handed over, the only events here are about its end. epoll always reports those.
    const bool ended = (event.events & (EPOLLHUP | EPOLLERR | EPOLLRDHUP)) != 0;
    if (ended || !Identify(number, &found->second)) Close(number);
  }

  void Accept(int listener) {
    for (int i = 0; i < kAcceptsInARow; ++i) {
      sockaddr_storage address{};
      socklen_t size = sizeof(address);
      Descriptor socket(accept4(listener, reinterpret_cast<sockaddr*>(&address), &size, SOCK_CLOEXEC | SOCK_NONBLOCK));
      if (socket.valid()) {
        if (const std::optional<Endpoint> from = EndpointOf(address)) Admit(std::move(socket), *from);
        continue;
      }
      int error = errno;
      if (error == EMFILE || error == ENFILE) {
        error = TurnAway(listener);
        spare_ = OpenSpare();
      }
      // No connection is waiting, or it is already gone.
      if (error == EAGAIN || error == EWOULDBLOCK) return;
      if (error == 0 || error == EINTR || error == ECONNABORTED) continue;
      LOG_EVERY_T(WARNING, 1) << "accept_failed reason=\"" << std::strerror(error) << "\"";
      return PauseAccepting();
    }
  }

  // Called when no descriptor is left. Uses the spare descriptor to accept one connection and close it. Otherwise the
  // client would wait in the kernel's queue, which would also wake this thread again at once. Returns the error of
  // accepting, or 0. Without a free descriptor, the system does not even say whether a client is waiting.
  int TurnAway(int listener) {
    spare_ = Descriptor();
    const Descriptor client(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
    const int error = client.valid() ? 0 : errno;
    if (error == 0) {
      Count(Refusal::kNoDescriptors);
      LOG_EVERY_T(WARNING, 1) << "connection_refused reason=" << NameOf(Refusal::kNoDescriptors);
    }
    return error;
  }

  // Stops watching the listeners for a while. Otherwise the waiting connections would wake this thread again at once.
  void PauseAccepting() {
    accept_again_at_ = now_ + kAcceptPause;
    ListenFor(0);
  }

  void ListenFor(uint32_t events) {
    for (size_t i = 0; i < listeners_.size(); ++i) {
      epoll_event event{.events = events, .data = {.u64 = i + 1}};
      epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, listeners_[i].get(), &event);
    }
  }

  void Admit(Descriptor socket, const Endpoint& from) {
    const ConnectionId id = next_id_++;
    const ConnectionLedger::Admission admission = ledger_.Admit(id, from.address, now_);
    if (admission.refused.has_value()) return Note(*admission.refused, from);
    if (admission.evicted.has_value()) Refuse(*admission.evicted, Refusal::kMadeRoom);
    const int on = 1;
    setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    const int fd = socket.get();
    const auto [added, _] = connections_.emplace(id, Connection{.socket = std::move(socket), .from = from});
    // The first bytes may already be here. Look at them now, before later connections can evict this one.
    if (!Watch(fd, EPOLLIN | EPOLLRDHUP | EPOLLET, id) || !Identify(id, &added->second)) Close(id);
  }

  // Returns false if the connection must be closed.
  bool Identify(ConnectionId id, Connection* connection) {
    const ssize_t count = recv(connection->socket.get(), first_bytes_.data(), first_bytes_.size(), MSG_PEEK);
    if (count <= 0) return count < 0 && (errno == EAGAIN || errno == EINTR);
    const std::string_view bytes(first_bytes_.data(), static_cast<size_t>(count));
    const FirstBytes first = ReadFirstBytes(bytes);
    if (first.kind == FirstBytes::Kind::kMore) return true;
    const bool peer = to_peers_.has_value() && first.server_name == kPeerServerName;
    if (peer) return HandTo(*to_peers_, Route::kPeer, id, connection);
    if (to_marked_.has_value() && HasPeerMark(bytes)) return HandTo(*to_marked_, Route::kClient, id, connection);
    if (to_crowd_.has_value() && few_ >= options_.few_max) return HandTo(*to_crowd_, Route::kClient, id, connection);
    connection->is_of_few = true;
    ++few_;
    return HandTo(to_clients_, Route::kClient, id, connection);
  }

  bool HandTo(HandOverThread& server, Route route, ConnectionId id, Connection* connection) {
    if (const std::optional<Refusal> refused = ledger_.Identify(id, route, now_)) {
      Note(*refused, connection->from);
      return false;
    }
    const int ours = connection->socket.get();
    Descriptor theirs(fcntl(ours, F_DUPFD_CLOEXEC, 0));
    epoll_event end_only{.events = 0, .data = {.u64 = id}};
    if (!theirs.valid() || epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, ours, &end_only) != 0) {
      Note(Refusal::kNoDescriptors, connection->from);
      return false;
    }
    // Publish before handing over: gRPC may answer a call at once, and the counts must include this connection by then.
    Publish();
    {
      const std::lock_guard lock(mutex_);
      handed_over_[connection->from] = {.fd = ours, .is_of_few = connection->is_of_few};
    }
    server.Add(id, std::move(theirs));
    if (route == Route::kClient && watch_.has_value()) watch_->Add(id, connection->from, ours);
    return true;
  }

  // In rounds, because each takes a look at all connections.
  void HangUpWhenDue() {
    if (!hanging_up_.empty() && now_ < hang_up_at_) return;
    for (const ConnectionId id : std::exchange(hanging_up_, {})) Close(id);
    hang_up_at_ = absl::InfiniteFuture();
    const std::lock_guard lock(mutex_);
    if (to_hang_up_.empty()) return;
    for (const auto& [id, connection] : connections_) {
      if (to_hang_up_.contains(connection.from)) hanging_up_.push_back(id);
    }
    to_hang_up_.clear();
    hang_up_at_ = now_ + kHangUpDelay;
  }

  void CutStreamAbusers() {
    if (!watch_.has_value() || now_ < watch_->next_sweep()) return;
    const absl::Duration used_before = ThreadTime();
    const std::vector<std::pair<ConnectionId, StreamUse>> uses = watch_->Sweep(now_);
    for (const auto& [id, use] : uses) ledger_.NoteStreams(id, use, now_);
    for (const auto& [id, use] : uses) {
      const ConnectionLedger::Cut cut = ledger_.CutFor(id, now_);
      for (const ConnectionId one : cut.connections) Cut(one, cut.reason);
    }
    // A flood also keeps this thread waiting for a processor. That must not lengthen its pause.
    watch_->SweepDone(now_, now_ + (ThreadTime() - used_before));
  }

  // Resets the connection. This also drops the bytes that the system has received, perhaps megabytes, which gRPC would
  // still read after a normal shutdown.
  void Cut(ConnectionId id, Refusal refusal) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) return;
    const sockaddr nobody{.sa_family = AF_UNSPEC, .sa_data = {}};
    connect(found->second.socket.get(), &nobody, sizeof(nobody));
    Refuse(id, refusal);
  }

  void Refuse(ConnectionId id, Refusal refusal) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) return;
    Note(refusal, found->second.from);
    Close(id);
  }

  // Shuts the socket down, so gRPC's descriptor of it ends too.
  void Close(ConnectionId id) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) return;
    const int fd = found->second.socket.get();
    // Without this, epoll would keep reporting the socket for as long as gRPC has its descriptor.
    epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
    shutdown(fd, SHUT_RDWR);
    {
      const std::lock_guard lock(mutex_);
      const auto listed = handed_over_.find(found->second.from);
      if (listed != handed_over_.end() && listed->second.fd == fd) handed_over_.erase(listed);
    }
    if (found->second.is_of_few) --few_;
    connections_.erase(found);
    to_clients_.Withdraw(id);
    if (to_peers_.has_value()) to_peers_->Withdraw(id);
    if (to_marked_.has_value()) to_marked_->Withdraw(id);
    if (to_crowd_.has_value()) to_crowd_->Withdraw(id);
    if (watch_.has_value()) watch_->Remove(id);
    ledger_.Close(id, now_);
  }

  void Count(Refusal refusal) { refused_[static_cast<size_t>(refusal)].fetch_add(1, std::memory_order_relaxed); }

  void Note(Refusal refusal, const Endpoint& from) {
    Count(refusal);
    LOG_EVERY_T(WARNING, 1) << "connection_refused client=" << from.address.ToString() << " reason=" << NameOf(refusal);
  }

  void Publish() {
    silent_.store(ledger_.silent(), std::memory_order_relaxed);
    clients_.store(ledger_.clients(), std::memory_order_relaxed);
    peers_.store(ledger_.peers(), std::memory_order_relaxed);
  }

  AcceptorOptions options_;
  HandOverThread to_clients_;
  std::optional<HandOverThread> to_peers_;  // of their own, so that they never wait behind a client
  std::optional<HandOverThread> to_marked_;
  std::optional<HandOverThread> to_crowd_;
  size_t few_ = 0;  // connections
  Descriptor epoll_;
  Descriptor wake_;
  Descriptor spare_;
  std::vector<Descriptor> listeners_;
  std::thread thread_;
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;
  absl::flat_hash_set<Endpoint> to_hang_up_;               // guarded by mutex_
  absl::flat_hash_map<Endpoint, HandedOver> handed_over_;  // the same

  // Only the acceptor's thread uses these.
  absl::Time now_ = MonotonicNow();
  absl::Time accept_again_at_ = absl::InfiniteFuture();
  absl::Time hang_up_at_ = absl::InfiniteFuture();
  std::vector<ConnectionId> hanging_up_;  // at that time
  ConnectionLedger ledger_;
  std::optional<StreamWatch> watch_;
  ConnectionId next_id_ = kFirstConnection;
  absl::flat_hash_map<ConnectionId, Connection> connections_;
  std::array<char, kFirstBytesMax> first_bytes_;

  std::atomic<size_t> silent_{0};
  std::atomic<size_t> clients_{0};
  std::atomic<size_t> peers_{0};
  std::array<std::atomic<uint64_t>, kRefusals> refused_ = {};
};

}  // namespace

std::string_view NameOf(Refusal refusal) {
  constexpr std::array<std::string_view, kRefusals> kNames = {"too_many", "too_many_of_address", "address_barred",
                                                              "silent",   "made_room",           "resets",
                                                              "streams",  "no_descriptors"};
  return kNames[static_cast<size_t>(refusal)];
}

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::Start(AcceptorOptions options) {
  auto acceptor = std::make_unique<EpollAcceptor>(std::move(options));
  if (absl::Status status = acceptor->Open(); !status.ok()) return status;
  return acceptor;
}

}  // namespace fila::connections
