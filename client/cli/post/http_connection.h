// One connection to the endpoint, made by libcurl. It never sends a request twice, and follows no redirect.
#ifndef FILA_CLIENT_CLI_POST_HTTP_CONNECTION_H_
#define FILA_CLIENT_CLI_POST_HTTP_CONNECTION_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "client/cli/post/content_coding.h"
#include "client/cli/post/http_text.h"
#include "client/cli/post/http_tls.h"
#include "client/cli/post/http_url.h"
#include "client/cli/post/libcurl.h"
#include "client/cli/post/send_buffer.h"
#include "fila/security.h"

namespace fila::cli {

// For finding the address, connecting and the TLS handshake together.
inline constexpr absl::Duration kHttpConnectTimeMax = absl::Seconds(10);
// A server that has answered 2xx, and then reads nothing for this long, does not want the rest of the request.
inline constexpr absl::Duration kHttpReadPauseMax = absl::Seconds(30);

struct HttpOptions {
  HttpUrl url;
  std::optional<HttpUrl> proxy = HttpUrl();  // empty: none; unset: as the environment says
  std::optional<Authorities> authorities;
  std::shared_ptr<const client::Security> identity;  // has the client's certificate; can be null
  size_t body_bytes_max = 0;                         // more of an answer's content is discarded
  bool keep_alive = true;                            // false if requests have "Connection: close"
};

struct HttpRequest {
  HttpFields fields;  // all must pass IsFieldValue, apart from UTF-8
  std::string_view body;
  absl::Duration connect_time_max = kHttpConnectTimeMax;
  absl::Duration read_pause_max = kHttpReadPauseMax;
  // Called now and then while a 2xx answer goes on, with the time since it began.
  std::function<void(absl::Duration)> on_long_answer;
};

struct HttpAnswer {
  bool sent = false;     // false: the server can't have seen the request
  std::string problem;   // why the answer is missing or incomplete
  unsigned status = 0;   // 0: none came
  std::string declined;  // how the server declined the rest of the request after a 2xx, such as "hung up"
  std::string retry_after;
  std::string date;
  std::string body;  // decoded
  // How long a 2xx answer took whose end only the closed connection marked. A server that dies closes it too.
  std::optional<absl::Duration> unmarked_time;
};

// Not thread-safe. Connects when it needs to. Needs LoadLibcurl.
class HttpConnection {
 public:
  // The most that one has open: its socket, a pair for being woken, and three to look up a name or make a SendBuffer.
  static constexpr int kFilesMax = 6;

  // `options` must outlive it.
  explicit HttpConnection(const HttpOptions& options);
  ~HttpConnection();
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  // Offers an HTTPS server only HTTP/1.1. If it does not agree to that, Post sends nothing, and MayNeedHttp2 is true.
  void InsistOnHttp1();
  bool MayNeedHttp2() const { return only_http1_ && refusal_ == TlsRefusal::kOurProtocols; }

  // Waits for the end of the answer, however long it takes, or for `stop`. After a 2xx, also sends the rest of the
  // request. After a problem, or if that was declined, destroy the connection.
  HttpAnswer Post(const HttpRequest& request, const std::stop_token& stop);
  // Connects, sends nothing, and sees whether the server keeps the connection for `linger`. Returns the problem, or
  // nothing. Afterwards, destroy the connection.
  std::string Probe(absl::Duration connect_time_max, absl::Duration linger, const std::stop_token& stop);
  bool timed_out() const { return timed_out_; }  // the last Probe did
  // False if the server has closed it since the last answer, or has sent something that nobody asked for.
  bool IsQuiet() const;
  // With TLS 1.3, the server judges our certificate only after we have begun to send. It reads no request then.
  bool RefusedCertificate() const { return refusal_ == TlsRefusal::kOurCertificate; }

 private:
  using TimePoint = std::chrono::steady_clock::time_point;

  // What the callbacks have seen of one request.
  struct Exchange {
    size_t request_bytes = 0;  // of its body
    bool needs_buffer = false;
    bool early_http2 = false;  // the answer began while flow control held a part of that back
    bool handshake_began = false;
    curl_off_t sent_bytes = 0;  // these three only with early_http2
    TimePoint sent_time;
    bool stalled = false;
    int sends = 0;
    unsigned status = 0;  // set once the final answer's head is complete
    TimePoint head_time;
    std::unique_ptr<ContentDecoder> content;  // set with `status`
  };

  template <typename Value>
  void Set(CURLoption option, Value value);
  template <typename Value>
  Value Info(CURLINFO info) const;
  std::string Field(const char* name) const;
  void SetUpTls();
  CURLcode Run(const HttpRequest& request, const std::stop_token& stop);
  bool HasSentAll() const;
  std::optional<curl_off_t> AnswerBytesLeft() const;
  void WatchEarlyHttp2(absl::Duration read_pause_max);
  CURLcode EndOfEarlyHttp2(CURLcode code) const;
  void FinishSuccess(const HttpRequest& request, const std::stop_token& stop, HttpAnswer& answer);
  std::string Describe(CURLcode code) const;

  static int OnOpened(void* self, curl_socket_t socket, curlsocktype);
  static int OnClose(void* self, curl_socket_t socket);
  static CURLcode OnHandshake(CURL*, void* ssl_context, void* self);
  static int OnConnected(void* self, char*, char*, int, int);
  static size_t OnHeadLine(char* bytes, size_t, size_t size, void* self);
  static size_t OnBody(char* bytes, size_t, size_t size, void* self);

  const HttpOptions& options_;
  CURLM* const multi_;  // holds the socket between requests, and lets `stop` wake the thread
  CURL* const easy_;
  curl_socket_t socket_ = CURL_SOCKET_BAD;   // libcurl names it only after a transfer
  std::vector<curl_socket_t> open_sockets_;  // once it has connected, it uses the last
  std::unique_ptr<SendBuffer> buffer_;       // from the socket's first large request on
  std::array<char, CURL_ERROR_SIZE> error_{};
  Exchange exchange_;
  TlsRefusal refusal_ = TlsRefusal::kNone;
  bool only_http1_ = false;
  bool timed_out_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_CONNECTION_H_
