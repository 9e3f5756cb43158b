// Posts to one URL over HTTP/1.1, with keep-alive and TLS. It never sends a request twice, follows no redirect, and
// uses no proxy. Boost.Beast is compiled in, whereas libcurl would load some 25 libraries for every call of `fila`.
#ifndef FILA_CLIENT_CLI_POST_HTTP_CLIENT_H_
#define FILA_CLIENT_CLI_POST_HTTP_CLIENT_H_

#include <cstddef>
#include <memory>
#include <stop_token>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cli/post/http_text.h"

namespace fila::cli {

// For finding the address, connecting and the TLS handshake together.
inline constexpr absl::Duration kHttpConnectTimeMax = absl::Seconds(10);

struct HttpAnswer {
  bool sent = false;    // false: the server can't have seen the request
  std::string problem;  // why the answer is missing or incomplete
  unsigned status = 0;  // 0: none came
  std::string retry_after;
  std::string date;
  std::string body;
};

// Thread-safe. It has one thread, and a connection for each open request.
class HttpClient {
 public:
  struct Options {
    HttpUrl url;
    std::string authorities;    // PEM; empty: those of the system
    size_t body_bytes_max = 0;  // an answer counts as complete after this many, and its connection is closed
  };

  // Does not connect yet. Fails if the authorities are not certificates.
  static absl::StatusOr<std::unique_ptr<HttpClient>> Open(const Options& options);
  virtual ~HttpClient() = default;

  // Waits for the answer, however long it takes. `stop` closes the connection. All fields must pass IsFieldValue.
  virtual HttpAnswer Post(const HttpFields& fields, const std::string& body, absl::Duration connect_time_max,
                          const std::stop_token& stop) = 0;
  // Opens a connection, and closes it without a request. Returns the problem, or nothing.
  virtual std::string Probe(const std::stop_token& stop) = 0;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_CLIENT_H_
