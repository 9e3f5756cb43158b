// One HTTP connection, in plain text or TLS. It serves one request after the other.
//
//     (handshake ──>) head ──> body ──> handler ──> response ──> linger ──> closed      timed out at any point: closed
//                      ^                               │
//                      └───────── next request ────────┘
//
// Everything runs on the server's thread, except slow handlers. Pending operations keep the connection alive.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_CONNECTION_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_CONNECTION_H_

#include <array>
#include <boost/asio.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "server/frontend/http/server/http_server.h"
#include "server/frontend/http/server/message.h"
#include "server/frontend/http/server/tls_stream.h"
#include "server/frontend/shared/connections/answer_budget.h"

namespace fila::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

class Connection;

// Shared by all connections. Outlives them. Only `handlers` is used on other threads than the server's.
struct ConnectionEnv {
  asio::io_context io{1};
  std::unique_ptr<asio::thread_pool> workers;       // the threads that run the handlers
  std::unique_ptr<asio::thread_pool> large_worker;  // the one for large bodies
  Handlers handlers;
  Trusts trusts;     // can be empty
  IsQuick is_quick;  // can be empty
  absl::Duration request_limit;
  absl::Duration room_limit;
  const security::Access* access = nullptr;  // as in HttpOptions
  std::vector<std::string> own_hosts;
  connections::Quota bodies{"http_bodies", kBodyLimits};
  connections::Quota short_bodies{"http_short", kShortBodyLimits};
  bool leaving = false;                     // see HttpServer::Leave
  std::function<void(Connection*)> closed;  // called once per connection
};

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // `tls` null: plain text.
  Connection(ConnectionEnv* env, asio::ip::tcp::socket socket, std::shared_ptr<asio::ssl::context> tls);

  void Start();
  // Sends an error without reading a request.
  void TurnAway();
  // Since when it has waited for a request; empty while it has one.
  std::optional<std::chrono::steady_clock::time_point> waits_since() const { return waits_since_; }
  // Closes once the current request is answered.
  void Finish();
  // Closes at once.
  void Close();

 private:
  friend class PendingReply;

  using Error = boost::system::error_code;
  using Parser = beast::http::request_parser<beast::http::string_body>;

  // Replaces the time limit. A request has several, so the timer is set again only if it would fire too late.
  void Within(absl::Duration limit, std::function<void()> too_late);
  void SetTimer();
  // Calls `use` with the plain or the TLS stream.
  template <typename Use>
  void WithStream(const Use& use);

  // Call this when a read has ended. Returns false if its result no longer matters.
  bool HasRead();
  void ReadHead();
  void ParseHead();
  void OnHead(const Error& error);
  void OnBadHead(const Error& error);
  // Whether the request names a host that another site could own, and would be admitted without a token.
  bool MayBeRebound(const std::string& host);
  // The error for a request that a page elsewhere may have made the browser send. Sets `origin_`.
  std::optional<Response> RefusePage();
  // Goes on with `then` when there is room for a body of this size. Refuses the request if none comes in time.
  void Reserve(size_t bytes, void (Connection::*then)());
  connections::Quota& QuotaFor(size_t bytes) const;
  void BeginBody();
  void ReadBody();
  void OnBody(const Error& error);
  void Handle();
  std::string Certificate();

  // While the handler works, the connection reads on, to notice when the client leaves.
  void Watch();
  void WatchOn();
  void OnWatched(const Error& error);
  void WaitFor(std::function<void()> gone);

  void Refuse(int status, std::string_view message);
  void Refuse(Response response);
  void Send(Response response);
  void Begin(Response response, Reply::Sent sent);
  void WritePart(std::string part, Reply::Sent sent);
  void WriteNext();
  // The reply is gone: ends a response in parts, or closes if there was no response.
  void Abandon();
  void OnSent(const Error& error);
  void EndSending();
  void Linger();

  ConnectionEnv* const env_;
  const std::shared_ptr<asio::ssl::context> tls_;
  const std::string address_;  // of the client
  asio::ip::tcp::socket socket_;
  std::optional<TlsStream> tls_stream_;
  asio::steady_timer timer_;
  bool timer_set_ = false;
  std::chrono::steady_clock::time_point deadline_;
  std::function<void()> too_late_;  // null: there is no time limit

  std::optional<std::chrono::steady_clock::time_point> waits_since_ = std::chrono::steady_clock::now();
  bool closed_ = false;
  bool handling_ = false;    // from the end of a request to the end of its response
  bool sending_ = false;     // a response or a part of it
  bool in_parts_ = false;    // the response has begun, and ends with the connection
  bool keep_alive_ = false;  // another request can follow
  unsigned version_ = 11;    // of HTTP: 11 means 1.1
  bool is_head_ = false;     // the response has no body
  std::string origin_;       // of the page of another site that sent the request, if it is trusted
  bool reading_ = false;     // a read is pending
  bool left_ = false;        // the client has closed its side
  bool ending_ = false;      // EndSending waits for that read
  bool is_events_ = false;   // the response is an event stream
  bool abandoned_ = false;   // the response ends after the write in progress
  std::function<void()> gone_;
  Reply::Sent sent_;

  beast::flat_buffer read_;  // what was received and not parsed yet
  std::optional<Parser> parser_;
  Request request_;          // as its head says: fields after the last chunk don't count
  connections::Share room_;  // for its body
  size_t room_bytes_ = 0;    // how large that can be without more room
  beast::http::response<beast::http::string_body> response_;
  connections::Share share_;  // of its body, while that is sent
  std::optional<beast::http::response_serializer<beast::http::string_body>> writer_;
  std::string part_;             // being written
  std::string next_part_;        // waits for that
  std::array<char, 4096> rest_;  // bytes after the last request, to be discarded
};

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_CONNECTION_H_
