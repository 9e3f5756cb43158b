// The parts of a node that need no replica: inbox, job thread, applier, disk gauge, standby watch.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "server/node/base/clock.h"
#include "server/node/base/job_thread.h"
#include "server/node/base/published.h"
#include "server/node/loop/inbox.h"
#include "server/node/standby_watch.h"
#include "server/node/storage/applier.h"
#include "server/node/storage/housekeeper.h"

namespace fila::node {
namespace {

Arrival Command(Ticket ticket) {
  replica::SubmitCommand command;
  command.ticket = ticket;
  return {.event = std::move(command), .done = [](CallOutcome&&) {}};
}

Arrival Heartbeat() { return {.event = replica::PeerMessage{}, .done = nullptr}; }

std::vector<Arrival> TakeNow(Inbox* inbox) {
  std::vector<Arrival> arrivals;
  EXPECT_TRUE(inbox->Take(MonotonicNow(), &arrivals));
  return arrivals;
}

TEST(Inbox, KeepsTheOrder) {
  Inbox inbox;
  for (Ticket ticket = 1; ticket <= 3; ++ticket) EXPECT_TRUE(inbox.Push(Lane::kCalls, 1, Command(ticket)));
  const std::vector<Arrival> arrivals = TakeNow(&inbox);
  ASSERT_EQ(arrivals.size(), 3u);
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(std::get<replica::SubmitCommand>(*arrivals[i].event).ticket, i + 1);
  EXPECT_TRUE(TakeNow(&inbox).empty());
}

TEST(Inbox, AHeartbeatOvertakesAFloodOfCalls) {
  Inbox inbox;
  for (Ticket ticket = 1; ticket <= 3 * kCallsPerRoundMax; ++ticket) {
    ASSERT_TRUE(inbox.Push(Lane::kCalls, 1, Command(ticket)));
  }
  EXPECT_EQ(TakeNow(&inbox).size(), kCallsPerRoundMax);
  ASSERT_TRUE(inbox.Push(Lane::kPeers, 1, Heartbeat()));
  const std::vector<Arrival> arrivals = TakeNow(&inbox);
  ASSERT_EQ(arrivals.size(), kCallsPerRoundMax + 1);
  EXPECT_TRUE(std::holds_alternative<replica::PeerMessage>(*arrivals.front().event));
  EXPECT_EQ(std::get<replica::SubmitCommand>(*arrivals.back().event).ticket, 2 * kCallsPerRoundMax);
}

TEST(Inbox, OnlyRefusesCallsWhenItIsFull) {
  Inbox inbox;
  ASSERT_TRUE(inbox.Push(Lane::kCalls, kInboxCallBytesMax, Command(1)));
  Arrival refused = Command(2);
  EXPECT_FALSE(inbox.Push(Lane::kCalls, 1, std::move(refused)));
  EXPECT_TRUE(refused.done != nullptr) << "a refused arrival is untouched";
  EXPECT_TRUE(inbox.Push(Lane::kUpdates, 1, Command(3)));
  EXPECT_TRUE(inbox.Push(Lane::kPeers, 1, Heartbeat()));
  inbox.PushOwn(replica::Drained{});
  inbox.PushBehindCalls(std::move(refused));
  EXPECT_EQ(TakeNow(&inbox).size(), 5u);
  EXPECT_TRUE(inbox.Push(Lane::kCalls, 1, Command(4))) << "there is room again";
}

TEST(Inbox, RefusesTooManyCallsOfAnySize) {
  Inbox inbox;
  for (Ticket ticket = 1; ticket <= kInboxCallsMax; ++ticket) {
    ASSERT_TRUE(inbox.Push(Lane::kCalls, 0, Command(ticket)));
  }
  EXPECT_FALSE(inbox.Push(Lane::kCalls, 0, Command(kInboxCallsMax + 1)));
}

TEST(Inbox, WaitsForAnArrival) {
  Inbox inbox;
  std::thread pusher([&inbox] { inbox.PushOwn(replica::Drained{}); });
  std::vector<Arrival> arrivals;
  EXPECT_TRUE(inbox.Take(std::nullopt, &arrivals));
  EXPECT_EQ(arrivals.size(), 1u);
  pusher.join();
}

// Borrow succeeds as soon as another thread is in Take.
void AwaitTurn(Inbox* inbox) {
  while (!inbox->Borrow()) std::this_thread::yield();
}

TEST(Inbox, NobodyBorrowsTheTurnDuringARound) {
  Inbox inbox;
  EXPECT_FALSE(inbox.Borrow()) << "the first round comes before the first Take";
  TakeNow(&inbox);
  EXPECT_FALSE(inbox.Borrow());
}

TEST(Inbox, ArrivalsAndACloseWaitUntilTheTurnIsGivenBack) {
  for (int round = 0; round < 200; ++round) {
    Inbox inbox;
    const bool closes = round % 2 == 1;
    std::atomic<bool> given_back = false;
    std::jthread loop([&] {
      std::vector<Arrival> arrivals;
      EXPECT_EQ(inbox.Take(std::nullopt, &arrivals), !closes);
      EXPECT_TRUE(given_back);
    });
    AwaitTurn(&inbox);
    EXPECT_FALSE(inbox.Borrow()) << "one at a time";
    closes ? inbox.Close() : inbox.PushOwn(replica::Drained{});
    std::this_thread::yield();
    given_back = true;
    inbox.GiveBack(absl::InfiniteFuture());
    EXPECT_FALSE(inbox.Borrow()) << "it would overtake what waits";
  }
}

TEST(Inbox, ABorrowedRoundCanSetAnEarlierTimer) {
  Inbox inbox;
  std::jthread borrower([&inbox] {
    AwaitTurn(&inbox);
    inbox.GiveBack(MonotonicNow() + absl::Milliseconds(1));
  });
  std::vector<Arrival> arrivals;
  EXPECT_TRUE(inbox.Take(std::nullopt, &arrivals));
  EXPECT_TRUE(arrivals.empty());
}

TEST(AlarmClock, ALaterTimeReplacesOneThatHasCome) {
  const AlarmClock alarm;
  alarm.Set(-absl::Seconds(1));
  EXPECT_TRUE(alarm.Sleep());
  alarm.Set(absl::InfiniteDuration());
  alarm.Ring();
  EXPECT_FALSE(alarm.Sleep());
  alarm.Set(absl::Milliseconds(1));
  EXPECT_TRUE(alarm.Sleep()) << "a ring ends only one sleep";
}

TEST(Inbox, ACloseEndsTheWait) {
  Inbox inbox;
  std::thread closer([&inbox] { inbox.Close(); });
  std::vector<Arrival> arrivals;
  EXPECT_FALSE(inbox.Take(std::nullopt, &arrivals));
  closer.join();
}

TEST(JobThread, RunsAllJobsInOrder) {
  JobThread thread("test");
  std::vector<int> done;
  for (int i = 0; i < 100; ++i) thread.Post([&done, i] { done.push_back(i); });
  thread.Stop();
  ASSERT_EQ(done.size(), 100u);
  EXPECT_TRUE(std::is_sorted(done.begin(), done.end()));
}

// A store that records how many entries each call applies.
class ChunkRecorder final : public store::Store {
 public:
  Configuration configuration() const override { return {}; }
  queue::AppliedState applied() const override { return applied_; }
  absl::Status Apply(const std::vector<store::ToApply>& entries, std::vector<queue::EntryResult>* results,
                     queue::Hints*) override {
    if (failing) return absl::DataLossError("planted");
    chunks.push_back(entries.size());
    for (const store::ToApply& next : entries) {
      EXPECT_EQ(next.entry.header.index, applied_.index + 1);
      applied_.index = next.entry.header.index;
      if (next.results == queue::Results::kWanted) results->push_back({.index = applied_.index, .results = {}});
    }
    return absl::OkStatus();
  }
  absl::Status Flush() override {
    flushes += 1;
    return absl::OkStatus();
  }
  absl::Status WithLock(const std::function<absl::Status(store::LockedStore*)>&) override {
    return absl::UnimplementedError("");
  }
  uint64_t task_count() const override { return 0; }
  absl::Status VisitTasks(const queue::TaskVisitor&) override { return absl::OkStatus(); }

  bool failing = false;
  std::vector<size_t> chunks;
  int flushes = 0;

 private:
  queue::AppliedState applied_;
};

replica::ApplyEntry ToApply(LogIndex index, bool results_wanted = false, std::string body = "x") {
  EntryHeader header;
  header.index = index;
  return {.entry = MakeEntry(header, std::move(body)), .results_wanted = results_wanted};
}

TEST(Applier, AppliesInOrderAndReportsTheRequestedResults) {
  ChunkRecorder store;
  std::vector<LogIndex> results;
  LogIndex reached = 0;
  uint64_t bytes = 0;
  Applier applier(&store, [&](replica::Applied applied, uint64_t applied_bytes) {
    for (const queue::EntryResult& result : applied.results) results.push_back(result.index);
    reached = applied.state.index;
    bytes += applied_bytes;
  });
  applier.Post({ToApply(1), ToApply(2, true)});
  applier.Post({ToApply(3), ToApply(4, true, "four")});
  applier.Stop();
  EXPECT_EQ(reached, 4u);
  EXPECT_EQ(bytes, 7u);
  EXPECT_EQ(results, (std::vector<LogIndex>{2, 4}));
}

TEST(Applier, WritesAreBounded) {
  ChunkRecorder store;
  Applier applier(&store, [](const replica::Applied&, uint64_t) {});
  std::vector<replica::ApplyEntry> entries;
  for (LogIndex index = 1; index <= kApplyEntriesMax + 1; ++index) entries.push_back(ToApply(index));
  entries.push_back(ToApply(kApplyEntriesMax + 2, false, std::string(kApplyBytesMax, 'x')));
  entries.push_back(ToApply(kApplyEntriesMax + 3));
  applier.Post(std::move(entries));
  applier.Stop();
  EXPECT_EQ(store.chunks, (std::vector<size_t>{kApplyEntriesMax, 1, 1, 1}));
}

TEST(ApplierDeathTest, AFailedApplyEndsTheProcess) {
  ::testing::FLAGS_gtest_death_test_style = "threadsafe";
  EXPECT_EXIT(
      {
        ChunkRecorder store;
        store.failing = true;
        Applier applier(&store, [](const replica::Applied&, uint64_t) {});
        applier.Post({ToApply(1)});
        applier.Stop();
      },
      ::testing::ExitedWithCode(1), "node_failed part=store reason=\"planted\"");
}

TEST(DiskGauge, IsLowBelowTheLimitUntilTenPercentAboveIt) {
  DiskGauge gauge(1000);
  EXPECT_FALSE(gauge.Update(1000));
  EXPECT_TRUE(gauge.Update(999));
  EXPECT_TRUE(gauge.low());
  EXPECT_FALSE(gauge.Update(1099)) << "no flapping";
  EXPECT_TRUE(gauge.Update(1100));
  EXPECT_FALSE(gauge.low());
}

TEST(DiskGauge, WithoutALimitItIsNeverLow) {
  DiskGauge gauge(0);
  EXPECT_FALSE(gauge.Update(0));
}

TEST(Housekeeper, ReportsALowDisk) {
  ChunkRecorder store;
  std::promise<bool> reported;
  Housekeeper housekeeper({.data_dir = ::testing::TempDir(), .min_free_disk = uint64_t{1} << 62}, &store, nullptr,
                          [&reported](replica::DiskSpace space) { reported.set_value(space.low); });
  housekeeper.Tick(1);
  EXPECT_TRUE(reported.get_future().get());
  EXPECT_TRUE(housekeeper.StopAndFlush().ok());
  EXPECT_EQ(store.flushes, 1);
}

TEST(Housekeeper, FlushesAfterEnoughAppliedBytes) {
  ChunkRecorder store;
  Housekeeper housekeeper({.data_dir = ::testing::TempDir(), .min_free_disk = 0}, &store, nullptr, [](auto) {});
  housekeeper.OnApplied(kFlushBytes - 1);
  housekeeper.OnApplied(1);
  EXPECT_TRUE(housekeeper.StopAndFlush().ok());
  EXPECT_EQ(store.flushes, 2) << "one for the bytes, one at the stop";
}

TEST(Published, ClusterTimeAdvancesBetweenRoundsOfTheLoop) {
  Published published;
  const absl::Time now = absl::UnixEpoch() + absl::Hours(1);
  EXPECT_LT(published.ClusterTimeUs(now), absl::ToInt64Microseconds(absl::Hours(24)))
      << "cluster time is not known yet";
  replica::View view;
  view.clock.Observe(1'700'000'000'000'000, now);
  published.Update(view);
  EXPECT_EQ(published.ClusterTimeUs(now + absl::Seconds(3)), 1'700'000'003'000'000);
}

TEST(Published, TheLamportClockMovesPastWhatItSaw) {
  Published published;
  EXPECT_EQ(published.NextLamport(0), 1u);
  EXPECT_EQ(published.NextLamport(10), 11u);
  replica::View view;
  view.lamport = 20;
  published.Update(view);
  EXPECT_EQ(published.lamport(), 20u);
  EXPECT_EQ(published.NextLamport(5), 21u);
}

// Node 1 leads, and node 4 is the standby.
class StandbyLag : public ::testing::Test {
 protected:
  StandbyLag() {
    status_.set_leader_id(1);
    status_.add_members()->set_node_id(1);
    status_.mutable_members(0)->set_role(v1::MEMBER_ROLE_LEADER);
    standby_->set_node_id(4);
    standby_->set_membership(v1::MEMBERSHIP_JOINING);
  }

  void Has(LogIndex index) {
    standby_->set_prepared_index(index);
    standby_->set_committed_index(index);
  }

  absl::Duration SecondLater(LogIndex commit) {
    status_.mutable_members(0)->set_committed_index(commit);
    now_ += absl::Seconds(1);
    return watch_.Look(now_, status_).value();
  }

  v1::GetClusterStatusResponse status_;
  v1::Member* const standby_ = status_.add_non_voters();
  StandbyWatch watch_{NodeId{4}};
  absl::Time now_ = absl::UnixEpoch();
};

TEST_F(StandbyLag, GrowsWhileTheStandbyCopiesAtHalfSpeed) {
  for (LogIndex second = 0; second <= 100; ++second) {
    Has(5 * second);
    EXPECT_EQ(SecondLater(10 * second), absl::Seconds((second + 1) / 2));
  }
  Has(1000);
  EXPECT_EQ(SecondLater(1000), absl::ZeroDuration());
}

TEST_F(StandbyLag, IsNeverTooLowAfterHoursOfWrites) {
  EXPECT_EQ(SecondLater(0), absl::ZeroDuration());
  for (LogIndex second = 1; second < 10'000; ++second) SecondLater(second);
  Has(9'000);
  EXPECT_GE(SecondLater(10'000), absl::Seconds(1'000));
  Has(10'000);
  EXPECT_EQ(SecondLater(10'000), absl::ZeroDuration());
}

TEST_F(StandbyLag, IgnoresEntriesThatMayBeFromAFormerLeader) {
  Has(10);
  EXPECT_EQ(SecondLater(10), absl::ZeroDuration());
  standby_->set_prepared_index(30);
  EXPECT_EQ(SecondLater(20), absl::Seconds(1));
}

TEST_F(StandbyLag, IsInfiniteWithALostDiskOrAnotherHistory) {
  Has(10);
  EXPECT_EQ(SecondLater(10), absl::ZeroDuration());
  Has(0);
  EXPECT_EQ(SecondLater(10), absl::InfiniteDuration());
  Has(10);
  EXPECT_EQ(SecondLater(10), absl::ZeroDuration());
  standby_->set_other_history(true);
  EXPECT_EQ(SecondLater(10), absl::InfiniteDuration());
}

}  // namespace
}  // namespace fila::node
