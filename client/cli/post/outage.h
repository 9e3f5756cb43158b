// Pauses a worker while its endpoint can't be reached. The tasks stay in the queue meanwhile, where other workers can
// get them, and they use neither attempts nor rates.
#ifndef FILA_CLIENT_CLI_POST_OUTAGE_H_
#define FILA_CLIENT_CLI_POST_OUTAGE_H_

#include <condition_variable>
#include <functional>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "client/worker.h"

namespace fila::cli {

// Thread-safe.
class Outage {
 public:
  struct Options {
    std::string endpoint;                                      // for people
    std::function<std::string(const std::stop_token&)> probe;  // returns the problem, or nothing
    std::function<void(const std::string&)> show;              // gets whole lines
    absl::Duration patience;                                   // a longer outage stops the worker
  };

  explicit Outage(Options options);

  // Pauses the worker until a probe succeeds. Does nothing if it is paused already.
  void Begin(const std::string& problem, client::Worker& worker);
  // Stops probing, and returns whether the endpoint was still down. Call this once, before the worker is destroyed.
  bool Close();

 private:
  void Watch(const std::stop_token& stop);
  void ShowProblem(const std::string& problem);

  const Options options_;
  std::mutex mutex_;
  std::condition_variable_any begun_;
  client::Worker* paused_ = nullptr;
  std::string shown_;
  std::jthread thread_;  // last, because it uses the other members
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_OUTAGE_H_
