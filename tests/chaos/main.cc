// chaos_tests: GoogleTest, and the flags of the chaos run.
#include <gtest/gtest.h>
#include <signal.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <optional>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/chaos/links.h"
#include "tests/chaos/options.h"
#include "tests/support/command_line.h"

namespace fila::chaos {
namespace {

constexpr int kExitInterrupted = 130;

std::atomic<bool> interrupted = false;
static_assert(std::atomic<bool>::is_always_lock_free, "a signal handler sets it");

Options& mutable_options() {
  static Options options;
  return options;
}

std::string FaultList() {
  std::string list = "Faults:\n";
  for (const Fault& fault : AllFaults()) {
    absl::StrAppendFormat(&list, "  %-22s%s%s\n", fault.name, fault.what, fault.nodes_min > 3 ? " (5 nodes)" : "");
  }
  return list;
}

void TakeDuration(const std::string& text) {
  absl::Duration& duration = mutable_options().duration;
  if (absl::ParseDuration(text, &duration) && duration > absl::ZeroDuration()) return;
  throw CLI::ValidationError("--duration", absl::StrCat("'", text, "' is not a duration such as 90s or 1h"));
}

void TakeFaults(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const Fault* fault = FindFault(name);
    if (fault == nullptr) throw CLI::ValidationError("--faults", absl::StrCat("unknown fault '", name, "'"));
    mutable_options().faults.push_back(fault);
  }
}

void TakeLinks(const std::string& name) {
  mutable_options().links = name == "proxies" ? LinkKind::kProxies : LinkKind::kNamespaces;
  if (options().links == LinkKind::kProxies || NamespaceLinks::Available()) return;
  throw CLI::ValidationError("--links", "namespaces need root, iproute2 and nftables; use --links=proxies");
}

// Selects all faults that fit the number of nodes, unless some were named.
void CheckFaults() {
  Options& options = mutable_options();
  const auto fits = [&](const Fault* fault) { return fault->nodes_min <= options.nodes; };
  for (const Fault* fault : options.faults) {
    if (!fits(fault)) throw CLI::ValidationError("--faults", absl::StrCat(fault->name, " needs --nodes=5"));
  }
  if (!options.faults.empty()) return;
  for (const Fault& fault : AllFaults()) {
    if (fits(&fault)) options.faults.push_back(&fault);
  }
}

void Describe(CLI::App* app) {
  app->description(
      "Breaks nodes, links and disks of a cluster under load, and checks that the API keeps its promises.\n"
      "GoogleTest's flags work too: --gtest_filter=Chaos.* skips the other tests.\n"
      "MembersMatrix* takes several minutes, and only runs if a filter includes it.");
  app->footer(FaultList());
  app->add_option("--seed", mutable_options().seed, "repeats the schedule of an earlier run; default: random");
  app->add_option_function<std::string>("--duration", TakeDuration,
                                        "how long to inject faults, such as 90s or 1h; default: 2m");
  app->add_option("--nodes", mutable_options().nodes, "3 or 5")->check(CLI::IsMember({3, 5}))->capture_default_str();
  app->add_option_function<std::vector<std::string>>("--faults", TakeFaults, "comma-separated names; default: all")
      ->delimiter(',');
  app->add_option_function<std::string>("--links", TakeLinks,
                                        "how to cut links; default: namespaces if possible (needs root)")
      ->check(CLI::IsMember({"namespaces", "proxies"}));
  app->add_option("--filad", mutable_options().filad,
                  "the filad to run, such as one with sanitizers; default: this build's")
      ->check(CLI::ExistingFile);
}

}  // namespace

const Options& options() { return mutable_options(); }

bool Interrupted() { return interrupted; }

int Main(int argc, char** argv) {
  mutable_options().seed = std::random_device()();
  GTEST_FLAG_SET(filter, "-MembersMatrix*");
  CLI::App app;
  Describe(&app);
  app.callback(CheckFaults);
  if (const std::optional<int> code = testing::ParseCommandLine(argc, argv, &app)) return *code;
  struct sigaction action = {};
  action.sa_handler = [](int) { interrupted = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND);  // the second one ends the process at once
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  if (signal(SIGHUP, SIG_IGN) != SIG_IGN) signal(SIGHUP, action.sa_handler);  // unless started with nohup
  const int result = RUN_ALL_TESTS();
  return interrupted ? kExitInterrupted : result;
}

}  // namespace fila::chaos

int main(int argc, char** argv) { return fila::chaos::Main(argc, argv); }
