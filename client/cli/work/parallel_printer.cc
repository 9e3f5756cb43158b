#include "client/cli/work/parallel_printer.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/base/output.h"

namespace fila::cli {

void BatchLimit::OnPrinted(size_t batch_bytes, absl::Duration write_time) {
  bytes_ = write_time > kWriteTimeMax ? kBytesMin : std::clamp(2 * batch_bytes, bytes_, kBytesMax);
}

ParallelPrinter::ParallelPrinter(Options options, std::ostream& out)
    : options_(std::move(options)), out_(out), thread_([this] { Run(); }) {}

ParallelPrinter::~ParallelPrinter() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  printable_changed_.notify_one();
  thread_.join();
}

absl::Status ParallelPrinter::Begin(const v1::LeasedTask& task, std::string beginning) {
  std::unique_lock lock(mutex_);
  if (!status_.ok() || Join(task, beginning)) return status_;
  batch_ended_.wait(lock, [this] { return batch_tasks_ == 0; });
  if (status_.ok()) status_ = Write(out_, beginning);
  if (!status_.ok()) return status_;
  guard_.Hold(options_.ending_if_killed);  // if this fails, nobody joins
  waiting_.push_back({.task_id = task.task_id(), .lease_token = task.lease_token(), .held_bytes = guard_.used_bytes()});
  batch_tasks_ = 1;
  return status_;
}

// Takes `beginning` if it returns true.
bool ParallelPrinter::Join(const v1::LeasedTask& task, std::string& beginning) {
  if (batch_tasks_ == 0 || guard_.used_bytes() == 0) return false;
  if (batch_tasks_ >= options_.parallel && guard_.used_bytes() + beginning.size() > limit_.bytes()) return false;
  const std::string held = absl::StrCat(beginning, options_.ending_if_killed);
  if (!guard_.Hold(held)) return false;
  waiting_.push_back({.task_id = task.task_id(),
                      .lease_token = task.lease_token(),
                      .text = std::move(beginning),
                      .held_bytes = held.size(),
                      .joined = true});
  ++batch_tasks_;
  return true;
}

void ParallelPrinter::End(const v1::LeasedTask& task, std::string_view ending) {
  std::unique_lock lock(mutex_);
  const auto line = std::ranges::find_if(waiting_, [&task](const Line& one) {
    return !one.ended && one.lease_token == task.lease_token() && one.task_id == task.task_id();
  });
  if (line == waiting_.end()) return;
  line->text += ending;
  line->ended = true;
  if (line != waiting_.begin()) return;
  while (!waiting_.empty() && waiting_.front().ended) {
    printable_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
  }
  lock.unlock();
  printable_changed_.notify_one();
}

void ParallelPrinter::Flush() {
  std::unique_lock lock(mutex_);
  batch_ended_.wait(lock, [this] { return batch_tasks_ == 0; });
}

absl::Status ParallelPrinter::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void ParallelPrinter::Run() {
  absl::Duration write_time;  // of this batch
  std::unique_lock lock(mutex_);
  while (true) {
    printable_changed_.wait(lock, [this] { return stopping_ || !printable_.empty(); });
    if (printable_.empty()) return;
    const std::vector<Line> lines = std::exchange(printable_, {});
    lock.unlock();
    const auto began = std::chrono::steady_clock::now();
    Print(lines);
    write_time += absl::FromChrono(std::chrono::steady_clock::now() - began);
    lock.lock();
    if (!waiting_.empty() || !printable_.empty()) continue;
    limit_.OnPrinted(guard_.used_bytes(), std::exchange(write_time, {}));
    guard_.Clear();
    batch_tasks_ = 0;
    batch_ended_.notify_all();
  }
}

// Writes line by line, so that the guard neither repeats many lines nor continues in the middle of one.
void ParallelPrinter::Print(const std::vector<Line>& lines) {
  for (const Line& line : lines) {
    // After one failure, the stream refuses all writes.
    if (const absl::Status written = Write(out_, line.text); !written.ok()) {
      {
        const std::lock_guard lock(mutex_);
        status_.Update(written);
      }
      options_.unprinted(line.joined ? line.text : "");
    }
    guard_.Release(line.held_bytes);
  }
}

}  // namespace fila::cli
