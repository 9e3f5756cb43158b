#include "client/cli/post/http_connection.h"

#include <poll.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/invariant.h"

namespace fila::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto kMultiQuickExit = static_cast<CURLMoption>(21);  // older headers lack CURLMOPT_QUICK_EXIT
constexpr int kCurlPollMillis = 1000;
constexpr absl::Duration kLongAnswerFirst = absl::Seconds(10);
constexpr int kLongAnswerGrowth = 6;
constexpr char kConnectionClosed[] = "the connection was closed";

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
  Set(CURLOPT_PREREQFUNCTION, &OnConnected);
  Set(CURLOPT_HEADERFUNCTION, &OnHeadLine);
  Set(CURLOPT_WRITEFUNCTION, &OnBody);
  for (const CURLoption data : {CURLOPT_PREREQDATA, CURLOPT_HEADERDATA, CURLOPT_WRITEDATA}) Set(data, this);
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
  // libcurl comes here a second time if a reused connection dies. But the handler may have run.
  return ++connection.exchange_.sends == 1 ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

size_t HttpConnection::OnHeadLine(char* bytes, size_t, size_t size, void* self) {
  auto& connection = *static_cast<HttpConnection*>(self);
  Exchange& exchange = connection.exchange_;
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
  exchange_ = {};
  Set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(absl::ToInt64Milliseconds(request.connect_time_max)));
  if (FILA_LOADED(curl_multi_add_handle)(multi_, easy_) != CURLM_OK) return CURLE_FAILED_INIT;
  const std::stop_callback wake(stop, [this] { FILA_LOADED(curl_multi_wakeup)(multi_); });
  absl::Duration long_answer = kLongAnswerFirst;
  for (int running = 1; !stop.stop_requested();) {
    if (FILA_LOADED(curl_multi_perform)(multi_, &running) != CURLM_OK) return CURLE_FAILED_INIT;
    if (running == 0) {
      const CURLMsg* const end = FILA_LOADED(curl_multi_info_read)(multi_, &running);
      socket_ = Info<curl_socket_t>(CURLINFO_ACTIVESOCKET);
      return end == nullptr ? CURLE_FAILED_INIT : end->data.result;
    }
    if (exchange_.status / 100 == 2 && absl::FromChrono(steady_clock::now() - exchange_.head_time) >= long_answer) {
      request.on_long_answer(std::exchange(long_answer, long_answer * kLongAnswerGrowth));
    }
    FILA_LOADED(curl_multi_poll)(multi_, nullptr, 0, kCurlPollMillis, nullptr);
  }
  return CURLE_ABORTED_BY_CALLBACK;
}

HttpAnswer HttpConnection::Post(const HttpRequest& request, const std::stop_token& stop) {
  if (multi_ == nullptr || easy_ == nullptr) return {.problem = Describe(CURLE_FAILED_INIT)};
  const CurlPtr<curl_slist> headers = HeaderList(request.fields);
  Set(CURLOPT_HTTPHEADER, headers.get());
  Set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
  Set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  // In one piece, because libcurl stops sending when a server has answered and wants to close.
  Set(CURLOPT_UPLOAD_BUFFERSIZE, static_cast<long>(request.body.size()) + CURL_MAX_HTTP_HEADER);
  CURLcode code = Run(request, stop);
  if (code == CURLE_OK && exchange_.status == 0) code = CURLE_GOT_NOTHING;    // libcurl takes half a head for an answer
  if (code == CURLE_WRITE_ERROR && exchange_.status >= 300) code = CURLE_OK;  // OnBody had enough
  HttpAnswer answer{.sent = exchange_.sends > 0, .status = exchange_.status};
  if (code != CURLE_OK) answer.problem = exchange_.sends > 1 ? kConnectionClosed : Describe(code);
  if (answer.status / 100 == 2) {
    if (answer.problem.empty()) answer.problem = exchange_.content->Problem();
    answer.cut_request = std::cmp_less(Info<curl_off_t>(CURLINFO_SIZE_UPLOAD_T), request.body.size());
    const bool marked = Info<long>(CURLINFO_HTTP_VERSION) >= CURL_HTTP_VERSION_2_0 || answer.status == 204 ||
                        !Field("Content-Length").empty() || !Field("Transfer-Encoding").empty();
    if (!marked) answer.unmarked_time = absl::FromChrono(steady_clock::now() - exchange_.head_time);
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
  return answer;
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
  pollfd file{.fd = socket_, .events = POLLIN};
  return socket_ == CURL_SOCKET_BAD || poll(&file, 1, 0) == 0;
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
      return absl::StrCat("its certificate is not trusted: ",
                          absl::StrContains(error, "match") ? "hostname mismatch"
                                                            : absl::StripPrefix(error, "SSL certificate problem: "),
                          absl::StrContains(error, "issuer") || absl::StrContains(error, "self")
                              ? " (give its authority with --post-ca)"
                              : "");
    case CURLE_SSL_CONNECT_ERROR:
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
