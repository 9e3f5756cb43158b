// The rates, limits, pauses and snoozes of the groups of one queue, for QueueOracle. It shares no code with
// server/queue: it has no timers, forgets no group, and settles every group when a rate changes.
#ifndef FILA_TESTS_SIMULATION_ORACLE_GROUP_MODEL_H_
#define FILA_TESTS_SIMULATION_ORACLE_GROUP_MODEL_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "fila/storage/v1/queue.pb.h"

namespace fila::sim {

// Times are cluster times. The empty group, that of tasks without one, is never held. Not thread-safe.
class GroupModel {
 public:
  static constexpr int64_t kEndless = INT64_MAX / 2;

  struct Rate {
    friend bool operator==(const Rate&, const Rate&) = default;
    static Rate Of(int64_t per_1000s, int64_t burst, const storage::v1::RateDetail& detail);
    // Whether less than a burst is repaid in this time.
    bool Refunds(int64_t age_us) const { return per_1000s != 0 && age_us * per_1000s < burst * cost; }
    // The least debt. A group that has reached it counts as having none.
    int64_t idle_debt() const { return catch_up ? -1'000'000 * per_1000s : 0; }

    int64_t per_1000s = 0;  // 0: no limit
    int64_t burst = 0;
    int64_t cost = 1'000'000'000;  // the debt for one delivery. Each microsecond repays `per_1000s`
    bool catch_up = false;
  };
  struct Group {
    bool has_settings() const { return own.ByteSizeLong() > 0; }

    storage::v1::GroupSettings own;
    int64_t snoozed_until_us = 0;
    Rate rate;         // since settled_us
    int64_t debt = 0;  // at settled_us
    int64_t settled_us = 0;
  };

  void SetQueueRate(Rate rate, int64_t now_us);
  void Configure(const storage::v1::ConfigureGroupCommand& command, int64_t now_us);
  void Snooze(const std::string& name, int64_t until_us);
  void Deliver(const std::string& name, int64_t now_us);
  void Refund(const std::string& name, int64_t now_us);

  // Those that were ever configured, snoozed or in debt.
  const std::map<std::string, Group>& all() const { return groups_; }
  const Group& Get(const std::string& name) const;
  bool has_queue_rate() const { return queue_rate_.per_1000s != 0; }
  Rate RateOf(const std::string& name) const;
  int64_t WeightOf(const std::string& name) const { return std::max<int64_t>(Get(name).own.weight(), 1); }
  // From when it is neither paused nor snoozed.
  int64_t StoppedUntilUs(const std::string& name) const;
  // Whether it is paused or snoozed.
  bool IsStopped(const std::string& name, int64_t now_us) const;
  // How many deliveries its rate allows from `now_us` to `span_us` later.
  int64_t Allowance(const std::string& name, int64_t now_us, int64_t span_us = 0) const;
  // From when its rate allows a delivery.
  int64_t TokenUs(const std::string& name) const;
  // From when it can get a task, unless a command changes that.
  int64_t OpensUs(const std::string& name) const;
  // Until when some group has settings, a snooze or debt.
  int64_t NeededUntilUs() const;

 private:
  // As far as a delivery can use it.
  int64_t DebtAt(const std::string& name, int64_t now_us) const;
  int64_t UnpaidAt(const std::string& name, int64_t now_us) const;
  // From when the debt is at most `debt`.
  int64_t RepaidUs(const std::string& name, int64_t debt) const;
  void Settle(const std::string& name, int64_t now_us);

  Rate queue_rate_;
  std::map<std::string, Group> groups_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ORACLE_GROUP_MODEL_H_
