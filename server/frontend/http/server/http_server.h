// The node's HTTP server.
//
// One thread reads and writes all connections, so a slow client costs a buffer but no thread. A few more threads run
// the handlers, except the quick ones. Everything has a limit: connections, the size of a request, and the time of each
// step, whatever the client does.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_HTTP_SERVER_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_HTTP_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/frontend/http/server/message.h"

namespace fila::security {
class TlsInUse;
}

namespace fila::http {

// A further connection gets the place of one that waits for a request. If there is none, it gets an error.
inline constexpr size_t kConnectionsMax = 10'000;
// At most so many more are accepted to get that error. Further ones are closed at once.
inline constexpr size_t kTurnedAwayMax = 64;
// Handlers that can run at the same time. One more thread runs those with a large body.
inline constexpr size_t kHandlerThreads = 4;
// Request line and headers together.
inline constexpr size_t kHeadBytesMax = size_t{16} << 10;
// What can be received and not yet parsed, such as the line before a chunk, or the fields after the last one.
inline constexpr size_t kUnparsedBytesMax = size_t{32} << 10;
// The largest request that a node can allow, 8 MiB, with its payloads in base64.
inline constexpr size_t kBodyBytesMax = size_t{12} << 20;
// The bodies of all requests in progress. Further ones are read when there is room. Those that are too small for a
// large enqueue pass the others.
inline constexpr connections::QuotaLimits kBodyLimits{
    .bytes = size_t{32} << 20, .small_bytes = size_t{384} << 10, .extra_bytes = size_t{8} << 20};
// To wait for that room.
inline constexpr absl::Duration kRoomLimit = absl::Seconds(30);
// Shorter ones have room of their own, so that large ones keep nobody from acknowledging a task.
inline constexpr size_t kShortBodyBytesMax = size_t{64} << 10;
inline constexpr connections::QuotaLimits kShortBodyLimits{.bytes = size_t{64} << 20};
// Bodies up to this size are always read: a connection costs more by itself.
inline constexpr size_t kUncountedBodyBytes = size_t{4} << 10;
// From the start of the connection, or the first byte of a later request, to the empty line after the headers.
inline constexpr absl::Duration kRequestLimit = absl::Seconds(5);
// To receive the body.
inline constexpr absl::Duration kBodyLimit = absl::Seconds(60);
// To make the response, and again to send it or a part of it.
inline constexpr absl::Duration kResponseLimit = absl::Seconds(15);
// Connections stay open for this long without a request, unless their place is needed.
inline constexpr absl::Duration kIdleLimit = absl::Seconds(60);
// An event stream that is quiet for this long gets a comment, because proxies close silent connections.
inline constexpr absl::Duration kQuietLimit = absl::Seconds(10);
// How long Shutdown waits for responses.
inline constexpr absl::Duration kFinishLimit = absl::Milliseconds(500);
// After the response, the server discards what the client sends for this long. If it closed the connection with unread
// bytes, the system would reset it, and the client might never read the response.
inline constexpr absl::Duration kLingerLimit = absl::Seconds(1);
// When the system has no descriptors left, the server waits this long before it accepts again.
inline constexpr absl::Duration kAcceptPause = absl::Milliseconds(100);

struct HttpOptions {
  std::string host;   // address or name of this machine
  uint16_t port = 0;  // 0: any free port
  size_t connections_max = kConnectionsMax;
  absl::Duration request_limit = kRequestLimit;
  absl::Duration room_limit = kRoomLimit;
  // Outlives the server. Null: plain text. Clients need no certificate, but a bad one is refused.
  const security::TlsInUse* tls = nullptr;
  // Outlives the server. Null: every caller is admitted.
  const security::Access* access = nullptr;
  // The names for requests without a token, besides those of IsOwnHost and of the certificate.
  std::vector<std::string> own_hosts = {};
};

// Thread-safe.
class HttpServer {
 public:
  // Binds the port without serving yet. Returns the errors of fila::Listen, or INVALID_ARGUMENT for the TLS files.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Listen(HttpOptions options);

  // Calls Shutdown.
  virtual ~HttpServer() = default;

  virtual int port() const = 0;
  virtual size_t connections_max() const = 0;

  // Starts serving. Call it once. Everything that the arguments use must live until Shutdown returns. Pages of
  // other sites can only send requests if `trusts` says so.
  virtual void Start(Handlers handlers, Trusts trusts = nullptr, IsQuick is_quick = nullptr) = 0;

  // From now on, each response closes its connection, so that clients move to other nodes before this one stops.
  virtual void Leave() = 0;

  // Accepts no more requests, completes the responses within kFinishLimit, and closes all connections. Returns when no
  // handler is running. Can be repeated. Replies must not outlive the server.
  virtual void Shutdown() = 0;
};

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_HTTP_SERVER_H_
