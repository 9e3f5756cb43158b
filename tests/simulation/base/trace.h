// A readable log of a run. Costs nothing while it is off, so a run that fails is repeated with it on.
#ifndef FILA_TESTS_SIMULATION_BASE_TRACE_H_
#define FILA_TESTS_SIMULATION_BASE_TRACE_H_

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "server/common/consensus/record.h"
#include "server/replica/event.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {

class Trace {
 public:
  enum class Mode : uint8_t {
    kOff,
    kKeep,   // keeps the last lines, for the report of a failure
    kPrint,  // prints all lines to standard output
  };

  explicit Trace(Mode mode) : mode_(mode) {}

  // Calls `text` to make the line, unless the trace is off.
  template <typename F>
  void Line(Micros at, NodeId node, const F& text) {
    if (mode_ != Mode::kOff) Add(at, node, text());
  }

  const std::deque<std::string>& last_lines() const { return lines_; }
  // A hash of all lines. Equal runs have equal hashes.
  uint64_t hash() const { return hash_; }

 private:
  void Add(Micros at, NodeId node, const std::string& text);

  Mode mode_;
  std::deque<std::string> lines_;
  uint64_t hash_ = 0xcbf29ce484222325U;
};

// Describe a message, an event or a record in one line.
std::string Describe(const peer::v1::Envelope& envelope);
std::string Describe(const replica::Event& event);
std::string Describe(const Record& record);

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_BASE_TRACE_H_
