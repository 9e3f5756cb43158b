// Prints the tasks of `fila work`, so that none is acknowledged and then lost.
#ifndef FILA_CLIENT_CLI_WORK_TASK_PRINTER_H_
#define FILA_CLIENT_CLI_WORK_TASK_PRINTER_H_

#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/cli/base/command.h"
#include "client/cli/work/parallel_printer.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

// A task is printed before its ack, and the result of the ack after it: `"acked":true}`, or the line `ack sent`. In
// between, its text is open, and nothing else can be printed. So with one task at a time, the next one waits.
//
// With several at a time, plain output has only the payloads, and nothing waits. JSON goes through a ParallelPrinter.
//
// Thread-safe.
class TaskPrinter {
 public:
  TaskPrinter(Format format, int parallel, Console& console, ParallelPrinter::Unprinted unprinted);

  // Call this before you acknowledge a task. Waits for its turn. After OK, call End. Otherwise stdout can't
  // be written, and the task must be returned.
  absl::Status Begin(const v1::LeasedTask& task);
  enum class Acked { kYes, kNo };
  void End(const v1::LeasedTask& task, Acked acked);
  // Prints a complete task that a command handled, without Begin and End. Requires `parallel` to be 1.
  void Print(const v1::LeasedTask& task, Acked acked);
  // Waits until all tasks are printed. Call End for each of them first.
  void Flush();

  // Returns an error if stdout can't be written.
  absl::Status status() const;

 private:
  std::string Beginning(const v1::LeasedTask& task) const;
  std::string Ending(Acked acked) const;

  const Format format_;
  const int parallel_;
  Console& console_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  absl::Status status_;
  bool open_ = false;
  std::optional<ParallelPrinter> parallel_json_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_WORK_TASK_PRINTER_H_
