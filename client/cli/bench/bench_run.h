// Runs the tasks of a benchmark: starts each at its time, collects the results, and shows the progress.
#ifndef FILA_CLIENT_CLI_BENCH_BENCH_RUN_H_
#define FILA_CLIENT_CLI_BENCH_BENCH_RUN_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/cli/base/command.h"
#include "client/cli/base/progress.h"
#include "client/cli/bench/bench_payload.h"
#include "client/cli/bench/bench_recorder.h"
#include "client/cli/bench/bench_schedule.h"

namespace fila::cli {

// How long a place stays empty after an error. Otherwise a cluster that fails at once would get calls without end.
inline constexpr absl::Duration kPauseAfterError = absl::Milliseconds(10);

// The benchmark has a fixed number of places for tasks in progress. A mode calls Next for each place at the beginning,
// and again when the tasks there have ended. Only then does it report their result, because AwaitAll returns with the
// last one, and the mode ends.
//
// Thread-safe, except that `queue` is set before the first call.
class BenchRun {
 public:
  using Start = std::function<void(BenchTurn)>;

  BenchRun(const Common& common_options, const BenchSettings& bench_settings, Console& console);

  const Common& common;
  const BenchSettings& settings;
  std::string queue;
  BenchPayloads payloads{settings.payload_bytes};

  // The queue for the next task. With --queues, they take turns.
  std::string NextQueue();

  // Gives a place to the next `most` tasks, or to fewer at the end. Calls `start` at once if they are due, otherwise on
  // the thread of AwaitAll. Does not call it if no task is left. The first call starts the clock.
  void Next(uint64_t most, Start start);
  // The same, after a pause, and always on the thread of AwaitAll.
  void NextAfter(absl::Duration pause, uint64_t most, Start start);

  void Success(const BenchTurn& turn);
  void Refusal(const BenchTurn& turn, const absl::Status& status);
  void Failure(const BenchTurn& turn, const absl::Status& status);

  // Waits until every task has a result.
  void AwaitAll();
  // Starts no more tasks.
  void Stop();

  // Call this after AwaitAll.
  BenchFigures Figures() const;

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Place {
    uint64_t most;
    Start start;
  };

  void Begin(BenchTime now);
  void Wait(BenchTime until, Place place);
  // Starts tasks in the first waiting place, if both are ready.
  bool StartWaiting(Lock& lock, BenchTime now);
  void End(const BenchTurn& turn, BenchTime now);
  void Draw(Lock& lock, BenchTime now);

  std::atomic<uint64_t> queues_named_{0};
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool stopped_ = false;
  std::optional<BenchSchedule> schedule_;  // from the first call of Next on, like the recorder
  std::optional<BenchRecorder> recorder_;
  std::multimap<BenchTime, Place> waiting_;  // free places, by the end of their pause
  uint64_t in_progress_ = 0;                 // tasks
  bool any_success_ = false;

  Progress progress_;
  BenchTime began_;
  LatencyHistogram second_;  // since `second_began_`
  BenchTime second_began_;
  std::string last_second_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BENCH_BENCH_RUN_H_
