// Puts a PollerGate before the threads on which gRPC 1.51 runs callbacks. gRPC has no setting for them, so the program
// wraps the function of its C API in which they wait. All other threads pass straight through, and so do versions of
// gRPC without such threads. docs/internals/decisions.md has the reasons.
#include <dlfcn.h>
#include <grpc/grpc.h>
#include <pthread.h>

#include <array>
#include <chrono>
#include <ctime>
#include <string_view>

#include "server/frontend/shared/connections/poller_gate.h"

namespace {

bool RunsGrpcCallbacks() {
  std::array<char, 16> name{};
  pthread_getname_np(pthread_self(), name.data(), name.size());
  return std::string_view(name.data()) == "nexting_thread";
}

std::chrono::nanoseconds ProcessorTimeUsed() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
}

}  // namespace

extern "C" grpc_event grpc_completion_queue_next(grpc_completion_queue* cq, gpr_timespec deadline, void* reserved) {
  static const auto next = reinterpret_cast<decltype(&grpc_completion_queue_next)>(dlsym(RTLD_NEXT, __func__));
  static auto* const gate = new fila::connections::PollerGate(ProcessorTimeUsed);
  thread_local const bool gated = RunsGrpcCallbacks();
  if (!gated) return next(cq, deadline, reserved);
  gate->BeforePolling();
  // After a timeout, gRPC would let the thread sleep for 100 ms, and calls to an idle node would wait that long.
  const grpc_event event = next(cq, gpr_inf_future(GPR_CLOCK_MONOTONIC), reserved);
  event.type == GRPC_QUEUE_SHUTDOWN ? gate->BeforeExit() : gate->BeforeCallback();
  return event;
}
