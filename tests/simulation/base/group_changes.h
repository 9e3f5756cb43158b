// Random changes of the rates, limits, weights and pauses of groups.
#ifndef FILA_TESTS_SIMULATION_BASE_GROUP_CHANGES_H_
#define FILA_TESTS_SIMULATION_BASE_GROUP_CHANGES_H_

#include <cstdint>
#include <string>

#include "fila/storage/v1/command.pb.h"
#include "tests/simulation/base/random.h"

namespace fila::sim {

inline std::string DrawGroup(Random* random) { return std::string(1, random->Chance(0.5) ? 'g' : 'h'); }

inline storage::v1::RateDetail DrawRateDetail(Random* random) {
  storage::v1::RateDetail detail;
  detail.set_catch_up(random->Chance(0.7));
  if (!detail.catch_up() || random->Chance(0.5)) detail.set_period_us(700'000'001 + random->Below(2) * 500'000'000);
  return detail;
}

// Changes one group, or the queue's rate for all groups; then the caller must set `call`. Most rates are small
// multiples of `per_1000s`. A few are so low that they limit the demand.
inline storage::v1::Command DrawGroupChange(Random* random, const std::string& queue, const std::string& request_id,
                                            uint32_t per_1000s) {
  const auto below = [random](uint64_t end) { return static_cast<uint32_t>(random->Below(end)); };
  const uint32_t unit = random->Chance(0.15) ? 23 : per_1000s;
  const uint32_t rate = below(4) * unit;
  const uint32_t burst = rate == 0 ? 0 : below(3) + 1;
  const bool detailed = rate != 0 && random->Chance(0.5);
  storage::v1::Command command;
  if (random->Chance(0.3)) {
    command.mutable_configure_queue()->set_queue(queue);
    command.mutable_configure_queue()->mutable_settings()->set_group_deliveries_per_1000s(rate);
    command.mutable_configure_queue()->mutable_settings()->set_group_burst(burst);
    if (random->Chance(0.5)) {
      const uint32_t limit = random->Chance(0.5) ? below(8) : 0;
      command.mutable_configure_queue()->mutable_settings()->set_max_tasks_per_group(limit);
    }
    if (detailed)
      *command.mutable_configure_queue()->mutable_settings()->mutable_group_rate_detail() = DrawRateDetail(random);
    return command;
  }
  storage::v1::ConfigureGroupCommand* change = command.mutable_configure_group();
  change->set_queue(queue);
  change->set_group(DrawGroup(random));
  change->set_request_id(request_id);
  change->set_change_rate(random->Chance(0.6));
  change->set_change_limit(random->Chance(0.6));
  change->set_change_pause(random->Chance(0.6));
  if (random->Chance(0.5)) {
    change->mutable_settings()->set_deliveries_per_1000s(rate);
    change->mutable_settings()->set_burst(burst);
    if (detailed) *change->mutable_settings()->mutable_rate_detail() = DrawRateDetail(random);
  }
  if (random->Chance(0.4)) change->mutable_settings()->set_max_leased(below(4));
  change->set_change_max_tasks(random->Chance(0.6));
  if (random->Chance(0.3)) change->mutable_settings()->set_max_tasks(below(8));
  change->set_change_weight(random->Chance(0.5));
  if (random->Chance(0.6)) change->mutable_settings()->set_weight(below(3) + 1);
  change->mutable_settings()->set_paused(random->Chance(0.25));
  return command;
}

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_BASE_GROUP_CHANGES_H_
