// Large, lopsided task states. Each has the queue "q". Its tasks, groups, sets and schedules have numbered names.
#ifndef FILA_TESTS_BOUNDED_STATES_H_
#define FILA_TESTS_BOUNDED_STATES_H_

#include <string>
#include <vector>

#include "tests/bounded/counted_machine.h"

namespace fila::queue::testing {

inline std::string Numbered(uint64_t number) { return "n" + std::to_string(number); }

// Builds a state, and writes rows to disk on the way, as a node does.
class State {
 public:
  static std::vector<std::string> Shapes();

  // `size`: how many it has of what makes it large; a multiple of 1,000.
  State(const std::string& shape, int size);

  int size() const { return size_; }
  Table& table() { return disk_.table(); }
  const CountedMachine& machine() const { return machine_; }

 private:
  friend class Builder;

  const int size_;
  DiskTable disk_;
  CountedMachine machine_{&disk_.table(), &disk_};
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_BOUNDED_STATES_H_
