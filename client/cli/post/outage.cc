#include "client/cli/post/outage.h"

#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/backoff.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kProbePauseFirst = absl::Milliseconds(200);
constexpr absl::Duration kProbePauseMax = absl::Seconds(5);

}  // namespace

Outage::Outage(Options options)
    : options_(std::move(options)), thread_([this](const std::stop_token& stop) { Watch(stop); }) {}

void Outage::Begin(const std::string& problem, client::Worker& worker) {
  const std::lock_guard lock(mutex_);
  if (paused_ != nullptr) return;
  paused_ = &worker;
  worker.Pause();
  ShowProblem(problem);
  begun_.notify_one();
}

bool Outage::Close() {
  thread_.request_stop();
  thread_.join();
  const std::lock_guard lock(mutex_);
  return paused_ != nullptr;
}

void Outage::Watch(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (begun_.wait(lock, stop, [this] { return paused_ != nullptr; })) {
    const auto began = std::chrono::steady_clock::now();
    client::Backoff backoff(kProbePauseFirst, kProbePauseMax);
    while (true) {
      begun_.wait_for(lock, stop, absl::ToChronoNanoseconds(backoff.Next()), [] { return false; });
      lock.unlock();
      const std::string problem = options_.probe(stop);
      lock.lock();
      if (stop.stop_requested()) return;
      if (problem.empty()) break;
      ShowProblem(problem);
      if (absl::FromChrono(std::chrono::steady_clock::now() - began) >= options_.patience) return paused_->Stop();
    }
    shown_.clear();
    options_.show(absl::StrCat("fila: work: ", options_.endpoint, " can be reached again\n"));
    std::exchange(paused_, nullptr)->Resume();
  }
}

void Outage::ShowProblem(const std::string& problem) {
  if (std::exchange(shown_, problem) == problem) return;
  options_.show(absl::StrCat("fila: work: can't reach ", options_.endpoint, ": ", problem,
                             "; tasks stay in the queue, and use no attempts\n"));
}

}  // namespace fila::cli
