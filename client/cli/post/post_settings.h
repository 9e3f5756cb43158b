// The options of `fila work --post`.
#ifndef FILA_CLIENT_CLI_POST_POST_SETTINGS_H_
#define FILA_CLIENT_CLI_POST_POST_SETTINGS_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/cli/base/options.h"
#include "client/cli/post/http_connection.h"
#include "client/cli/post/webhook.h"

namespace fila::cli {

// The URLs are not checked yet, because that needs libcurl.
struct PostSettings {
  std::optional<std::string> url;
  std::optional<std::string> proxy;
  std::string authorities;  // PEM
  std::string certificate_file;
  std::string key_file;
  WebhookOptions webhook;
  bool snooze_group = false;

  bool given() const { return url.has_value(); }
};

// Declares --post, which it returns, and the options that need it.
Option DeclarePost(Command work, PostSettings& to);

// Checks what the settings say about connecting. Needs LoadLibcurl. INVALID_ARGUMENT starts with the wrong option.
absl::StatusOr<HttpOptions> HttpOptionsOf(const PostSettings& settings);

// Takes the secrets from the environment if no file gave any.
absl::Status AddSecretsOfEnvironment(WebhookOptions& webhook);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_POST_SETTINGS_H_
