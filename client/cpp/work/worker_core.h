// The state and threads of a Worker. fila/worker.h documents the functions that have the same names there.
#ifndef FILA_CLIENT_CPP_WORK_WORKER_CORE_H_
#define FILA_CLIENT_CPP_WORK_WORKER_CORE_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "client/cpp/work/handler_desk.h"
#include "client/cpp/work/handler_thread.h"
#include "client/cpp/work/lease_keeper.h"
#include "client/cpp/work/pending_calls.h"
#include "client/cpp/work/settler.h"
#include "client/cpp/work/short_reserve.h"
#include "client/cpp/work/slow_group.h"
#include "fila/client.h"
#include "fila/worker_types.h"

namespace fila::client {

// Thread-safe. Call Start once, and Finish before you destroy it.
class WorkerCore {
 public:
  WorkerCore(Client& client, WorkerOptions options, bool stoppable, SettledCallback settled);

  // Handlers can run before this returns.
  void Start(HandlerThread::Handler handler);
  // Stops, waits for the end, and joins the threads.
  void Finish();

  const std::shared_ptr<HandlerDesk>& desk() const { return desk_; }
  // For Run. `count` is 1 for the first signal.
  void OnSignal(int count);

  void Pause();
  void Resume();
  void TakeOne();
  void Stop();
  void Hurry();
  absl::Status Wait();
  uint64_t handled() const;
  uint64_t returned() const;
  uint64_t left_leased() const;
  uint64_t abandoned() const;

 private:
  friend struct WorkerTestPeer;

  using Lock = std::unique_lock<std::mutex>;
  using TimePoint = std::chrono::steady_clock::time_point;

  void HandleTasks(HandlerThread& self);
  void EndAttempt(v1::LeasedTask task, Verdict verdict, Interruption interruption, Lock& lock);
  void Poll(Lock& lock);
  std::optional<v1::DequeueRequest> NextPoll() const;
  std::optional<v1::DequeueRequest> AdmitPoll(Lock& lock);
  void HurryAcks(Lock& lock);
  void OnTasks(uint64_t poll, uint32_t asked, uint32_t prefetch, absl::StatusOr<v1::DequeueResponse> response);
  void Keep(uint64_t poll, v1::DequeueResponse& response, Lock& lock);
  void OnNoTasks(uint64_t poll, uint32_t slots, const absl::StatusOr<v1::DequeueResponse>& response);
  bool GivesUp(const absl::Status& failure) const;
  void OnSettled(const v1::LeasedTask& task, const Verdict& verdict, const Settlement& settlement);
  bool MayBegin() const;
  void ReturnOverdueTasks(Lock& lock);
  void ReturnLateReserve(Lock& lock);
  void ReturnReadyTasks(Lock& lock);
  void ReturnTasks(const std::deque<v1::LeasedTask>& tasks, Lock& lock);
  void ReturnLeases(const v1::NackRequest& request);
  void LeaveUnsettled();
  void NotifyIfEnded();
  bool Ended() const;
  void StartThreads(HandlerThread::Handler handler);
  // Don't hold the mutex for these.
  void Log(const std::string& text) const;
  void LogEnd();

  // These are in worker_stop.cc.
  static Verdict StoppedVerdict();
  void Fail(absl::Status failure);
  void StartGrace(absl::Duration grace);
  void Drop(Lock& lock);
  void WatchHandlers();
  void WatchSettlements();
  bool LogLateHandler(Lock& lock);
  TimePoint StuckAt() const;
  void EndAsStuck(Lock& lock);
  void EndGrace(Lock& lock);
  void AbandonHandlers(Lock& lock);

  Client client_;  // shares the user's, which exit() may destroy while our threads run
  const WorkerOptions options_;
  const bool stoppable_;           // the handler takes a token
  const SettledCallback settled_;  // allows one call at a time

  mutable std::mutex mutex_;
  std::condition_variable ready_changed_;  // for idle handlers
  std::condition_variable ended_;
  std::condition_variable watchdog_wake_;
  bool stopping_ = false;  // take no more tasks
  bool dropping_ = false;  // return tasks that no handler has started
  bool paused_ = false;
  bool takes_one_ = false;  // although it is paused
  int group_snoozes_ = 0;   // unanswered snoozes of whole groups
  bool hurried_ = false;
  bool awaited_ = false;  // Wait was called
  absl::Status failure_;
  std::deque<v1::LeasedTask> ready_;
  std::map<uint64_t, CancelCall> polls_;  // unfinished dequeues; null while one is starting
  uint64_t last_poll_ = 0;
  // Dequeues up to this one began before the reserve went back, so their tasks would overtake it.
  uint64_t last_outdated_poll_ = 0;
  const std::unique_ptr<ShortReserve> short_reserve_;
  SlowGroup slow_group_;
  uint64_t asked_ = 0;        // the most tasks that the dequeues in polls_ can return
  bool flowing_ = false;      // the last dequeue returned as many tasks as it asked for
  bool awaits_slot_ = false;  // prefetching is of no use until a slot is free
  uint64_t taken_ = 0;        // tasks that count against tasks_max
  uint64_t handled_ = 0;
  uint64_t returned_ = 0;
  uint64_t left_leased_ = 0;
  int running_ = 0;    // running handlers
  int unsettled_ = 0;  // unfinished acks, nacks and callbacks
  int returning_ = 0;  // unfinished nacks of tasks that have not begun
  TimePoint grace_ends_ = TimePoint::max();
  TimePoint idle_since_;
  std::vector<std::shared_ptr<HandlerThread>> threads_;
  std::thread watchdog_;
  const std::shared_ptr<PendingCalls> pending_;
  std::unique_ptr<Settler> settler_;
  std::shared_ptr<HandlerDesk> desk_;
  std::unique_ptr<LeaseKeeper> leases_;  // last, because its threads use the other members
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_WORKER_CORE_H_
