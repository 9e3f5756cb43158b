// Preloaded into a node: lets time pass at once, as if its machine had slept. The file CLOCK_STEPS_FILE holds the
// seconds so far, as a native 64-bit number. They are added to both clocks of server/node/base/clock.h, and to no
// other, so the timed waits of gRPC and the kernel still agree with each other.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <ctime>

#include "absl/time/clock.h"

namespace {

int64_t SteppedSeconds() {
  static const auto* const seconds = [] {
    const char* const path = std::getenv("CLOCK_STEPS_FILE");  // NOLINT(concurrency-mt-unsafe)
    if (path == nullptr) std::abort();
    void* const mapped = mmap(nullptr, sizeof(int64_t), PROT_READ, MAP_SHARED, open(path, O_RDONLY | O_CLOEXEC), 0);
    if (mapped == MAP_FAILED) std::abort();
    return static_cast<const std::atomic<int64_t>*>(mapped);
  }();
  return seconds->load();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  if (result == 0 && clock == CLOCK_BOOTTIME) time->tv_sec += SteppedSeconds();
  return result;
}

absl::Time absl::Now() { return absl::FromUnixNanos(absl::GetCurrentTimeNanos()) + absl::Seconds(SteppedSeconds()); }
