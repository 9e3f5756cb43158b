#include "server/settings/flags.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/version.h"
#include "common/text/escape.h"
#include "server/settings/config_file.h"
#include "server/settings/config_text.h"

namespace fila {
namespace {

constexpr char kFooter[] =
    "Flags can be written with '-' instead of '_'. Flags override environment variables (FILA_PORT for --port), which "
    "override the --config file (docker/fila.toml is a template).\n"
    "Exit codes: 0 stopped by SIGTERM or Ctrl-C (143 or 130 after a second one), 1 a fault while running, 2 bad "
    "settings (nothing was changed).";

// Prepares the arguments for CLI11, which takes them in reverse order. "--heartbeat-timeout=1s" becomes
// "--heartbeat_timeout" and "1s". This way, "--peers=" is an empty value, not a missing one. Values don't change.
std::vector<std::string> Arguments(int argc, const char* const* argv) {
  std::vector<std::string> arguments;
  for (int i = 1; i < argc; ++i) {
    std::string argument = argv[i];
    if (argument.rfind("--", 0) != 0) {
      arguments.push_back(std::move(argument));
      continue;
    }
    const size_t name_end = std::min(argument.find('='), argument.size());
    std::string name = argument.substr(0, name_end);
    std::replace(name.begin() + 2, name.end(), '-', '_');
    arguments.push_back(std::move(name));
    if (name_end < argument.size()) arguments.push_back(argument.substr(name_end + 1));
  }
  std::reverse(arguments.begin(), arguments.end());
  return arguments;
}

constexpr char kPrefix[] = "FILA_";
constexpr char kConfigVariable[] = "FILA_CONFIG";  // the path of the settings file
// Shorter names are too similar to other words to detect typos in them.
constexpr size_t kMistypedLettersMin = 4;

std::string VariableOf(const NodeSetting& setting) {
  return absl::StrCat(kPrefix, absl::AsciiStrToUpper(setting.name));
}

// Kubernetes sets FILA_PORT=tcp://10.0.0.11:50051 for a service called fila, and Docker for a link.
bool IsServiceAddress(const std::string& variable, absl::string_view text) {
  return absl::EndsWith(variable, "_PORT") && absl::StrContains(text, "://");
}

// Empty if the variable is not set or not meant for a node.
std::string Environment(const std::string& variable) {
  const char* text = std::getenv(variable.c_str());
  return text == nullptr || IsServiceAddress(variable, text) ? std::string() : std::string(text);
}

// True if one character is missing, extra or wrong, or if two neighbours are swapped.
bool IsOneTypoFrom(absl::string_view meant, absl::string_view typed) {
  while (!meant.empty() && !typed.empty() && meant.front() == typed.front()) {
    meant.remove_prefix(1);
    typed.remove_prefix(1);
  }
  while (!meant.empty() && !typed.empty() && meant.back() == typed.back()) {
    meant.remove_suffix(1);
    typed.remove_suffix(1);
  }
  const bool swapped = meant.size() == 2 && typed.size() == 2 && meant[0] == typed[1] && meant[1] == typed[0];
  return swapped || (meant.size() <= 1 && typed.size() <= 1);
}

// Kubernetes, compose files and scripts also set FILA_ variables, so this warns only about likely typos.
void WarnAboutMistypedVariables() {
  std::set<std::string> known = {kConfigVariable};
  for (const NodeSetting& setting : NodeSettings()) known.insert(VariableOf(setting));
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string entry = *variable;
    const std::string name = entry.substr(0, entry.find('='));
    if (!absl::StartsWith(name, kPrefix) || known.count(name) != 0) continue;
    const auto meant = std::find_if(known.begin(), known.end(), [&](const std::string& setting) {
      return setting.size() >= sizeof(kPrefix) - 1 + kMistypedLettersMin &&
             IsOneTypoFrom(setting, absl::AsciiStrToUpper(name));
    });
    if (meant == known.end()) continue;
    std::cerr << "filad: " << name << " is not a setting; did you mean " << *meant << "?" << std::endl;
  }
}

// A setting on the command line.
struct Given {
  std::string text;
  CLI::Option* option = nullptr;
};

struct CommandLine {
  std::vector<Given> settings;  // in the order of NodeSettings
  std::string config_file;
  bool print_config = false;
};

void Declare(CLI::App* app, CommandLine* line) {
  app->set_help_flag("--help", "print this help and exit");
  app->set_version_flag("--version", absl::StrCat("filad ", Version()), "print the version and exit");
  app->add_option("--config", line->config_file, "a file of settings (default none)")->type_name("FILE")->take_last();
  app->add_flag("--print_config", line->print_config,
                "print all settings in effect, and where each value comes from, and exit");
  app->footer(kFooter);
  app->get_formatter()->column_width(34);
  const std::vector<NodeSetting>& settings = NodeSettings();
  line->settings.resize(settings.size());
  for (size_t i = 0; i < settings.size(); ++i) {
    Given& given = line->settings[i];
    given.option = app->add_option(absl::StrCat("--", settings[i].name), given.text, settings[i].help)
                       ->type_name(settings[i].value_name)
                       ->take_last();
    if (settings[i].form == NodeSetting::Form::kSwitch) given.option->expected(0, 1);
  }
}

// The value in effect, and where it comes from. No text means the default.
struct Chosen {
  std::optional<std::string> text;
  std::string origin = "default";
};

Chosen Choose(const NodeSetting& setting, const Given& given, const std::map<std::string, FileSetting>& file) {
  if (given.option->count() > 0) {
    const bool without_value = setting.form == NodeSetting::Form::kSwitch && given.text.empty();
    return {.text = without_value ? "true" : given.text, .origin = absl::StrCat("--", setting.name)};
  }
  const std::string variable = VariableOf(setting);
  if (std::string text = Environment(variable); !text.empty()) return {.text = std::move(text), .origin = variable};
  const auto found = file.find(setting.name);
  if (found != file.end()) return {.text = found->second.text, .origin = found->second.where};
  return {};
}

// Sets the values in effect, and records where each one comes from.
absl::Status Apply(const CommandLine& line, NodeConfig* config, std::map<std::string, std::string>* origins) {
  const std::string path = line.config_file.empty() ? Environment(kConfigVariable) : line.config_file;
  std::map<std::string, FileSetting> file;
  if (!path.empty()) {
    absl::StatusOr<std::map<std::string, FileSetting>> read = ReadConfigFile(path);
    if (!read.ok()) return read.status();
    file = *std::move(read);
  }
  const std::vector<NodeSetting>& settings = NodeSettings();
  for (size_t i = 0; i < settings.size(); ++i) {
    const Chosen chosen = Choose(settings[i], line.settings[i], file);
    (*origins)[settings[i].name] = chosen.origin;
    if (!chosen.text.has_value()) continue;
    const absl::Status status = settings[i].set(*chosen.text, config);
    if (status.ok()) continue;
    if (absl::StartsWith(chosen.origin, "--")) return status;
    return absl::Status(status.code(), absl::StrCat(chosen.origin, ": ", absl::StripPrefix(status.message(), "--")));
  }
  return CompleteNodeConfig(config);
}

}  // namespace

int WrongUse(const std::string& what) {
  std::string line = what;
  std::replace(line.begin(), line.end(), '\n', ' ');
  std::cerr << "filad: " << EscapeLine(line) << std::endl;
  return kExitWrongUse;
}

std::optional<int> ReadFlags(int argc, const char* const* argv, NodeConfig* config) {
  CLI::App app("filad: one node of a replicated task queue", "filad");
  CommandLine line;
  Declare(&app, &line);
  try {
    app.parse(Arguments(argc, argv));
  } catch (const CLI::Success& done) {
    return app.exit(done);  // --help or --version
  } catch (const CLI::ExtrasError&) {
    return WrongUse(absl::StrCat("unknown argument ", app.remaining().front(), ": filad --help lists the flags"));
  } catch (const CLI::ParseError& error) {
    return WrongUse(absl::StrCat(error.what(), ": filad --help lists the flags"));
  }
  std::map<std::string, std::string> origins;
  if (const absl::Status status = Apply(line, config, &origins); !status.ok()) {
    return WrongUse(std::string(status.message()));
  }
  WarnAboutMistypedVariables();
  if (!line.print_config) return std::nullopt;
  std::cout << ConfigText(*config, origins);
  return 0;
}

}  // namespace fila
