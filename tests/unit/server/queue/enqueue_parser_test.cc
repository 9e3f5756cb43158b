#include "server/queue/rows/enqueue_parser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/enqueue_comparison.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::queue {
namespace {

using namespace testing;  // NOLINT: the builders

// Also with lengths of two bytes, and with empty fields.
Command FullEnqueue() {
  Command command = test::EnqueueWithEveryField();
  *command.mutable_enqueue()->add_tasks() = Task("a", std::string(300, '\xff'));
  command.mutable_enqueue()->add_tasks()->add_headers();
  command.mutable_enqueue()->set_call(0xfedcba98);
  return command;
}

std::string Undelayed(const Command& command) {
  std::string text;
  FindNewTasks(command.SerializeAsString(), [&](std::string_view queue, const NewTasks& tasks) {
    text.append(queue) += std::to_string(tasks.count);
    EXPECT_EQ(tasks.time_limit_us, 999);
    EXPECT_EQ(tasks.ttl_us, 4000);
  });
  return text;
}

TEST(EnqueueParser, UndelayedTasksAreCountedInEachCommandThatBringsThem) {
  Command command = FullEnqueue();  // its first task has a delay
  command.mutable_enqueue()->set_queue("q");
  for (const int limit_us : {999, 1000}) {
    storage::v1::TaskToAdd* limited = command.mutable_enqueue()->add_tasks();
    limited->set_priority(1);
    limited->set_time_limit_us(limit_us);
    limited->set_ttl_us(5000 - limit_us);
  }
  EXPECT_EQ(Undelayed(command), "q4");
  const storage::v1::EnqueueCommand part = command.enqueue();
  for (int i = 0; i < 2; ++i) *command.mutable_enqueue_several()->add_parts() = part;
  EXPECT_EQ(Undelayed(command), "q4q4");
  command.mutable_complete()->mutable_ack()->add_leases();
  EXPECT_EQ(Undelayed(command), "");
  *command.mutable_complete()->add_follow_ups() = part;
  EXPECT_EQ(Undelayed(command), "q4");
}

TEST(EnqueueParser, EveryFieldIsReadAsProtobufReadsIt) {
  const Command command = FullEnqueue();
  const std::string bytes = command.SerializeAsString();
  EnqueueView view;
  ASSERT_TRUE(ReadEnqueue(bytes, &view));
  EXPECT_EQ(test::Differences(view, command.enqueue()), "");
}

TEST(EnqueueParser, AViewHasEveryField) {
  const Command command = FullEnqueue();
  EnqueueView view;
  ViewEnqueue(command.enqueue(), &view);
  EXPECT_EQ(test::Differences(view, command.enqueue()), "");
  view.tasks[1].priority = 0;
  EXPECT_THAT(test::Differences(view, command.enqueue()), ::testing::HasSubstr("tasks[1].priority"));
}

TEST(EnqueueParser, PaddedNumbersAreLeftToProtobuf) {
  const std::string no_bytes("\x80\x80\x80\x80\x80\x00", 6);
  ASSERT_FALSE(Command().ParseFromString("\x0a" + no_bytes));
  EnqueueView view;
  EXPECT_FALSE(ReadEnqueue("\x0a" + no_bytes, &view));
  uint32_t apply_version = 0;
  std::vector<std::string_view> commands;
  EXPECT_FALSE(ReadBatch("\x12" + no_bytes, &apply_version, &commands));
}

TEST(EnqueueParser, MutatedBytesAreReadAsProtobufReadsThemOrNotAtAll) {
  const std::string bytes = FullEnqueue().SerializeAsString();
  int read = 0;
  for (size_t at = 0; at < bytes.size(); ++at) {
    for (int change = 1; change < 256; change += 7) {
      std::string other = bytes;
      other[at] = static_cast<char>(other[at] ^ change);
      EnqueueView fast;
      if (!ReadEnqueue(other, &fast)) continue;
      ++read;
      Command command;
      ASSERT_TRUE(command.ParseFromString(other)) << at << " " << change;
      ASSERT_EQ(test::Differences(fast, command.enqueue()), "") << at << " " << change;
    }
    EnqueueView cut;
    EXPECT_FALSE(ReadEnqueue(std::string_view(bytes).substr(0, at), &cut));
  }
  EXPECT_GT(read, 100);
}

TEST(EnqueueParser, OtherCommandsAreLeftToProtobuf) {
  EnqueueView view;
  EXPECT_FALSE(ReadEnqueue(LeaseUpTo(1).SerializeAsString(), &view));
  EXPECT_FALSE(ReadEnqueue("", &view));
  const std::string enqueue = Enqueue({"a"}).SerializeAsString();
  EXPECT_FALSE(ReadEnqueue(enqueue + enqueue, &view));
}

TEST(EnqueueParser, NamesBeyondAsciiAreLeftToProtobuf) {
  EnqueueView view;
  EXPECT_FALSE(ReadEnqueue(Enqueue({"\xc3\xa4"}).SerializeAsString(), &view));
}

TEST(EnqueueParser, ABatchIsReadAsProtobufReadsIt) {
  const std::string body = BatchOf({Enqueue({"a"}), LeaseUpTo(3), Command()});
  uint32_t apply_version = 0;
  std::vector<std::string_view> commands;
  ASSERT_TRUE(ReadBatch(body, &apply_version, &commands));
  EXPECT_EQ(apply_version, kApplyVersion);
  ASSERT_EQ(commands.size(), 3U);
  EXPECT_EQ(commands[1], LeaseUpTo(3).SerializeAsString());
  EXPECT_TRUE(ReadBatch("", &apply_version, &commands));
  EXPECT_TRUE(commands.empty());
  EXPECT_FALSE(ReadBatch(body.substr(0, body.size() - 3), &apply_version, &commands));
  EXPECT_FALSE(ReadBatch(body + "\x18\x01", &apply_version, &commands));
}

}  // namespace
}  // namespace fila::queue
