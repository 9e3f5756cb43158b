// simulation_tests: GoogleTest, and the flags that choose the seeds.
#include <gtest/gtest.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/simulation/seeds.h"
#include "tests/support/command_line.h"

namespace fila::sim {
namespace {

constexpr int kJobsMax = 1024;

std::string BugList() {
  std::string list = "Planted bugs:\n";
  for (const NamedBug& bug : AllBugs()) absl::StrAppend(&list, "  ", std::string(bug.name), "\n");
  return list;
}

std::string CheckBug(const std::string& name) {
  return FindBug(name) != nullptr ? "" : absl::StrCat("unknown bug '", name, "'");
}

void DescribeFlags(CLI::App* app) {
  Flags& flags = *mutable_flags();
  const CLI::Validator positive = CLI::Range(int64_t{1}, INT64_MAX).description("");
  app->description(
      "Runs simulated clusters under random faults, and checks every invariant after each step.\n"
      "GoogleTest's flags work too: --gtest_filter='-*PlantedBugs*' skips the search for the planted bugs.");
  app->footer(BugList());
  CLI::Option* seed = app->add_option("--seed", flags.seed, "run only this seed, and no tests")->check(positive);
  app->add_flag("--trace", flags.trace, "print everything that happens")->needs(seed);
  CLI::Option* streams = app->add_flag("--streams", flags.streams, "run it with streaming workers")->needs(seed);
  app->add_option("--planted_bug", flags.planted_bug, "plant one of the bugs below")
      ->check(CheckBug)
      ->needs(seed)
      ->excludes(streams);
  app->add_option("--seeds", flags.seeds, "how many seeds to run")
      ->check(positive)
      ->excludes(seed)
      ->capture_default_str();
  app->add_option("--first_seed", flags.first_seed, "the first of them")
      ->check(positive)
      ->excludes(seed)
      ->capture_default_str();
  app->add_option("--nodes", flags.nodes, "nodes that form each cluster; default: a mix")
      ->check(CLI::IsMember({1, 3, 5}));
  app->add_option("--jobs", flags.jobs, "number of threads")->check(CLI::Range(1, kJobsMax))->capture_default_str();
  app->add_flag("--keep_going", flags.keep_going, "print each seed that fails instead of stopping at the first");
}

Profile ProfileOf(uint64_t seed) {
  if (flags().streams) return DrawStreamProfile(seed, flags().nodes);
  const NamedBug& bug = *FindBug(flags().planted_bug);
  if (bug.name.empty()) return DrawProfile(seed, flags().nodes);
  return ProfileFor(bug, seed, flags().nodes != 0 ? flags().nodes : bug.nodes);
}

int RunOne(uint64_t seed) {
  const Outcome outcome = RunWorld(ProfileOf(seed), seed, flags().trace ? Trace::Mode::kPrint : Trace::Mode::kOff);
  std::printf(
      "seed %llu: %s\n  %lld ms simulated, %llu steps, %llu leaders, %llu entries, %llu calls, %llu acks, digest "
      "%016llx\n",
      static_cast<unsigned long long>(seed), outcome.passed ? "passed" : outcome.failure.c_str(),
      static_cast<long long>(outcome.simulated / kMillisecond), static_cast<unsigned long long>(outcome.steps),
      static_cast<unsigned long long>(outcome.reigns), static_cast<unsigned long long>(outcome.entries),
      static_cast<unsigned long long>(outcome.calls), static_cast<unsigned long long>(outcome.acks),
      static_cast<unsigned long long>(outcome.digest));
  return outcome.passed ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace
}  // namespace fila::sim

int main(int argc, char** argv) {
  CLI::App app;
  fila::sim::DescribeFlags(&app);
  if (const std::optional<int> code = fila::testing::ParseCommandLine(argc, argv, &app)) return *code;
  if (fila::sim::flags().seed.has_value()) return fila::sim::RunOne(*fila::sim::flags().seed);
  return RUN_ALL_TESTS();
}
