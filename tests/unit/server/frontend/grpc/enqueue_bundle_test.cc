// Which messages of a stream become one command.
#include "server/frontend/grpc/queue/enqueue_bundle.h"

#include <gmock/gmock.h>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/rows/enqueue_parser.h"

namespace fila::api {
namespace {

class EnqueueBundleTest : public ::testing::Test {
 protected:
  EnqueueBundle::Message Next(const std::string& task_id, size_t bytes = 1, const std::string& queue = "q") {
    storage::v1::Command command;
    command.mutable_enqueue()->set_queue(queue);
    command.mutable_enqueue()->set_call(static_cast<uint32_t>(++number_));
    storage::v1::TaskToAdd* task = command.mutable_enqueue()->add_tasks();
    task->set_task_id(task_id);
    task->set_payload(std::string(bytes, 'x'));
    return {.number = number_, .queue = queue, .command = command.SerializeAsString(), .tasks = 1};
  }

  uint64_t number_ = 0;
  EnqueueBundle::Time now_ = EnqueueBundle::Time() + std::chrono::hours(1);
  EnqueueBundle bundle_;
};

TEST_F(EnqueueBundleTest, MessagesWaitUntilTheConfirmedTasksAreBackAndBecomeOneCommand) {
  bundle_.OnConfirmed(30, now_);
  std::vector<bool> waits;
  for (const size_t bytes : {1, 200, 20'000}) {  // their lengths take one, two and three bytes
    EnqueueBundle::Message message = Next(std::to_string(bytes), bytes);
    message.tasks = 10;
    ASSERT_TRUE(bundle_.Fits(message));
    bundle_.Add(std::move(message), now_);
    waits.push_back(bundle_.Waits(now_));
  }
  EXPECT_THAT(waits, ::testing::ElementsAre(true, true, false));
  const EnqueueBundle::Taken taken = bundle_.Take();
  EXPECT_THAT(std::pair(taken.first, taken.messages), ::testing::Pair(1U, 3U));
  queue::EnqueueView view;
  ASSERT_TRUE(queue::ReadEnqueue(taken.command, &view)) << "it needs the slow parser";
  ASSERT_EQ(view.tasks.size(), 3U);
  for (const auto& task : view.tasks) EXPECT_EQ(task.task_id, std::to_string(task.payload.size()));
  EXPECT_EQ(view.tasks[1].task_id, "200");
  EXPECT_TRUE(bundle_.empty());
}

TEST_F(EnqueueBundleTest, TasksThatDoNotComeBackDelayOneMessageBrieflyAndAFewTasksNone) {
  bundle_.OnConfirmed(50, now_);
  bundle_.Add(Next("only one came back"), now_);
  EXPECT_TRUE(bundle_.Waits(now_));
  now_ += kBundleWait;
  EXPECT_FALSE(bundle_.Waits(now_));
  bundle_.Take();
  bundle_.OnConfirmed(4, now_);
  bundle_.Add(Next("one of four"), now_);
  EXPECT_FALSE(bundle_.Waits(now_));
}

TEST_F(EnqueueBundleTest, ItTakesNoOtherQueueNoGapAndNothingLarge) {
  bundle_.Add(Next("a"), now_);
  const auto fits = [&](const EnqueueBundle::Message& message) {
    --number_;
    return bundle_.Fits(message);
  };
  EXPECT_TRUE(fits(Next("b")));
  EXPECT_FALSE(fits(Next("b", 1, "other")));
  EXPECT_FALSE(fits(Next("b", 70'000)));
  EnqueueBundle::Message many = Next("b");
  many.tasks = 1000;
  EXPECT_FALSE(fits(many));
  ++number_;
  EXPECT_FALSE(fits(Next("c")));
}

}  // namespace
}  // namespace fila::api
