#include "client/cli/post/task_poster.h"

#include <sys/resource.h>

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/cli/exec/shell.h"
#include "common/proto/proto_time.h"
#include "common/text/cut_text.h"

namespace fila::cli {
namespace {

constexpr size_t kExcerptBytes = 200;   // a node keeps 256 bytes of a reason
constexpr size_t kHiddenBytesMin = 12;  // shorter words of a URL or header are ordinary ones
// A snooze uses no attempt, so only this keeps "Retry-After: 0" from making a hot loop.
constexpr absl::Duration kRetryAfterMin = absl::Seconds(1);
// Some servers send a Unix time by mistake. One that means it can ask again.
constexpr absl::Duration kRetryAfterMax = absl::Hours(24);
constexpr size_t kUsualHeaderBytesMax = 8000;  // for a line, in nginx, gunicorn and Apache
constexpr rlim_t kOtherFiles = 64;
constexpr char kPutOffReason[] = "its last request failed, so the worker tries other tasks first";

// Shells usually allow only 1,024 open files. Returns a warning, or nothing.
std::string MakeRoomForConnections(int connections) {
  const rlim_t wanted = kOtherFiles + static_cast<rlim_t>(connections * HttpConnection::kFilesMax);
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= wanted) return "";
  limit.rlim_cur = std::min(wanted, limit.rlim_max);
  if (setrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur == wanted) return "";
  return absl::StrCat("work: --parallel ", connections, " can need ", wanted, " open files, but the limit is ",
                      limit.rlim_max, "; raise it with ulimit -n");
}

// Error pages often repeat parts of the request, and everybody who can read the queue sees the reason.
std::vector<std::pair<std::string, std::string>> HiddenWords(const WebhookOptions& webhook, const HttpOptions& http) {
  std::vector<std::pair<std::string, std::string>> hidden;
  const auto hide = [&hidden](const std::string& text, const char* separators) {
    for (const absl::string_view word : absl::StrSplit(text, absl::ByAnyChar(separators))) {
      if (word.size() >= kHiddenBytesMin) hidden.emplace_back(std::string(word), "[hidden]");
    }
  };
  hide(http.url.secrets, " /?&=");
  if (http.proxy) hide(http.proxy->secrets, " /?&=");
  for (const auto& [name, value] : webhook.fields) hide(value, " ;=");
  for (const std::string& key : webhook.keys) hide(absl::Base64Escape(key), "=");
  return hidden;
}

std::string EndpointForPeople(const HttpOptions& http) {
  if (!http.proxy) return http.url.authority + " (with the environment's proxy settings)";
  return http.proxy->text.empty() ? http.url.authority
                                  : absl::StrCat(http.url.authority, " (through ", http.proxy->authority, ")");
}

// 520 to 530 are Cloudflare's forms of 502 and 504.
Reply ReplyOf(unsigned status, client::Verdict::Kind verdict) {
  if (verdict == client::Verdict::Kind::kNotBegun) return Reply::kUnreachable;
  if (status == 429) return Reply::kBusy;
  if (verdict != client::Verdict::Kind::kNack) return Reply::kThrough;  // also a 503 that snoozes its task
  if (status == 0 || status / 100 == 2 || status == 504 || status == 524) return Reply::kBroken;
  const bool absent = status == 407 || status == 502 || status == 503 || (status >= 520 && status <= 530);
  return absent ? Reply::kAbsent : Reply::kThrough;
}

// Servers refuse a header that is too long with one of these, and rarely say which.
std::string HeaderHint(unsigned status, const HttpFields& fields) {
  if (status != 400 && status != 413 && status != 431) return "";
  for (const auto& [name, value] : fields) {
    if (name == "fila-headers" && value.size() > kUsualHeaderBytesMax) {
      return absl::StrCat(" (fila-headers has ", value.size(), " bytes; see --task-headers)");
    }
  }
  return "";
}

}  // namespace

absl::StatusOr<std::unique_ptr<TaskPoster>> TaskPoster::Open(Options options) {
  if (absl::Status loaded = LoadLibcurl(); !loaded.ok()) return loaded;
  absl::StatusOr<HttpOptions> http = HttpOptionsOf(options.settings);
  if (!http.ok()) return http.status();
  if (absl::Status added = AddSecretsOfEnvironment(options.settings.webhook); !added.ok()) return added;
  if (const std::string warning = MakeRoomForConnections(options.parallel); !warning.empty()) options.show(warning);
  http->body_bytes_max = options.result_bytes_max;
  return std::make_unique<TaskPoster>(std::move(options), *http);
}

TaskPoster::TaskPoster(Options options, const HttpOptions& http)
    : options_(std::move(options)),
      hidden_(HiddenWords(options_.settings.webhook, http)),
      http_(http),
      outage_({.endpoint = EndpointForPeople(http),
               .probe = [this](const std::stop_token& stop) { return http_.Probe(stop); },
               .show = options_.show,
               .patience = options_.patience}) {}

client::Verdict TaskPoster::Post(const v1::LeasedTask& task, const std::stop_token& stop, client::Worker& worker) {
  using Kind = client::Verdict::Kind;
  EndpointHealth::Ticket ticket = outage_.Begin(task.task_id(), worker);
  if (ticket.put_off) {
    client::Verdict put_off = client::Verdict::Snooze(*ticket.put_off, kPutOffReason);
    put_off.passed_over = true;
    return put_off;
  }
  std::stop_source either;
  const std::stop_callback on_stop(stop, [&either] { either.request_stop(); });
  const std::stop_callback on_end_all(end_all_.get_token(), [&either] { either.request_stop(); });
  const HttpRequest request = RequestFor(task);
  HttpAnswer answer = http_.Post(request, either.get_token());
  const unsigned status = answer.status;
  if (!answer.declined.empty() && answer.problem.empty() && !told_of_cut_.exchange(true)) {
    options_.show(absl::StrCat("task ", task.task_id(), " counts as done, but the endpoint answered ", status, " and ",
                               answer.declined,
                               " before it had the whole payload. If it needs large payloads, it must "
                               "read them before it answers. This is said only once"));
  }
  client::Verdict verdict = Judge(request, std::move(answer));
  // One customer at their limit says nothing about the others.
  if (verdict.whole_group && status == 429 && !task.group().empty()) ticket.name = "\ngroup " + task.group();
  const Reply reply = either.stop_requested() ? Reply::kNothing : ReplyOf(status, verdict.kind);
  const std::optional<absl::Duration> excuse = outage_.End(ticket, reply, verdict);
  if (verdict.kind == Kind::kNotBegun) return client::Verdict::NotBegun();
  if (excuse && verdict.kind == Kind::kNack) return client::Verdict::Snooze(*excuse, verdict.reason);
  return verdict;
}

HttpRequest TaskPoster::RequestFor(const v1::LeasedTask& task) const {
  const absl::Duration limit = task.has_time_limit() ? FromProto(task.time_limit()) : absl::InfiniteDuration();
  const auto warn = [this, &task, limit](absl::Duration so_far) {
    options_.show(absl::StrCat("task ", task.task_id(), ": its answer has not ended after ",
                               absl::FormatDuration(so_far), "; the task is done only when it does, ",
                               task.has_time_limit() ? "within its time limit of " + absl::FormatDuration(limit)
                                                     : "and has no time limit (fila queue update --time-limit)"));
  };
  // An unsent task must be back before its time limit, which would count as an attempt.
  return {.fields = WebhookFields(task, options_.settings.webhook, absl::Now()),
          .body = task.payload(),
          .connect_time_max = std::min(kHttpConnectTimeMax, limit / 2),
          .read_pause_max = std::min(kHttpReadPauseMax, limit / 2),
          .on_long_answer = warn};
}

client::Verdict TaskPoster::Judge(const HttpRequest& request, HttpAnswer answer) const {
  using client::Verdict;
  if (!answer.sent) return Verdict::NotBegun(answer.problem);
  const bool success = answer.status / 100 == 2;
  if (success && answer.problem.empty()) return Verdict::Done(std::move(answer.body));
  if (!answer.problem.empty() && (success || answer.status == 0)) {
    return Verdict::Retry("the endpoint gave no complete answer: " + answer.problem);
  }
  const std::string detail = answer.status / 100 == 3 ? "redirects are not followed" : Excerpt(answer.body);
  const std::string reason =
      absl::StrCat(answer.status == 407 ? "the proxy" : "the endpoint", " answered ", answer.status,
                   HeaderHint(answer.status, request.fields), detail.empty() ? "" : ": ", detail);
  // A date is by the endpoint's clock.
  const std::optional<absl::Duration> asked =
      ParseRetryAfter(answer.retry_after, ParseHttpDate(answer.date).value_or(absl::Now()));
  if (asked && (answer.status == 429 || answer.status == 503)) {
    Verdict snooze = Verdict::Snooze(std::clamp(*asked, kRetryAfterMin, kRetryAfterMax), reason);
    snooze.whole_group = options_.settings.snooze_group;
    return snooze;
  }
  Verdict failed = answer.status == 422 ? Verdict::Reject(reason) : Verdict::Retry(reason);
  failed.stack_trace = AsStackTrace(absl::StrReplaceAll(answer.body, hidden_));
  return failed;
}

std::string TaskPoster::Excerpt(const std::string& body) const {
  std::string text = absl::StrReplaceAll(body, hidden_);
  std::replace(text.begin(), text.end(), '\n', ' ');
  absl::RemoveExtraAsciiWhitespace(&text);
  return LastLines(CutText(text, kExcerptBytes), kExcerptBytes);
}

}  // namespace fila::cli
