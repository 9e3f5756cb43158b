#include "tests/unit/server/replica/calls/stages.h"

namespace fila::replica::stages {
namespace {

TEST(CommandSummary, NamesTheQueueAndTheTasksOfAnEnqueue) {
  const CommandSummary summary = Summarize(EnqueueOf("mail"));
  EXPECT_EQ(summary.queue, "mail");
  ASSERT_EQ(summary.new_tasks.size(), 1U);
  EXPECT_EQ(summary.new_tasks[0].queue, "mail");
  EXPECT_EQ(summary.new_tasks[0].tasks.count, 1U);
  EXPECT_EQ(summary.moved_bytes, 0U);
}

TEST(CommandSummary, CountsTheNextTasksOfAnAckWithoutTakingItForAnEnqueue) {
  storage::v1::Command command;
  for (const char* queue : {"a", "b"}) {
    storage::v1::EnqueueCommand& next = *command.mutable_complete()->add_follow_ups();
    next.set_queue(queue);
    next.add_tasks()->set_task_id("t");
  }
  const CommandSummary summary = Summarize(command.SerializeAsString());
  EXPECT_EQ(summary.queue, "");
  ASSERT_EQ(summary.new_tasks.size(), 2U);
  EXPECT_EQ(summary.new_tasks[1].queue, "b");
}

TEST(CommandSummary, SaysHowMuchARedriveMayCopy) {
  storage::v1::Command command;
  command.mutable_redrive()->set_max_bytes(12'345);
  const std::string bytes = command.SerializeAsString();
  EXPECT_EQ(Summarize(bytes).moved_bytes, 12'345U);
  EXPECT_EQ(Summarize(bytes.substr(0, bytes.size() - 1)).moved_bytes, 0U);
}

TEST(EmptyReason, EachResultOfADequeueHasOne) {
  storage::v1::LeaseOutcome outcome;
  EXPECT_EQ(WhyEmpty(outcome), EmptyReason::kNoneReady);
  outcome.set_queue("q");
  EXPECT_EQ(WhyEmpty(outcome), EmptyReason::kUndeliverable);
  outcome.set_delivery(1);
  EXPECT_EQ(WhyEmpty(outcome), EmptyReason::kLeasesGone);
  outcome.set_put_off(true);
  EXPECT_EQ(WhyEmpty(outcome), EmptyReason::kPutOff);
  outcome.set_passed_over(true);
  EXPECT_EQ(WhyEmpty(outcome), EmptyReason::kPassedOver);
  EXPECT_EQ(WhyEmpty(LeaseWithToken(1).lease()), std::nullopt);
}

}  // namespace
}  // namespace fila::replica::stages
