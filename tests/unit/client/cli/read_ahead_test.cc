// Tests that the reads of many queues overlap, and keep their order.
#include "client/cli/settings/read_ahead.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "absl/synchronization/notification.h"

namespace fila::cli {
namespace {

// The first queue answers only once the second has been asked.
std::string ReadSecondFirst(client::Client&, const std::string& queue) {
  static absl::Notification second_asked;
  if (queue == "1001" && !second_asked.HasBeenNotified()) second_asked.Notify();
  return queue != "1000" || second_asked.WaitForNotificationWithTimeout(absl::Minutes(1)) ? queue : "alone";
}

TEST(ReadAhead, ASlowAnswerHoldsUpNoOtherReadAndKeepsItsPlace) {
  std::map<std::string, int> queues;
  for (size_t number = 0; number < 3 * kReadsAheadMax; ++number) queues[std::to_string(1000 + number)];
  client::Client unused({.servers = {"no port"}, .log = [](const std::string&) {}});
  ReadAhead answers(unused, &ReadSecondFirst, queues);
  for (const auto& queue : queues) EXPECT_EQ(answers.Next(), queue.first);
}

}  // namespace
}  // namespace fila::cli
