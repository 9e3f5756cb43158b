// Lets one thread sleep until a time that others can change without waking it. A condition variable can't do that, and
// most of the loop's deadlines are called off within a millisecond.
#ifndef FILA_SERVER_NODE_BASE_ALARM_CLOCK_H_
#define FILA_SERVER_NODE_BASE_ALARM_CLOCK_H_

#include "absl/time/time.h"

namespace fila::node {

// Thread-safe.
class AlarmClock {
 public:
  AlarmClock();
  ~AlarmClock();
  AlarmClock(const AlarmClock&) = delete;
  AlarmClock& operator=(const AlarmClock&) = delete;

  // Replaces the time that was set before.
  void Set(absl::Duration from_now) const;
  // Ends the current Sleep, or else the next one.
  void Ring() const;
  // Can return early. Returns true if the time has come, and then does so at once until the next Set.
  bool Sleep() const;

 private:
  const int timer_;
  const int bell_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_ALARM_CLOCK_H_
