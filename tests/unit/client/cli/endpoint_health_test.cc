// Runs EndpointHealth between a simulated queue and endpoint, for times that no test on real servers can wait.
#include "client/cli/post/endpoint_health.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <vector>

namespace fila::cli {
namespace {

class EndpointHealthTest : public ::testing::Test {
 protected:
  static constexpr absl::Duration kTick = absl::Milliseconds(50);  // each request takes this long

  struct Task {
    int attempts = 0;
    std::vector<absl::Duration> sent_at;
    absl::Duration done_at = absl::InfiniteDuration();
  };

  // Gets the tasks of the open requests, and gives the reply to one of them.
  using Endpoint = std::function<Reply(const std::vector<int>& open, int task)>;

  void Fill(int tasks, int attempts) {
    attempts_max_ = attempts;
    for (int i = 0; i < tasks; ++i) {
      ready_.insert(static_cast<int>(tasks_.size()));
      tasks_.emplace_back();
    }
  }

  // Paces the probes as Outage does.
  void Run(absl::Duration time, size_t parallel, const Endpoint& endpoint) {
    for (const absl::Duration end = now_ + time; now_ < end; now_ += kTick) {
      while (!delayed_.empty() && delayed_.begin()->first <= now_)
        ready_.insert(delayed_.extract(delayed_.begin()).mapped());
      if (!health_.slow()) pause_ = absl::Milliseconds(100);
      if (!health_.turn_open()) planned_ = std::min(next_turn_, health_.NextDue());
      if (health_.slow() && now_ >= planned_) health_.OpenTurn(planned_);
      std::vector<int> open;
      std::vector<EndpointHealth::Ticket> tickets;
      while (!ready_.empty() && open.size() < parallel && (!health_.slow() || health_.turn_open())) {
        const int task = ready_.extract(ready_.begin()).value();
        EndpointHealth::Ticket ticket = health_.Begin(std::to_string(task), now_);
        if (ticket.put_off) {
          delayed_.emplace(now_ + *ticket.put_off, task);
        } else {
          open.push_back(task);
          tickets.push_back(std::move(ticket));
        }
      }
      for (size_t i = 0; i < open.size(); ++i) Settle(open[i], tickets[i], endpoint(open, open[i]));
    }
  }

  void Settle(int id, const EndpointHealth::Ticket& ticket, Reply reply) {
    Task& task = tasks_[id];
    ++requests_;
    task.sent_at.push_back(now_);
    const auto asked = reply == Reply::kBusy ? retry_after_ : std::nullopt;
    const std::optional<absl::Duration> excuse = health_.End(ticket, reply, asked, now_);
    if (!ticket.probe) {
      next_turn_ = now_ + pause_;
    } else if (planned_ == next_turn_) {
      pause_ = ticket.known && !excuse ? absl::Milliseconds(100) : std::min(pause_ * 1.5, absl::Seconds(5));
      next_turn_ = now_ + pause_;
    }
    if (reply == Reply::kThrough) {
      task.done_at = now_;
    } else if (asked || excuse) {
      delayed_.emplace(now_ + (asked ? *asked : *excuse), id);
    } else if (++task.attempts < attempts_max_) {
      delayed_.emplace(now_ + absl::Milliseconds((50 + random_() % 13) << task.attempts), id);
    } else {
      dead_.insert(id);
    }
  }

  static Endpoint Always(Reply reply) {
    return [reply](const std::vector<int>&, int) { return reply; };
  }
  static Endpoint CrashedByFirst(int tasks, Reply reply) {
    return [=](const std::vector<int>&, int task) { return task < tasks ? reply : Reply::kThrough; };
  }
  Endpoint RefusesEachTask(size_t times, Reply reply) {
    return [=, this](const std::vector<int>&, int task) {
      return tasks_[task].sent_at.size() < times ? reply : Reply::kThrough;
    };
  }
  size_t left() const { return ready_.size() + delayed_.size(); }

  EndpointHealth health_;
  std::vector<Task> tasks_;
  std::set<int> ready_;
  std::multimap<absl::Duration, int> delayed_;
  std::set<int> dead_;
  int attempts_max_ = 0;
  int requests_ = 0;
  std::minstd_rand random_;
  absl::Duration now_;
  absl::Duration pause_;
  absl::Duration next_turn_;
  absl::Duration planned_;
  std::optional<absl::Duration> retry_after_;  // of each 429
};

TEST_F(EndpointHealthTest, AnOutageOfANightBehindAProxyLeavesNoDeadLetter) {
  Fill(10'000, 2);
  Run(absl::Hours(8), 32, Always(Reply::kAbsent));
  EXPECT_LT(requests_, 8 * 3600 / 4);
  Run(absl::Minutes(8), 32, Always(Reply::kThrough));
  EXPECT_EQ(dead_.size() + left(), 0U);
}

TEST_F(EndpointHealthTest, AfterAShortOutageAllTasksFollowSoon) {
  Fill(10, 2);
  Run(absl::Minutes(10), 4, Always(Reply::kAbsent));
  Run(absl::Seconds(45), 4, Always(Reply::kThrough));
  EXPECT_EQ(dead_.size() + left(), 0U);
}

TEST_F(EndpointHealthTest, BrokenProbesSpreadTheirAttemptsOverTheQueue) {
  Fill(50, 2);
  Run(absl::Minutes(3), 4, Always(Reply::kBroken));
  EXPECT_EQ(dead_.size(), 0U);
}

TEST_F(EndpointHealthTest, AFewTasksThatAllFailOutliveARestartButDieInTheEnd) {
  Fill(5, 3);
  Run(absl::Seconds(10), 4, Always(Reply::kAbsent));
  EXPECT_EQ(dead_.size(), 0U);
  Run(absl::Minutes(2), 4, Always(Reply::kAbsent));
  EXPECT_EQ(dead_.size(), 5U);
}

TEST_F(EndpointHealthTest, ATaskThatFailsAloneSlowsNothing) {
  Fill(1, 5);
  Run(absl::Seconds(3), 4, Always(Reply::kAbsent));
  EXPECT_EQ(requests_, 5);
  EXPECT_EQ(dead_.size(), 1U);
  EXPECT_FALSE(health_.slow());
}

TEST_F(EndpointHealthTest, CrashingTasksAtTheHeadLetTheOthersPassAndDie) {
  Fill(110, 5);
  Run(absl::Seconds(20), 1, CrashedByFirst(10, Reply::kAbsent));
  EXPECT_LT(tasks_.back().done_at, now_);
  Run(absl::Minutes(2), 1, CrashedByFirst(10, Reply::kAbsent));
  EXPECT_EQ(dead_.size(), 10U);
  EXPECT_EQ(left(), 0U);
}

TEST_F(EndpointHealthTest, EachProbeGetsFurtherThroughManyCrashingTasks) {
  Fill(501, 3);
  Run(absl::Seconds(500 * 6), 1, CrashedByFirst(500, Reply::kAbsent));
  EXPECT_LT(tasks_.back().done_at, now_);
  Run(absl::Hours(2), 1, CrashedByFirst(500, Reply::kAbsent));
  EXPECT_EQ(dead_.size(), 500U);
}

TEST_F(EndpointHealthTest, ATaskThatKillsTheServerTakesNoBystanderWithIt) {
  for (int story = 0; story < 500; ++story) {
    const size_t parallel = 2 + random_() % (story % 2 == 0 ? 3 : 30);
    const int tasks = 2 << random_() % 8;
    const absl::Duration restart = absl::Milliseconds(random_() % 3500);
    const int killer = static_cast<int>(tasks_.size() + random_() % tasks);
    health_ = {};
    dead_.clear();
    Fill(tasks, 3);
    absl::Duration down_until = -kTick;
    Run(absl::Minutes(3), parallel, [&](const std::vector<int>& open, int) {
      if (now_ > down_until && std::count(open.begin(), open.end(), killer) > 0) down_until = now_ + restart;
      return now_ <= down_until ? Reply::kAbsent : Reply::kThrough;
    });
    ASSERT_EQ(dead_, std::set{killer}) << parallel << " at a time of " << tasks << ", restarts in " << restart;
    ASSERT_EQ(left(), 0U);
  }
}

TEST_F(EndpointHealthTest, ALimitOfOneRequestASecondUsesHardlyAnyAttempts) {
  Fill(200, 3);
  absl::Duration allowed;
  Run(absl::Minutes(10), 8, [&](const std::vector<int>&, int) {
    if (now_ < allowed) return Reply::kBusy;
    allowed = now_ + absl::Seconds(1);
    return Reply::kThrough;
  });
  EXPECT_EQ(dead_.size() + left(), 0U);
}

TEST_F(EndpointHealthTest, ASnoozedTaskComesBackWhenItIsDueAlthoughNewTasksWait) {
  retry_after_ = absl::Seconds(20);
  Fill(100, 1);
  Run(absl::Minutes(5), 4, RefusesEachTask(2, Reply::kBusy));
  for (const Task& task : tasks_) {
    ASSERT_EQ(task.sent_at.size(), 3U);
    ASSERT_LT(task.done_at - task.sent_at[0], absl::Seconds(43));
  }
}

TEST_F(EndpointHealthTest, NewTasksDoNotGetAllTheProbes) {
  for (const Reply reply : {Reply::kBusy, Reply::kAbsent}) {
    Fill(100, 3);
    Run(absl::Minutes(2), 1, RefusesEachTask(1, reply));
    EXPECT_EQ(dead_.size() + left(), 0U);
  }
}

TEST_F(EndpointHealthTest, TasksThatAreAlwaysSnoozedDoNotGetAllTheProbes) {
  retry_after_ = absl::Seconds(1);
  Fill(40, 1);
  Run(absl::Minutes(5), 1, CrashedByFirst(30, Reply::kBusy));
  EXPECT_EQ(left(), 30U);
}

TEST_F(EndpointHealthTest, AnEndpointThatSnoozesEverythingGetsFewRequests) {
  retry_after_ = absl::Seconds(1);
  Fill(10'000, 1);
  Run(absl::Hours(1), 8, Always(Reply::kBusy));
  EXPECT_LT(requests_, 2000);
}

}  // namespace
}  // namespace fila::cli
