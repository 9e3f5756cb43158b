#include "tests/simulation/oracle/replay.h"

#include <tuple>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/task_machine.h"

namespace fila::sim {

queue::MapTable Replay::After(int commands) {
  if (unapplied_.size() > 1) {
    queue::TaskMachine machine(&table_);
    const auto newest = unapplied_.end() - 1;
    for (auto entry = unapplied_.begin(); entry != newest; ++entry) machine.Apply(*entry, queue::Results::kNone);
    unapplied_.erase(unapplied_.begin(), newest);
  }
  storage::v1::Batch batch;
  std::ignore = batch.ParseFromString(*unapplied_.back().body);
  batch.mutable_commands()->DeleteSubrange(commands, batch.commands_size() - commands);
  queue::MapTable table = table_;
  queue::TaskMachine(&table).Apply(MakeEntry(unapplied_.back().header, batch.SerializeAsString()),
                                   queue::Results::kNone);
  return table;
}

}  // namespace fila::sim
