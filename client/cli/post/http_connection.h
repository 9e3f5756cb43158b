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

#include "absl/time/time.h"
#include "client/cli/post/content_coding.h"
#include "client/cli/post/http_text.h"
#include "client/cli/post/http_tls.h"
#include "client/cli/post/http_url.h"
#include "client/cli/post/libcurl.h"
#include "client/security.h"

namespace fila::cli {

// For finding the address, connecting and the TLS handshake together.
inline constexpr absl::Duration kHttpConnectTimeMax = absl::Seconds(10);

struct HttpOptions {
  HttpUrl url;
  std::optional<HttpUrl> proxy = HttpUrl();  // empty: none; unset: as the environment says
  std::optional<Authorities> authorities;
  std::shared_ptr<const client::Security> identity;  // has the client's certificate; can be null
  size_t body_bytes_max = 0;                         // more of an answer's content is discarded
};

struct HttpRequest {
  HttpFields fields;  // all must pass IsFieldValue, apart from UTF-8
  std::string_view body;
  absl::Duration connect_time_max = kHttpConnectTimeMax;
  // Called now and then while a 2xx answer goes on, with the time since it began.
  std::function<void(absl::Duration)> on_long_answer;
};

struct HttpAnswer {
  bool sent = false;         // false: the server can't have seen the request
  std::string problem;       // why the answer is missing or incomplete
  unsigned status = 0;       // 0: none came
  bool cut_request = false;  // it ended the connection while a part of the request's body was still unsent
  std::string retry_after;
  std::string date;
  std::string body;  // decoded
  // How long a 2xx answer took whose end only the closed connection marked. A server that dies closes it too.
  std::optional<absl::Duration> unmarked_time;
};

// Not thread-safe. Connects when it needs to. Needs LoadLibcurl.
class HttpConnection {
 public:
  // The most that one has open: its socket, and pairs for being woken and for looking up a name.
  static constexpr int kFilesMax = 5;

  // `options` must outlive it.
  explicit HttpConnection(const HttpOptions& options);
  ~HttpConnection();
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  // Offers an HTTPS server only HTTP/1.1. If it does not agree to that, Post sends nothing, and MayNeedHttp2 is true.
  void InsistOnHttp1();
  bool MayNeedHttp2() const { return only_http1_ && refusal_ == TlsRefusal::kOurProtocols; }

  // Waits for the end of the answer, however long it takes, or for `stop`. After a problem, destroy the connection.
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
    bool handshake_began = false;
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
  std::string Describe(CURLcode code) const;

  static CURLcode OnHandshake(CURL*, void* ssl_context, void* self);
  static int OnConnected(void* self, char*, char*, int, int);
  static size_t OnHeadLine(char* bytes, size_t, size_t size, void* self);
  static size_t OnBody(char* bytes, size_t, size_t size, void* self);

  const HttpOptions& options_;
  CURLM* const multi_;  // holds the socket between requests, and lets `stop` wake the thread
  CURL* const easy_;
  curl_socket_t socket_ = CURL_SOCKET_BAD;
  std::array<char, CURL_ERROR_SIZE> error_{};
  Exchange exchange_;
  TlsRefusal refusal_ = TlsRefusal::kNone;
  bool only_http1_ = false;
  bool timed_out_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_CONNECTION_H_
