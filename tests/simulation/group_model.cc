#include "tests/simulation/group_model.h"

#include <algorithm>

namespace fila::sim {
namespace {

// So a rate repays `per_1000s` in each microsecond.
constexpr int64_t kDebtPerDelivery = 1'000'000'000;

}  // namespace

void GroupModel::SetQueueRate(Rate rate, int64_t now_us) {
  for (const auto& [name, group] : groups_) Settle(name, now_us);
  queue_rate_ = rate;
  for (const auto& [name, group] : groups_) Settle(name, now_us);
}

void GroupModel::Configure(const storage::v1::ConfigureGroupCommand& command, int64_t now_us) {
  Settle(command.group(), now_us);
  Group& group = groups_.at(command.group());
  const storage::v1::GroupSettings before = group.own;
  const storage::v1::GroupSettings& rate = command.change_rate() ? command.settings() : before;
  const storage::v1::GroupSettings& limit = command.change_limit() ? command.settings() : before;
  group.own.Clear();
  if (rate.has_deliveries_per_1000s()) group.own.set_deliveries_per_1000s(rate.deliveries_per_1000s());
  group.own.set_burst(rate.burst());
  if (limit.has_max_leased()) group.own.set_max_leased(limit.max_leased());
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
  groups_.at(name).debt += kDebtPerDelivery;
}

const GroupModel::Group& GroupModel::Get(const std::string& name) const {
  static const Group untouched;
  const auto found = groups_.find(name);
  return found == groups_.end() ? untouched : found->second;
}

GroupModel::Rate GroupModel::RateOf(const std::string& name) const {
  if (name.empty()) return {};
  const storage::v1::GroupSettings& own = Get(name).own;
  return own.has_deliveries_per_1000s() ? Rate{own.deliveries_per_1000s(), own.burst()} : queue_rate_;
}

bool GroupModel::IsStopped(const std::string& name, int64_t now_us) const {
  return Get(name).own.paused() || Get(name).snoozed_until_us > now_us;
}

int64_t GroupModel::Allowance(const std::string& name, int64_t now_us, int64_t span_us) const {
  const Rate rate = RateOf(name);
  if (rate.per_1000s == 0) return kEndless;
  return (rate.burst * kDebtPerDelivery - DebtAt(name, now_us) + span_us * rate.per_1000s) / kDebtPerDelivery;
}

int64_t GroupModel::TokenUs(const std::string& name) const {
  return RepaidUs(name, (RateOf(name).burst - 1) * kDebtPerDelivery);
}

int64_t GroupModel::OpensUs(const std::string& name) const {
  return Get(name).own.paused() ? kEndless : std::max(Get(name).snoozed_until_us, TokenUs(name));
}

int64_t GroupModel::NeededUntilUs() const {
  int64_t until_us = 0;
  for (const auto& [name, group] : groups_) {
    if (group.has_settings()) return kEndless;
    until_us = std::max({until_us, group.snoozed_until_us, RepaidUs(name, 0)});
  }
  return until_us;
}

int64_t GroupModel::DebtAt(const std::string& name, int64_t now_us) const {
  if (now_us >= RepaidUs(name, 0)) return 0;
  return Get(name).debt - (now_us - Get(name).settled_us) * RateOf(name).per_1000s;
}

int64_t GroupModel::RepaidUs(const std::string& name, int64_t debt) const {
  const Group& group = Get(name);
  const int64_t per_us = RateOf(name).per_1000s;
  if (per_us == 0 || group.debt <= debt) return 0;
  return group.settled_us + (group.debt - debt + per_us - 1) / per_us;
}

// Before a change of the rate, this repays at the old one. After it, this caps the debt at the new burst.
void GroupModel::Settle(const std::string& name, int64_t now_us) {
  Group& group = groups_[name];
  group.debt = std::min(DebtAt(name, now_us), RateOf(name).burst * kDebtPerDelivery);
  group.settled_us = now_us;
}

}  // namespace fila::sim
