#include "client/cli/post/http_client.h"

#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <chrono>
#include <deque>
#include <functional>
#include <future>
#include <limits>
#include <optional>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/invariant.h"
#include "common/ip_address.h"

namespace fila::cli {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using boost::system::error_code;
using std::chrono::steady_clock;

// If the server closes a connection just as a request leaves, that costs an attempt. So we close first.
constexpr auto kIdleTimeMax = std::chrono::seconds(1);
// To send the rest of a request that the server has already answered with a success.
constexpr auto kRestOfRequestTimeMax = std::chrono::seconds(30);
constexpr uint32_t kAnswerHeadBytesMax = 32 << 10;

struct HttpConnection {
  explicit HttpConnection(asio::io_context& io) : socket(io) {}

  // A request has no time limit of its own. With these, a host that vanishes is noticed after 90 s.
  void SetOptions() {
    const auto set = [this](int level, int name, int value) {
      setsockopt(socket.native_handle(), level, name, &value, sizeof(value));
    };
    set(SOL_SOCKET, SO_KEEPALIVE, 1);
    set(IPPROTO_TCP, TCP_KEEPIDLE, 30);
    set(IPPROTO_TCP, TCP_KEEPINTVL, 10);
    set(IPPROTO_TCP, TCP_KEEPCNT, 6);
    set(IPPROTO_TCP, TCP_NODELAY, 1);
  }

  // False if the server has closed it, or has sent something that nobody asked for.
  bool IsQuiet() {
    pollfd file{.fd = socket.native_handle(), .events = POLLIN};
    return received.size() == 0 && poll(&file, 1, 0) == 0;
  }

  void Close() {
    error_code ignored;
    socket.close(ignored);
  }

  tcp::socket socket;
  std::optional<asio::ssl::stream<tcp::socket&>> tls;
  boost::beast::flat_buffer received{kAnswerHeadBytesMax};
  steady_clock::time_point idle_until;
};

// Only for the client's thread.
class IdleConnections {
 public:
  explicit IdleConnections(asio::io_context& io) : timer_(io) {}

  // Null if none is usable.
  std::unique_ptr<HttpConnection> Take() {
    while (!idle_.empty()) {
      std::unique_ptr<HttpConnection> newest = std::move(idle_.back());
      idle_.pop_back();
      if (newest->IsQuiet()) return newest;
    }
    return nullptr;
  }

  void Keep(std::unique_ptr<HttpConnection> connection) {
    connection->idle_until = steady_clock::now() + kIdleTimeMax;
    idle_.push_back(std::move(connection));
    if (!timer_runs_) CloseOld();
  }

 private:
  void CloseOld() {
    while (!idle_.empty() && idle_.front()->idle_until <= steady_clock::now()) idle_.pop_front();
    timer_runs_ = !idle_.empty();
    if (!timer_runs_) return;
    timer_.expires_at(idle_.front()->idle_until);
    timer_.async_wait([this](error_code) { CloseOld(); });
  }

  std::deque<std::unique_ptr<HttpConnection>> idle_;  // the oldest first
  asio::steady_timer timer_;
  bool timer_runs_ = false;
};

// What the exchanges of a client share.
struct HttpContext {
  HttpClient::Options options;
  asio::ssl::context tls{asio::ssl::context::tls_client};
  asio::io_context io{1};
  IdleConnections idle{io};
};

// One request and its answer; with an empty request, a probe. Runs on the client's thread.
class HttpExchange : public std::enable_shared_from_this<HttpExchange> {
 public:
  HttpExchange(HttpContext& context, std::string request)
      : context_(context), request_(std::move(request)), resolver_(context.io), timer_(context.io) {}

  std::future<HttpAnswer> answer() { return promise_.get_future(); }

  void Start(absl::Duration connect_time_max) {
    if (!request_.empty()) connection_ = context_.idle.Take();
    if (connection_ != nullptr) return Send();
    connection_ = std::make_unique<HttpConnection>(context_.io);
    connect_by_ = steady_clock::now() + absl::ToChronoNanoseconds(connect_time_max);
    SetAlarm(connect_by_, [this] { End("looking up its name timed out"); });
    const HostPort& server = context_.options.url.server;
    resolver_.async_resolve(server.host, absl::StrCat(server.port), tcp::resolver::numeric_service,
                            Then(&HttpExchange::OnResolved));
  }

  // Only the first call counts.
  void End(std::string problem) {
    if (std::exchange(ended_, true)) return;
    ClearAlarm();
    resolver_.cancel();
    if (connection_ != nullptr) connection_->Close();
    answer_.problem = std::move(problem);
    promise_.set_value(std::move(answer_));
  }

 private:
  // A handler that keeps the exchange alive, and does nothing after its end.
  template <typename... Results>
  std::function<void(Results...)> Then(void (HttpExchange::*step)(Results...)) {
    return [self = shared_from_this(), step](Results... results) {
      if (!self->ended_) (self.get()->*step)(results...);
    };
  }

  // Replaces the last alarm, even if its handler is already queued.
  void SetAlarm(steady_clock::time_point time, std::function<void()> ring) {
    timer_.expires_at(time);
    timer_.async_wait([self = shared_from_this(), alarm = ++alarm_, ring = std::move(ring)](error_code) {
      if (alarm == self->alarm_) ring();
    });
  }

  void ClearAlarm() {
    ++alarm_;
    timer_.cancel();
  }

  void OnResolved(error_code error, const tcp::resolver::results_type& found) {
    if (error) return End(error.message());
    for (const auto& entry : found) addresses_.push_back(entry.endpoint());
    if (addresses_.empty()) return End("its name has no address");
    Connect();
  }

  // Each address gets a share of the time, so that a silent one does not hide the others.
  void Connect() {
    const auto now = steady_clock::now();
    SetAlarm(now + (connect_by_ - now) / std::ssize(addresses_), [this] { connection_->Close(); });
    connection_->socket.async_connect(addresses_.front(), Then(&HttpExchange::OnConnected));
    addresses_.pop_front();
  }

  void OnConnected(error_code error) {
    const bool timed_out = error == asio::error::operation_aborted || (!error && !connection_->socket.is_open());
    if (error || timed_out) {
      connection_->Close();
      return addresses_.empty() ? End(timed_out ? "connecting timed out" : error.message()) : Connect();
    }
    connection_->SetOptions();
    if (!context_.options.url.tls) return Send();
    SSL* const ssl = connection_->tls.emplace(connection_->socket, context_.tls).native_handle();
    const char* const host = context_.options.url.server.host.c_str();
    const bool named = IpAddress::Parse(host)
                           ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1
                           : SSL_set1_host(ssl, host) == 1 && SSL_set_tlsext_host_name(ssl, host) == 1;
    if (!named) return End("TLS can't use this host name");
    SetAlarm(connect_by_, [this] { End("the TLS handshake timed out"); });
    connection_->tls->async_handshake(asio::ssl::stream_base::client, Then(&HttpExchange::OnHandshake));
  }

  void OnHandshake(error_code error) {
    if (!error) return Send();
    const auto verified = SSL_get_verify_result(connection_->tls->native_handle());
    End(verified == X509_V_OK
            ? "the TLS handshake failed: " + error.message()
            : absl::StrCat("its certificate is not trusted: ", X509_verify_cert_error_string(verified)));
  }

  // Reads while it writes, because a server can refuse a large request without reading it.
  void Send() {
    if (request_.empty()) return End("");
    ClearAlarm();
    answer_.sent = true;
    writing_ = true;
    const auto write = [this](auto& to) {
      asio::async_write(to, asio::buffer(request_), Then(&HttpExchange::OnWritten));
    };
    connection_->tls ? write(*connection_->tls) : write(connection_->socket);
    ReadAnswer();
  }

  // After an error, reading still finds the answer, or the same error.
  void OnWritten(error_code error, size_t /*bytes*/) {
    writing_ = false;
    if (error) reusable_ = false;
    if (answered_) Finish();
  }

  void ReadAnswer() {
    parser_.emplace();
    parser_->header_limit(kAnswerHeadBytesMax);
    parser_->body_limit(std::numeric_limits<uint64_t>::max());
    ReadPiece();
  }

  void ReadPiece() {
    parser_->get().body().data = piece_.data();
    parser_->get().body().size = piece_.size();
    const auto read = [this](auto& from) {
      http::async_read_some(from, connection_->received, *parser_, Then(&HttpExchange::OnRead));
    };
    connection_->tls ? read(*connection_->tls) : read(connection_->socket);
  }

  void OnRead(error_code error, size_t /*bytes*/) {
    const bool cut = error == asio::ssl::error::stream_truncated;
    // Many servers end a body of unknown length without TLS's close_notify.
    if (cut && answer_.status != 0 && parser_->need_eof()) return OnAnswered();
    if (cut || error == http::error::end_of_stream || error == http::error::partial_message)
      return End("the connection was closed");
    if (error && error != http::error::need_buffer) return End(error.message());
    if (!parser_->is_header_done()) return ReadPiece();
    const auto& message = parser_->get();
    if (message.result_int() / 100 == 1) return ReadAnswer();  // the final answer follows
    if (std::exchange(answer_.status, message.result_int()) == 0) {
      answer_.retry_after = std::string(message[http::field::retry_after]);
      answer_.date = std::string(message[http::field::date]);
    }
    const size_t bytes_max = context_.options.body_bytes_max;
    answer_.body.append(piece_.data(), std::min(piece_.size() - message.body().size, bytes_max - answer_.body.size()));
    parser_->is_done() || answer_.body.size() == bytes_max ? OnAnswered() : ReadPiece();
  }

  // A server that accepts a request early still needs all of it.
  void OnAnswered() {
    answered_ = true;
    if (!writing_ || answer_.status / 100 != 2) return Finish();
    SetAlarm(steady_clock::now() + kRestOfRequestTimeMax, [this] { End("it did not read the whole request"); });
  }

  void Finish() {
    if (reusable_ && !writing_ && parser_->is_done() && parser_->keep_alive())
      context_.idle.Keep(std::move(connection_));
    End("");
  }

  HttpContext& context_;
  const std::string request_;
  tcp::resolver resolver_;
  asio::steady_timer timer_;
  int alarm_ = 0;
  steady_clock::time_point connect_by_;
  std::deque<tcp::endpoint> addresses_;  // not tried yet
  std::unique_ptr<HttpConnection> connection_;
  std::optional<http::response_parser<http::buffer_body>> parser_;
  std::array<char, 8 << 10> piece_;
  bool writing_ = false;
  bool reusable_ = true;
  bool answered_ = false;
  bool ended_ = false;
  HttpAnswer answer_;
  std::promise<HttpAnswer> promise_;
};

class BeastClient final : public HttpClient {
 public:
  explicit BeastClient(const Options& options) : context_{.options = options} {
    thread_ = std::jthread([this, work = asio::make_work_guard(context_.io)] { context_.io.run(); });
  }
  ~BeastClient() override { context_.io.stop(); }

  error_code SetUpTls() {
    SSL_CTX_set_min_proto_version(context_.tls.native_handle(), TLS1_2_VERSION);
    context_.tls.set_verify_mode(asio::ssl::verify_peer);
    error_code error;
    if (context_.options.authorities.empty()) {
      context_.tls.set_default_verify_paths(error);
    } else {
      context_.tls.add_certificate_authority(asio::buffer(context_.options.authorities), error);
    }
    return error;
  }

  HttpAnswer Post(const HttpFields& fields, const std::string& body, absl::Duration connect_time_max,
                  const std::stop_token& stop) override {
    const HttpUrl& url = context_.options.url;
    std::string request = absl::StrCat("POST ", url.target, " HTTP/1.1\r\nHost: ", url.authority, "\r\n");
    for (const auto& [name, value] : fields) {
      FILA_INVARIANT(IsFieldValue(value), "a header's value is not printable");
      absl::StrAppend(&request, name, ": ", value, "\r\n");
    }
    absl::StrAppend(&request, "Content-Length: ", body.size(), "\r\n\r\n", body);
    return Exchange(std::move(request), connect_time_max, stop);
  }

  std::string Probe(const std::stop_token& stop) override { return Exchange("", kHttpConnectTimeMax, stop).problem; }

 private:
  HttpAnswer Exchange(std::string request, absl::Duration connect_time_max, const std::stop_token& stop) {
    if (stop.stop_requested()) return {.problem = "stopped"};
    const auto exchange = std::make_shared<HttpExchange>(context_, std::move(request));
    std::future<HttpAnswer> answer = exchange->answer();
    asio::post(context_.io, [exchange, connect_time_max] { exchange->Start(connect_time_max); });
    const std::stop_callback on_stop(stop, [&] { asio::post(context_.io, [exchange] { exchange->End("stopped"); }); });
    return answer.get();
  }

  HttpContext context_;
  std::jthread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpClient>> HttpClient::Open(const Options& options) {
  auto client = std::make_unique<BeastClient>(options);
  if (options.url.tls && client->SetUpTls())
    return absl::InvalidArgumentError("does not contain certificates in PEM format");
  return client;
}

}  // namespace fila::cli
