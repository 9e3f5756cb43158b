// What the node decides for workers: the backoff, and which tasks can be prefetched.
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

class WorkerRulesTest : public MachineFixture {
 protected:
  void SetDelays(int64_t first_ms, int64_t most_ms) {
    Configure([&](auto* settings) {
      settings->set_retry_delay_us(first_ms * 1000);
      settings->set_retry_delay_max_us(most_ms * 1000);
    });
  }

  void ExpectDelay(int64_t delay_ms) {
    Pass(delay_ms * 1000 - 1);
    Tick();
    EXPECT_EQ(Counts().delayed, 1U) << delay_ms;
    Pass(delay_ms * 250 + 1);
    Tick();
    EXPECT_EQ(Counts().delayed, 0U) << delay_ms;
  }

  // Each nack also names 9 s, for older rules.
  void ExpectBackoffs(const std::vector<int64_t>& delays_ms) {
    for (const int64_t delay_ms : delays_ms) {
      Command nack = Nack("a", TakeOne().token(), 9 * kSecondUs);
      nack.mutable_nack()->set_backoff(true);
      Run({nack});
      ExpectDelay(delay_ms);
    }
  }

  void RejectAndRedrive() {
    Command reject = Nack("a", TakeOne().token());
    reject.mutable_nack()->set_reject(true);
    Command redrive;
    redrive.mutable_redrive()->set_queue("q");
    redrive.mutable_redrive()->set_request_id(std::to_string(now_us_));
    redrive.mutable_redrive()->set_max_tasks(1);
    Run({reject, redrive});
  }

  LeaseOutcome Prefetch(uint32_t slots) {
    Command lease = LeaseUpTo(slots + 5);
    lease.mutable_lease()->set_prefetch(5);
    return RunOne(lease).lease();
  }
};

TEST_F(WorkerRulesTest, TheBackoffFollowsTheSettingsAndStartsAgainAfterARedrive) {
  Run({Enqueue({"a"})});
  ExpectBackoffs({100, 200, 400, 800});
  const std::vector<std::vector<int64_t>> cases = {
      {200, 500, 200, 400, 500, 500}, {0, 300, 100, 200, 300}, {0, 20, 20, 20},      {150, 150, 150, 150, 150},
      {300, 0, 300, 300, 400, 800},   {20, 0, 100, 200},       {500'000, 0, 500'000}};
  for (const std::vector<int64_t>& times : cases) {
    RejectAndRedrive();
    SetDelays(times[0], times[1]);
    ExpectBackoffs({times.begin() + 2, times.end()});
  }
}

TEST_F(WorkerRulesTest, ARetryDelayAloneStaysFixedUntilAllNodesAreUpgraded) {
  rules_version_ = kApplyVersionOfLeastDelays - 1;
  Run({Enqueue({"a"})});
  SetDelays(150, 0);
  ExpectBackoffs({150, 150, 150});
  rules_version_ = kApplyVersionOfLeastDelays;
  ExpectBackoffs({800});
}

TEST_F(WorkerRulesTest, ATimeoutGetsTheBackoffButAPlainNackDoesNot) {
  Run({Enqueue({"a"})});
  SetDelays(0, 20);
  Configure([](auto* settings) { settings->set_time_limit_us(kSecondUs); });
  Run({Nack("a", TakeOne().token())});
  TakeOne();
  Pass(kSecondUs);
  Tick();
  ExpectDelay(20);
}

TEST_F(WorkerRulesTest, ALastAttemptKeepsItsPlaceUntilASlotIsFree) {
  Run({Enqueue({"a", "b", "c"})});
  Configure([](auto* settings) { settings->set_max_attempts(2); });
  const LeaseOutcome first = Take(2);
  Run({Release("a", first.tasks(0).token()), Nack("b", first.tasks(1).token())});
  EXPECT_EQ(Ids(Prefetch(1)), std::vector<std::string>{"a"});
  const LeaseOutcome none = Prefetch(0);
  EXPECT_TRUE(none.passed_over() && none.tasks().empty());
  const LeaseOutcome rest = Prefetch(1);
  ASSERT_EQ(Ids(rest), (std::vector<std::string>{"b", "c"}));
  EXPECT_TRUE(rest.tasks(0).last_attempt());
  EXPECT_FALSE(rest.tasks(1).last_attempt());
  EXPECT_EQ(rest.tasks(0).lease_duration_us(), rest.tasks(0).deadline_us() - now_us_);
}

TEST_F(WorkerRulesTest, OlderRulesIgnoreBothFields) {
  rules_version_ = kApplyVersionOfBackoffs - 1;
  Run({Enqueue({"a"})});
  Configure([](auto* settings) { settings->set_max_attempts(2); });
  ExpectBackoffs({9000});
  EXPECT_EQ(Prefetch(0).tasks_size(), 1);
}

}  // namespace
}  // namespace fila::queue::testing
