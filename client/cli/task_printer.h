// Prints the tasks of `fila work`, so that none is acknowledged and then lost.
#ifndef FILA_CLIENT_CLI_TASK_PRINTER_H_
#define FILA_CLIENT_CLI_TASK_PRINTER_H_

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/cli/command.h"
#include "client/cli/output_guard.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {

// A task is printed before its ack, and the result of the ack after it: `"acked":true}`, or the line `ack sent`. In
// between, its text is open, and nothing else can be printed. So with one task at a time, the next one waits.
//
// With several at a time, plain output has only the payloads, and nothing waits. In JSON, other tasks join the open
// one, and are printed when all have their results. If the program is killed before that, an OutputGuard prints them
// with `"acked":false`. If stdout breaks just then, they go to stderr.
//
// Thread-safe.
class TaskPrinter {
 public:
  TaskPrinter(Format format, int parallel, Console& console);

  // Call this before you acknowledge a task. Waits for its turn. After OK, call End. Otherwise stdout can't
  // be written, and the task must be returned.
  absl::Status Begin(const v1::LeasedTask& task);
  enum class Acked { kYes, kNo };
  void End(const v1::LeasedTask& task, Acked acked);
  // Prints a complete task that a command handled, without Begin and End.
  void Print(const v1::LeasedTask& task, Acked acked);

  // Returns an error if stdout can't be written.
  absl::Status status() const;

 private:
  struct Pending {
    std::string task_id;
    uint64_t lease_token = 0;
    std::string unprinted;  // the part of its beginning that is not on stdout yet
    std::optional<Acked> acked;
  };

  bool Join(const v1::LeasedTask& task, const std::string& beginning);
  void PrintPending();
  std::string Beginning(const v1::LeasedTask& task) const;
  std::string Ending(Acked acked) const;

  const Format format_;
  const size_t parallel_;
  Console& console_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  absl::Status status_;
  std::vector<Pending> pending_;      // the open task, and those that joined it
  size_t answered_ = 0;               // how many of them have their results
  std::optional<OutputGuard> guard_;  // holds the rest of their texts, if others can join
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_TASK_PRINTER_H_
