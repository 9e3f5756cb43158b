// One of a worker's threads. C++ can't end a thread, so the worker can abandon one whose handler does not return.
#ifndef FILA_CLIENT_CPP_WORK_HANDLER_THREAD_H_
#define FILA_CLIENT_CPP_WORK_HANDLER_THREAD_H_

#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <thread>

#include "fila/worker_types.h"

namespace fila::client {

// The worker and the thread share this, so the handler and its task stay valid if the worker is destroyed first.
// Invariant: each Begin is followed by a Run with a result, or by an Abandon that succeeds, but never by both.
class HandlerThread {
 public:
  using Handler = std::function<Verdict(const v1::LeasedTask&, std::stop_token)>;

  explicit HandlerThread(std::shared_ptr<const Handler> handler) : handler_(std::move(handler)) {}

  // Call these with the worker's mutex held.
  void Begin(v1::LeasedTask task);
  const v1::LeasedTask& task() const { return task_; }  // from Begin until Take
  v1::LeasedTask Take() { return std::move(task_); }
  // Returns false if no handler is running.
  bool Abandon();

  struct Outcome {
    Verdict verdict;
    bool threw = false;  // so the verdict is a nack that describes the exception
  };
  // Calls the handler. Returns nothing if it was abandoned meanwhile: the worker may then be gone.
  std::optional<Outcome> Run(const std::stop_token& stop);

  bool busy() const { return state_ == State::kBusy; }
  // Whether its handler was abandoned and is still running.
  bool abandoned() const { return state_ == State::kAbandoned; }

  // Only for the worker.
  std::thread thread;
  bool logged_as_late = false;  // since Begin

 private:
  enum class State { kIdle, kBusy, kAbandoned };

  const std::shared_ptr<const Handler> handler_;
  v1::LeasedTask task_;
  std::atomic<State> state_{State::kIdle};
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_HANDLER_THREAD_H_
