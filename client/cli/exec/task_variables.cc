#include "client/cli/exec/task_variables.h"

#include <limits>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "client/cli/base/arguments.h"
#include "client/cli/base/json.h"
#include "common/text/number.h"
#include "nlohmann/json.hpp"

namespace fila::cli {

Shell::Variables VariablesOf(const v1::LeasedTask& task) {
  const std::map<std::string, std::string> headers(task.headers().begin(), task.headers().end());
  std::map<std::string, std::string> variables = {{"FILA_TASK_ID", task.task_id()},
                                                  {"FILA_QUEUE", task.queue()},
                                                  {"FILA_ATTEMPT", absl::StrCat(task.attempt())},
                                                  {"FILA_SNOOZES", absl::StrCat(task.snoozes())},
                                                  {"FILA_GROUP", task.group()},
                                                  {"FILA_SET", task.set()},
                                                  {"FILA_HEADERS", Print(nlohmann::ordered_json(headers))}};
  variables["FILA_ATTEMPTS_SINCE_REDRIVE"] = absl::StrCat(task.attempts_since_redrive());
  variables["FILA_PRIORITY"] = absl::StrCat(task.priority());
  if (!task.traceparent().empty()) variables["TRACEPARENT"] = task.traceparent();
  if (!task.tracestate().empty()) variables["TRACESTATE"] = task.tracestate();
  for (const auto& [name, value] : headers) {
    if (value.find('\0') != std::string::npos) continue;
    std::string variable(kHeaderPrefix);
    for (const char c : name) {
      const auto byte = static_cast<unsigned char>(c);
      variable += absl::ascii_isalnum(byte) ? absl::ascii_toupper(byte) : '_';
    }
    variables.emplace(std::move(variable), value);
  }
  return {variables.begin(), variables.end()};
}

v1::Progress ParseProgress(std::string_view line) {
  constexpr uint64_t kStepsMax = std::numeric_limits<uint64_t>::max();
  absl::string_view rest(line.data(), line.size());
  const absl::string_view steps = rest.substr(0, rest.find(' '));
  const size_t slash = steps.find('/');
  const std::optional<uint64_t> done = ParseNumber(steps.substr(0, slash), kStepsMax);
  const std::optional<uint64_t> total =
      slash == absl::string_view::npos ? 0 : ParseNumber(steps.substr(slash + 1), kStepsMax);
  v1::Progress progress;
  if (done && total) {
    progress.set_done(*done);
    progress.set_total(*total);
    rest.remove_prefix(steps.size());
  }
  progress.set_note(std::string(absl::StripAsciiWhitespace(rest)));
  return progress;
}

client::Verdict ParseSnooze(const std::string& text) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(LastLines(text, text.size()), absl::MaxSplits(": ", 1));
  absl::string_view time = absl::StripAsciiWhitespace(parts.first);
  const bool whole_group = absl::ConsumePrefix(&time, "group ");
  const char* const unit = ParseNumber(time, std::numeric_limits<uint64_t>::max()) ? "s" : "";
  const absl::StatusOr<absl::Duration> delay = DurationIn(absl::StrCat(time, unit), absl::ZeroDuration(), kScheduleMax);
  if (!delay.ok()) {
    return client::Verdict::Retry(absl::StrCat("FILA_SNOOZE takes \"[group] DURATION[: REASON]\", but ",
                                               fila::Quoted(time), " ", delay.status().message()));
  }
  client::Verdict snooze = client::Verdict::Snooze(*delay, parts.second);
  snooze.whole_group = whole_group;
  return snooze;
}

}  // namespace fila::cli
