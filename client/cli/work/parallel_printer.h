// Prints the tasks of `fila work --json --parallel`, whose acks are in flight together.
#ifndef FILA_CLIENT_CLI_WORK_PARALLEL_PRINTER_H_
#define FILA_CLIENT_CLI_WORK_PARALLEL_PRINTER_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <iosfwd>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/cli/work/output_guard.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

// Limits how far acks can run ahead of stdout. Throughput needs a high limit. But a reader that is slow or quits early
// should not leave many tasks acknowledged and unread, so the limit grows only while the reader keeps up.
class BatchLimit {
 public:
  static constexpr size_t kBytesMin = size_t{64} << 10;  // as much as an unread pipe holds
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr absl::Duration kWriteTimeMax = absl::Milliseconds(100);

  void OnPrinted(size_t batch_bytes, absl::Duration write_time);
  size_t bytes() const { return bytes_; }

 private:
  size_t bytes_ = kBytesMin;
};

// Each task has a line whose ending depends on its ack. Lines appear in the order of Begin, as soon as they have ended.
//
// The first task of a batch is printed before its ack, up to its ending, which shows that stdout works. Others join the
// batch until it is full or completely printed. An OutputGuard prints their lines if the program is killed.
//
// A thread of its own writes the lines. End runs on gRPC's threads, and a slow reader must not block those: they also
// extend the leases.
//
// Thread-safe.
class ParallelPrinter {
 public:
  // Once stdout is broken, this gets each remaining line, on the printer's thread. The text is empty if stdout lacks
  // only the ending.
  using Unprinted = std::function<void(std::string_view text)>;

  struct Options {
    size_t parallel = 0;  // this many tasks can exceed the BatchLimit
    std::string ending_if_killed;
    Unprinted unprinted;
  };

  ParallelPrinter(Options options, std::ostream& out);
  ~ParallelPrinter();

  // Waits while the batch is full. After OK, call End. An error means that stdout can't be written.
  absl::Status Begin(const v1::LeasedTask& task, std::string beginning);
  void End(const v1::LeasedTask& task, std::string_view ending);
  // Waits until all lines are printed. Call End for every task first.
  void Flush();

  absl::Status status() const;

 private:
  struct Line {
    std::string task_id;
    uint64_t lease_token = 0;
    std::string text;  // the part that is not on stdout yet
    size_t held_bytes = 0;
    bool joined = false;
    bool ended = false;
  };

  bool Join(const v1::LeasedTask& task, std::string& beginning);
  void Run();
  void Print(const std::vector<Line>& lines);

  const Options options_;
  std::ostream& out_;
  OutputGuard guard_;
  mutable std::mutex mutex_;
  std::condition_variable printable_changed_;
  std::condition_variable batch_ended_;
  absl::Status status_;
  std::deque<Line> waiting_;  // the first one has not ended
  std::vector<Line> printable_;
  size_t batch_tasks_ = 0;  // includes those that are already printed
  BatchLimit limit_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_WORK_PARALLEL_PRINTER_H_
