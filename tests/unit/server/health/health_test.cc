// The judgement of health: stories of one queue, the ranking of many, schedules and nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/proto/proto_time.h"
#include "server/health/activity_book.h"
#include "server/health/schedule_rules.h"
#include "server/health/verdict.h"

namespace fila::health {
namespace {

using absl::Hours;
using absl::Minutes;
using absl::Seconds;
using storage::v1::Hold;
using ::testing::HasSubstr;

constexpr absl::Time kStart = absl::FromUnixSeconds(1'800'000'000);

// A queue and what one node has seen of it. Each step returns a changed copy.
struct Story {
  template <typename Change>
  Story With(const Change& change) const {
    Story next = *this;
    change(next);
    return next;
  }
  Story Saw(TaskEvent::Kind kind, uint32_t n) const {
    return With([&](Story& s) {
      s.activity.Add(TaskEvent{.kind = kind, .tasks = n}, now);
      if (kind == TaskEvent::kAdded) s.stats.added += n;
      if (kind == TaskEvent::kAcked)
        s.stats.acked_while_retrying = std::min(stats.acked_while_retrying + n, 10 * stats.retrying.value_or(0));
    });
  }
  Story Later(absl::Duration time) const {
    return With([&](Story& s) { s.now += time; });
  }
  Story Leased(uint32_t n) const {
    return With([&](Story& s) { s.activity.Add(TaskTime{.tasks = n}, now); });
  }
  Story Done(uint32_t n) const { return Saw(TaskEvent::kAdded, n).Leased(n).Saw(TaskEvent::kAcked, n); }
  Story Retries(uint64_t n) const {
    return With([&](Story& s) {
      s.stats.retrying = s.stats.retrying_delayed = s.stats.delayed = n;
      if (n == 0) s.stats.acked_while_retrying = 0;
    });
  }
  Story Fail(uint32_t n) const {
    return Saw(TaskEvent::kAdded, n).Saw(TaskEvent::kFailedFirst, n).Retries(stats.delayed + n);
  }
  Story Again(uint32_t n) const {
    return Saw(TaskEvent::kFailedAgain, n).With([&](Story& s) { s.failures += n; });
  }
  Story Die() const {
    const auto n = static_cast<uint32_t>(stats.delayed);
    return Saw(stats.dead == 0 ? TaskEvent::kFirstDead : TaskEvent::kMoreDead, n).Retries(0).With([&](Story& s) {
      s.stats.dead += n;
    });
  }
  Story Steady(int times, absl::Duration gap, uint32_t done, uint32_t failed = 0) const {
    Story next = *this;
    for (int i = 0; i < times; ++i) next = (failed > 0 ? next.Later(gap).Fail(failed) : next.Later(gap)).Done(done);
    return next;
  }
  Story Restart() const {
    return With([&](Story& s) {
      s.activity = {};
      s.started = now;
    });
  }
  Story Waiting(uint64_t ready, absl::Duration wait, uint64_t leased = 0) const {
    return With([&](Story& s) {
      s.stats.ready = ready;
      s.stats.leased = leased;
      s.stats.longest_wait = wait;
      s.stats.demand = s.stats.demand_now = ready + leased;
    });
  }
  Story Held(Hold::Kind kind, uint64_t demand, uint64_t demand_now) const {
    return With([&](Story& s) {
      if (kind != Hold::KIND_UNSPECIFIED) s.oldest.add_holds()->set_kind(kind);
      s.stats.demand = demand;
      s.stats.demand_now = demand_now;
    });
  }
  Story Behind(absl::Duration time) const {
    return With([&](Story& s) { s.behind_for = time; });
  }
  Story OfGroup(uint64_t retrying, uint64_t dead, const std::string& name = "acme") const {
    return With([&](Story& s) { s.failing = {name, retrying, dead}; });
  }
  Story Workers(std::optional<uint32_t> n) const {
    return With([&](Story& s) { s.workers = n; });
  }

  QueueFacts Facts() const {
    return {stats,
            activity,
            workers,
            now,
            now - started,
            behind_for,
            [this] { return failures; },
            [this] { return oldest; },
            [this] { return failing; },
            [this] { return full; }};
  }
  std::vector<v1::HealthProblem> Problems(const ShowsGroups& shows_groups = nullptr) const {
    Findings findings;
    findings.Judge(Facts());
    return findings.Problems(1, shows_groups);
  }
  // Such as "failing dead:acme".
  std::string Kinds() const {
    std::string kinds;
    for (const v1::HealthProblem& problem : Problems()) {
      const std::string& group = problem.queues(0).group();
      absl::StrAppend(&kinds, kinds.empty() ? "" : " ", problem.kind(), group.empty() ? "" : ":", group);
    }
    return kinds;
  }

  api::QueueStats stats;
  Activity activity;
  storage::v1::TaskDetails oldest;
  std::optional<uint32_t> workers = 1;
  uint32_t failures = 1;
  FailingGroup failing;
  FullGroup full;
  absl::Duration behind_for;
  absl::Time now = kStart;
  absl::Time started = kStart - Hours(1);
};

Story Fresh() { return Story().Retries(0); }
Story Busy() { return Fresh().Steady(600, Seconds(1), 1'000); }
Story Nightly() { return Fresh().Steady(100, Hours(24), 1).Later(Hours(24)); }
Story Outage() { return Busy().Fail(200).Later(Seconds(3)); }
void Pause(Story& s) { s.stats.settings.set_deliveries_paused(true); }
void Close(Story& s) { s.stats.settings.set_enqueues_paused(true); }
void Uncounted(Story& s) { s.stats.retrying.reset(); }
void Redrive(Story& s) { s.stats.dead = 0; }
void Limit(Story& s) { s.stats.settings.set_max_tasks(100); }
void AllowAnHour(Story& s) { s.stats.settings.set_time_limit_us(absl::ToInt64Microseconds(Hours(1))); }
void Temporary(Story& s) { s.stats.settings.set_temporary(true); }

struct Row {
  const char* name;
  Story story;
  const char* kinds;
};

void Check(const std::vector<Row>& rows) {
  for (const Row& row : rows) EXPECT_EQ(row.story.Kinds(), row.kinds) << row.name;
}

TEST(QueueHealth, AnOutageShowsSoonStaysAndEndsWithTheRepair) {
  const Story night = Outage().Later(Hours(1)).Again(200).Later(Hours(1));
  const Story quiet = Fresh().Fail(500).Later(Minutes(1)).Again(500).Later(Minutes(1));
  Check({
      {"before", Busy(), ""},
      {"after three seconds", Outage(), "failing"},
      {"half of the tasks", Busy().Steady(5, Seconds(1), 500, 500), "failing"},
      {"in a long backoff", night, "failing"},
      {"after a restart", night.Restart(), "failing"},
      {"during an upgrade", night.With(Uncounted), "failing"},
      {"while other tasks succeed", Fresh().Fail(200).Steady(100, Seconds(1), 1).Again(200).Done(1), "failing"},
      {"the odd task gets through", quiet.Done(1).Later(Minutes(1)).Again(9).Done(1).Later(Minutes(1)), "failing"},
      {"a retry gets through", quiet.Saw(TaskEvent::kAckedRetry, 1), "retrying"},
      {"many tasks get through", quiet.Steady(10, Seconds(1), 1), "retrying"},
      {"repaired", night.Done(3), "retrying"},
      {"repaired during an upgrade", night.Done(3).With(Uncounted), ""},
      {"a failure after the repair", Fresh().Fail(200).Later(Seconds(9)).Done(5).Fail(1), "retrying"},
      {"cancelled", night.Retries(0), ""},
      {"paused", night.With(Pause), "retrying paused"},
      {"temporary", night.With(Temporary), ""},
      {"the only task", Nightly().Fail(1).Again(2), "few_failing"},
      {"the only task after a restart", Fresh().Fail(1).Again(2).Restart(), "few_failing"},
      {"the only three tasks", Nightly().Fail(3), "failing"},
  });
}

TEST(QueueHealth, AFewFailuresAreNoAlarm) {
  const Story poisoned = Busy().Fail(3).Later(Hours(1)).Again(50);
  const Story batch = Fresh().Steady(99, Seconds(1), 99, 1).Later(Hours(1));
  Check({
      {"a first failure", Fresh().Fail(1).Later(Hours(1)), "retrying"},
      {"that after a restart", Fresh().Fail(1).Restart(), "retrying"},
      {"one batch of nacks", Busy().Fail(100), "retrying"},
      {"poison in an idle queue", poisoned, "retrying"},
      {"that after a restart", poisoned.Restart().Again(9), "retrying"},
      {"that when it dies", poisoned.Die(), "few_dead"},
      {"one percent, then idle", batch.Again(900), "retrying"},
      {"that after a restart", batch.Restart().Again(900), "retrying"},
      {"that during an upgrade", batch.Restart().With(Uncounted).Again(900), ""},
      {"a busy queue after a restart", Fresh().Steady(3'600, Seconds(1), 19, 1).Restart().Done(19).Again(20),
       "retrying"},
  });
}

TEST(QueueHealth, LongTasksThatADeployInterruptsAreNoOutage) {
  const Story stopped = Fresh().Steady(9, Minutes(20), 4).Later(Minutes(5)).Fail(4);
  const auto running = [](const Story& story) {
    return story.Leased(4).Waiting(0, Seconds(0), 4).Later(Minutes(19)).With([](Story& s) {
      s.stats.delayed = s.stats.retrying_delayed = 0;
    });
  };
  Check({
      {"they run again", running(stopped), "retrying"},
      {"others fail in their place", running(stopped.Fail(4)), "failing"},
      {"they have failed twice", running(stopped.Again(4)), "failing"},
  });
}

TEST(QueueHealth, RandomFailuresDoNotFlap) {
  for (const absl::Duration gap : {absl::Milliseconds(10), Seconds(1), Seconds(10)}) {
    for (const uint32_t percent : {5U, 70U}) {
      std::mt19937 random(1);
      Story story = Fresh().Steady(100, gap, 1);
      int alarms = 0;
      for (int i = 0; i < 5'000; ++i) {
        story = (random() % 100 < percent ? story.Fail(1).Again(3) : story.Done(1)).Later(gap);
        story = story.Retries(std::min<uint64_t>(story.stats.delayed, percent * 3));
        alarms += story.Kinds() == "failing" ? 1 : 0;
      }
      EXPECT_TRUE(percent == 5 ? alarms == 0 : alarms > 4'750) << percent << "% every " << gap << ": " << alarms;
    }
  }
}

TEST(QueueHealth, DeadLettersWarnUnlessTheyAreFew) {
  const Story morning = Outage().Die().Later(Hours(8)).Done(1'000);
  Check({
      {"all are rejected", Outage().Die(), "failing dead"},
      {"the next morning", morning, "dead"},
      {"one after the redrive", morning.With(Redrive).Fail(1).Die(), "few_dead"},
      {"the first task", Fresh().Fail(1).Die(), "dead"},
      {"last night's run", Nightly().Fail(1).Die().Later(Hours(8)), "dead"},
      {"an earlier night's run", Nightly().Fail(1).Die().Later(Hours(24)).Done(1), "few_dead"},
  });
}

TEST(QueueHealth, RefusalsAndExpiriesAreNewsForAWhile) {
  const Story full = Busy().With(Limit).Waiting(100, Seconds(1)).Saw(TaskEvent::kRefusedFull, 2).Later(Minutes(5));
  const Story expired = Busy().Saw(TaskEvent::kExpired, 50).Later(Minutes(5));
  Check({
      {"full", full, "refusing"},
      {"workers make room", full.Done(9).Saw(TaskEvent::kRefusedFull, 50).Later(Seconds(5)), "partly_refusing"},
      {"drained", full.Waiting(0, Seconds(0)), ""},
      {"nobody tries any more", full.Later(Minutes(10)), ""},
      {"closed", Busy().With(Close), "paused"},
      {"closed and tried", Busy().With(Close).Saw(TaskEvent::kRefusedPaused, 1), "paused_refusing paused"},
      {"resumed", Busy().Saw(TaskEvent::kRefusedPaused, 500).Later(Seconds(5)), ""},
      {"many expire", expired, "expiring"},
      {"long ago", expired.Later(Minutes(10)), ""},
      {"work goes on", expired.Done(5), ""},
      {"a few expire", Busy().Saw(TaskEvent::kExpired, 3).Later(Minutes(5)), ""},
  });
}

TEST(QueueHealth, WorkersAreBlamedOnlyForTasksThatTheyCouldTake) {
  const Story waiting = Fresh().Waiting(50, Minutes(2));
  const Story backlog = Busy().Waiting(5'000, Minutes(2), 8);
  Check({
      {"no worker", Fresh().Waiting(1, Seconds(1)).Workers(0), "no_worker"},
      {"just became ready", Fresh().Waiting(1, Seconds(1)), ""},
      {"workers take nothing", waiting, "stalled"},
      {"workers are unknown", waiting.Workers(std::nullopt), "stalled"},
      {"just restarted", waiting.Restart(), ""},
      {"workers hang", backlog.Later(Minutes(11)), "stalled"},
      {"within the time limit", backlog.With(AllowAnHour).Later(Minutes(11)), "slow"},
      {"one long task", Busy().Waiting(0, Seconds(0), 1).Later(Hours(2)), ""},
      {"a batch of long tasks", Busy().Waiting(0, Seconds(0), 50).Later(Minutes(40)), ""},
      {"workers hang with all tasks", Busy().Waiting(0, Seconds(0), 8).Later(Hours(2)), "stalled"},
      {"a backlog stays", backlog, "slow"},
      {"a backlog drains", backlog.Leased(2'000), ""},
      {"many free groups", backlog.Held(Hold::KIND_UNSPECIFIED, 900, 900).Behind(Minutes(2)), "slow"},
      {"a rate with a little credit", backlog.Held(Hold::KIND_UNSPECIFIED, 900, 30), "limited"},
      {"a slow rate", waiting.Held(Hold::KIND_GROUP_RATE, 3, 0), "limited"},
      {"a paused group", waiting.Held(Hold::KIND_GROUP_PAUSE, 0, 0).Workers(0), "held_back"},
      {"that among busy ones", backlog.Held(Hold::KIND_GROUP_PAUSE, 900, 900), "held_back"},
      {"a paused queue", waiting.With(Pause).Workers(0), "paused"},
  });
}

TEST(QueueHealth, ALimitIsBlamedOnlyWhileWorkersTakeWhatItAllows) {
  const Story backlog = Busy().Waiting(5'000, Hours(1), 8);
  const auto blocked = [](Story& s) {
    s.oldest.mutable_holds(0)->add_holders()->set_state(storage::v1::TASK_STATE_DELAYED);
  };
  for (const Hold::Kind kind : {Hold::KIND_UNSPECIFIED, Hold::KIND_RATE, Hold::KIND_GROUP_RATE, Hold::KIND_QUEUE_LIMIT,
                                Hold::KIND_GROUP_LIMIT, Hold::KIND_GROUP_ORDER}) {
    SCOPED_TRACE(Hold::Kind_Name(kind));
    const Story held = backlog.Held(kind, 10, 9);
    const char* const note = kind == Hold::KIND_GROUP_ORDER ? "held_back" : "limited";
    Check({
        {"reached", held, note},
        {"a worker restarts", held.Behind(Seconds(20)), note},
        {"never reached", held.Behind(Minutes(2)), "slow"},
        {"a batch beside the limited tasks", held.Behind(Minutes(2)).Leased(2'000), ""},
    });
  }
  const Story paused = backlog.Held(Hold::KIND_GROUP_PAUSE, 900, 900).Behind(Minutes(2));
  Check({
      {"beside a paused group", paused, "slow held_back"},
      {"a batch beside it", paused.Leased(200), "held_back"},
      {"beside a blocked group", backlog.Held(Hold::KIND_GROUP_ORDER, 10, 10).With(blocked).Behind(Minutes(2)),
       "slow held_back"},
  });
}

TEST(QueueHealth, TheGroupWithMostFailuresIsNamed) {
  const auto dead = [](uint64_t n) { return Busy().With([n](Story& s) { s.stats.dead = n; }); };
  const Story retrying = Busy().Retries(300);
  Check({
      {"one among many", dead(600).OfGroup(0, 582), "group_failing:acme few_dead:acme"},
      {"one of three", dead(900).OfGroup(0, 300), "group_failing:acme few_dead"},
      {"all alike", dead(900).OfGroup(0, 100), "few_dead"},
      {"a few", dead(9).OfGroup(0, 5), "few_dead:acme"},
      {"one warning is enough", dead(2'000).OfGroup(0, 1'500), "dead:acme"},
      {"retries", retrying.OfGroup(290, 0), "group_failing:acme retrying:acme"},
      {"those in a paused queue", retrying.OfGroup(290, 0).With(Pause), "retrying:acme paused"},
      {"an outage of one", Outage().OfGroup(200, 0), "failing:acme"},
      {"an outage of all", Outage().OfGroup(100, 0), "failing"},
      {"an outage after old losses", Outage().With([](Story& s) { s.stats.dead = 500; }).OfGroup(0, 500),
       "failing few_dead:acme"},
      {"full", Busy().Waiting(100, Seconds(1)).With([](Story& s) {
         s.full = {"acme", 50, 50};
       }),
       "group_full:acme"},
  });
  const Story odd = dead(600).OfGroup(0, 582, "-@ #").With([](Story& s) { s.stats.queue = "mail"; });
  const v1::HealthProblem problem = odd.Problems().at(0);
  EXPECT_EQ(problem.title(), "Many tasks of one group have failed in mail (group \"-@ #\")");
  EXPECT_EQ(problem.text(), "The group \"-@ #\" has 582 dead letters.");
  EXPECT_THAT(problem.command(), ::testing::ElementsAre("failure", "list", "--group=-@ #"));
  EXPECT_EQ(odd.Problems().at(1).title(), "600 dead letters in mail (mostly group \"-@ #\")");
  const std::vector<v1::HealthProblem> hidden = odd.Problems([](std::string_view queue) { return queue != "mail"; });
  EXPECT_EQ(hidden.at(0).text(), "One group has 582 dead letters.");
  for (const v1::HealthProblem& one : hidden) EXPECT_EQ(one.SerializeAsString().find("-@ #"), std::string::npos);
}

TEST(ScheduleHealth, IsStuckIfLateRefusedOrAlwaysSkipping) {
  storage::v1::ScheduleState state;
  bool open = true;
  const auto why = [&](absl::Duration after) { return WhyStuck(state, kStart + after, [&] { return open; }); };
  state.set_name("report");
  state.set_next_us(absl::ToUnixMicros(kStart));
  EXPECT_EQ(why(Minutes(1)), "");
  EXPECT_EQ(why(Minutes(6)), "Schedule report is 6 minutes late.");
  state.mutable_schedule()->set_skip_overlap(true);
  state.set_skipped(1);
  state.set_last_task_id("run");
  state.set_last_us(absl::ToUnixMicros(kStart - Hours(2)));
  state.set_ticked_us(state.next_us());
  EXPECT_THAT(why({}), HasSubstr("the one from 2 hours ago has not ended"));
  open = false;
  EXPECT_EQ(why({}), "");
  state.set_problem(storage::v1::SCHEDULE_PROBLEM_QUEUE_FULL);
  EXPECT_THAT(why({}), HasSubstr("full"));
  state.set_problem(storage::v1::SCHEDULE_PROBLEM_QUEUE_PAUSED);
  EXPECT_EQ(why(Hours(1)), "");
}

TEST(ActivityBook, IsBoundedAndForgetsDeletedQueues) {
  ActivityBook book;
  const auto ack = [&](uint32_t queue) { book.Add(std::vector{TaskEvent{queue, TaskEvent::kAcked}}, {}, kStart); };
  for (uint32_t queue = 0; queue <= kActivitiesMax; ++queue) ack(queue);
  const uint64_t reading = book.BeginReading();
  EXPECT_EQ(book.Read(kActivitiesMax).totals.acked, 0U);
  book.Read(1);
  book.EndReading(reading);
  ack(kActivitiesMax);
  EXPECT_EQ(book.Read(1).totals.acked, 1U);
  EXPECT_EQ(book.Read(2).totals.acked, 0U);
  EXPECT_EQ(book.Read(kActivitiesMax).totals.acked, 1U);
}

NodeFacts FiveNodes() {
  NodeFacts nodes{.status = {}, .now = kStart};
  nodes.status.set_node_id(1);
  nodes.status.set_leader_id(5);
  for (uint32_t id = 1; id <= 5; ++id) {
    v1::Member* node = nodes.status.add_members();
    node->set_node_id(id);
    node->set_reachable(true);
  }
  return nodes;
}

std::string Said(const NodeFacts& nodes) {
  std::string text;
  for (const auto& problem : JudgeNodes(nodes)) absl::StrAppend(&text, problem.title(), ". ", problem.text());
  return text;
}

TEST(NodeHealth, UnfitVotersAreNotReliedOn) {
  NodeFacts nodes = FiveNodes();
  EXPECT_EQ(Said(nodes), "");
  nodes.status.mutable_members(1)->set_reachable(false);
  *nodes.status.mutable_members(1)->mutable_down_since() = ToProto(kStart - Hours(3));
  EXPECT_EQ(Said(nodes),
            "Node 2 is down. Node 2 has not answered for 3 hours. The others go on, and can lose 1 more node.");
  const auto expect_weak = [&](const char* words) {
    EXPECT_THAT(Said(nodes), ::testing::AllOf(HasSubstr(words), HasSubstr("If one more fails")));
  };
  nodes.disk_free_share = 0.05;
  EXPECT_THAT(Said(nodes), HasSubstr("The disk of node 1 is almost full"));
  v1::Member* self = nodes.status.mutable_members(0);
  self->set_unfit("lags by 900 entries");
  expect_weak("Node 1 lags by 900");
  self->clear_unfit();
  self->set_condition("disk low");
  expect_weak("Node 1: disk low");
  self->set_condition("set aside: save its tasks");
  self->set_data_verdict(v1::DATA_VERDICT_SET_ASIDE);
  expect_weak("Node 1 is set aside. Save its tasks.");
  nodes.status.set_leader_id(0);
  EXPECT_THAT(Said(nodes), ::testing::StartsWith("No node leads"));
  nodes.status.set_set_aside(true);
  EXPECT_EQ(Said(nodes), "Node 1 is set aside. Save its tasks.");
}

TEST(HealthVerdict, PutsTheWorstOfManyQueuesFirst) {
  Findings findings;
  for (uint32_t i = 1; i <= 1'200; ++i) {
    Story story = i > 1'160 ? Fresh().Fail(i) : Fresh().Waiting(9'000, Hours(1)).Workers(0);
    story.stats.queue = absl::StrCat("q", i);
    findings.Judge(story.Facts());
  }
  NodeFacts nodes = FiveNodes();
  nodes.status.mutable_members(1)->set_reachable(false);
  const v1::GetHealthResponse verdict = Verdict(nodes, &findings);
  EXPECT_EQ(verdict.level(), v1::HEALTH_LEVEL_CRITICAL);
  ASSERT_EQ(verdict.problems_size(), 3);
  EXPECT_EQ(verdict.problems(0).title(), "Tasks are failing in q1200 and 39 more queues");
  EXPECT_EQ(verdict.problems(0).text(), "In q1200: 1,200 tasks are being retried.");
  EXPECT_EQ(verdict.problems(0).queues_size(), 10);
  EXPECT_EQ(verdict.problems(1).kind(), "node_down");
  EXPECT_EQ(verdict.problems(2).total_queues(), 1'160U);
}

TEST(HealthVerdict, SaysWhatItHasNotSeen) {
  Findings findings;
  EXPECT_FALSE(Verdict(FiveNodes(), &findings).incomplete());
  findings.Judge(Fresh().Retries(500).With(Uncounted).Facts());
  EXPECT_EQ(Verdict(FiveNodes(), &findings).problems(0).title(), "Retries are not counted yet");
  findings = {};
  findings.cut_short = true;
  EXPECT_TRUE(Verdict(FiveNodes(), &findings).incomplete());
  EXPECT_EQ(Verdict(FiveNodes(), &findings).level(), v1::HEALTH_LEVEL_GOOD);
  EXPECT_EQ(Verdict(FiveNodes(), nullptr).level(), v1::HEALTH_LEVEL_WARNING);
}

}  // namespace
}  // namespace fila::health
