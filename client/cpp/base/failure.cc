#include "client/cpp/base/failure.h"

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/proto/proto_time.h"
#include "fila/types.h"
#include "google/rpc/error_details.pb.h"

namespace fila::client {
namespace {

constexpr char kUnknownOutcome[] = "fila/outcome-unknown";
constexpr char kReason[] = "fila/reason";
constexpr char kSetNotOpen[] = "fila/set-not-open";
constexpr char kFullGroup[] = "fila/full-group";
constexpr char kNobodyAnswers[] = "nobody answers at ";
constexpr absl::Duration kRetryAfterMax = absl::Seconds(1);
constexpr absl::Duration kShown = absl::Milliseconds(1);  // precision of times in messages

struct Details {
  bool from_fila = false;
  std::string reason;
  bool queue_full = false;
  std::optional<std::string> full_group;
  bool wrong_cluster = false;
  bool set_not_open = false;
  bool has_retry = false;
  absl::Duration retry_after = absl::ZeroDuration();
};

Details Read(const google::rpc::Status& status) {
  Details details;
  for (const auto& any : status.details()) {
    google::rpc::ErrorInfo info;
    google::rpc::RetryInfo retry;
    if (any.UnpackTo(&info)) {
      details.from_fila = info.domain() == "fila";
      if (details.from_fila) details.reason = info.reason();
      details.queue_full = details.from_fila && info.reason() == "QUEUE_FULL";
      if (details.queue_full && info.metadata().contains("group")) details.full_group = info.metadata().at("group");
      details.wrong_cluster = details.from_fila && info.reason() == "WRONG_CLUSTER";
      details.set_not_open = details.from_fila && info.reason() == "SET_NOT_OPEN";
    } else if (any.UnpackTo(&retry)) {
      details.has_retry = true;
      details.retry_after = std::clamp(FromProto(retry.retry_delay()), absl::ZeroDuration(), kRetryAfterMax);
    }
  }
  return details;
}

Failure FailureOf(int code, std::string_view message, const Details& details) {
  Failure failure;
  failure.status = absl::Status(static_cast<absl::StatusCode>(code), absl::string_view(message.data(), message.size()));
  if (!details.reason.empty()) failure.status.SetPayload(kReason, absl::Cord(details.reason));
  if (details.set_not_open) failure.status.SetPayload(kSetNotOpen, absl::Cord("1"));
  if (details.full_group) failure.status.SetPayload(kFullGroup, absl::Cord(*details.full_group));
  failure.group_full = details.full_group.has_value();
  failure.retry_after = details.retry_after;
  failure.queue_full = details.queue_full;
  failure.wrong_cluster = details.wrong_cluster;
  switch (failure.status.code()) {
    case absl::StatusCode::kUnavailable:
      failure.retry = true;
      failure.maybe_done = !details.from_fila;
      failure.connection = !details.from_fila;
      break;
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kInternal:
      failure.retry = true;
      failure.maybe_done = true;
      break;
    case absl::StatusCode::kResourceExhausted:
      failure.retry = details.has_retry;
      break;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kUnimplemented:
      failure.verdict = true;
      break;
    default:
      break;
  }
  return failure;
}

}  // namespace

Failure Classify(const grpc::Status& status) {
  google::rpc::Status rich;
  const bool parsed = !status.error_details().empty() && rich.ParseFromString(status.error_details());
  return FailureOf(static_cast<int>(status.error_code()), status.error_message(), parsed ? Read(rich) : Details{});
}

Failure Classify(const google::rpc::Status& status) { return FailureOf(status.code(), status.message(), Read(status)); }

std::string WhyUnreached(const std::string& address, const std::string& message) {
  constexpr absl::string_view kFailed = "Failed to connect to remote host: ";
  if (absl::StartsWith(message, "DNS resolution failed") || absl::StartsWith(message, "errors resolving")) {
    return absl::StrCat(kNobodyAnswers, address, " (unknown host name): is it spelled correctly?");
  }
  if (absl::StrContains(message, "certificate verify failed") || absl::StrContains(message, "verification check") ||
      absl::StrContains(message, "verifier") || absl::StrContains(message, "is not in peer certificate")) {
    return absl::StrCat(address, ": this client does not accept its certificate: ", message);
  }
  if (absl::StrContains(message, "timed out before receiving SETTINGS") ||
      absl::StrContains(message, "Deadline Exceeded") || absl::StrContains(message, "tcp handshaker shutdown")) {
    return absl::StrCat(address, " does not respond");
  }
  // gRPC gives no more details when the server closes the connection during a handshake.
  if (absl::StartsWith(message, "failed to connect") &&
      (absl::StrContains(message, "Socket closed") || absl::StrContains(message, "andshake"))) {
    return absl::StrCat(address, ": it closed the connection at once: either only one side uses TLS, ",
                        "or a certificate is missing or invalid (", message, ")");
  }
  if (absl::StrContains(message, "SETTINGS frame") || absl::StrContains(message, "parsing HTTP/2")) {
    return absl::StrCat(address, ": this does not look like a node without TLS: does it use TLS, or is it ",
                        "another program? (", message, ")");
  }
  const size_t failed = message.rfind(kFailed.data());
  if (failed == std::string::npos) return absl::StrCat(address, ": ", message);
  const std::string reason = absl::AsciiStrToLower(message.substr(failed + kFailed.size()));
  return absl::StrCat(kNobodyAnswers, address, " (", reason, "): is the node running?");
}

bool NobodyAnswers(const absl::Status& status) { return absl::StrContains(status.message(), kNobodyAnswers); }

std::string ReasonOf(const absl::Status& status) {
  return std::string(status.GetPayload(kReason).value_or(absl::Cord()));
}

absl::Status WithReason(absl::Status status, const char* reason) {
  status.SetPayload(kReason, absl::Cord(reason));
  return status;
}

bool IsSetNotOpen(const absl::Status& status) { return status.GetPayload(kSetNotOpen).has_value(); }

std::optional<std::string> FullGroupOf(const absl::Status& status) {
  const auto group = status.GetPayload(kFullGroup);
  return group.has_value() ? std::optional(std::string(*group)) : std::nullopt;
}

bool IsTemporary(const absl::Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure) || absl::IsResourceExhausted(failure) ||
         absl::IsAborted(failure);
}

absl::Status ClientClosed() { return absl::CancelledError("the client was closed"); }

absl::Status NotTaken(absl::Duration timeout, const std::string& problem) {
  return absl::UnavailableError(absl::StrCat("gave up after ",
                                             absl::FormatDuration(absl::Floor(timeout + kShown / 2, kShown)), ": ",
                                             problem.empty() ? "no node accepted it" : problem));
}

absl::Status EarlierTryUnanswered(const absl::Status& last, const std::string& problem) {
  absl::Status status(last.code(), absl::StrCat("an earlier attempt got no answer, and the later ones failed",
                                                problem.empty() ? "" : "; ", problem));
  if (const auto reason = last.GetPayload(kReason)) status.SetPayload(kReason, *reason);
  return status;
}

absl::Status FinalStatus(const Failure& last, bool earlier_maybe_done) {
  if (last.maybe_done || last.verdict || !earlier_maybe_done) return WithOutcome(last.status, last.maybe_done);
  return WithOutcome(EarlierTryUnanswered(last.status), /*maybe_done=*/true);
}

absl::Status WithOutcome(absl::Status status, bool maybe_done) {
  if (maybe_done && !status.ok()) status.SetPayload(kUnknownOutcome, absl::Cord("1"));
  if (!maybe_done) status.ErasePayload(kUnknownOutcome);
  return status;
}

bool OutcomeUnknown(const absl::Status& status) {
  return !status.ok() && status.GetPayload(kUnknownOutcome).has_value();
}

}  // namespace fila::client
