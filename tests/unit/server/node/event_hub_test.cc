// How a node's events reach its watchers.
#include "server/node/events/event_hub.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/node/events/event_recorder.h"

namespace fila::node {
namespace {

using api::EventScope;

std::function<void()> NoWake() {
  return [] {};
}

// Events of scope kAll, which don't fill the test's log.
std::vector<Happening> Many(size_t count) {
  std::vector<Happening> happened;
  for (size_t i = 0; i < count; ++i) happened.push_back({.text = "message_sent to=2", .scope = EventScope::kAll});
  return happened;
}

std::vector<std::string> NamesOf(const std::vector<api::EventPtr>& events) {
  std::vector<std::string> names;
  for (const api::EventPtr& event : events) names.push_back(event->name());
  return names;
}

TEST(EventHub, AWatcherGetsEventsWithTheirTimes) {
  EventHub hub(NodeId{3});
  const api::WatchBegun begun = hub.Watch(EventScope::kLogged, 0, NoWake());
  hub.Publish({{.text = "election_win id=3 epoch=4.3", .lamport = 17, .cluster_time_us = 1'700'000'000'123'456},
               {.text = "alone", .lamport = 18}});
  const api::TakenEvents taken = begun.watch->Take(10);
  ASSERT_EQ(taken.events.size(), 2u);
  const v1::Event& event = *taken.events[0];
  EXPECT_EQ(event.node_id(), 3u);
  EXPECT_EQ(event.lamport(), 17u);
  EXPECT_EQ(event.cluster_time().seconds(), 1'700'000'000);
  EXPECT_EQ(event.cluster_time().nanos(), 123'456'000);
  EXPECT_EQ(event.name(), "election_win");
  EXPECT_EQ(event.detail(), "id=3 epoch=4.3");
  EXPECT_TRUE(event.logged());
  EXPECT_EQ(taken.events[1]->name(), "alone");
  EXPECT_EQ(taken.events[1]->detail(), "");
  EXPECT_FALSE(taken.events[1]->has_cluster_time());
  EXPECT_TRUE(begun.watch->Take(10).events.empty());
}

TEST(EventHub, LamportTimesNeverFall) {
  EventHub hub(NodeId{1});
  hub.Publish({{.text = "a", .lamport = 5}, {.text = "of_the_process"}, {.text = "b", .lamport = 9}});
  std::vector<uint64_t> times;
  for (const api::EventPtr& event : hub.Recent(10)) times.push_back(event->lamport());
  EXPECT_EQ(times, (std::vector<uint64_t>{5, 5, 9}));
}

TEST(EventHub, KeepsTheNewestLoggedEvents) {
  EventHub hub(NodeId{1});
  hub.Publish({{.text = "first"}, {.text = "message_sent to=2", .scope = EventScope::kAll}, {.text = "second"}});
  EXPECT_EQ(NamesOf(hub.Recent(10)), (std::vector<std::string>{"first", "second"}));
  EXPECT_EQ(NamesOf(hub.Recent(1)), (std::vector<std::string>{"second"}));
  const api::WatchBegun begun = hub.Watch(EventScope::kAll, 1, NoWake());
  hub.Publish({{.text = "third"}});
  EXPECT_EQ(NamesOf(begun.recent), (std::vector<std::string>{"second"}));
  EXPECT_EQ(NamesOf(begun.watch->Take(10).events), (std::vector<std::string>{"third"}));
}

TEST(EventHub, AFloodOfOneKindDisplacesNoOtherKind) {
  KeptEvents kept;
  const auto add = [&](const char* name, uint64_t lamport) {
    auto event = std::make_shared<v1::Event>();
    event->set_name(name);
    event->set_lamport(lamport);
    kept.Add(std::move(event));
  };
  add("election_win", 1);
  for (uint64_t lamport = 2; lamport <= 5'000; ++lamport) add(lamport % 2 == 0 ? "task_dead" : "reply_cs", lamport);
  const std::vector<api::EventPtr> all = kept.Newest(2 * api::kRecentEventsMax);
  ASSERT_EQ(all.size(), api::kRecentEventsMax);
  EXPECT_EQ(all[0]->name(), "election_win");
  for (size_t i = 1; i < all.size(); ++i) ASSERT_EQ(all[i]->lamport(), 4'001 + i);
}

TEST(EventHub, ASlowWatcherIsDroppedWithoutDelayingOthers) {
  EventHub hub(NodeId{1});
  const api::WatchBegun slow = hub.Watch(EventScope::kAll, 0, NoWake());
  const api::WatchBegun quick = hub.Watch(EventScope::kAll, 0, NoWake());
  const size_t batch = kWatcherEventsMax / 4;
  size_t got = 0;
  for (int i = 0; i < 5; ++i) {  // in one thread, so a publisher that waits for a watcher would hang
    hub.Publish(Many(batch));
    got += quick.watch->Take(2 * batch).events.size();
  }
  EXPECT_EQ(got, 5 * batch) << "the other one missed nothing";
  EXPECT_EQ(hub.dropped(), 1u);
  const api::TakenEvents taken = slow.watch->Take(10);
  EXPECT_TRUE(taken.events.empty());
  EXPECT_EQ(taken.missed, 5 * batch);
  hub.Publish(Many(1));
  EXPECT_EQ(slow.watch->Take(10).missed, 5 * batch) << "it gets no more events";
}

TEST(EventHub, ADroppedWatcherCostsNothingMore) {
  EventHub hub(NodeId{1});
  const api::WatchBegun slow = hub.Watch(EventScope::kAll, 0, NoWake());
  EXPECT_TRUE(hub.everything_watched());
  hub.Publish(Many(kWatcherEventsMax + 1));
  EXPECT_FALSE(hub.everything_watched());
}

TEST(EventHub, WakesAWatcherOnceUntilItHasTakenEverything) {
  EventHub hub(NodeId{1});
  int wakes = 0;
  api::WatchBegun begun = hub.Watch(EventScope::kAll, 0, [&wakes] { ++wakes; });
  hub.Publish(Many(3));
  hub.Publish(Many(1));
  EXPECT_EQ(wakes, 1);
  EXPECT_EQ(begun.watch->Take(3).events.size(), 3u);
  hub.Publish(Many(1));
  EXPECT_EQ(wakes, 1) << "it has not taken everything yet";
  EXPECT_EQ(begun.watch->Take(3).events.size(), 2u);
  EXPECT_EQ(begun.watch->Take(3).events.size(), 0u);
  hub.Publish(Many(1));
  EXPECT_EQ(wakes, 2);
  begun.watch.reset();
  hub.Publish(Many(1));
  EXPECT_EQ(wakes, 2);
}

// The log can be a pipe that nobody reads, or a file on a disk that hangs.
TEST(EventHub, ALogThatHangsHoldsUpNobody) {
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  const int log = dup(STDERR_FILENO);
  dup2(ends[1], STDERR_FILENO);
  std::string written;
  const auto read_all = [&] {
    std::array<char, 4096> bytes{};
    for (ssize_t size = 1; size > 0;) {
      size = read(ends[0], bytes.data(), bytes.size());
      if (size > 0) written.append(bytes.data(), static_cast<size_t>(size));
    }
  };
  std::jthread reader;
  {
    EventHub hub(NodeId{1});
    constexpr size_t kEvents = 2 * kLogLinesMax;
    std::future<void> published = std::async(std::launch::async, [&hub] {
      for (size_t i = 0; i < kEvents; ++i) hub.Publish({{.text = "hung"}});
    });
    EXPECT_EQ(published.wait_for(std::chrono::seconds(20)), std::future_status::ready);
    pollfd first_line = {.fd = ends[0], .events = POLLIN};
    EXPECT_EQ(poll(&first_line, 1, /*timeout=*/20'000), 1) << "the log's thread has written nothing";
    dup2(log, STDERR_FILENO);
    close(ends[1]);
    reader = std::jthread(read_all);
  }
  reader.join();
  close(ends[0]);
  close(log);
  EXPECT_THAT(written, ::testing::HasSubstr("hung"));
}

TEST(EventHub, WatchersAreBounded) {
  EventHub hub(NodeId{1});
  std::vector<api::WatchBegun> watches;
  for (size_t i = 0; i < kWatchersMax; ++i) watches.push_back(hub.Watch(EventScope::kLogged, 0, NoWake()));
  EXPECT_EQ(hub.Watch(EventScope::kLogged, 0, NoWake()).watch, nullptr);
  watches.pop_back();
  EXPECT_NE(hub.Watch(EventScope::kLogged, 0, NoWake()).watch, nullptr);
}

// A round in which node 1 receives a PREPARE from node 3, traces two events, and answers.
void RunRound(EventRecorder* recorder, LogIndex commit_before, LogIndex commit_after) {
  replica::View view;
  view.commit = commit_before;
  recorder->BeginRound([&view] { return view; });
  replica::PeerMessage message;
  message.envelope.set_source(3);
  message.envelope.set_lamport(20);
  for (const LogIndex index : {7, 8}) message.envelope.mutable_prepare()->add_entries()->set_index(index);
  recorder->Before(message);
  replica::Effects effects;
  effects.received_lamport = 21;
  peer::v1::Envelope& answer = effects.send.emplace_back();
  answer.set_target(3);
  answer.set_lamport(22);
  answer.mutable_prepare_ok()->set_last_index(8);
  effects.trace.push_back({.text = "before_the_answer", .lamport = 21});
  effects.trace.push_back({.text = "after_the_answer", .lamport = 22});
  recorder->After(effects);
  view.commit = commit_after;
  view.accepted = {4, NodeId{3}};
  view.lamport = 22;
  view.clock.Begin(/*last_stamp_us=*/5'000'000, absl::UnixEpoch());
  recorder->EndRound(view, absl::UnixEpoch() + absl::Seconds(1));
  recorder->Publish();
}

TEST(EventRecorder, AWatcherOfAllEventsGetsMessagesAndCommitsInLamportOrder) {
  EventHub hub(NodeId{1});
  EventRecorder recorder(&hub);
  const api::WatchBegun begun = hub.Watch(EventScope::kAll, 0, NoWake());
  RunRound(&recorder, 6, 8);
  std::vector<std::string> lines;
  for (const api::EventPtr& event : begun.watch->Take(10).events) {
    lines.push_back(absl::StrCat(event->lamport(), " ", event->name(), " ", event->detail()));
    EXPECT_EQ(event->cluster_time().seconds(), 6);
  }
  EXPECT_EQ(lines, (std::vector<std::string>{"21 message_received from=3 type=prepare sent_lamport=20 entries=7-8",
                                             "21 before_the_answer ", "22 message_sent to=3 type=prepare_ok through=8",
                                             "22 after_the_answer ", "22 commit_learned from=7 through=8 epoch=4.3"}));
  RunRound(&recorder, 8, 8);
  for (const api::EventPtr& event : begun.watch->Take(10).events) EXPECT_NE(event->name(), "commit_learned");
}

TEST(EventRecorder, WithoutAWatcherOfAllEventsMessagesAreNotRecorded) {
  EventHub hub(NodeId{1});
  EventRecorder recorder(&hub);
  const api::WatchBegun begun = hub.Watch(EventScope::kLogged, 0, NoWake());
  RunRound(&recorder, 6, 8);
  EXPECT_EQ(NamesOf(begun.watch->Take(10).events), (std::vector<std::string>{"before_the_answer", "after_the_answer"}));
}

}  // namespace
}  // namespace fila::node
