#include "client/cli/base/arguments.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/cpp/cluster/settings.h"
#include "common/text/host_port.h"
#include "common/text/names.h"
#include "common/text/values.h"
#include "common/time/time_text.h"

namespace fila::cli {

namespace {

template <typename Value>
absl::StatusOr<Value> Between(const absl::StatusOr<Value>& value, Value least, Value most) {
  if (!value.ok() || (*value >= least && *value <= most)) return value;
  return absl::InvalidArgumentError((std::ostringstream() << "is not between " << least << " and " << most).str());
}

}  // namespace

std::string QueueProblem(const std::string& text) {
  if (IsQueueName(text)) return "";
  if (text.empty()) return "the name is empty; without --queue, the queue is \"default\"";
  return "must be 1-80 lower-case letters, digits, dots, underscores and dashes; the first and last must be a letter "
         "or digit";
}

std::string SetProblem(const std::string& text) { return text.empty() ? "must not be empty" : QueueProblem(text); }

std::string TaskIdProblem(const std::string& text) {
  if (!IsUtf8(text)) return "must be UTF-8";
  if (!text.empty() && text.size() <= kTaskIdBytesMax && IsPrintable(text)) return "";
  return absl::StrCat("must have 1-", kTaskIdBytesMax, " bytes and no control characters");
}

std::string WorkerIdProblem(const std::string& text) {
  if (!IsUtf8(text)) return "must be UTF-8";
  if (text.size() <= kWorkerIdBytesMax && IsPrintable(text)) return "";
  return absl::StrCat("must have at most ", kWorkerIdBytesMax, " bytes and no control characters");
}

std::string NameProblem(const std::string& text) { return text.empty() ? "must not be empty" : WorkerIdProblem(text); }

std::string AddServers(const std::string& text, std::vector<std::string>& to) {
  const absl::StatusOr<std::vector<std::string>> servers = ParseServers(text);
  if (servers.ok()) to.insert(to.end(), servers->begin(), servers->end());
  return std::string(servers.status().message());
}

std::string FileProblem(const std::string& text) {
  std::error_code error;
  if (text == "-") return "";
  if (std::filesystem::is_directory(text, error)) return "File is actually a directory: " + text;
  return error ? "File does not exist: " + text : "";
}

std::string CommandProblem(const std::string& text) {
  // An empty command would succeed, and acknowledge every task without handling it.
  return text.find_first_not_of(" \t\n") == std::string::npos ? "the command is empty" : "";
}

std::string ChoiceProblem(const std::string& text, const std::vector<std::string>& words) {
  if (std::find(words.begin(), words.end(), text) != words.end()) return "";
  return absl::StrCat(Quoted(text), " is not one of ", absl::StrJoin(words, ", "));
}

absl::StatusOr<uint64_t> NumberIn(const std::string& text, uint64_t least, uint64_t most) {
  const absl::string_view digits = absl::StripPrefix(absl::StripAsciiWhitespace(text), "-");
  if (digits.empty() || digits.find_first_not_of("0123456789") != absl::string_view::npos) {
    return absl::InvalidArgumentError("is not a whole number");
  }
  uint64_t number = 0;
  if (absl::SimpleAtoi(text, &number) && number >= least && number <= most) return number;
  return absl::InvalidArgumentError(absl::StrCat("is not between ", least, " and ", most));
}

absl::StatusOr<uint64_t> SizeUpTo(const std::string& text, uint64_t most) {
  return Between<uint64_t>(ParseSize(text), 0, most);
}

absl::StatusOr<double> RateIn(const std::string& text, double least, double most) {
  constexpr double kLowest = 1.0 / (31 * 86'400);
  absl::StatusOr<double> rate = Between(ParseRate(text), least, most);
  if (!rate.ok() || *rate == 0 || *rate >= kLowest) return rate;
  return absl::InvalidArgumentError("is below the lowest rate, which is 1 per 31 days");
}

absl::StatusOr<absl::Duration> DurationIn(const std::string& text, absl::Duration least, absl::Duration most) {
  return Between(ParseDuration(text), least, most);
}

std::string HeaderProblem(const std::string& text) {
  if (!IsUtf8(text)) return "must be UTF-8";
  const size_t sign = text.find('=');
  return sign == std::string::npos || sign == 0 ? absl::StrCat(Quoted(text), " is not NAME=VALUE") : "";
}

std::pair<std::string, std::string> SplitHeader(const std::string& text) {
  const size_t sign = text.find('=');
  return {text.substr(0, sign), text.substr(sign + 1)};
}

absl::StatusOr<absl::Time> MomentNear(const std::string& text, absl::Time now) {
  absl::StatusOr<absl::Time> moment = ParseMoment(text, now);
  // A time in the recent past is fine: a command repeated with its --task-id can be late. Longer ago, it is a mistake.
  if (moment.ok() && now - *moment > kWeek) return absl::InvalidArgumentError("is in the past");
  if (moment.ok() && *moment - now > kScheduleMax) return absl::InvalidArgumentError("is more than 366 days away");
  return moment;
}

std::string EnvironmentVariable(const char* variable) {
  const char* const value = std::getenv(variable);
  return value == nullptr ? std::string() : std::string(value);
}

absl::StatusOr<std::shared_ptr<const client::Security>> OpenSecurity(client::SecurityFiles files) {
  files = client::WithEnvironment(std::move(files));
  if (files.tls_cert.empty() != files.tls_key.empty()) {
    return absl::InvalidArgumentError("--tls-cert: and --tls-key must be used together");
  }
  if (files.tls_ca.empty() && !files.tls_cert.empty()) {
    return absl::InvalidArgumentError("--tls-cert: needs --tls-ca, which says which servers to trust");
  }
  if (files.tls_ca.empty() && files.token_file.empty()) return nullptr;
  return client::Security::Open(files);
}

}  // namespace fila::cli
