#include "fila/worker.h"

#include <thread>
#include <tuple>
#include <utility>

#include "client/cpp/base/process.h"
#include "client/cpp/base/warning_log.h"
#include "client/cpp/work/shutdown_signals.h"
#include "client/cpp/work/sure_handler.h"
#include "client/cpp/work/worker_core.h"

namespace fila::client {
namespace {

// An ack counts even after a lost lease. But a handler that was asked to stop may return Done with half of its work.
Verdict AfterStop(Verdict verdict) {
  return verdict.kind == Verdict::Kind::kAck ? Verdict::Retry("the handler was asked to stop") : verdict;
}

HandlerThread::Handler WithoutLateDone(Worker::StoppableHandler handler) {
  return [handler = std::move(handler)](const v1::LeasedTask& task, const std::stop_token& stop) {
    Verdict verdict = handler(task, stop);
    return stop.stop_requested() ? AfterStop(std::move(verdict)) : std::move(verdict);
  };
}

HandlerThread::Handler WithToken(Worker::Handler handler) {
  return [handler = std::move(handler)](const v1::LeasedTask& task, const std::stop_token&) { return handler(task); };
}

HandlerThread::Handler WithToken(Worker::AttemptHandler handler, std::shared_ptr<HandlerDesk> desk) {
  return [handler = std::move(handler), desk = std::move(desk)](const v1::LeasedTask& task, std::stop_token stop) {
    v1::LeasedTask lease;
    lease.set_task_id(task.task_id());
    lease.set_lease_token(task.lease_token());
    const Attempt attempt(std::move(stop), std::bind_front(&HandlerDesk::Report, desk, lease), desk->stopping_token(),
                          std::bind_front(&HandlerDesk::SaveCheckpoint, desk, lease));
    Verdict verdict = handler(task, attempt);
    return MayHaveStoppedEarly(attempt) ? AfterStop(std::move(verdict)) : std::move(verdict);
  };
}

// Any kind of handler can learn of a lost lease from a checkpoint.
HandlerThread::Handler WithSaves(HandlerThread::Handler handler, std::shared_ptr<HandlerDesk> desk, bool is_sure) {
  return [handler = std::move(handler), desk = std::move(desk), is_sure](const v1::LeasedTask& task,
                                                                         std::stop_token stop) {
    Verdict verdict = handler(task, std::move(stop));
    return desk->TakeLoss(task) && !is_sure ? AfterStop(std::move(verdict)) : std::move(verdict);
  };
}

}  // namespace

Worker::Worker(Client& client, WorkerOptions options, Handler handler, Settled settled)
    : Worker(client, std::move(options), std::move(handler), nullptr, nullptr, std::move(settled)) {}

Worker::Worker(Client& client, WorkerOptions options, Handler handler, StoppableHandler stoppable,
               AttemptHandler with_attempt, Settled settled) {
  if (const absl::Status usable = CheckProcess(); !usable.ok()) {
    WriteLog(options.log, "this worker can't take tasks: " + std::string(usable.message()));
    return;
  }
  core_ =
      std::make_unique<WorkerCore>(client, std::move(options), /*stoppable=*/handler == nullptr, std::move(settled));
  const bool is_sure = stoppable.target<SureHandler>() != nullptr;
  if (stoppable != nullptr && !is_sure) stoppable = WithoutLateDone(std::move(stoppable));
  if (handler != nullptr) stoppable = WithToken(std::move(handler));
  if (with_attempt != nullptr) stoppable = WithToken(std::move(with_attempt), core_->desk());
  if (stoppable != nullptr) stoppable = WithSaves(std::move(stoppable), core_->desk(), is_sure);
  core_->Start(std::move(stoppable));  // only now, because a handler may call this worker
}

Worker::~Worker() {
  if (core() != nullptr && !ExitsFromUserCode()) {
    core_->Finish();
    return;
  }
  // Its threads are gone, or one of them is running this. Stop would let Wait return, and main would race with exit().
  Pause();
  std::ignore = core_.release();
}

WorkerCore* Worker::core() const { return CheckProcess().ok() ? core_.get() : nullptr; }

absl::Status Worker::Run() { return RunWorkers({this}); }

absl::Status RunWorkers(const std::vector<Worker*>& workers) {
  if (absl::Status usable = CheckProcess(); !usable.ok()) return usable;
  // After exit() in a handler, the cores live on, but the workers may not.
  std::vector<WorkerCore*> cores;
  for (const Worker* worker : workers) cores.push_back(worker->core());
  const ShutdownSignals signals([&cores](int count) {
    for (WorkerCore* core : cores) core->OnSignal(count);
  });
  std::vector<absl::Status> ends(cores.size());
  std::vector<std::jthread> waiting;
  for (size_t i = 0; i < cores.size(); ++i) {
    waiting.emplace_back([&cores, &ends, i] {
      ends[i] = cores[i]->Wait();
      if (ends[i].ok()) return;
      for (WorkerCore* core : cores) core->Stop();
    });
  }
  waiting.clear();
  absl::Status first;
  for (const absl::Status& end : ends) first.Update(end);
  return first;
}

void Worker::ReportProgress(const v1::LeasedTask& task, v1::Progress progress) {
  if (core() != nullptr) core_->desk()->Report(task, std::move(progress));
}

absl::Status Worker::SaveCheckpoint(const v1::LeasedTask& task, std::string checkpoint) {
  return core() == nullptr ? CheckProcess() : core_->desk()->SaveCheckpoint(task, std::move(checkpoint));
}

std::stop_token Worker::stopping_token() const {
  return core() == nullptr ? std::stop_token() : core_->desk()->stopping_token();
}

void Worker::Pause() {
  if (core() != nullptr) core_->Pause();
}

void Worker::Resume() {
  if (core() != nullptr) core_->Resume();
}

void Worker::TakeOne() {
  if (core() != nullptr) core_->TakeOne();
}

void Worker::Stop() {
  if (core() != nullptr) core_->Stop();
}

void Worker::Hurry() {
  if (core() != nullptr) core_->Hurry();
}

absl::Status Worker::Wait() { return core() == nullptr ? CheckProcess() : core_->Wait(); }

uint64_t Worker::handled() const { return core() == nullptr ? 0 : core_->handled(); }
uint64_t Worker::returned() const { return core() == nullptr ? 0 : core_->returned(); }
uint64_t Worker::left_leased() const { return core() == nullptr ? 0 : core_->left_leased(); }
uint64_t Worker::abandoned() const { return core() == nullptr ? 0 : core_->abandoned(); }

}  // namespace fila::client
