#include "server/frontend/http/server/http_server.h"

#include <netinet/in.h>
#include <pthread.h>

#include <algorithm>
#include <boost/asio.hpp>
#include <csignal>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "server/common/log.h"
#include "server/common/net/listen.h"
#include "server/frontend/http/server/connection.h"
#include "server/frontend/http/server/tls_context.h"

namespace fila::http {
namespace {

using asio::ip::tcp;
using SocketError = boost::system::error_code;

class AsioHttpServer final : public HttpServer {
 public:
  explicit AsioHttpServer(HttpOptions options) : options_(std::move(options)), tls_(options_.tls) {
    env_.request_limit = options_.request_limit;
    env_.room_limit = options_.room_limit;
    env_.access = options_.access;
    env_.own_hosts = options_.own_hosts;
    env_.closed = [this](Connection* connection) {
      connections_.erase(connection);
      if (stopping_ && connections_.empty()) env_.io.stop();
    };
  }
  ~AsioHttpServer() override { Shutdown(); }

  absl::Status Bind() {
    absl::StatusOr<std::vector<ListeningSocket>> sockets =
        fila::Listen({.host = options_.host, .port = options_.port, .flag = "--http_port", .instead = " (0: none)"});
    if (!sockets.ok()) return sockets.status();
    if (absl::Status status = tls_.Load(); !status.ok()) return status;
    port_ = sockets->front().port();
    for (ListeningSocket& socket : *sockets) {
      const tcp protocol = socket.family() == AF_INET6 ? tcp::v6() : tcp::v4();
      listeners_.push_back({tcp::acceptor(env_.io, protocol, socket.Release()), asio::steady_timer(env_.io)});
    }
    return absl::OkStatus();
  }

  int port() const override { return port_; }
  size_t connections_max() const override { return options_.connections_max; }

  void Start(Handlers handlers, Trusts trusts, IsQuick is_quick) override {
    std::signal(SIGPIPE, SIG_IGN);  // for TlsStream
    env_.handlers = std::move(handlers);
    env_.trusts = std::move(trusts);
    env_.is_quick = std::move(is_quick);
    env_.workers = std::make_unique<asio::thread_pool>(kHandlerThreads);
    env_.large_worker = std::make_unique<asio::thread_pool>(1);
    for (Listener& listener : listeners_) Accept(&listener);
    thread_ = std::thread([this] {
      pthread_setname_np(pthread_self(), "http");
      const auto work = asio::make_work_guard(env_.io);
      env_.io.run();
    });
    LOG(INFO) << "http_listening port=" << port_;
  }

  void Leave() override {
    asio::post(env_.io, [this] { env_.leaving = true; });
  }

  void Shutdown() override {
    if (!thread_.joinable()) return;
    asio::post(env_.io, [this] {
      stopping_ = true;
      for (Listener& listener : listeners_) {
        SocketError ignored;
        listener.acceptor.close(ignored);
        listener.pause.cancel();
      }
      if (connections_.empty()) return env_.io.stop();
      for (const auto& [pointer, connection] : std::map(connections_)) connection->Finish();
      limit_.expires_after(absl::ToChronoMilliseconds(kFinishLimit));
      limit_.async_wait([this](const SocketError&) {
        for (const auto& [pointer, connection] : std::map(connections_)) connection->Close();
      });
    });
    thread_.join();
    env_.bodies.Stop();
    env_.short_bodies.Stop();
    env_.workers->join();
    env_.large_worker->join();
    // Handlers that ended last still learn that their clients are gone.
    env_.io.restart();
    env_.io.poll();
  }

 private:
  struct Listener {
    tcp::acceptor acceptor;
    asio::steady_timer pause;
  };

  void Accept(Listener* listener) {
    listener->acceptor.async_accept([this, listener](const SocketError& error, tcp::socket socket) {
      if (stopping_) return;
      if (error) return AcceptLater(listener, error);
      Admit(std::move(socket));
      Accept(listener);
    });
  }

  // Most likely the system is out of descriptors. That passes, so keep listening.
  void AcceptLater(Listener* listener, const SocketError& error) {
    LOG_EVERY_T(WARNING, 1) << "http_accept_failed reason=\"" << error.message() << "\"";
    listener->pause.expires_after(absl::ToChronoMilliseconds(kAcceptPause));
    listener->pause.async_wait([this, listener](const SocketError& cancelled) {
      if (!cancelled && !stopping_) Accept(listener);
    });
  }

  void Admit(tcp::socket socket) {
    if (connections_.size() >= options_.connections_max) CloseOldestWaiting();
    if (connections_.size() >= options_.connections_max + std::min(options_.connections_max, kTurnedAwayMax)) return;
    // Or the last piece of an answer would wait until the client has acknowledged the others.
    SocketError ignored;
    socket.set_option(tcp::no_delay(true), ignored);
    const auto connection = std::make_shared<Connection>(&env_, std::move(socket), tls_.Current());
    const bool room = connections_.size() < options_.connections_max;
    connections_.emplace(connection.get(), connection);
    room ? connection->Start() : connection->TurnAway();
  }

  void CloseOldestWaiting() {
    std::shared_ptr<Connection> oldest;
    for (const auto& [pointer, connection] : connections_) {
      if (!connection->waits_since().has_value()) continue;
      if (oldest == nullptr || connection->waits_since() < oldest->waits_since()) oldest = connection;
    }
    if (oldest != nullptr) oldest->Close();
  }

  const HttpOptions options_;
  TlsContext tls_;
  int port_ = 0;
  bool stopping_ = false;  // only the server's thread uses it
  std::map<Connection*, std::shared_ptr<Connection>> connections_;
  ConnectionEnv env_;                  // destroyed before connections_: its pending operations own connections
  asio::steady_timer limit_{env_.io};  // for Shutdown
  std::vector<Listener> listeners_;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Listen(HttpOptions options) {
  auto server = std::make_unique<AsioHttpServer>(std::move(options));
  if (absl::Status status = server->Bind(); !status.ok()) return status;
  return server;
}

}  // namespace fila::http
