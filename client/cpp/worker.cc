#include "fila/worker.h"

#include <utility>

#include "client/cpp/work/worker_core.h"

namespace fila::client {

Worker::Worker(Client& client, WorkerOptions options, Handler handler, Settled settled)
    : Worker(client, std::move(options), std::move(handler), nullptr, std::move(settled)) {}

Worker::Worker(Client& client, WorkerOptions options, Handler handler, StoppableHandler stoppable, Settled settled)
    : core_(std::make_unique<WorkerCore>(client, std::move(options), stoppable != nullptr, std::move(settled))) {
  if (stoppable == nullptr) {
    stoppable = [plain = std::move(handler)](const v1::LeasedTask& task, const std::stop_token&) {
      return plain(task);
    };
  }
  core_->Start(std::move(stoppable));  // only now, because a handler may call this worker
}

Worker::~Worker() { core_->Finish(); }

void Worker::ReportProgress(const v1::LeasedTask& task, v1::Progress progress) {
  core_->ReportProgress(task, std::move(progress));
}

void Worker::Pause() { core_->Pause(); }
void Worker::Resume() { core_->Resume(); }
void Worker::TakeOne() { core_->TakeOne(); }
void Worker::Stop() { core_->Stop(); }
void Worker::Hurry() { core_->Hurry(); }
absl::Status Worker::Wait() { return core_->Wait(); }
uint64_t Worker::handled() const { return core_->handled(); }
uint64_t Worker::returned() const { return core_->returned(); }
uint64_t Worker::left_leased() const { return core_->left_leased(); }
uint64_t Worker::abandoned() const { return core_->abandoned(); }

}  // namespace fila::client
