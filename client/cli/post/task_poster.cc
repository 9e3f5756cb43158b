#include "client/cli/post/task_poster.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/cli/exec/shell.h"
#include "common/cut_text.h"
#include "common/proto_time.h"
#include "common/text_file.h"

namespace fila::cli {
namespace {

constexpr char kSecretVariable[] = "FILA_WEBHOOK_SECRET";
constexpr size_t kPostFileBytesMax = 1 << 20;
constexpr size_t kExcerptBytes = 200;   // a node keeps 256 bytes of a reason
constexpr size_t kHiddenBytesMin = 12;  // shorter words of a URL or header are ordinary ones
// A snooze uses no attempt, so only this keeps "Retry-After: 0" from making a hot loop.
constexpr absl::Duration kRetryAfterMin = absl::Seconds(1);
// Some servers send a Unix time by mistake. One that means it can ask again.
constexpr absl::Duration kRetryAfterMax = absl::Hours(24);

// Like Store, but the problem does not quote the text.
template <typename Value>
std::string StoreUnquoted(const absl::StatusOr<Value>& read, Value& to) {
  if (read.ok()) to = *read;
  return std::string(read.status().message());
}

// The problem does not name the file, because people give the secret itself by mistake.
template <typename Value>
Take FromTextFile(absl::StatusOr<Value> (*parse)(absl::string_view), Value& to) {
  return [parse, &to](const std::string& path) {
    absl::StatusOr<std::string> text = ReadFileAtMost(path, kPostFileBytesMax);
    if (text.ok()) text = DecodeText(*text);
    return text.ok() ? StoreUnquoted(parse(*text), to) : absl::StrCat("the file ", text.status().message());
  };
}

absl::StatusOr<std::string> NonEmptyText(absl::string_view text) {
  if (text.empty()) return absl::InvalidArgumentError("the file is empty");
  return std::string(text);
}

std::string ContentTypeProblem(const std::string& text) {
  return IsFieldValue(text) && absl::StrContains(text, '/') ? "" : "give a media type, such as text/plain";
}

}  // namespace

Option DeclarePost(Command work, PostSettings& to) {
  const Option post =
      work.Value("--post",
                 "send each task's payload to this URL; 2xx acknowledges the task, 422 rejects it for good, 429 or 503 "
                 "with Retry-After snoozes it, any other answer returns it for a retry",
                 [&to](const std::string& text) { return StoreUnquoted(ParseHttpUrl(text), to.url); });
  const auto file = [&](const char* name, const char* help, Take take) {
    work.Value(name, help, std::move(take)).Type("FILE").Needs(post);
  };
  file("--secret-file",
       "with --post: sign requests with each whsec_ secret in this file, as Standard Webhooks specifies; or set "
       "FILA_WEBHOOK_SECRET",
       FromTextFile(ParseWebhookSecrets, to.webhook.keys));
  file("--post-ca", "with --post: trust the authorities in this PEM file instead of the system's",
       FromTextFile(NonEmptyText, to.authorities));
  file("--post-headers-file", "with --post: also send the headers in this file, one \"Name: value\" per line",
       FromTextFile(ParseOperatorFields, to.webhook.fields));
  work.Text("--content-type", to.webhook.content_type,
            "with --post: the type of all payloads [application/json for a JSON object or array, otherwise "
            "application/octet-stream]",
            ContentTypeProblem)
      .Needs(post);
  work.Flag("--snooze-group", to.snooze_group, "with --post: Retry-After holds the task's whole group").Needs(post);
  return post.Type("URL");
}

absl::StatusOr<std::unique_ptr<TaskPoster>> TaskPoster::Open(PostSettings settings, size_t result_bytes_max) {
  // An empty variable is an error too: a secret that got lost must not turn signing off.
  if (const char* secrets = std::getenv(kSecretVariable); secrets != nullptr && settings.webhook.keys.empty()) {
    const std::string problem = StoreUnquoted(ParseWebhookSecrets(secrets), settings.webhook.keys);
    if (!problem.empty()) return absl::InvalidArgumentError(absl::StrCat(kSecretVariable, ": ", problem));
  }
  if (!settings.url.tls && !settings.authorities.empty())
    return absl::InvalidArgumentError("--post-ca: needs a URL with https://");
  auto http =
      HttpClient::Open({.url = settings.url, .authorities = settings.authorities, .body_bytes_max = result_bytes_max});
  if (!http.ok()) return absl::InvalidArgumentError(absl::StrCat("--post-ca: the file ", http.status().message()));
  return std::make_unique<TaskPoster>(std::move(settings), *std::move(http));
}

TaskPoster::TaskPoster(PostSettings settings, std::unique_ptr<HttpClient> http)
    : settings_(std::move(settings)), http_(std::move(http)) {}

client::Verdict TaskPoster::Post(const v1::LeasedTask& task, const std::stop_token& stop) {
  std::stop_source either;
  const std::stop_callback on_stop(stop, [&either] { either.request_stop(); });
  const std::stop_callback on_end_all(end_all_.get_token(), [&either] { either.request_stop(); });
  // An unsent task must be back before its time limit, which would count as an attempt.
  const absl::Duration limit = task.has_time_limit() ? FromProto(task.time_limit()) : absl::InfiniteDuration();
  return Judge(task, http_->Post(WebhookFields(task, settings_.webhook, absl::Now()), task.payload(),
                                 std::min(kHttpConnectTimeMax, limit / 2), either.get_token()));
}

client::Verdict TaskPoster::Judge(const v1::LeasedTask& task, HttpAnswer answer) const {
  using Kind = client::Verdict::Kind;
  if (!answer.sent) return {.kind = Kind::kNotBegun, .reason = answer.problem};
  const bool success = answer.status / 100 == 2;
  if (success && answer.problem.empty()) return {.result = std::move(answer.body)};
  const absl::Duration backoff = client::RetryDelay(task.attempt());
  if (!answer.problem.empty() && (success || answer.status == 0)) {
    return {.kind = Kind::kNack, .reason = "the endpoint gave no complete answer: " + answer.problem, .delay = backoff};
  }
  const std::string detail = answer.status / 100 == 3 ? "redirects are not followed" : Excerpt(answer.body);
  const std::string reason = absl::StrCat("the endpoint answered ", answer.status, detail.empty() ? "" : ": ", detail);
  // A date is by the endpoint's clock.
  const std::optional<absl::Duration> asked =
      ParseRetryAfter(answer.retry_after, ParseHttpDate(answer.date).value_or(absl::Now()));
  if (asked && (answer.status == 429 || answer.status == 503)) {
    return {.kind = Kind::kSnooze,
            .reason = reason,
            .delay = std::clamp(*asked, kRetryAfterMin, kRetryAfterMax),
            .whole_group = settings_.snooze_group};
  }
  return {.kind = Kind::kNack, .reason = reason, .delay = backoff, .reject = answer.status == 422};
}

// Error pages often repeat parts of the request, and everybody who can read the queue sees the reason.
std::string TaskPoster::Excerpt(const std::string& body) const {
  std::vector<std::pair<std::string, std::string>> hidden;
  const auto hide = [&hidden](const std::string& text, const char* separators) {
    for (const absl::string_view word : absl::StrSplit(text, absl::ByAnyChar(separators))) {
      if (word.size() >= kHiddenBytesMin) hidden.emplace_back(std::string(word), "[hidden]");
    }
  };
  hide(settings_.url.target, "/?&=");
  for (const auto& [name, value] : settings_.webhook.fields) hide(value, " ;=");
  for (const std::string& key : settings_.webhook.keys) hide(absl::Base64Escape(key), "=");
  std::string text = absl::StrReplaceAll(body, hidden);
  std::replace(text.begin(), text.end(), '\n', ' ');
  absl::RemoveExtraAsciiWhitespace(&text);
  return LastLines(CutText(text, kExcerptBytes), kExcerptBytes);
}

}  // namespace fila::cli
