#include "tests/simulation/stream_run.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace fila::sim {
namespace {

constexpr int kStreamWorkers = 3;
constexpr uint64_t kOpenTasksMax = 16;
constexpr Span kBetweenTasks{50 * kMillisecond, 500 * kMillisecond};
constexpr Span kBetweenInterferences{300 * kMillisecond, 3 * kSecond};
constexpr Micros kRecoveryMax = 20 * kSecond;
// Long enough for the leases of a worker that falls silent near its start to end.
constexpr Micros kCalmFor = 16 * kSecond;

}  // namespace

void StreamRun::Go() {
  for (const auto& node : world_.nodes()) node->Start();
  AwaitCalm();
  const bool only_handovers = world_.profile().no_call_may_fail;
  if (only_handovers) hosts_.checks().OnCalm();
  for (int i = 0; i < kStreamWorkers; ++i) workers_.emplace_back(&world_, &hosts_, DrawHabits());
  ProduceLater();
  InterfereLater();
  nemesis_.Start();
  world_.RunUntil(world_.now() + world_.profile().faults_until);
  if (!only_handovers) {
    world_.Note(kNoNode, [] { return "everything is healed"; });
    nemesis_.HealAll();
    world_.RunUntil(world_.now() + world_.profile().network.slow.high);  // for messages that are on their way
    AwaitCalm();
    hosts_.checks().OnCalm();
  }
  world_.RunUntil(world_.now() + kCalmFor);
}

void StreamRun::AwaitCalm() {
  const Micros until = world_.now() + kRecoveryMax;
  const auto await_all = [&](const auto& is_ready) {
    const auto all = [&] { return world_.Leader() != nullptr && std::ranges::all_of(world_.machines(), is_ready); };
    if (!world_.RunUntil(until, all)) throw Violation("liveness", "not all nodes follow a leader and catch up");
  };
  await_all([](Node* node) { return node->running() && !node->paused() && !node->wiped(); });
  const LogIndex chosen = world_.checks().chosen_last();
  await_all([&](const Node* node) {
    return node->running() && node->view().leader == world_.Leader()->id() && node->applied().index >= chosen;
  });
  world_.Note(kNoNode, [] { return "all nodes have caught up"; });
}

WorkerHabits StreamRun::DrawHabits() {
  Random& random = world_.random();
  const Micros lease = random.Pick<Micros>({1, 1, 2, 3, 6}) * kSecond;
  return {.terms = {.worker_id = absl::StrCat("w", workers_.size()),
                    .concurrency = static_cast<uint32_t>(random.Between(1, 3)),
                    .lease = lease,
                    .default_duration = random.Chance(0.3)},
          .work = {0, random.Pick<Micros>({2, 8, 20}) * kSecond},
          .on_stream = random.Pick<double>({0, 0.5, 0.5}),
          .nack = 0.15,
          .stubborn = 0.5,
          .late_pings = random.Pick<double>({0, 0.7}),
          .mishaps = random.Pick<double>({0, 0.1, 0.2})};
}

void StreamRun::ProduceLater() {
  world_.scheduler().After(kBetweenTasks.Draw(&world_.random()), [this] {
    ProduceLater();
    if (world_.oracle().open_tasks() >= kOpenTasksMax) return;
    Wish wish{.kind = CallKind::kEnqueue, .node = world_.AnyNode(), .queue = kStreamQueue};
    wish.tasks = {{.task_id = absl::StrCat("t", clients_.history().size()), .payload = "x"}};
    if (world_.random().Chance(0.2)) wish.time_limit = world_.random().Between(500 * kMillisecond, 5 * kSecond);
    clients_.Make(0, wish);
  });
}

void StreamRun::InterfereLater() {
  world_.scheduler().After(kBetweenInterferences.Draw(&world_.random()), [this] {
    InterfereLater();
    const std::vector<TaskRef> live = hosts_.checks().LiveLeases();
    if (live.empty()) return;
    const TaskRef& task = world_.random().Pick(live);
    Wish wish{.kind = CallKind::kOperate, .node = world_.AnyNode(), .queue = kStreamQueue};
    const uint64_t percent = world_.random().Below(100);
    if (percent < 60) {
      wish.command.mutable_cancel()->set_queue(kStreamQueue);
      *wish.command.mutable_cancel()->add_tasks() = world_.oracle().See(kStreamQueue, task.task_id);
    } else if (percent < 95) {
      wish.kind = CallKind::kNack;
      wish.tasks = {task};
      wish.not_begun = wish.begun = true;  // an operator's release
    } else {
      wish.command.mutable_purge_queue()->set_queue(kStreamQueue);
      wish.command.mutable_purge_queue()->set_request_id(absl::StrCat("#", clients_.history().size()));
    }
    clients_.Make(kOperator, wish);
  });
}

void StreamRun::Report(Outcome* outcome) {
  outcome->steps = world_.scheduler().steps();
  outcome->simulated = world_.now();
  outcome->reigns = world_.checks().reigns();
  outcome->leases = world_.oracle().leases();
  outcome->acks = world_.oracle().acks();
  outcome->copies = world_.events("state_installed");
  outcome->entries = world_.oracle().last_index();
  outcome->configurations = world_.checks().configurations();
  outcome->stream_cases = hosts_.checks().seen();
  outcome->digest = world_.random().Next() ^ outcome->steps;
}

}  // namespace fila::sim
