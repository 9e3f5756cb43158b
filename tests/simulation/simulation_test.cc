// Runs the protocol under random faults: no seed may break an invariant, and every planted bug must be caught.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/seeds.h"

namespace fila::sim {
namespace {

Profile MixFor(uint64_t seed) { return DrawProfile(seed, flags().nodes); }

std::string NodesFlag() { return flags().nodes == 0 ? "" : absl::StrCat(" --nodes=", flags().nodes); }

TEST(Simulation, NoSeedBreaksAnInvariant) {
  Totals totals;
  const auto failure = RunSeeds(flags().first_seed, flags().seeds, MixFor, &totals);
  ASSERT_FALSE(failure.has_value()) << Report(*failure, MixFor, NodesFlag());
  std::printf(
      "%llu seeds: %llu s simulated, %llu steps, %llu leaders, %llu entries, %llu calls, %llu tasks, %llu acks, "
      "%llu dead letters, %llu sets, %llu states copied, %llu changes of voters; "
      "a working majority took at most %lld ms to commit; digest %016llx\n",
      static_cast<unsigned long long>(totals.runs), static_cast<unsigned long long>(totals.simulated / kSecond),
      static_cast<unsigned long long>(totals.steps), static_cast<unsigned long long>(totals.reigns),
      static_cast<unsigned long long>(totals.entries), static_cast<unsigned long long>(totals.calls),
      static_cast<unsigned long long>(totals.tasks), static_cast<unsigned long long>(totals.acks),
      static_cast<unsigned long long>(totals.deaths), static_cast<unsigned long long>(totals.sets),
      static_cast<unsigned long long>(totals.copies), static_cast<unsigned long long>(totals.changes),
      static_cast<long long>(totals.longest_wait / kMillisecond), static_cast<unsigned long long>(totals.digest));
}

// In the mix, few tasks are in two sets.
TEST(Simulation, SetsShareTasksThatDieAndAreCancelled) {
  const auto make = [](uint64_t seed) {
    Profile profile = MixFor(seed);
    profile.clients.sets = 0.25;
    profile.clients.repeat = 0.5;
    profile.clients.controls = 0.02;
    profile.clients.operate = 0.05;
    profile.clients.temporary = false;
    return profile;
  };
  Totals totals;
  const auto failure = RunSeeds(flags().first_seed, std::max<uint64_t>(flags().seeds / 10, 5), make, &totals);
  ASSERT_FALSE(failure.has_value()) << Report(*failure, make, " (with the profile of this test)");
  EXPECT_GT(totals.sets, 0U);
}

TEST(Simulation, ASeedReproducesItsRunExactly) {
  for (const uint64_t seed : {uint64_t{11}, uint64_t{12}, uint64_t{13}}) {
    const Outcome one = RunWorld(MixFor(seed), seed, Trace::Mode::kKeep);
    const Outcome two = RunWorld(MixFor(seed), seed, Trace::Mode::kKeep);
    const Outcome untraced = RunWorld(MixFor(seed), seed, Trace::Mode::kOff);
    EXPECT_EQ(one.trace_hash, two.trace_hash);
    EXPECT_EQ(one.digest, two.digest);
    EXPECT_EQ(one.digest, untraced.digest);
    EXPECT_GT(one.steps, 0U);
  }
}

TEST(Simulation, TemporaryQueuesGoAndReturnInTheMix) {
  uint64_t most = 0;
  for (uint64_t seed = 1; seed <= 1000 && most < 2; ++seed) {
    if (MixFor(seed).clients.temporary) most = RunWorld(MixFor(seed), seed, Trace::Mode::kOff).queues_gone;
  }
  EXPECT_GE(most, 2U);
}

// Names each change that a run of the seed commits.
std::set<std::string> ChangesIn(uint64_t seed) {
  const std::vector<Configuration> all = RunWorld(DrawProfile(seed, 0), seed, Trace::Mode::kOff).configurations;
  std::set<std::string> changes;
  for (size_t i = 1; i < all.size(); ++i) {
    const size_t before = all[i - 1].members.size();
    const size_t after = all[i].members.size();
    changes.insert(absl::StrCat(before, " to ", after));
    changes.insert(after == before ? "replace" : after > before ? "add" : "remove");
    for (const Member& voter : all[i].members) {
      if (all[i - 1].HasId(voter.id) || !all[0].HasId(voter.id)) continue;
      changes.insert(all[0].Has(voter) ? "return" : "return wiped");
    }
  }
  return changes;
}

// What remains of `wanted` after the seeds whose voters change and whose profile `fits`.
std::set<std::string> NeverSeen(std::set<std::string> wanted, const std::function<bool(const Profile&)>& fits) {
  for (uint64_t seed = 1; seed <= 1000 && !wanted.empty(); ++seed) {
    const Profile profile = DrawProfile(seed, 0);
    if (profile.resize.founders.empty() || !fits(profile)) continue;
    for (const std::string& change : ChangesIn(seed)) wanted.erase(change);
  }
  return wanted;
}

TEST(Simulation, VotersAreAddedAndRemovedInEveryProfile) {
  for (const char* name : {"mix", "calm", "restless", "lopsided"}) {
    const auto fits = [name](const Profile& profile) { return profile.name == name; };
    EXPECT_THAT(NeverSeen({"add", "remove"}, fits), ::testing::IsEmpty()) << name;
  }
  EXPECT_THAT(NeverSeen({"add", "remove"}, &Profile::upgrade), ::testing::IsEmpty());
  EXPECT_THAT(NeverSeen({"add", "remove"}, &Profile::restore), ::testing::IsEmpty());
}

TEST(Simulation, EveryKindOfChangeHappensUnderFaultsInBothMutexModes) {
  std::set<std::string> wanted = {"replace", "return", "return wiped"};
  for (int size = 1; size < 5; ++size) {
    wanted.insert({absl::StrCat(size, " to ", size + 1), absl::StrCat(size + 1, " to ", size)});
  }
  for (const replica::MutexMode mode : {replica::MutexMode::kCached, replica::MutexMode::kClassic}) {
    const auto fits = [mode](const Profile& of) { return of.name == "mix" && of.options.mutex_mode == mode; };
    EXPECT_THAT(NeverSeen(wanted, fits), ::testing::IsEmpty());
  }
}

TEST(Simulation, TheOperatorMakesEveryKindOfMistakeInTheMix) {
  std::set<std::string> wanted = {
      "reinstall", "image",     "image of a sole voter", "epoch passed", "wrong list", "blank twin", "cloned twin",
      "survivor",  "set aside", "disk from staging"};
  for (uint64_t seed = 1; seed <= 1000 && !wanted.empty(); ++seed) {
    const Profile profile = DrawProfile(seed, 0);
    if (profile.mistakes.image == 0) continue;
    for (const std::string& made : RunWorld(profile, seed, Trace::Mode::kOff).mistakes) wanted.erase(made);
  }
  EXPECT_THAT(wanted, ::testing::IsEmpty());
}

TEST(Simulation, SeedsDiffer) {
  EXPECT_NE(RunWorld(MixFor(11), 11, Trace::Mode::kKeep).trace_hash,
            RunWorld(MixFor(12), 12, Trace::Mode::kKeep).trace_hash);
}

void RunAgainWith(const char* flag) { execl("/proc/self/exe", "simulation_tests", "--gtest_filter=-*", flag, nullptr); }

// Otherwise a run could pass without testing what was asked for.
TEST(Simulation, FlagsWithoutEffectAreRefused) {
  EXPECT_EXIT(RunAgainWith("--planted_bug=stale_reads"), ::testing::ExitedWithCode(2), "requires --seed");
  EXPECT_EXIT(RunAgainWith("--seeds=0"), ::testing::ExitedWithCode(2), "not in range");
}

class PlantedBugs : public ::testing::TestWithParam<NamedBug> {};

// A bug can break several invariants. Seeds in which another one breaks first are passed over.
TEST_P(PlantedBugs, IsCaught) {
  const NamedBug& bug = GetParam();
  const auto make = [&](uint64_t seed) { return ProfileFor(bug, seed, bug.nodes); };
  const uint64_t end = flags().first_seed + bug.seeds;
  Totals totals;
  std::set<std::string> others;
  std::optional<Failure> failure = RunSeeds(flags().first_seed, bug.seeds, make, &totals);
  while (failure.has_value() && failure->outcome.failure.find(bug.breaks) == std::string::npos) {
    others.insert(failure->outcome.invariant);
    failure = RunSeeds(failure->seed + 1, end - failure->seed - 1, make, &totals);
  }
  ASSERT_TRUE(failure.has_value()) << "no seed of " << bug.seeds << " breaks '" << bug.breaks
                                   << "'; broken instead: " << ::testing::PrintToString(others);
  std::printf("seed %llu: %s\n", static_cast<unsigned long long>(failure->seed), failure->outcome.failure.c_str());

  const Outcome sound = RunWorld(ProfileWithout(bug, failure->seed, bug.nodes), failure->seed, Trace::Mode::kOff);
  EXPECT_TRUE(sound.passed) << "the seed fails without the bug, too: " << sound.failure;
}

INSTANTIATE_TEST_SUITE_P(Each, PlantedBugs, ::testing::ValuesIn(AllBugs()),
                         [](const auto& bug) { return std::string(bug.param.name); });

}  // namespace
}  // namespace fila::sim
