#include "server/node/base/alarm_clock.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "common/base/invariant.h"

namespace fila::node {

AlarmClock::AlarmClock() : timer_(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)), bell_(eventfd(0, EFD_CLOEXEC)) {
  FILA_INVARIANT(timer_ >= 0 && bell_ >= 0, "a node that starts has two file descriptors to spare");
}

AlarmClock::~AlarmClock() {
  close(timer_);
  close(bell_);
}

void AlarmClock::Set(absl::Duration from_now) const {
  // Zero would switch the timer off.
  const itimerspec once{.it_value = absl::ToTimespec(std::clamp(from_now, absl::Nanoseconds(1), absl::Hours(1)))};
  timerfd_settime(timer_, 0, &once, nullptr);
}

void AlarmClock::Ring() const { eventfd_write(bell_, 1); }

bool AlarmClock::Sleep() const {
  std::array<pollfd, 2> sources = {{{.fd = bell_, .events = POLLIN}, {.fd = timer_, .events = POLLIN}}};
  poll(sources.data(), sources.size(), -1);
  eventfd_t rings = 0;
  if (sources[0].revents != 0) eventfd_read(bell_, &rings);
  return sources[1].revents != 0;
}

}  // namespace fila::node
