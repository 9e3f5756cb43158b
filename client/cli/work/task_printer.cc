#include "client/cli/work/task_printer.h"

#include <utility>

#include "client/cli/base/output.h"
#include "client/cli/work/task_json.h"

namespace fila::cli {

TaskPrinter::TaskPrinter(Format format, int parallel, Console& console, ParallelPrinter::Unprinted unprinted)
    : format_(format), parallel_(parallel), console_(console) {
  if (format != Format::kJson || parallel == 1) return;
  parallel_json_.emplace(ParallelPrinter::Options{.parallel = static_cast<size_t>(parallel),
                                                  .ending_if_killed = Ending(Acked::kNo),
                                                  .unprinted = std::move(unprinted)},
                         console.out);
}

absl::Status TaskPrinter::Begin(const v1::LeasedTask& task) {
  std::string beginning = Beginning(task);
  if (parallel_json_.has_value()) return parallel_json_->Begin(task, std::move(beginning));
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return !open_; });
  if (status_.ok()) status_ = Write(console_.out, beginning);
  open_ = status_.ok() && parallel_ == 1;
  return status_;
}

void TaskPrinter::End(const v1::LeasedTask& task, Acked acked) {
  if (parallel_json_.has_value()) return parallel_json_->End(task, Ending(acked));
  std::lock_guard lock(mutex_);
  if (!std::exchange(open_, false)) return;
  status_ = Write(console_.out, Ending(acked));
  changed_.notify_all();
}

void TaskPrinter::Print(const v1::LeasedTask& task, Acked acked) {
  std::lock_guard lock(mutex_);
  if (status_.ok()) status_ = Write(console_.out, Beginning(task) + Ending(acked));
}

void TaskPrinter::Flush() {
  if (parallel_json_.has_value()) parallel_json_->Flush();
}

absl::Status TaskPrinter::status() const {
  if (parallel_json_.has_value()) return parallel_json_->status();
  std::lock_guard lock(mutex_);
  return status_;
}

std::string TaskPrinter::Beginning(const v1::LeasedTask& task) const {
  if (format_ == Format::kPeople) return DataForOut(console_, task.payload()) + "\n";
  std::string text = TaskJson(task);
  text.pop_back();  // the closing '}'
  text += R"(,"acked":)";
  return text;
}

std::string TaskPrinter::Ending(Acked acked) const {
  if (format_ == Format::kPeople) return acked == Acked::kYes ? "ack sent\n" : "";
  return acked == Acked::kYes ? "true}\n" : "false}\n";
}

}  // namespace fila::cli
