// What `fila __complete` offers to the shells. tests/packaging/install_test.py presses Tab in real ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/client/cli/client_cli_fixture.h"

namespace fila::cli {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string Complete(std::vector<std::string> words) {
  words.insert(words.begin(), "__complete");
  const Ran ran = RunFila(std::move(words));
  EXPECT_EQ(ran.code, kExitDone) << ran.err;
  return ran.out;
}

TEST(Completion, KnowsCommandsAndTheirOptions) {
  EXPECT_EQ(Complete({"enq"}), "enqueue\tadd tasks to a queue\n");
  EXPECT_EQ(Complete({"--json", "queue", "li"}), "list\tshow all queues\n");
  EXPECT_EQ(Complete({"work", "--paral"}),
            "--parallel\ttasks to handle at a time; with more than 1, their order can change [1]\n");
  EXPECT_THAT(Complete({"group", "res"}), AllOf(HasSubstr("resume\t"), HasSubstr("reset\t")));
  EXPECT_THAT(Complete({"dlq", "list", "--"}), AllOf(HasSubstr("--older-than\t"), HasSubstr("--server\t")));
}

TEST(Completion, KnowsTheValuesOfOptions) {
  EXPECT_EQ(Complete({"task", "list", "--state", "l"}), "leased\t\n");
  EXPECT_EQ(Complete({"task", "list", "--state=l"}), "--state=leased\t\n");
  EXPECT_EQ(Complete({"completion", "z"}), "zsh\t\n");
  EXPECT_EQ(Complete({"enqueue", "--file", ""}), ":files\n");
}

TEST(Completion, TheValueOfAnOptionIsNoCommand) {
  EXPECT_THAT(Complete({"--timeout", "5s", "wor"}), HasSubstr("work\t"));
  EXPECT_THAT(Complete({"enqueue", "hello", ""}), Not(HasSubstr("queue")));
}

TEST(Completion, MistakesOfferNothing) {
  EXPECT_EQ(Complete({"no-such-command", "x"}), "");
  EXPECT_EQ(Complete({"work", "--no-such-option", "x"}), "");
  EXPECT_EQ(Complete({}), "");
}

}  // namespace
}  // namespace fila::cli
