#include "client/cli/base/stop_signals.h"

#include <pthread.h>
#include <unistd.h>

#include <utility>

#include "client/cli/base/command.h"

namespace fila::cli {

StopSignals::StopSignals() {
  sigemptyset(&signals_);
  sigaddset(&signals_, SIGINT);
  sigaddset(&signals_, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals_, &before_);
}

StopSignals::~StopSignals() {
  Forget();
  pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

void StopSignals::Forget() {
  if (!thread_.joinable()) return;
  ended_ = true;
  pthread_kill(thread_.native_handle(), SIGTERM);
  thread_.join();
}

void StopSignals::OnStop(std::function<void()> stop, std::function<void()> hurry) {
  thread_ = std::thread([this, stop = std::move(stop), hurry = std::move(hurry)] {
    int signal = 0;
    for (const auto* call : {&stop, &hurry}) {
      if (*call == nullptr) continue;
      sigwait(&signals_, &signal);
      if (ended_) return;
      (*call)();
    }
    sigwait(&signals_, &signal);
    if (!ended_) _exit(kExitStopped);
  });
}

}  // namespace fila::cli
