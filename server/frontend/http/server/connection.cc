#include "server/frontend/http/server/connection.h"

#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/net/ip_address.h"
#include "common/text/quoted.h"
#include "server/frontend/http/server/head.h"
#include "server/frontend/http/server/host_names.h"
#include "server/frontend/http/server/http_server.h"
#include "server/security/refusal_log.h"

namespace fila::http {
namespace {

using HeadField = beast::http::field;
using Problem = beast::http::error;

constexpr char kBodyTooLarge[] = "the body has more than 12 MiB";
constexpr char kBodyLate[] = "the body did not arrive in time";

// The answer to a browser that asks what a page of another site can send.
const Response kPreflight = {.status = 204,
                             .body = "",
                             .headers = {{"Access-Control-Allow-Methods", "GET, POST, PATCH, DELETE"},
                                         {"Access-Control-Allow-Headers", "Authorization, Content-Type"},
                                         {"Access-Control-Max-Age", "600"}}};

// Empty if the client has left already.
std::string AddressOf(const asio::ip::tcp::socket& socket) {
  boost::system::error_code gone;
  const std::string text = socket.remote_endpoint(gone).address().to_string();
  const std::optional<IpAddress> address = IpAddress::Parse(text.substr(0, text.find('%')));
  return gone || !address ? "" : address->ToString();
}

bool CertificateHas(SSL* tls, const std::string& name) {
  return X509_check_host(SSL_get_certificate(tls), name.data(), name.size(), 0, nullptr) == 1;
}

}  // namespace

// Passes the calls of a handler to the server's thread.
class PendingReply final : public Reply {
 public:
  explicit PendingReply(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}
  ~PendingReply() override {
    if (!complete_) Post([](Connection& connection) { connection.Abandon(); });
  }

  void Send(Response response) override {
    complete_ = true;
    Post([response = std::move(response)](Connection& connection) mutable { connection.Send(std::move(response)); });
  }
  void Begin(Response response, Sent sent) override {
    Post([response = std::move(response), sent = std::move(sent)](Connection& connection) mutable {
      connection.Begin(std::move(response), std::move(sent));
    });
  }
  void Write(std::string part, Sent sent) override {
    Post([part = std::move(part), sent = std::move(sent)](Connection& connection) mutable {
      connection.WritePart(std::move(part), std::move(sent));
    });
  }
  void WaitFor(std::function<void()> gone) override {
    asio::post(connection_->env_->io, [connection = connection_, gone = std::move(gone)]() mutable {
      if (!connection->closed_) return connection->WaitFor(std::move(gone));
      if (gone) gone();
    });
  }

 private:
  template <typename Use>
  void Post(Use use) {
    asio::post(connection_->env_->io, [connection = connection_, use = std::move(use)]() mutable {
      if (!connection->closed_) use(*connection);
    });
  }

  const std::shared_ptr<Connection> connection_;
  std::atomic<bool> complete_{false};
};

Connection::Connection(ConnectionEnv* env, asio::ip::tcp::socket socket, std::shared_ptr<asio::ssl::context> tls)
    : env_(env),
      tls_(std::move(tls)),
      address_(AddressOf(socket)),
      socket_(std::move(socket)),
      timer_(env->io),
      read_(kUnparsedBytesMax) {
  if (tls_ != nullptr) tls_stream_.emplace(&socket_, tls_->native_handle());
}

template <typename Use>
void Connection::WithStream(const Use& use) {
  tls_stream_ ? use(*tls_stream_) : use(socket_);
}

void Connection::Start() {
  if (!tls_stream_) return ReadHead();
  Within(env_->request_limit, [this] { Close(); });
  tls_stream_->Handshake([self = shared_from_this()](const Error& error, size_t) {
    if (const long verdict = SSL_get_verify_result(self->tls_stream_->tls()); error && verdict != X509_V_OK) {
      security::LogRefusedLogin("http", self->address_, X509_verify_cert_error_string(verdict));
    }
    error ? self->Close() : self->ReadHead();
  });
}

// Only plain text gets an answer. A TLS handshake costs too much when there are too many connections.
void Connection::TurnAway() {
  if (tls_stream_) return Close();
  Refuse(503, "too many connections; try again later");
}

void Connection::Finish() {
  keep_alive_ = false;
  if (!handling_) Close();
}

void Connection::Within(absl::Duration limit, std::function<void()> too_late) {
  deadline_ = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(limit);
  too_late_ = std::move(too_late);
  if (!timer_set_ || deadline_ < timer_.expiry()) SetTimer();
}

void Connection::SetTimer() {
  timer_set_ = true;
  timer_.expires_at(deadline_);
  timer_.async_wait([self = shared_from_this()](const Error& error) {
    if (error || self->closed_) return;
    self->timer_set_ = false;
    if (self->too_late_ == nullptr) return;
    if (std::chrono::steady_clock::now() < self->deadline_) return self->SetTimer();
    std::exchange(self->too_late_, nullptr)();
  });
}

bool Connection::HasRead() {
  reading_ = false;
  if (ending_) EndSending();
  return !closed_ && !std::exchange(ending_, false);
}

void Connection::ReadHead() {
  if (closed_) return;
  Within(env_->request_limit, [this] { Refuse(408, "the request did not arrive in time"); });
  is_head_ = false;
  ParseHead();
}

void Connection::ParseHead() {
  parser_.emplace();
  parser_->header_limit(kHeadBytesMax);
  parser_->body_limit(kBodyBytesMax);
  reading_ = true;
  WithStream([this](auto& stream) {
    beast::http::async_read_header(stream, read_, *parser_, [self = shared_from_this()](const Error& error, size_t) {
      if (self->HasRead() && !self->handling_) self->OnHead(error);
    });
  });
}

void Connection::OnBadHead(const Error& error) {
  // Some clients send an empty line after a body (RFC 9112, 2.2).
  const std::string_view unread(static_cast<const char*>(read_.data().data()), read_.size());
  if (error == Problem::bad_method && (unread.starts_with('\r') || unread.starts_with('\n'))) {
    read_.consume(std::min(unread.find_first_not_of("\r\n"), unread.size()));
    return ParseHead();
  }
  if (error == Problem::end_of_stream || error.category() != make_error_code(Problem::bad_method).category())
    return Close();
  if (error == Problem::header_limit || error == Problem::buffer_overflow)
    return Refuse(431, "request line and headers have more than 16 KiB");
  if (error == Problem::body_limit) return Refuse(413, kBodyTooLarge);
  if (error == Problem::partial_message) return Refuse(400, "the request has no empty line after its headers");
  Refuse(400, absl::StrCat("this is not valid HTTP: ", error.message()));
}

void Connection::OnHead(const Error& error) {
  if (error) return OnBadHead(error);
  const Head& head = parser_->get();
  version_ = head.version();
  is_head_ = head.method() == beast::http::verb::head;
  request_ = RequestOf(head);
  std::optional<Response> refusal = RefusePage();
  if (!refusal) refusal = RefuseForm(head);
  if (refusal) return Refuse(*std::move(refusal));
  if (parser_->is_done()) return Handle();
  const size_t bytes = parser_->content_length().value_or(0);
  room_bytes_ = kUncountedBodyBytes;
  if (bytes > room_bytes_) return Reserve(bytes, &Connection::BeginBody);
  Within(kBodyLimit, [this] { Refuse(408, kBodyLate); });
  BeginBody();
}

void Connection::BeginBody() {
  parser_->eager(true);
  // HTTP/1.0 has no interim responses (RFC 9110, 10.1.1).
  if (version_ < 11 || !beast::iequals(parser_->get()[HeadField::expect], "100-continue")) return ReadBody();
  part_ = "HTTP/1.1 100 Continue\r\n\r\n";
  WithStream([this](auto& stream) {
    asio::async_write(stream, asio::buffer(part_), [self = shared_from_this()](const Error& broken, size_t) {
      broken ? self->Close() : self->ReadBody();
    });
  });
}

// A page can hide every sign that a browser sends its request, so this applies to all clients. Probes are exempt: they
// reveal next to nothing, and balancers send them under any name.
bool Connection::MayBeRebound(const std::string& host) {
  if (IsOwnHost(host, env_->own_hosts) || request_.path == "/healthz" || request_.path == "/readyz") return false;
  if (tls_stream_ && CertificateHas(tls_stream_->tls(), HostName(host))) return false;
  if (env_->access == nullptr) return true;
  if (env_->access->TokenDecides(ProofOf(request_))) return false;
  request_.certificate = Certificate();
  return env_->access->Authenticate(ProofOf(request_)).ok();
}

// Any page in the user's browser could otherwise send requests to a node on the user's machine or network.
std::optional<Response> Connection::RefusePage() {
  const Head& head = parser_->get();
  const std::string host = HostOf(head);
  origin_.clear();
  if (MayBeRebound(host)) {
    const std::string why =
        absl::StrCat("only callers with a token of the auth file can use the name ", Quoted(HostName(host)),
                     "; if that name is yours, add it to the node's setting http_allowed_hosts");
    security::LogRefusedLogin("http", address_, why);
    return Response{.status = 403, .body = why + "\n", .headers = {{"X-Content-Type-Options", "nosniff"}}};
  }
  if (!IsFromAnotherSite(head)) return std::nullopt;
  const std::string origin(head[HeadField::origin]);
  if (env_->trusts && env_->trusts(origin)) origin_ = origin;
  if (!origin_.empty() || request_.method == "GET") return std::nullopt;
  return Response{
      .status = 403,
      .body = "requests from pages of other sites are not accepted; a proxy must pass on Host with its port\n"};
}

connections::Quota& Connection::QuotaFor(size_t bytes) const {
  return bytes > kShortBodyBytesMax ? env_->bodies : env_->short_bodies;
}

void Connection::Reserve(size_t bytes, void (Connection::*then)()) {
  room_bytes_ = bytes;
  const auto go_on = [then](Connection& self, connections::Share room) {
    if (room == nullptr) return self.Refuse(503, "too many large requests; try again later");
    self.room_ = std::move(room);
    self.read_.reserve(kUnparsedBytesMax);  // the parser reads as much at a time as the buffer has room for
    self.Within(kBodyLimit, [&self] { self.Refuse(408, kBodyLate); });
    (self.*then)();
  };
  if (connections::Share room = QuotaFor(bytes).TryTake(bytes)) return go_on(*this, std::move(room));
  too_late_ = nullptr;  // the quota keeps the time
  const auto post = [io = &env_->io, weak = weak_from_this(), go_on](connections::Share room) {
    asio::post(*io, [weak, go_on, room = std::move(room)]() mutable {
      if (const auto self = weak.lock(); self != nullptr && !self->closed_) go_on(*self, std::move(room));
    });
  };
  if (!QuotaFor(bytes).Await(bytes, post, env_->room_limit)) go_on(*this, nullptr);
}

void Connection::ReadBody() {
  if (closed_) return;
  reading_ = true;
  WithStream([this](auto& stream) {
    beast::http::async_read_some(stream, read_, *parser_, [self = shared_from_this()](const Error& error, size_t) {
      if (self->HasRead() && !self->handling_) self->OnBody(error);
    });
  });
}

void Connection::OnBody(const Error& error) {
  if (error == Problem::body_limit) return Refuse(413, kBodyTooLarge);
  if (error && parser_->chunked())
    return Refuse(400, absl::StrCat("the chunks of the body are not valid HTTP: ", error.message()));
  if (error) return Refuse(400, "the body is shorter than Content-Length says");
  const size_t bytes = parser_->get().body().size();
  if (parser_->is_done()) {
    if (parser_->chunked() && room_ != nullptr) room_ = QuotaFor(bytes).Take(bytes);
    return Handle();
  }
  // Chunks don't say how many follow. Bodies that wait for more room while they hold some could block each other.
  if (bytes <= room_bytes_) return ReadBody();
  Reserve(bytes > kShortBodyBytesMax ? kBodyBytesMax : kShortBodyBytesMax, &Connection::ReadBody);
}

std::string Connection::Certificate() {
  if (!tls_stream_) return "";
  SSL* const tls = tls_stream_->tls();
  X509* const own = SSL_get1_peer_certificate(tls);
  if (own == nullptr) return "";
  BIO* const memory = BIO_new(BIO_s_mem());
  PEM_write_bio_X509(memory, own);
  const STACK_OF(X509)* const between = SSL_get_peer_cert_chain(tls);  // without `own`
  for (int i = 0; i < sk_X509_num(between); ++i) PEM_write_bio_X509(memory, sk_X509_value(between, i));
  char* text = nullptr;
  const long size = BIO_get_mem_data(memory, &text);
  std::string certificate(text, static_cast<size_t>(size));
  BIO_free(memory);
  X509_free(own);
  return certificate;
}

// If a handler takes too long, the connection closes, but the handler's thread stays busy until it is done.
void Connection::Handle() {
  waits_since_.reset();
  handling_ = true;
  Within(kResponseLimit, [this] { Close(); });
  auto message = parser_->release();
  parser_.reset();
  keep_alive_ = message.keep_alive();
  if (message.method() == beast::http::verb::options && !origin_.empty()) return Send(kPreflight);
  request_.address = address_;
  request_.certificate = Certificate();
  request_.body = std::move(message.body());
  if (read_.capacity() > rest_.size()) read_.shrink_to_fit();  // the next request may be far away
  if (read_.size() == 0) Watch();
  auto reply = std::make_shared<PendingReply>(shared_from_this());
  if (env_->is_quick && env_->is_quick(request_))
    return Dispatch(env_->handlers, std::move(request_), std::move(reply));
  asio::thread_pool& pool = request_.body.size() > kBodyLimits.small_bytes ? *env_->large_worker : *env_->workers;
  asio::post(pool, [env = env_, request = std::move(request_), reply = std::move(reply)]() mutable {
    Dispatch(env->handlers, std::move(request), std::move(reply));
  });
}

void Connection::Watch() {
  reading_ = true;
  WithStream([this](auto& stream) {
    stream.async_read_some(read_.prepare(rest_.size()), [self = shared_from_this()](const Error& error, size_t bytes) {
      self->read_.commit(bytes);
      if (self->HasRead()) self->OnWatched(error);
    });
  });
}

void Connection::OnWatched(const Error& error) {
  if (!error) {
    if (handling_ && gone_) return WatchOn();
    // The beginning of the next request. It is read on when this one is answered.
    if (!handling_) ReadHead();
    return;
  }
  // The client may have closed only its side, and still wait for the answer.
  left_ = true;
  keep_alive_ = false;
  if (!handling_ || (gone_ && !sending_)) Close();
}

void Connection::WaitFor(std::function<void()> gone) {
  if (!in_parts_) too_late_ = nullptr;
  gone_ = std::move(gone);
  if (left_ && gone_) return Close();
  if (gone_ && !reading_ && !closed_) WatchOn();
}

// While a call waits, only this notices that the client has left. So requests that it sent in advance are dropped; it
// sends them again on another connection.
void Connection::WatchOn() {
  keep_alive_ = false;
  read_.clear();
  Watch();
}

void Connection::Refuse(int status, std::string_view message) {
  Refuse({.status = status, .body = absl::StrCat(absl::string_view(message.data(), message.size()), "\n")});
}

void Connection::Refuse(Response response) {
  waits_since_.reset();
  handling_ = true;
  keep_alive_ = false;
  Send(std::move(response));
}

void Connection::Send(Response response) {
  sending_ = true;
  response_ = {};
  response_.version(version_);
  response_.result(static_cast<unsigned>(response.status));
  response_.set(HeadField::date, absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::Now(), absl::UTCTimeZone()));
  response_.set(HeadField::content_type, response.content_type);
  for (auto& [name, value] : response.headers) response_.set(beast::string_view(name.data(), name.size()), value);
  response_.body() = std::move(response.body);
  if (!origin_.empty()) {
    response_.set(HeadField::access_control_allow_origin, origin_);
    response_.set(HeadField::access_control_allow_credentials, "true");
    response_.set(HeadField::vary, "Origin");
  }
  // A client that this node can't serve needs a new connection: behind a TCP balancer, only that reaches another node.
  const bool try_another = env_->leaving || response.status == 503 || response.status == 504;
  keep_alive_ = keep_alive_ && !in_parts_ && !try_another;
  response_.keep_alive(keep_alive_);
  if (!in_parts_) response_.prepare_payload();
  if (is_head_) response_.body().clear();
  if (!closed_ && response_.body().size() > connections::kUncountedAnswerBytes) {
    share_ = connections::AnswerBudget().Take(response_.body().size());
    share_->WhenTooSlow([io = &env_->io, slow = weak_from_this()] {
      asio::post(*io, [slow] {
        if (const auto self = slow.lock()) self->Close();
      });
    });
  }
  Within(kResponseLimit, [this] { Close(); });
  writer_.emplace(response_);
  WithStream([this](auto& stream) {
    beast::http::async_write(stream, *writer_,
                             [self = shared_from_this()](const Error& error, size_t) { self->OnSent(error); });
  });
}

void Connection::Begin(Response response, Reply::Sent sent) {
  in_parts_ = true;
  is_events_ = response.content_type == "text/event-stream";
  // nginx would hold events back until its buffer is full.
  if (is_events_) response.headers.emplace_back("X-Accel-Buffering", "no");
  sent_ = std::move(sent);
  Send(std::move(response));
}

void Connection::WritePart(std::string part, Reply::Sent sent) {
  sent_ = std::move(sent);
  next_part_ = std::move(part);
  if (!sending_) WriteNext();
}

void Connection::WriteNext() {
  sending_ = true;
  part_ = std::exchange(next_part_, "");
  Within(kResponseLimit, [this] { Close(); });
  WithStream([this](auto& stream) {
    asio::async_write(stream, asio::buffer(part_),
                      [self = shared_from_this()](const Error& error, size_t) { self->OnSent(error); });
  });
}

void Connection::OnSent(const Error& error) {
  if (closed_) return;
  if (error) return Close();
  sending_ = false;
  share_.reset();
  std::string().swap(response_.body());  // the next response may be far away
  if (in_parts_) {
    if (left_) return Close();
    if (!next_part_.empty()) return WriteNext();
    if (is_head_ || abandoned_) return EndSending();
    too_late_ = nullptr;
    if (is_events_) Within(kQuietLimit, [this] { WritePart(":\n\n", nullptr); });
    if (const auto sent = std::exchange(sent_, nullptr)) sent();
    return;
  }
  gone_ = nullptr;
  if (!keep_alive_) return EndSending();
  room_.reset();
  handling_ = false;
  waits_since_ = std::chrono::steady_clock::now();
  if (!reading_) return ReadHead();
  Within(kIdleLimit, [this] { Close(); });
}

void Connection::Abandon() {
  if (!in_parts_) return Close();
  abandoned_ = true;
  if (!sending_ && !is_head_) EndSending();
}

void Connection::EndSending() {
  if (closed_) return;
  if (left_) return Close();
  Error ignored;
  Within(kLingerLimit, [this] { Close(); });
  if (reading_) {
    ending_ = true;
    socket_.cancel(ignored);
    return;
  }
  const auto linger = [self = shared_from_this()](Error error, size_t) {
    self->socket_.shutdown(asio::ip::tcp::socket::shutdown_send, error);
    self->Linger();
  };
  tls_stream_ ? tls_stream_->EndSending(linger) : linger({}, 0);
}

void Connection::Linger() {
  if (closed_) return;
  socket_.async_read_some(asio::buffer(rest_), [self = shared_from_this()](const Error& error, size_t) {
    error ? self->Close() : self->Linger();
  });
}

void Connection::Close() {
  if (std::exchange(closed_, true)) return;
  Error ignored;
  socket_.close(ignored);
  timer_.cancel();
  share_.reset();
  room_.reset();
  env_->closed(this);
  // It can own the reply, which owns this connection.
  sent_ = nullptr;
  if (const auto gone = std::exchange(gone_, nullptr)) gone();
}

}  // namespace fila::http
