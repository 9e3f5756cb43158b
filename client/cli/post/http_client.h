// Posts to one URL, and keeps connections for later requests.
#ifndef FILA_CLIENT_CLI_POST_HTTP_CLIENT_H_
#define FILA_CLIENT_CLI_POST_HTTP_CLIENT_H_

#include <atomic>
#include <chrono>
#include <deque>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "client/cli/post/http_connection.h"

namespace fila::cli {

// Thread-safe. It has a connection for each open request. Needs LoadLibcurl.
class HttpClient {
 public:
  // Does not connect yet.
  explicit HttpClient(HttpOptions options);

  // Waits for the whole answer, however long it takes. `stop` closes the connection.
  HttpAnswer Post(const HttpRequest& request, const std::stop_token& stop);
  // Opens a connection, and closes it without a request. Returns the problem, or nothing.
  std::string Probe(const std::stop_token& stop, absl::Duration connect_time_max = kHttpConnectTimeMax);

 private:
  struct Held {
    std::unique_ptr<HttpConnection> connection;
    std::chrono::steady_clock::time_point opened;
    bool used = false;
    std::chrono::steady_clock::time_point idle_until;
  };

  Held Take();
  std::string WhyCertificateRefused(const Held& held, const HttpRequest& request, const HttpAnswer& failed,
                                    const std::stop_token& stop) const;
  std::string WhyGone(absl::Duration answer_time, const std::stop_token& stop) const;
  void CloseIdle(const std::stop_token& stop);

  const HttpOptions options_;
  std::atomic<bool> broke_{false};         // a connection has broken, and no probe has succeeded since
  std::atomic<bool> offers_http2_{false};  // only if need be, because it is slower for single requests
  std::mutex mutex_;
  std::deque<Held> idle_;  // the oldest first
  std::jthread closer_;    // last, because it uses the other members
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_CLIENT_H_
