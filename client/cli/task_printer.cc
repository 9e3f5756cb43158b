#include "client/cli/task_printer.h"

#include <algorithm>
#include <ostream>

#include "client/cli/json.h"
#include "client/cli/output.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

// More than `parallel` tasks can wait to be printed while they fit into this: as much as an unread pipe holds.
constexpr size_t kPendingBytesMax = size_t{64} << 10;

}  // namespace

TaskPrinter::TaskPrinter(Format format, int parallel, Console& console)
    : format_(format), parallel_(static_cast<size_t>(parallel)), console_(console) {}

absl::Status TaskPrinter::Begin(const v1::LeasedTask& task) {
  const std::string beginning = Beginning(task);
  std::unique_lock lock(mutex_);
  if (Join(task, beginning)) return absl::OkStatus();
  changed_.wait(lock, [this] { return !status_.ok() || pending_.empty(); });
  if (status_.ok()) status_ = Write(console_.out, beginning);
  if (!status_.ok() || (format_ == Format::kPeople && parallel_ > 1)) return status_;
  pending_.push_back({.task_id = task.task_id(), .lease_token = task.lease_token()});
  if (parallel_ > 1) {
    if (!guard_.has_value()) guard_.emplace();
    guard_->Hold(Ending(Acked::kNo));  // if this fails, nobody joins
  }
  return status_;
}

// Nobody joins after the first result, so that a steady flow of tasks can't delay the output.
bool TaskPrinter::Join(const v1::LeasedTask& task, const std::string& beginning) {
  if (!guard_.has_value() || guard_->held_bytes() == 0 || answered_ > 0) return false;
  if (pending_.size() >= parallel_ && guard_->held_bytes() + beginning.size() > kPendingBytesMax) return false;
  if (!guard_->Hold(beginning + Ending(Acked::kNo))) return false;
  pending_.push_back({.task_id = task.task_id(), .lease_token = task.lease_token(), .unprinted = beginning});
  return true;
}

void TaskPrinter::End(const v1::LeasedTask& task, Acked acked) {
  std::lock_guard lock(mutex_);
  const auto ended = std::find_if(pending_.begin(), pending_.end(), [&task](const Pending& one) {
    return one.lease_token == task.lease_token() && one.task_id == task.task_id() && !one.acked.has_value();
  });
  if (ended == pending_.end()) return;
  ended->acked = acked;
  if (++answered_ == pending_.size()) PrintPending();
}

// Writes line by line, so that the guard neither repeats many lines nor continues in the middle of one.
void TaskPrinter::PrintPending() {
  for (const Pending& one : pending_) {
    const std::string text = one.unprinted + Ending(*one.acked);
    if (status_.ok()) status_ = Write(console_.out, text);
    if (!status_.ok() && !one.unprinted.empty()) console_.err << text << std::flush;
    if (guard_.has_value() && guard_->held_bytes() > 0)
      guard_->Release(one.unprinted.size() + Ending(Acked::kNo).size());
  }
  pending_.clear();
  answered_ = 0;
  changed_.notify_all();
}

void TaskPrinter::Print(const v1::LeasedTask& task, Acked acked) {
  std::lock_guard lock(mutex_);
  if (status_.ok()) status_ = Write(console_.out, Beginning(task) + Ending(acked));
}

absl::Status TaskPrinter::status() const {
  std::lock_guard lock(mutex_);
  return status_;
}

std::string TaskPrinter::Beginning(const v1::LeasedTask& task) const {
  if (format_ == Format::kPeople) return ForOut(console_, task.payload(), Text::kLines) + "\n";
  std::string text = cli::Print(ToJson(task));
  text.pop_back();  // the closing '}'
  return text + R"(,"acked":)";
}

std::string TaskPrinter::Ending(Acked acked) const {
  if (format_ == Format::kPeople) return acked == Acked::kYes ? "ack sent\n" : "";
  return acked == Acked::kYes ? "true}\n" : "false}\n";
}

}  // namespace fila::cli
