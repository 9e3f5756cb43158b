// The exception that ends a simulated run when a check fails.
#ifndef FILA_TESTS_SIMULATION_BASE_VIOLATION_H_
#define FILA_TESTS_SIMULATION_BASE_VIOLATION_H_

#include <cstdint>
#include <stdexcept>
#include <string>

namespace fila::sim {

// Simulated time in microseconds since the world began.
using Micros = int64_t;
inline constexpr Micros kMillisecond = 1000;
inline constexpr Micros kSecond = 1'000'000;

// Names the invariant that broke, and says what was seen.
class Violation : public std::runtime_error {
 public:
  Violation(std::string invariant, const std::string& what)
      : std::runtime_error(invariant + ": " + what), invariant_(std::move(invariant)) {}
  const std::string& invariant() const { return invariant_; }

 private:
  std::string invariant_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_BASE_VIOLATION_H_
