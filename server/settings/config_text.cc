#include "server/settings/config_text.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace fila {
namespace {

constexpr size_t kCommentColumns = 100;
constexpr std::string_view kDefault = " (default ";  // every help text ends with this and the default

std::string TomlString(absl::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted.push_back('\\');
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      absl::StrAppendFormat(&quoted, "\\u%04x", static_cast<unsigned char>(c));
    } else {
      quoted.push_back(c);
    }
  }
  quoted.push_back('"');
  return quoted;
}

std::string TomlValue(const NodeSetting& setting, const NodeConfig& config) {
  const std::string text = setting.get(config);
  switch (setting.form) {
    case NodeSetting::Form::kNumber:
    case NodeSetting::Form::kSwitch:
      return text;
    case NodeSetting::Form::kList: {
      const std::vector<std::string> parts = absl::StrSplit(text, ',', absl::SkipEmpty());
      return absl::StrCat(
          "[",
          absl::StrJoin(parts, ", ", [](std::string* out, const std::string& part) { out->append(TomlString(part)); }),
          "]");
    }
    case NodeSetting::Form::kText:
      break;
  }
  return TomlString(text);
}

// Formats `text` as a comment, with line breaks.
std::string Comment(absl::string_view text) {
  std::string lines = "#";
  size_t line_begin = 0;
  for (const absl::string_view word : absl::StrSplit(text, ' ')) {
    if (lines.size() - line_begin + 1 + word.size() > kCommentColumns) {
      lines.append("\n#");
      line_begin = lines.size() - 1;
    }
    absl::StrAppend(&lines, " ", word);
  }
  return absl::StrCat(lines, "\n");
}

}  // namespace

std::string ConfigText(const NodeConfig& config, const std::map<std::string, std::string>& origins) {
  std::string text;
  for (const NodeSetting& setting : NodeSettings()) {
    absl::StrAppend(&text, setting.name, " = ", TomlValue(setting, config));
    const auto origin = origins.find(setting.name);
    if (origin != origins.end()) {
      // File names can contain line breaks.
      std::string shown = origin->second;
      std::replace_if(
          shown.begin(), shown.end(), [](char c) { return absl::ascii_iscntrl(c); }, '?');
      absl::StrAppend(&text, "  # ", shown);
    }
    absl::StrAppend(&text, "\n");
  }
  return text;
}

std::string ConfigTemplate() {
  NodeConfig config;
  CompleteNodeConfig(&config).IgnoreError();  // never fails for the defaults
  std::string text =
      "# Every setting of a node with its default. Use this file with filad --config FILE.\n"
      "# Flags override environment variables (FILA_PORT for port), which override this file.\n"
      "# filad --print-config shows the values in effect and where each one comes from.\n"
      "# Edit only a copy: the test SettingsFiles writes this file from server/settings/setting_table.cc.\n";
  for (const NodeSetting& setting : NodeSettings()) {
    absl::StrAppend(&text, "\n", Comment(setting.help), "#", setting.name, " = ", TomlValue(setting, config), "\n");
  }
  return text;
}

std::string SettingsDocument() {
  std::string text =
      "<!-- Don't edit: the test SettingsFiles writes this page from server/settings/setting_table.cc. -->\n\n"
      "# Settings of a node\n\n"
      "Set them as flags (`filad --port 50051`), as environment variables (`FILA_PORT=50051`), or in the file that\n"
      "`--config` or `FILA_CONFIG` names; [docker/fila.toml](../../docker/fila.toml) is a template. Flags override\n"
      "variables, and variables override the file. `filad --print-config` shows the values in effect and where each "
      "one\n"
      "comes from.\n\n"
      "| setting | default | |\n|---|---|---|\n";
  for (const NodeSetting& setting : NodeSettings()) {
    const size_t begin = setting.help.rfind(kDefault);
    const std::string value = setting.help.substr(begin + kDefault.size());
    absl::StrAppend(&text, "| `", setting.name, "` | ", absl::StripSuffix(value, ")"), " | ",
                    setting.help.substr(0, begin), " |\n");
  }
  return text;
}

}  // namespace fila
