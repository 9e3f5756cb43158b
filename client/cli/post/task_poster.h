// `fila work --post`: sends a task to an HTTP endpoint, and turns the answer into a verdict (docs/WEBHOOKS.md).
#ifndef FILA_CLIENT_CLI_POST_TASK_POSTER_H_
#define FILA_CLIENT_CLI_POST_TASK_POSTER_H_

#include <cstddef>
#include <memory>
#include <stop_token>
#include <string>

#include "absl/status/statusor.h"
#include "client/cli/base/options.h"
#include "client/cli/post/http_client.h"
#include "client/cli/post/webhook.h"
#include "client/worker.h"

namespace fila::cli {

struct PostSettings {
  HttpUrl url;
  std::string authorities;
  WebhookOptions webhook;
  bool snooze_group = false;

  bool given() const { return !url.authority.empty(); }
};

// Declares --post, which it returns, and the options that need it.
Option DeclarePost(Command work, PostSettings& to);

// Thread-safe.
class TaskPoster {
 public:
  // Takes the secrets from the environment if no file gave any. An error starts with the option that is wrong.
  static absl::StatusOr<std::unique_ptr<TaskPoster>> Open(PostSettings settings, size_t result_bytes_max);
  TaskPoster(PostSettings settings, std::unique_ptr<HttpClient> http);

  // kNotBegun, with the problem as its reason, means that nothing was sent. `stop` closes the connection.
  client::Verdict Post(const v1::LeasedTask& task, const std::stop_token& stop);
  std::string Probe(const std::stop_token& stop) { return http_->Probe(stop); }
  // Closes all open requests, and later ones too.
  void EndAll() { end_all_.request_stop(); }

 private:
  client::Verdict Judge(const v1::LeasedTask& task, HttpAnswer answer) const;
  std::string Excerpt(const std::string& body) const;

  const PostSettings settings_;
  const std::unique_ptr<HttpClient> http_;
  std::stop_source end_all_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_TASK_POSTER_H_
