// Large, lopsided task states. Each has the queue "q". Its tasks, groups, sets and schedules have numbered names.
#ifndef FILA_TESTS_BOUNDED_STATES_H_
#define FILA_TESTS_BOUNDED_STATES_H_

#include <functional>
#include <string>
#include <vector>

#include "server/replica/options.h"
#include "tests/bounded/counted_machine.h"

namespace fila::queue::testing {

inline std::string Numbered(uint64_t number) { return "n" + std::to_string(number); }

inline constexpr int kUsualSize = 30'000;
// That, or what the environment variable FILA_BOUNDED_SIZE says.
int LargeSize();

// Builds a state, and writes rows to disk on the way, as a node does.
class State {
 public:
  static std::vector<std::string> Shapes();

  // `size`: how many it has of what makes it large; a multiple of 1,000.
  State(const std::string& shape, int size);
  // An empty one.
  explicit State(int size);

  // Applies one entry.
  std::vector<storage::v1::CommandResult> Run(const std::vector<Command>& commands);
  // Applies `count` commands, in entries as full as the leader makes them. Repeats those that are put off.
  void ForEach(int count, const std::function<Command(int)>& make,
               size_t per_entry_max = replica::Limits().batch_commands);

  int size() const { return size_; }
  Table& table() { return disk_.table(); }
  CountedMachine& machine() { return machine_; }

 private:
  friend class Builder;

  const int size_;
  int entries_ = 0;
  DiskTable disk_;
  CountedMachine machine_{&disk_.table(), &disk_};
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_BOUNDED_STATES_H_
