// Collects the outages of a chaos run and prints them as a table.
#ifndef FILA_TESTS_CHAOS_OUTAGES_H_
#define FILA_TESTS_CHAOS_OUTAGES_H_

#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/chaos/faults.h"

namespace fila::chaos {

class Outages {
 public:
  // Each of these faults gets a row, even if the run ends before its turn.
  explicit Outages(const std::vector<const Fault*>& faults) {
    for (const Fault* fault : faults) outages_[fault];
  }

  void Add(const Fault& fault, absl::Duration outage) { outages_[&fault].push_back(outage); }
  std::string Table() const;

 private:
  std::map<const Fault*, std::vector<absl::Duration>> outages_;  // in the order of AllFaults()
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_OUTAGES_H_
