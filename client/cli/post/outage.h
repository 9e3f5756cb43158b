// Pauses a worker while its endpoint can't be reached, and slows it to single probes while all tasks fail. The tasks
// stay in the queue meanwhile, where other workers can get them, and they use neither attempts nor rates.
#ifndef FILA_CLIENT_CLI_POST_OUTAGE_H_
#define FILA_CLIENT_CLI_POST_OUTAGE_H_

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/time/time.h"
#include "client/cli/post/endpoint_health.h"
#include "client/cpp/base/backoff.h"
#include "fila/worker.h"

namespace fila::cli {

// Thread-safe.
class Outage {
 public:
  struct Options {
    std::string endpoint;                                      // for people
    std::function<std::string(const std::stop_token&)> probe;  // connects; returns the problem, or nothing
    std::function<void(const std::string&)> show;              // gets messages for people
    absl::Duration patience;                                   // a longer outage stops the worker
  };

  explicit Outage(Options options);

  // As in EndpointHealth. `verdict` is what the answer alone calls for.
  EndpointHealth::Ticket Begin(const std::string& task_id, client::Worker& worker);
  std::optional<absl::Duration> End(const EndpointHealth::Ticket& ticket, Reply reply, const client::Verdict& verdict);
  // Stops probing, and returns whether the endpoint was still down. Call this once, before the worker is destroyed.
  bool Close();

 private:
  using Lock = std::unique_lock<std::mutex>;

  bool held() const { return unreachable_ || health_.slow(); }
  absl::Duration NextTry() const;
  void Watch(const std::stop_token& stop);
  void Reconnect(Lock& lock, const std::stop_token& stop);
  void SendProbe(absl::Duration planned, Lock& lock, const std::stop_token& stop);
  void PauseOrResume();
  void CheckPatience();
  void ShowPace(Reply reply);
  void ShowProblem(const std::string& problem);

  const Options options_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  client::Worker* worker_ = nullptr;
  EndpointHealth health_;
  bool unreachable_ = false;
  bool paused_ = false;
  bool gave_up_ = false;
  int probes_open_ = 0;
  absl::Duration began_;
  client::Backoff backoff_;
  absl::Duration pause_ends_;
  std::string shown_;
  bool slow_shown_ = false;
  absl::Duration limit_shown_ = -absl::InfiniteDuration();  // when
  std::jthread thread_;                                     // last, because it uses the other members
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_OUTAGE_H_
