#include "client/cli/post/http_connection.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"

namespace fila::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kMultiQuickExit = static_cast<CURLMoption>(21);  // older headers lack CURLMOPT_QUICK_EXIT
constexpr int kCurlPollMillis = 1000;
constexpr absl::Duration kLongAnswerFirst = absl::Seconds(10);
constexpr int kLongAnswerGrowth = 6;
constexpr char kConnectionClosed[] = "the connection was closed";
constexpr absl::Duration kQueuedReadPauseMax = absl::Seconds(1);
// A TLS record, less room for libcurl's own headers. A new socket takes that much at once.
constexpr size_t kOneWriteBytesMax = 15'000;

// If so, no answer can come before libcurl has sent it all.
bool FitsOneWrite(const HttpUrl& url, const HttpRequest& request) {
  size_t size = url.text.size() + request.body.size();
  for (const auto& [name, value] : request.fields) size += name.size() + value.size();
  return size <= kOneWriteBytesMax;
}

CurlPtr<curl_slist> HeaderList(const HttpFields& fields) {
  // Waiting for "100 Continue" is slow, and libcurl would repeat the request if the server refused that.
  CurlPtr<curl_slist> list(FILA_LOADED(curl_slist_append)(nullptr, "Expect:"));
  FILA_LOADED(curl_slist_append)(list.get(), "Accept:");  // without a value, these remove libcurl's own
  for (const auto& [name, value] : fields) {
    FILA_INVARIANT(value.find_first_of("\r\n") == std::string::npos, "a header's value has a line break");
    FILA_LOADED(curl_slist_append)(list.get(), absl::StrCat(name, ": ", value).c_str());
  }
  return list;
}

}  // namespace

template <typename Value>
void HttpConnection::Set(CURLoption option, Value value) {
  const CURLcode code = FILA_LOADED(curl_easy_setopt)(easy_, option, value);
  FILA_INVARIANT(code == CURLE_OK, "libcurl refused an option");
}

template <typename Value>
Value HttpConnection::Info(CURLINFO info) const {
  Value value{};
  FILA_LOADED(curl_easy_getinfo)(easy_, info, &value);
  return value;
}

// Of the final answer; joins repeated ones.
std::string HttpConnection::Field(const char* name) const {
  std::string values;
  curl_header* field = nullptr;
  for (size_t i = 0; FILA_LOADED(curl_easy_header)(easy_, name, i, CURLH_HEADER, -1, &field) == CURLHE_OK; ++i) {
    absl::StrAppend(&values, i == 0 ? "" : "\t", field->value);
  }
  return values;
}

HttpConnection::HttpConnection(const HttpOptions& options)
    : options_(options), multi_(FILA_LOADED(curl_multi_init)()), easy_(FILA_LOADED(curl_easy_init)()) {
  if (multi_ == nullptr || easy_ == nullptr) return;
  Set(CURLOPT_URL, options.url.text.c_str());
  Set(CURLOPT_PROTOCOLS_STR, "http,https");
  if (options.proxy) {
    Set(CURLOPT_PROXY, options.proxy->text.c_str());
    Set(CURLOPT_NOPROXY, "");
  }
  Set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  Set(CURLOPT_NOSIGNAL, 1L);
  // Neither a stop nor a timeout waits for the name server. Before 8.20, libcurl needs only the first of these, and
  // refuses the second.
  Set(CURLOPT_QUICK_EXIT, 1L);
  FILA_LOADED(curl_multi_setopt)(multi_, kMultiQuickExit, 1L);
  // A request has no time limit of its own. With these, a host that vanishes is noticed after 100 s.
  Set(CURLOPT_TCP_KEEPALIVE, 1L);
  Set(CURLOPT_TCP_KEEPIDLE, 10L);
  Set(CURLOPT_TCP_KEEPINTVL, 10L);
  Set(CURLOPT_ERRORBUFFER, error_.data());
  Set(CURLOPT_SOCKOPTFUNCTION, &OnOpened);
  Set(CURLOPT_CLOSESOCKETFUNCTION, &OnClose);
  Set(CURLOPT_PREREQFUNCTION, &OnConnected);
  Set(CURLOPT_HEADERFUNCTION, &OnHeadLine);
  Set(CURLOPT_WRITEFUNCTION, &OnBody);
  for (const CURLoption data :
       {CURLOPT_SOCKOPTDATA, CURLOPT_CLOSESOCKETDATA, CURLOPT_PREREQDATA, CURLOPT_HEADERDATA, CURLOPT_WRITEDATA}) {
    Set(data, this);
  }
  if (options.authorities) SetUpTls();
}

HttpConnection::~HttpConnection() {
  FILA_LOADED(curl_easy_cleanup)(easy_);
  FILA_LOADED(curl_multi_cleanup)(multi_);
}

void HttpConnection::SetUpTls() {
  Set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
  for (const CURLoption own : {CURLOPT_CAINFO, CURLOPT_CAPATH, CURLOPT_PROXY_CAINFO, CURLOPT_PROXY_CAPATH}) {
    Set(own, nullptr);
  }
  Set(CURLOPT_SSL_CTX_FUNCTION, &OnHandshake);
  Set(CURLOPT_SSL_CTX_DATA, this);
  if (options_.identity == nullptr) return;
  client::TlsContents files = options_.identity->Reread().tls;
  for (const auto& [option, text] :
       {std::pair(CURLOPT_SSLCERT_BLOB, &files.certificate), std::pair(CURLOPT_SSLKEY_BLOB, &files.key)}) {
    curl_blob blob{.data = text->data(), .len = text->size(), .flags = CURL_BLOB_COPY};
    Set(option, &blob);
  }
}

int HttpConnection::OnOpened(void* self, curl_socket_t socket, curlsocktype) {
  auto& connection = *static_cast<HttpConnection*>(self);
  connection.open_sockets_.push_back(socket);
  connection.buffer_.reset();
  return CURL_SOCKOPT_OK;
}

int HttpConnection::OnClose(void* self, curl_socket_t socket) {
  std::erase(static_cast<HttpConnection*>(self)->open_sockets_, socket);
  return close(socket);
}

CURLcode HttpConnection::OnHandshake(CURL*, void* ssl_context, void* self) {
  auto& connection = *static_cast<HttpConnection*>(self);
  connection.exchange_.handshake_began = true;
  connection.options_.authorities->Apply(ssl_context);
  WatchForRefusal(ssl_context, connection.refusal_);
  return CURLE_OK;
}

void HttpConnection::InsistOnHttp1() {
  only_http1_ = easy_ != nullptr;
  if (only_http1_) Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
}

int HttpConnection::OnConnected(void* self, char*, char*, int, int) {
  auto& connection = *static_cast<HttpConnection*>(self);
  if (connection.only_http1_) {
    const auto* const tls = connection.Info<curl_tlssessioninfo*>(CURLINFO_TLS_SSL_PTR);
    if (tls == nullptr || tls->internals == nullptr || !HasAgreedProtocol(tls->internals)) {
      connection.refusal_ = TlsRefusal::kOurProtocols;
      return CURL_PREREQFUNC_ABORT;
    }
  }
  if (connection.exchange_.needs_buffer && connection.buffer_ == nullptr) {
    connection.buffer_ = SendBuffer::Insert(connection.open_sockets_.back());
    if (connection.buffer_ == nullptr) return CURL_PREREQFUNC_ABORT;
  }
  // libcurl comes here a second time if a reused connection dies. But the handler may have run.
  return ++connection.exchange_.sends == 1 ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

size_t HttpConnection::OnHeadLine(char* bytes, size_t, size_t size, void* self) {
  auto& connection = *static_cast<HttpConnection*>(self);
  Exchange& exchange = connection.exchange_;
  if (absl::StartsWith({bytes, size}, "HTTP/2 2") && !connection.HasSentAll()) {
    exchange.early_http2 = true;
    exchange.sent_time = steady_clock::now();
    // libcurl 7.88 would stop reading after that length, and never learn that it can send more.
    connection.Set(CURLOPT_IGNORE_CONTENT_LENGTH, 1L);
  }
  if (exchange.status != 0 || (bytes[0] != '\r' && bytes[0] != '\n')) return size;
  const auto status = static_cast<unsigned>(connection.Info<long>(CURLINFO_RESPONSE_CODE));
  if (status / 100 == 1) return size;  // the final answer follows
  exchange.status = status;
  exchange.head_time = steady_clock::now();
  exchange.content =
      std::make_unique<ContentDecoder>(connection.Field("Content-Encoding"), connection.options_.body_bytes_max);
  return size;
}

// Hanging up would end the handler, so only a failure's answer is cut off.
size_t HttpConnection::OnBody(char* bytes, size_t, size_t size, void* self) {
  Exchange& exchange = static_cast<HttpConnection*>(self)->exchange_;
  if (exchange.status == 0) return 0;
  exchange.content->Add({bytes, size});
  return exchange.status / 100 != 2 && exchange.content->full() ? 0 : size;
}

// Leaves the transfer in `multi_`.
CURLcode HttpConnection::Run(const HttpRequest& request, const std::stop_token& stop) {
  exchange_ = {.request_bytes = request.body.size(), .needs_buffer = !FitsOneWrite(options_.url, request)};
  Set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(absl::ToInt64Milliseconds(request.connect_time_max)));
  if (FILA_LOADED(curl_multi_add_handle)(multi_, easy_) != CURLM_OK) return CURLE_FAILED_INIT;
  const std::stop_callback wake(stop, [this] { FILA_LOADED(curl_multi_wakeup)(multi_); });
  absl::Duration long_answer = kLongAnswerFirst;
  for (int running = 1; !stop.stop_requested();) {
    if (FILA_LOADED(curl_multi_perform)(multi_, &running) != CURLM_OK) return CURLE_FAILED_INIT;
    if (running == 0) {
      const CURLMsg* const end = FILA_LOADED(curl_multi_info_read)(multi_, &running);
      socket_ = Info<curl_socket_t>(CURLINFO_ACTIVESOCKET);
      return end == nullptr || end->data.result == CURLE_ABORTED_BY_CALLBACK ? CURLE_FAILED_INIT : end->data.result;
    }
    if (exchange_.status / 100 == 2 && absl::FromChrono(steady_clock::now() - exchange_.head_time) >= long_answer) {
      request.on_long_answer(std::exchange(long_answer, long_answer * kLongAnswerGrowth));
    }
    if (exchange_.early_http2) WatchEarlyHttp2(request.read_pause_max);
    if (exchange_.stalled) return CURLE_OK;
    if (buffer_) buffer_->Pump();
    curl_waitfd server = buffer_ ? buffer_->Awaited() : curl_waitfd{};
    FILA_LOADED(curl_multi_poll)(multi_, &server, buffer_ ? 1 : 0, kCurlPollMillis, nullptr);
  }
  return CURLE_ABORTED_BY_CALLBACK;
}

HttpAnswer HttpConnection::Post(const HttpRequest& request, const std::stop_token& stop) {
  if (multi_ == nullptr || easy_ == nullptr) return {.problem = Describe(CURLE_FAILED_INIT)};
  const CurlPtr<curl_slist> headers = HeaderList(request.fields);
  Set(CURLOPT_IGNORE_CONTENT_LENGTH, 0L);
  Set(CURLOPT_HTTPHEADER, headers.get());
  Set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
  Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  CURLcode code = Run(request, stop);
  if (exchange_.early_http2) code = EndOfEarlyHttp2(code);
  if (code == CURLE_OK && exchange_.status == 0) code = CURLE_GOT_NOTHING;    // libcurl takes half a head for an answer
  if (code == CURLE_WRITE_ERROR && exchange_.status >= 300) code = CURLE_OK;  // OnBody had enough
  HttpAnswer answer{.sent = exchange_.sends > 0, .status = exchange_.status};
  if (code != CURLE_OK) answer.problem = exchange_.sends > 1 ? kConnectionClosed : Describe(code);
  if (answer.status / 100 == 2) {
    if (code == CURLE_OK) FinishSuccess(request, stop, answer);
  } else if (answer.status != 0) {
    const auto first = [this](const char* name) {
      const std::string values = Field(name);
      return values.substr(0, values.find('\t'));
    };
    answer.retry_after = first("Retry-After");
    answer.date = first("Date");
  }
  if (answer.status != 0) answer.body = exchange_.content->Content();
  FILA_LOADED(curl_multi_remove_handle)(multi_, easy_);
  exchange_ = {};
  if (buffer_ && (socket_ == CURL_SOCKET_BAD || buffer_->Undelivered() > 0)) buffer_.reset();
  return answer;
}

bool HttpConnection::HasSentAll() const {
  return std::cmp_greater_equal(Info<curl_off_t>(CURLINFO_SIZE_UPLOAD_T), exchange_.request_bytes);
}

// Nothing if its length is unknown.
std::optional<curl_off_t> HttpConnection::AnswerBytesLeft() const {
  curl_off_t length = 0;
  if (exchange_.status != 204 && !absl::SimpleAtoi(Field("Content-Length"), &length)) return std::nullopt;
  return length - Info<curl_off_t>(CURLINFO_SIZE_DOWNLOAD_T);
}

void HttpConnection::WatchEarlyHttp2(absl::Duration read_pause_max) {
  const auto sent = Info<curl_off_t>(CURLINFO_SIZE_UPLOAD_T);
  const TimePoint now = steady_clock::now();
  if (std::exchange(exchange_.sent_bytes, sent) == sent) {
    exchange_.stalled = AnswerBytesLeft() == 0 && absl::FromChrono(now - exchange_.sent_time) > read_pause_max;
    return;
  }
  exchange_.sent_time = now;
  if (!HasSentAll()) return;
  // Makes libcurl 7.88 look at the stream again. It does not notice that its own last write has ended it.
  for (const int state : {CURLPAUSE_SEND, CURLPAUSE_CONT}) FILA_LOADED(curl_easy_pause)(easy_, state);
}

// RFC 9113, section 8.1: a server that has answered can close the stream without an error. libcurl 7.88 then fails to
// send. Unlike a real error of the stream, that has no text.
CURLcode HttpConnection::EndOfEarlyHttp2(CURLcode code) const {
  if (code != CURLE_OK && (code != CURLE_HTTP2_STREAM || error_[0] != 0)) return code;
  return AnswerBytesLeft() > 0 ? CURLE_PARTIAL_FILE : CURLE_OK;
}

// Checks that a 2xx answer is intact, and lets the server read the rest of the request.
void HttpConnection::FinishSuccess(const HttpRequest& request, const std::stop_token& stop, HttpAnswer& answer) {
  const bool http2 = Info<long>(CURLINFO_HTTP_VERSION) >= CURL_HTTP_VERSION_2_0;
  const bool marked =
      http2 || answer.status == 204 || !Field("Content-Length").empty() || !Field("Transfer-Encoding").empty();
  if (!marked) answer.unmarked_time = absl::FromChrono(steady_clock::now() - exchange_.head_time);
  answer.problem = !marked && buffer_ && buffer_->broken() ? kConnectionClosed : exchange_.content->Problem();
  if (exchange_.stalled) {
    answer.declined = kStoppedReading;
  } else if (exchange_.early_http2 && !HasSentAll()) {
    answer.declined = kHungUp;
  } else if (!HasSentAll()) {
    answer.problem = "it answered before the request was sent";
  }
  if (!answer.problem.empty() || !answer.declined.empty() || buffer_ == nullptr) return;
  if (http2) buffer_->Pump();  // its flow control can hold the request back until libcurl's last step
  if (buffer_->Undelivered() == 0) return;
  // With HTTP/2, a server also writes as it reads. That would reset a connection that we have closed.
  const absl::Duration pause = request.read_pause_max;
  answer.declined =
      buffer_->Finish({.unsent = pause, .queued = http2 ? pause : std::min(pause, kQueuedReadPauseMax)}, stop);
  if (stop.stop_requested()) answer.problem = Describe(CURLE_ABORTED_BY_CALLBACK);
  buffer_.reset();
}

std::string HttpConnection::Probe(absl::Duration connect_time_max, absl::Duration linger, const std::stop_token& stop) {
  if (multi_ == nullptr || easy_ == nullptr) return Describe(CURLE_FAILED_INIT);
  Set(CURLOPT_CONNECT_ONLY, 1L);
  const CURLcode code = Run({.connect_time_max = connect_time_max}, stop);
  timed_out_ = code == CURLE_OPERATION_TIMEDOUT;
  if (code != CURLE_OK) return Describe(code);
  pollfd file{.fd = socket_, .events = POLLRDHUP};
  if (poll(&file, 1, static_cast<int>(absl::ToInt64Milliseconds(linger))) <= 0) return "";
  size_t size = 0;
  char byte = 0;
  const CURLcode why = FILA_LOADED(curl_easy_recv)(easy_, &byte, 1, &size);
  if (RefusedCertificate()) return Describe(why);
  return absl::StrCat("it closes new connections at once",
                      options_.identity == nullptr ? "" : ", perhaps because of the certificate of --post-cert");
}

bool HttpConnection::IsQuiet() const {
  const auto quiet = [](int socket) {
    pollfd file{.fd = socket, .events = POLLIN};
    return socket == CURL_SOCKET_BAD || poll(&file, 1, 0) == 0;
  };
  return quiet(socket_) && (buffer_ == nullptr || quiet(buffer_->socket()));
}

// The same problem gets the same words each time. Some of libcurl's own have times, or a proxy's password.
std::string HttpConnection::Describe(CURLcode code) const {
  const absl::string_view error = error_.data();
  if (RefusedCertificate()) {
    return options_.identity == nullptr ? "it wants a client certificate; give one with --post-cert"
                                        : "it refuses the certificate of --post-cert";
  }
  if (const long tunnel = Info<long>(CURLINFO_HTTP_CONNECTCODE); tunnel >= 300) {
    return absl::StrCat("the proxy answered ", tunnel);
  }
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
      return "stopped";
    case CURLE_FAILED_INIT:
      return "libcurl can't start a request; too many files may be open";
    case CURLE_COULDNT_RESOLVE_HOST:
      return "its name has no address";
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
      return kConnectionClosed;
    case CURLE_COULDNT_CONNECT:
      if (const auto number = static_cast<int>(Info<long>(CURLINFO_OS_ERRNO)); number != 0) {
        return std::system_category().message(number);
      }
      break;
    case CURLE_OPERATION_TIMEDOUT:
      return exchange_.handshake_began ? "the TLS handshake timed out" : "connecting timed out";
    case CURLE_PEER_FAILED_VERIFICATION:
      return "its certificate is not trusted: " +
             WhyUntrusted(std::max(Info<long>(CURLINFO_SSL_VERIFYRESULT), Info<long>(CURLINFO_PROXY_SSL_VERIFYRESULT)));
    case CURLE_SSL_CONNECT_ERROR:  // libcurl passes OpenSSL's reason on only as text
      return absl::StrCat("the TLS handshake failed: ",
                          absl::StrContains(error, "wrong version number") ? "it may speak only http://" : error);
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_WEIRD_SERVER_REPLY:
      return "the answer is not HTTP";
    case CURLE_PROXY:
    case CURLE_RECV_ERROR:
    case CURLE_SEND_ERROR:
    case CURLE_SSL_CERTPROBLEM:
      if (!error.empty()) return std::string(error);
      break;
    default:
      break;
  }
  return FILA_LOADED(curl_easy_strerror)(code);
}

}  // namespace fila::cli
