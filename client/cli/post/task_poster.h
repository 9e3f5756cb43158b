// `fila work --post`: sends a task to an HTTP endpoint, and turns the answer into a verdict (docs/clients/webhooks.md).
#ifndef FILA_CLIENT_CLI_POST_TASK_POSTER_H_
#define FILA_CLIENT_CLI_POST_TASK_POSTER_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cli/post/http_client.h"
#include "client/cli/post/outage.h"
#include "client/cli/post/post_settings.h"
#include "fila/worker.h"

namespace fila::cli {

// Thread-safe.
class TaskPoster {
 public:
  struct Options {
    PostSettings settings;
    size_t result_bytes_max = 0;
    int parallel = 1;
    absl::Duration patience;                       // a longer outage stops the worker
    std::function<void(const std::string&)> show;  // gets messages for people
  };

  // INVALID_ARGUMENT starts with the option that is wrong. FAILED_PRECONDITION: the system lacks something.
  static absl::StatusOr<std::unique_ptr<TaskPoster>> Open(Options options);
  TaskPoster(Options options, const HttpOptions& http);

  // kNotBegun means that nothing was sent. `stop` closes the connection. Pauses `worker` during an outage.
  client::Verdict Post(const v1::LeasedTask& task, const std::stop_token& stop, client::Worker& worker);
  // Closes all open requests, and later ones too.
  void EndAll() { end_all_.request_stop(); }
  // Returns whether the endpoint was still down. Call this once, before the worker is destroyed.
  bool Close() { return outage_.Close(); }

 private:
  HttpRequest RequestFor(const v1::LeasedTask& task) const;
  client::Verdict Judge(const HttpRequest& request, HttpAnswer answer) const;
  std::string Excerpt(const std::string& body) const;

  const Options options_;
  const std::vector<std::pair<std::string, std::string>> hidden_;  // secrets, and what to show instead
  HttpClient http_;
  Outage outage_;
  std::stop_source end_all_;
  std::atomic<bool> told_of_cut_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_TASK_POSTER_H_
