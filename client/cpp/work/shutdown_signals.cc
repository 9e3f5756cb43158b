#include "client/cpp/work/shutdown_signals.h"

#include <semaphore.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

namespace fila::client {
namespace {

struct Caught {
  int number;
  struct sigaction before;
};

// All that the signal handler uses.
std::array<Caught, 2> caught_signals{{{SIGTERM, {}}, {SIGINT, {}}}};
std::atomic<pid_t> catching_process{0};
sem_t signal_arrived;

void OnShutdownSignal(int number) {
  const int saved_errno = errno;
  if (getpid() == catching_process) {
    sem_post(&signal_arrived);
  } else {  // a child that has executed no program: treat it as if we had never been here
    sigaction(number, &caught_signals[number == SIGTERM ? 0 : 1].before, nullptr);
    raise(number);
  }
  errno = saved_errno;
}

}  // namespace

// One per process, and never destroyed, because exit() can come at any time.
class ShutdownSignals::Catcher {
 public:
  static Catcher& Get() {
    static auto* const catcher = new Catcher();
    return *catcher;
  }

  void Add(ShutdownSignals* listener) {
    const std::lock_guard changing(change_mutex_);
    const std::lock_guard lock(mutex_);
    listeners_.insert(listener);
    if (listeners_.size() > 1) return;
    sem_init(&signal_arrived, 0, 0);
    catching_process = getpid();
    struct sigaction ours {};
    ours.sa_handler = OnShutdownSignal;
    ours.sa_flags = SA_RESTART;
    for (Caught& one : caught_signals) {
      sigaction(one.number, nullptr, &one.before);
      if (one.before.sa_handler != SIG_IGN) sigaction(one.number, &ours, nullptr);
    }
    thread_ = std::thread([this] { Dispatch(); });
  }

  void Remove(ShutdownSignals* listener) {
    const std::lock_guard changing(change_mutex_);
    std::unique_lock lock(mutex_);
    listeners_.erase(listener);
    if (!listeners_.empty()) return;
    lock.unlock();
    for (const Caught& one : caught_signals) sigaction(one.number, &one.before, nullptr);
    sem_post(&signal_arrived);
    thread_.join();
  }

 private:
  void Dispatch() {
    // In case all other threads block them.
    sigset_t signals;
    sigemptyset(&signals);
    for (const Caught& one : caught_signals) sigaddset(&signals, one.number);
    pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
    while (true) {
      if (sem_wait(&signal_arrived) != 0) continue;
      const std::lock_guard lock(mutex_);
      if (listeners_.empty()) return;
      for (ShutdownSignals* listener : listeners_) listener->on_signal_(++listener->signals_);
    }
  }

  std::mutex change_mutex_;  // one Add or Remove at a time
  std::mutex mutex_;
  std::set<ShutdownSignals*> listeners_;
  std::thread thread_;
};

ShutdownSignals::ShutdownSignals(std::function<void(int)> on_signal) : on_signal_(std::move(on_signal)) {
  Catcher::Get().Add(this);
}

ShutdownSignals::~ShutdownSignals() { Catcher::Get().Remove(this); }

}  // namespace fila::client
