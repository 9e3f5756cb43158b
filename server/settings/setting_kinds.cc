#include "server/settings/setting_kinds.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/text/host_port.h"
#include "common/text/number.h"
#include "common/text/path_setting.h"
#include "common/text/values.h"

namespace fila {
namespace {

// Why a value can't be read, as the start of a message. Empty if it can.
std::string Cause(const absl::Status& status) {
  return status.ok() ? "" : absl::StrCat("this ", status.message(), "; ");
}

}  // namespace

absl::Status BadValue(absl::string_view flag, absl::string_view text, absl::string_view wanted) {
  return absl::InvalidArgumentError(absl::StrCat("--", flag, " \"", text, "\": ", wanted));
}

NodeSetting DurationSetting(std::string name, std::string what, absl::Duration NodeConfig::*field,
                            Range<absl::Duration> range) {
  const std::string accepted =
      absl::StrCat("a duration from ", absl::FormatDuration(range.min), " to ", absl::FormatDuration(range.max));
  std::string help = absl::StrCat(what, "; ", accepted, " (default ", absl::FormatDuration(NodeConfig().*field), ")");
  auto set = [name, field, range, accepted](absl::string_view text, NodeConfig* config) {
    const absl::StatusOr<absl::Duration> value = ParseDuration(text);
    if (!value.ok() || *value < range.min || *value > range.max) {
      return BadValue(name, text, absl::StrCat(Cause(value.status()), "give ", accepted, ", such as 100ms or 5s"));
    }
    config->*field = *value;
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return absl::FormatDuration(config.*field); };
  return {.name = std::move(name), .value_name = "DURATION", .help = std::move(help), .set = set, .get = get};
}

NodeSetting SizeSetting(std::string name, std::string what, uint64_t NodeConfig::*field, Range<uint64_t> range) {
  const std::string accepted = absl::StrCat("from ", FormatSize(range.min), " to ", FormatSize(range.max));
  std::string help = absl::StrCat(what, "; bytes, ", accepted, " (default ", FormatSize(NodeConfig().*field), ")");
  auto set = [name, field, range, accepted](absl::string_view text, NodeConfig* config) {
    const absl::StatusOr<uint64_t> value = ParseSize(text);
    if (!value.ok() || *value < range.min || *value > range.max) {
      return BadValue(name, text,
                      absl::StrCat(Cause(value.status()), "give a size ", accepted, ", such as 512MiB or 4096"));
    }
    config->*field = *value;
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return FormatSize(config.*field); };
  return {.name = std::move(name), .value_name = "SIZE", .help = std::move(help), .set = set, .get = get};
}

NodeSetting PortSetting(std::string name, std::string what, std::string without, uint32_t base,
                        std::optional<uint16_t> NodeConfig::*field) {
  std::string help = absl::StrCat("port for ", what, "; 1 to ", kPortMax, ", 0 turns it off (default ", base, " + id)");
  auto set = [name, without, field](absl::string_view text, NodeConfig* config) {
    const std::optional<uint64_t> port = ParseNumber(text, kPortMax);
    if (!port.has_value()) {
      return BadValue(name, text, absl::StrCat("give a number from 1 to ", kPortMax, ", or 0 for ", without));
    }
    config->*field = static_cast<uint16_t>(*port);
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return absl::StrCat((config.*field).value_or(0)); };
  return {.name = std::move(name),
          .value_name = "PORT",
          .help = std::move(help),
          .form = NodeSetting::Form::kNumber,
          .set = set,
          .get = get};
}

NodeSetting SwitchSetting(std::string name, std::string what, bool NodeConfig::*field) {
  std::string help = absl::StrCat(what, "; true or false (default ", NodeConfig().*field ? "true" : "false", ")");
  auto set = [name, field](absl::string_view text, NodeConfig* config) {
    const absl::StatusOr<bool> value = ParseSwitch(text);
    if (!value.ok()) return BadValue(name, text, "give true or false");
    config->*field = *value;
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return config.*field ? "true" : "false"; };
  return {.name = std::move(name),
          .value_name = "BOOL",
          .help = std::move(help),
          .form = NodeSetting::Form::kSwitch,
          .set = set,
          .get = get};
}

NodeSetting NumberSetting(std::string name, std::string what, uint32_t NodeConfig::*field, Range<uint32_t> range) {
  std::string help = absl::StrCat(what, "; ", range.min, " to ", range.max, " (default ", NodeConfig().*field, ")");
  auto set = [name, field, range](absl::string_view text, NodeConfig* config) {
    const std::optional<uint64_t> number = ParseNumber(text, range.max);
    if (!number.has_value() || *number < range.min) {
      return BadValue(name, text, absl::StrCat("give a number from ", range.min, " to ", range.max));
    }
    config->*field = static_cast<uint32_t>(*number);
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return absl::StrCat(config.*field); };
  return {.name = std::move(name),
          .value_name = "NUMBER",
          .help = std::move(help),
          .form = NodeSetting::Form::kNumber,
          .set = set,
          .get = get};
}

NodeSetting PathSetting(std::string name, std::string what, std::string NodeConfig::*field) {
  auto set = [name, field](absl::string_view text, NodeConfig* config) {
    const std::string problem = FilePathProblem(std::string(text));
    if (!problem.empty()) return BadValue(name, text, "this " + problem);
    config->*field = std::string(text);
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return config.*field; };
  return {.name = std::move(name),
          .value_name = "FILE",
          .help = absl::StrCat(what, " (default none)"),
          .set = set,
          .get = get};
}

NodeSetting ChoiceSetting(std::string name, std::string value_name, std::string what, std::string NodeConfig::*field,
                          std::vector<std::string> choices) {
  std::string help = absl::StrCat(what, " (default ", NodeConfig().*field, ")");
  auto set = [name, field, choices = std::move(choices)](absl::string_view text, NodeConfig* config) {
    const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
    if (std::find(choices.begin(), choices.end(), word) == choices.end()) {
      return BadValue(name, text, absl::StrCat("give ", absl::StrJoin(choices, " or ")));
    }
    config->*field = word;
    return absl::OkStatus();
  };
  auto get = [field](const NodeConfig& config) { return config.*field; };
  return {
      .name = std::move(name), .value_name = std::move(value_name), .help = std::move(help), .set = set, .get = get};
}

}  // namespace fila
