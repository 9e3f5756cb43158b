#include "client/cli/base/grpc_lifetime.h"

#include <grpc/grpc.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <thread>
#include <utility>

namespace fila::cli {
namespace {

constexpr std::chrono::milliseconds kGrpcShutdownPatience{100};

std::atomic<bool> grpc_is_kept = false;

}  // namespace

void KeepGrpc() {
  if (grpc_is_kept.exchange(true)) return;
  // Its threads inherit the mask, and must not take the signals that StopSignals waits for.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  grpc_init();
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

bool EndGrpc() {
  if (!grpc_is_kept.exchange(false)) return true;
  std::packaged_task<void()> shutdown(grpc_shutdown);
  const std::future<void> done = shutdown.get_future();
  std::thread thread(std::move(shutdown));
  const bool ended = done.wait_for(kGrpcShutdownPatience) == std::future_status::ready;
  ended ? thread.join() : thread.detach();
  return ended;
}

}  // namespace fila::cli
