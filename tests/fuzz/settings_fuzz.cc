// The settings file. An error names the file, and what --print-config shows is a file with the same settings.
#include "absl/strings/match.h"
#include "common/base/invariant.h"
#include "server/settings/config_file.h"
#include "server/settings/config_text.h"
#include "tests/fuzz/target.h"
#include "tests/fuzz/toml_words.h"

namespace fila::fuzz {
namespace {

// Returns all settings of a node with this file, as --print-config shows them.
absl::StatusOr<std::string> Printed(std::string_view text) {
  const auto file = ParseConfigFile("fila.toml", text);
  if (!file.ok()) {
    FILA_INVARIANT(absl::StartsWith(file.status().message(), "fila.toml:"), "an error names the file");
    return file.status();
  }
  NodeConfig config;
  for (const NodeSetting& setting : NodeSettings()) {
    const auto given = file->find(setting.name);
    FILA_INVARIANT(given == file->end() || setting.set(given->second.text, &config).ok(), "all values are valid");
  }
  if (absl::Status complete = CompleteNodeConfig(&config); !complete.ok()) return complete;
  return ConfigText(config, {});
}

void Check(std::string_view input) {
  const absl::StatusOr<std::string> printed = Printed(input);
  FILA_INVARIANT(printed.ok() || absl::IsInvalidArgument(printed.status()), "a bad file is the operator's mistake");
  if (!printed.ok()) return;
  const absl::StatusOr<std::string> again = Printed(*printed);
  FILA_INVARIANT(again.ok(), "what was printed can be read: " + again.status().ToString());
  FILA_INVARIANT(*again == *printed, "what was printed has the same settings");
}

}  // namespace

Target SettingsTarget() {
  Target target{
      .name = "Settings",
      .check = Check,
      .seeds = {"id = 2\npeers = [\"[::1]:7001:1\", 'b.example:7002:2', \"10.0.0.3:7003:3\"]  # all three\n",
                "host = \"[::]\"\nallow_insecure_bind = true\njson_reply_hosts = ['10.0.0.0/8', 'fd00::/8']\n",
                "advertise = '[::1]:7001'\ndata_dir = \"\"\"a\\tb\"\"\"\n"},
      .words = TomlWords()};
  NodeConfig defaults;
  FILA_INVARIANT(CompleteNodeConfig(&defaults).ok(), "the defaults are valid");
  for (const NodeSetting& setting : NodeSettings()) {
    target.seeds.push_back(setting.name + " = '" + setting.get(defaults) + "'\n");
  }
  return target;
}

}  // namespace fila::fuzz
