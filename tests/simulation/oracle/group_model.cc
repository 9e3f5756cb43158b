#include "tests/simulation/oracle/group_model.h"

#include <algorithm>

#include "absl/numeric/int128.h"

namespace fila::sim {

GroupModel::Rate GroupModel::Rate::Of(int64_t per_1000s, int64_t burst, const storage::v1::RateDetail& detail) {
  if (per_1000s == 0) return {};
  Rate rate{.per_1000s = per_1000s, .burst = burst, .catch_up = detail.catch_up()};
  if (detail.period_us() != 0) rate.cost = static_cast<int64_t>(detail.period_us());
  return rate;
}

void GroupModel::SetQueueRate(Rate rate, int64_t now_us) {
  queue_rate_ = rate;
  for (const auto& [name, group] : groups_) Settle(name, now_us);
}

void GroupModel::Configure(const storage::v1::ConfigureGroupCommand& command, int64_t now_us) {
  Group& group = groups_[command.group()];
  const storage::v1::GroupSettings before = group.own;
  const storage::v1::GroupSettings& rate = command.change_rate() ? command.settings() : before;
  const storage::v1::GroupSettings& limit = command.change_limit() ? command.settings() : before;
  group.own.Clear();
  if (rate.has_deliveries_per_1000s()) group.own.set_deliveries_per_1000s(rate.deliveries_per_1000s());
  group.own.set_burst(rate.burst());
  if (rate.has_rate_detail()) *group.own.mutable_rate_detail() = rate.rate_detail();
  if (limit.has_max_leased()) group.own.set_max_leased(limit.max_leased());
  const storage::v1::GroupSettings& share = command.change_weight() ? command.settings() : before;
  if (share.has_weight()) group.own.set_weight(share.weight());
  const storage::v1::GroupSettings& size = command.change_max_tasks() ? command.settings() : before;
  if (size.has_max_tasks()) group.own.set_max_tasks(size.max_tasks());
  group.own.set_paused((command.change_pause() ? command.settings() : before).paused());
  if (command.change_pause() && !group.own.paused()) group.snoozed_until_us = 0;
  Settle(command.group(), now_us);
}

void GroupModel::Snooze(const std::string& name, int64_t until_us) {
  if (name.empty()) return;
  Group& group = groups_[name];
  group.snoozed_until_us = std::max(group.snoozed_until_us, until_us);
}

void GroupModel::Deliver(const std::string& name, int64_t now_us) {
  if (RateOf(name).per_1000s == 0) return;
  Settle(name, now_us);
  groups_.at(name).debt = DebtAt(name, now_us) + RateOf(name).cost;
}

void GroupModel::Refund(const std::string& name, int64_t now_us) {
  const Rate rate = RateOf(name);
  Settle(name, now_us);
  const int64_t debt = DebtAt(name, now_us) - rate.cost;
  groups_.at(name).debt = debt > 0 ? debt : rate.idle_debt();
}

const GroupModel::Group& GroupModel::Get(const std::string& name) const {
  static const Group untouched;
  const auto found = groups_.find(name);
  return found == groups_.end() ? untouched : found->second;
}

GroupModel::Rate GroupModel::RateOf(const std::string& name) const {
  if (name.empty()) return {};
  const storage::v1::GroupSettings& own = Get(name).own;
  return own.has_deliveries_per_1000s() ? Rate::Of(own.deliveries_per_1000s(), own.burst(), own.rate_detail())
                                        : queue_rate_;
}

int64_t GroupModel::StoppedUntilUs(const std::string& name) const {
  return Get(name).own.paused() ? kEndless : Get(name).snoozed_until_us;
}

bool GroupModel::IsStopped(const std::string& name, int64_t now_us) const { return StoppedUntilUs(name) > now_us; }

int64_t GroupModel::Allowance(const std::string& name, int64_t now_us, int64_t span_us) const {
  const Rate rate = RateOf(name);
  if (rate.per_1000s == 0) return kEndless;
  return (rate.burst * rate.cost - DebtAt(name, now_us) + span_us * rate.per_1000s) / rate.cost;
}

int64_t GroupModel::TokenUs(const std::string& name) const {
  return RepaidUs(name, (RateOf(name).burst - 1) * RateOf(name).cost);
}

int64_t GroupModel::OpensUs(const std::string& name) const { return std::max(StoppedUntilUs(name), TokenUs(name)); }

int64_t GroupModel::NeededUntilUs() const {
  int64_t until_us = 0;
  for (const auto& [name, group] : groups_) {
    if (group.has_settings()) return kEndless;
    until_us = std::max({until_us, group.snoozed_until_us, RepaidUs(name, group.rate.idle_debt())});
  }
  return until_us;
}

int64_t GroupModel::DebtAt(const std::string& name, int64_t now_us) const {
  const Rate& rate = Get(name).rate;
  const int64_t debt = UnpaidAt(name, now_us);
  return debt == rate.idle_debt() ? 0 : std::max(debt, -rate.cost / 2);
}

int64_t GroupModel::UnpaidAt(const std::string& name, int64_t now_us) const {
  const Group& group = Get(name);
  if (now_us >= RepaidUs(name, group.rate.idle_debt())) return group.rate.idle_debt();
  return group.debt - (now_us - group.settled_us) * group.rate.per_1000s;
}

int64_t GroupModel::RepaidUs(const std::string& name, int64_t debt) const {
  const Group& group = Get(name);
  const int64_t per_us = group.rate.per_1000s;
  if (per_us == 0 || group.debt <= debt) return 0;
  return group.settled_us + (group.debt - debt + per_us - 1) / per_us;
}

// A new rate takes over as many deliveries of debt as its burst allows.
void GroupModel::Settle(const std::string& name, int64_t now_us) {
  Group& group = groups_[name];
  group.debt = UnpaidAt(name, now_us);
  group.settled_us = now_us;
  const Rate rate = RateOf(name);
  if (rate == group.rate) return;
  const auto debt = static_cast<int64_t>(absl::int128(group.debt) * rate.cost / group.rate.cost);
  group.debt = group.debt <= 0 ? rate.idle_debt() : std::min(debt, rate.burst * rate.cost);
  group.rate = rate;
}

}  // namespace fila::sim
