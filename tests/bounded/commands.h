// Commands for groups and sets, for the queue "q" of a State.
#ifndef FILA_TESTS_BOUNDED_COMMANDS_H_
#define FILA_TESTS_BOUNDED_COMMANDS_H_

#include <cstdint>
#include <string>

#include "server/queue/rows/lookup.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::queue::testing {

inline constexpr int64_t kHourUs = 3600 * kSecondUs;

// With a burst of one. 0: no limit.
inline Command RateOfEachGroup(uint32_t per_1000s) {
  Command command;
  command.mutable_configure_queue()->set_queue("q");
  command.mutable_configure_queue()->set_call(~per_1000s);
  command.mutable_configure_queue()->mutable_settings()->set_group_deliveries_per_1000s(per_1000s);
  command.mutable_configure_queue()->mutable_settings()->set_group_burst(per_1000s == 0 ? 0 : 1);
  return command;
}

// Also gives the group a limit of its own, which it never reaches, so that it has settings either way.
inline Command PauseOfGroup(const std::string& group, bool paused) {
  Command command;
  storage::v1::ConfigureGroupCommand* change = command.mutable_configure_group();
  change->set_queue("q");
  change->set_group(group);
  change->set_request_id((paused ? "pause " : "resume ") + group);
  change->set_change_pause(true);
  change->set_change_limit(true);
  change->mutable_settings()->set_paused(paused);
  change->mutable_settings()->set_max_leased(100);
  return command;
}

inline Command DeletionOf(const Table& table, const std::string& queue) {
  Command command;
  command.mutable_delete_queue()->set_queue(queue);
  command.mutable_delete_queue()->set_number(FindQueue(table, queue).value().number);
  command.mutable_delete_queue()->set_force(true);
  return command;
}

// The set is abandoned after an hour. Its follow-up task goes to a queue with the set's name.
inline Command OpeningOf(const std::string& set, const std::string& parent = "") {
  Command command;
  command.mutable_change_set()->set_name(set);
  storage::v1::SetDefinition* definition = command.mutable_change_set()->mutable_open();
  definition->set_abandon_after_us(kHourUs);
  definition->set_count_redriven(true);
  *definition->mutable_follow_up() = Enqueue({""}, set).enqueue();
  definition->mutable_follow_up()->mutable_tasks(0)->set_set(parent);
  return command;
}

// Has no name if there is no such set.
inline storage::v1::SetState StateOfSet(const Table& table, const std::string& name) {
  std::string key;
  std::string bytes;
  storage::v1::SetState set;
  return table.Get(SetKey(name, &key), &bytes) && set.ParseFromString(bytes) ? set : storage::v1::SetState();
}

inline Command ClosingOf(const Table& table, const std::string& set) {
  Command command;
  command.mutable_change_set()->set_name(set);
  command.mutable_change_set()->set_number(StateOfSet(table, set).number());
  command.mutable_change_set()->set_close(true);
  return command;
}

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_BOUNDED_COMMANDS_H_
