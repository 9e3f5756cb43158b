// The headers that a task is posted with, signed as Standard Webhooks specifies (docs/clients/webhooks.md). Pure.
#ifndef FILA_CLIENT_CLI_POST_WEBHOOK_H_
#define FILA_CLIENT_CLI_POST_WEBHOOK_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/cli/post/http_text.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

struct WebhookOptions {
  std::vector<std::string> keys;       // each gives one signature
  std::string content_type;            // empty: chosen for each payload
  HttpFields fields;                   // the operator's
  std::string task_headers = "ascii";  // or utf8, or off
};

// Decodes one or more "whsec_…" with white space between them. '#' starts a comment. Errors show no text.
absl::StatusOr<std::vector<std::string>> ParseWebhookSecrets(absl::string_view text);

// Like ParseHttpFields, but refuses the headers that `fila` must control.
absl::StatusOr<HttpFields> ParseOperatorFields(absl::string_view text);

// The `webhook-id` of a task that has none of its own.
std::string DerivedWebhookId(const std::string& queue, const std::string& task_id,
                             const google::protobuf::Timestamp& enqueued);

// The task chooses no name, and no value has a control character other than a tab.
HttpFields WebhookFields(const v1::LeasedTask& task, const WebhookOptions& options, absl::Time now);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_WEBHOOK_H_
