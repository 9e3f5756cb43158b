// Turns SIGTERM and SIGINT into calls on an ordinary thread.
#ifndef FILA_CLIENT_CPP_WORK_SHUTDOWN_SIGNALS_H_
#define FILA_CLIENT_CPP_WORK_SHUTDOWN_SIGNALS_H_

#include <functional>

namespace fila::client {

// While any of these exists, the signals call the functions of all, one at a time. It uses signal handlers, because
// subprocesses would inherit a blocked signal. For the same reason, a signal that is ignored stays so.
class ShutdownSignals {
 public:
  // `on_signal` gets 1 for the first signal, 2 for the next, and so on.
  explicit ShutdownSignals(std::function<void(int)> on_signal);
  // Waits for a running `on_signal`. The last one restores the earlier signal handlers.
  ~ShutdownSignals();
  ShutdownSignals(const ShutdownSignals&) = delete;
  ShutdownSignals& operator=(const ShutdownSignals&) = delete;

 private:
  class Catcher;

  const std::function<void(int)> on_signal_;
  int signals_ = 0;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SHUTDOWN_SIGNALS_H_
