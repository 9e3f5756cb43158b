// Keeps a worker's leases alive, and notices when one ends while the worker still has its task.
#ifndef FILA_CLIENT_CPP_WORK_LEASE_KEEPER_H_
#define FILA_CLIENT_CPP_WORK_LEASE_KEEPER_H_

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/cpp/base/loop.h"
#include "fila/client.h"
#include "fila/worker_types.h"

namespace fila::client {

class PendingCalls;

// When to send a new report of progress: after the pause between reports, but once also just before the task's time
// limit, because a node ignores later ones. `extended`: when its lease was last extended.
SteadyTime ReportDue(SteadyTime pause_ends, SteadyTime limit_at, SteadyTime extended);

// Thread-safe. A task goes through Add, Begin, End and Remove; it can skip Begin and End.
class LeaseKeeper {
 public:
  LeaseKeeper(Client& client, const WorkerOptions& options);
  ~LeaseKeeper();
  LeaseKeeper(const LeaseKeeper&) = delete;
  LeaseKeeper& operator=(const LeaseKeeper&) = delete;

  // For a task that has just arrived. Its earlier leases are then lost.
  void Add(const v1::LeasedTask& task);
  // Whether a task that has not begun must go back, because its attempt is over.
  bool Overdue(const v1::LeasedTask& task);
  // Whether the worker still has the task, and its attempt goes on.
  bool IsLive(const v1::LeasedTask& task);
  // Returns a token that asks to stop when the attempt is over.
  std::stop_token Begin(const v1::LeasedTask& task);
  // Sends this with the next extension, which comes early for it.
  void Report(const v1::LeasedTask& task, v1::Progress progress);
  std::optional<v1::Progress> LastProgress(const v1::LeasedTask& task);
  // Makes all tokens ask to stop, although their attempts are not over.
  void StopHandlers();
  // When the attempt has ended, or will at the latest; max: unknown. Without a token, only the time limit and a
  // node's answer count: the handler goes on while no node answers, and may still succeed.
  SteadyTime OverAt(const v1::LeasedTask& task);
  // Why the attempt is over, if it is.
  Interruption WhyOver(const v1::LeasedTask& task);
  // Returns the same. After this, only a StopHandlers that has begun can reach its token.
  Interruption End(const v1::LeasedTask& task);
  // From now on, the task's ack or completion is on its way.
  void ExpectAck(const v1::LeasedTask& task);
  // A node has refused it, so waiting for it is of no use.
  void ForgetAck(const v1::LeasedTask& task);
  // Whether one is on its way although its lease may be over soon, or already is. It then counts only until the task is
  // leased again, so the worker's own dequeues must not overtake it.
  bool HasLateAck();
  void Remove(const v1::LeasedTask& task);
  size_t size();
  // How long an extension lasts.
  absl::Duration duration();

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Key = std::pair<std::string, uint64_t>;  // task id and token
  struct Lease {
    SteadyTime extended;  // when the last extension was sent
    SteadyTime due;       // for the next one
    SteadyTime lost_at;   // unless an extension is confirmed before
    SteadyTime limit_at = SteadyTime::max();
    SteadyTime given_up_at = SteadyTime::max();  // when a node said that it is lost, or its token asked to stop
    Interruption over = Interruption::kNone;
    std::stop_source stop{std::nostopstate};    // has a state from Begin to End
    std::optional<v1::Progress> progress = {};  // the last report
    bool unconfirmed = false;                   // no node has it yet
    bool reported = false;                      // since the last extension
    bool ack_expected = false;
  };

  static Key KeyOf(const v1::LeasedTask& task) { return {task.task_id(), task.lease_token()}; }
  static SteadyTime LostAt(SteadyTime confirmed, absl::Duration duration);
  SteadyTime AckLateAt(const Lease& lease) const;
  void CheckAt(SteadyTime when);
  void Lose(Lease& lease, SteadyTime now);
  void Extend();
  std::vector<v1::ExtendLeaseRequest> LeasesToExtend();
  void OnExtended(const v1::ExtendLeaseRequest& request, const v1::ExtendLeaseResponse& response);
  void WatchDeadlines();
  void Check(Lock& lock);

  Client& client_;
  const WorkerOptions& options_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<Key, Lease> leases_;
  absl::Duration duration_;  // the worker's own, or that of the last delivery
  SteadyTime next_extension_ = SteadyTime::max();
  SteadyTime next_check_ = SteadyTime::max();
  SteadyTime no_late_ack_before_ = SteadyTime::max();
  SteadyTime next_report_ = {};                 // the end of the pause after the last reports
  SteadyTime reports_due_ = SteadyTime::max();  // when to send the new ones
  bool stopping_ = false;
  const std::shared_ptr<PendingCalls> extension_;  // the destructor does not wait for its answer
  // Two threads, because an extension can wait for a long time.
  std::thread extender_;
  std::thread watcher_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_LEASE_KEEPER_H_
