#include "client/cli/base/grpc_lifetime.h"

#include <grpc/grpc.h>

#include <atomic>
#include <csignal>

namespace fila::cli {
namespace {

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

void EndGrpc() {
  if (grpc_is_kept.exchange(false)) grpc_shutdown();
}

}  // namespace fila::cli
