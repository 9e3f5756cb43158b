// Turns Ctrl-C and SIGTERM into callbacks. The first signal asks the program to stop, the second to hurry (if there is
// a callback for that), and the next one ends the program at once.
#ifndef FILA_CLIENT_CLI_BASE_STOP_SIGNALS_H_
#define FILA_CLIENT_CLI_BASE_STOP_SIGNALS_H_

#include <signal.h>

#include <atomic>
#include <functional>
#include <thread>

namespace fila::cli {

// Create this before any other thread starts, because threads inherit the signal mask.
class StopSignals {
 public:
  StopSignals();
  ~StopSignals();  // restores the previous behaviour
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  // Call this once. From now on, the first signal calls `stop`, and the second calls `hurry` if there is one. They run
  // on their own thread.
  void OnStop(std::function<void()> stop, std::function<void()> hurry = nullptr);
  // Stops listening. After this returns, the callbacks are not running and will not be called.
  void Forget();

 private:
  sigset_t signals_;
  sigset_t before_;
  std::atomic<bool> ended_{false};
  std::thread thread_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_STOP_SIGNALS_H_
