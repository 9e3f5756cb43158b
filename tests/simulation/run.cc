#include "tests/simulation/run.h"

#include <algorithm>
#include <exception>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "tests/simulation/actors/clients.h"
#include "tests/simulation/actors/mistakes.h"
#include "tests/simulation/actors/nemesis.h"
#include "tests/simulation/actors/progress.h"
#include "tests/simulation/actors/resizer.h"
#include "tests/simulation/actors/restore.h"
#include "tests/simulation/actors/workload.h"
#include "tests/simulation/stream_run.h"
#include "tests/simulation/world/world.h"
#include "tests/unit/server/queue/history_rows.h"

namespace fila::sim {
namespace {

constexpr Micros kFormingMax = 10 * kSecond;
// After the faults end, each step of the recovery must finish within this time.
constexpr Micros kLivenessMax = 20 * kSecond;
constexpr Micros kSettle = 50 * kMillisecond;
constexpr absl::Duration kClockRounding = absl::Microseconds(3);

class Run {
 public:
  Run(const Profile& profile, uint64_t seed, Trace* trace)
      : world_(profile, seed, trace),
        clients_(&world_),
        workload_(&world_, &clients_),
        restore_(&world_, &clients_),
        budget_(&world_),
        nemesis_(&world_, &clients_, &budget_),
        resizer_(&world_, &budget_, &nemesis_),
        mistakes_(&world_, &budget_, &resizer_),
        progress_(&world_, &clients_) {}

  void Go() {
    mistakes_.KeepSurvivor();
    for (const auto& node : world_.nodes()) {
      world_.scheduler().After(world_.random().Between(0, 30 * kMillisecond), [node = node.get()] { node->Start(); });
    }
    if (world_.profile().restore) {
      restore_.Start([this] { workload_.Start(); });
    } else {
      workload_.Start();
    }
    if (!world_.profile().faults_while_forming) {
      Within(kFormingMax, "a cluster forms", [this] { return world_.Leader() != nullptr; });
    }
    if (world_.profile().no_call_may_fail) clients_.ExpectNoFailures();
    if (world_.profile().faults_until > 0) nemesis_.Start();
    resizer_.Start();
    mistakes_.Start();
    progress_.Start();
    world_.RunUntil(world_.now() + world_.profile().faults_until);
    progress_.Stop();
    Heal();
    clients_.CheckNothingDone();
    CheckHistory(clients_.history(), Drain::kCompleted, world_.profile().clients.dedup_window);
  }

  void Report(Outcome* outcome) {
    outcome->steps = world_.scheduler().steps();
    outcome->simulated = world_.now();
    outcome->reigns = world_.checks().reigns();
    outcome->calls = clients_.history().size();
    outcome->tasks = world_.oracle().tasks_enqueued();
    outcome->leases = world_.oracle().leases();
    outcome->acks = world_.oracle().acks();
    outcome->copies = world_.events("state_installed");
    outcome->deaths = world_.oracle().deaths();
    outcome->sets = world_.oracle().sets_finished();
    outcome->queues_gone = world_.oracle().queues_gone();
    outcome->entries = world_.oracle().last_index();
    outcome->configurations = world_.checks().configurations();
    outcome->mistakes = mistakes_.made();
    outcome->longest_wait = progress_.longest();
    outcome->digest = world_.random().Next() ^ (outcome->steps * 0x9e3779b97f4a7c15U);
  }

 private:
  template <typename Done>
  void Within(Micros bound, const char* what, const Done& done) {
    if (world_.RunUntil(world_.now() + bound, done)) return;
    throw Violation("liveness", absl::StrCat("not within ", bound / kMillisecond, " ms: ", what));
  }

  void Heal() {
    world_.Note(kNoNode, [] { return "everything is healed"; });
    clients_.ExpectFailures();
    resizer_.Finish();
    nemesis_.HealAll();
    mistakes_.Finish();
    Within(kLivenessMax, "the wrong node is set aside or back, and repaired", [this] { return mistakes_.repaired(); });
    if (world_.profile().permanent_links != PermanentLinks::kAll) CutPermanently();
    Within(kLivenessMax, "a leader serves", [this] { return world_.Leader() != nullptr; });
    world_.Note(kNoNode, [] { return "a leader serves; the queue is drained"; });
    workload_.StartDrain();
    const Micros until = world_.now() + kLivenessMax;
    const auto drained = [this] { return world_.oracle().IsDrained() && clients_.open_calls() == 0; };
    do {
      Within(until - world_.now(), "every call is answered and every task is acknowledged", drained);
      world_.RunUntil(world_.now() + kSettle);
    } while (!world_.oracle().IsDrained());
    Within(kLivenessMax, "all members have the same state", [this] { return Converged(); });
    Within(kLivenessMax, "every node knows the leader's time", [this] { return ClocksAgree(); });
    // After a short dedup window, a late copy of an enqueue can add its task again.
    Within(kLivenessMax, "every task that arrived late is acknowledged", drained);
    for (const Node* node : world_.Present()) {
      const std::string problem = node->running() ? queue::testing::HistoryRowsProblem(node->table().rows()) : "";
      if (!problem.empty()) throw Violation("a history has exactly the rows of its tasks", problem);
    }
  }

  // Starts a partial partition that lasts until the run ends. Every node must still serve its clients, and all later
  // steps of Heal must succeed.
  void CutPermanently() {
    world_.RunUntil(world_.now() + world_.profile().faults.outage.high);  // until all temporary cuts are healed
    // The cluster can only form while all nodes reach each other.
    Within(kLivenessMax, "the first leader serves", [this] { return world_.checks().reigns() > 0; });
    // A blank node with a backup joins no cluster that lacks a leader, so it could not pass a copy of the state on.
    Within(kLivenessMax, "every node with a backup has joined", [this] {
      return !world_.profile().restore || std::ranges::none_of(world_.Present(), [](const Node* node) {
        return node->disk().durable().metadata().cluster_id.empty();
      });
    });
    world_.Note(kNoNode, [] { return "a permanent partial partition begins"; });
    nemesis_.CutPermanently();
    const size_t before = clients_.history().size();
    // A few slow clients that prefer the leader may not call a node at all. So near the end, they turn to such nodes.
    const Micros aim_from = world_.now() + kLivenessMax * 3 / 4;
    Within(kLivenessMax, "every node serves its clients", [this, before, aim_from] {
      const NodeId unserved = UnservedSince(before);
      if (world_.now() >= aim_from) workload_.CallOnly(unserved);
      return unserved == kNoNode;
    });
  }

  NodeId UnservedSince(size_t calls_before) {
    std::set<NodeId> served;
    const std::vector<Call>& calls = clients_.history();
    for (size_t i = calls_before; i < calls.size(); ++i) {
      if (calls[i].ending == Ending::kDone) served.insert(calls[i].node);
    }
    for (const Node* node : world_.Present()) {
      if (!served.contains(node->id())) return node->id();
    }
    return kNoNode;
  }

  bool Converged() {
    std::set<LogIndex> applied;
    for (Node* node : world_.Present()) {
      if (!node->running() || node->wiped()) return false;
      if (!HasNoSourceOfState(*node)) applied.insert(node->applied().index);
    }
    return applied.size() == 1 && *applied.begin() == world_.checks().chosen_last();
  }

  // Rule 8: copies are not relayed, and a leader takes none. So a node may have to wait for another link. And no link
  // helps a node whose state differs if all other states are damaged.
  bool HasNoSourceOfState(const Node& node) {
    const auto is_no_source = [&](const Node* other) { return other == &node || other->state_damaged(); };
    if (node.state_differs() && world_.Leader() != &node && std::ranges::all_of(world_.Present(), is_no_source)) {
      return true;
    }
    if (world_.profile().permanent_links == PermanentLinks::kAll) return false;
    const Node* leader = world_.Leader();
    if (leader == nullptr || leader == &node || !leader->state_damaged()) return false;
    return std::ranges::none_of(world_.Present(), [&](const Node* other) {
      return other != &node && other != leader && world_.network().CanTalk(other->id(), node.id());
    });
  }

  // True once all nodes have followed `leader` in one epoch for kSettle. A higher id may still take over, and until the
  // others follow it, their error bounds refer to another clock.
  bool FollowedForAWhile(const Node& leader) {
    for (const Node* node : world_.Present()) {
      if (node->view().leader == leader.id() && followed_ == leader.view().accepted) continue;
      followed_ = leader.view().accepted;
      followed_since_ = world_.now();
    }
    return world_.now() - followed_since_ >= kSettle;
  }

  // Cristian's guarantee: each node's estimate of the leader's clock is within its own error bound. It only holds while
  // clocks drift no more than the algorithm assumes.
  bool ClocksAgree() {
    if (world_.profile().clock_drift > ClusterClock::kDrift) return true;
    const Node* leader = world_.Leader();
    if (leader == nullptr || !FollowedForAWhile(*leader)) return false;
    const int64_t time_us = leader->view().clock.At(leader->Monotonic());
    for (const Node* node : world_.Present()) {
      if (node == leader) continue;
      const ClusterClock clock = node->view().clock;
      const absl::Duration error = clock.ErrorAt(node->Monotonic());
      if (error == absl::InfiniteDuration()) return false;
      const absl::Duration off = absl::AbsDuration(absl::Microseconds(clock.At(node->Monotonic()) - time_us));
      if (off > error + kClockRounding) {
        throw Violation("cristian", absl::StrCat("node ", ToInt(node->id()), " is off by ", absl::FormatDuration(off),
                                                 " but claims at most ", absl::FormatDuration(error)));
      }
    }
    return true;
  }

  World world_;
  Clients clients_;
  Workload workload_;
  Restore restore_;
  DiskBudget budget_;
  Nemesis nemesis_;
  Resizer resizer_;
  Mistakes mistakes_;
  Progress progress_;
  Epoch followed_;  // by every node since followed_since_
  Micros followed_since_ = 0;
};

template <typename Kind>
Outcome RunAs(const Profile& profile, uint64_t seed, Trace::Mode mode) {
  SetInvariantHandler([](std::string_view file, int line, std::string_view condition, std::string_view why) {
    throw Violation("FILA_INVARIANT", absl::StrCat(std::string(condition), " (", std::string(why), ") in ",
                                                   std::string(file), ":", line));
  });
  Outcome outcome;
  Trace trace(mode);
  Kind run(profile, seed, &trace);
  try {
    run.Go();
    outcome.passed = true;
  } catch (const Violation& violation) {
    outcome.invariant = violation.invariant();
    outcome.failure = violation.what();
  } catch (const std::exception& error) {
    outcome.invariant = "exception";
    outcome.failure = error.what();
  }
  run.Report(&outcome);
  outcome.last_lines = trace.last_lines();
  outcome.trace_hash = trace.hash();
  return outcome;
}

}  // namespace

Outcome RunWorld(const Profile& profile, uint64_t seed, Trace::Mode mode) {
  return profile.streams ? RunAs<StreamRun>(profile, seed, mode) : RunAs<Run>(profile, seed, mode);
}

}  // namespace fila::sim
