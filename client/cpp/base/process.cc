#include "client/cpp/base/process.h"

#include <grpc/grpc.h>
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <exception>
#include <thread>
#include <utility>

#include "common/text/escape.h"

namespace fila::client {
namespace {

constexpr std::chrono::milliseconds kTimeForGrpcToEnd{500};

thread_local bool thread_is_in_callback = false;
thread_local bool grpc_ran_at_fork = false;
std::atomic<bool> forked_from_grpc{false};
std::atomic<bool> exits_from_user_code{false};
std::atomic<int> clients_alive{0};
std::atomic<std::chrono::steady_clock::time_point> grpc_ends_by;

// exit() destroys the calling thread's variables before any global.
struct UserCodeDepth {
  ~UserCodeDepth() {
    if (calls > 0) exits_from_user_code = true;
  }
  int calls = 0;
};
thread_local UserCodeDepth user_code_depth;

bool GrpcGoesOn() {
  static std::atomic<bool> waited_in_vain{false};  // so the program uses gRPC too
  for (bool waited = false; grpc_is_initialized() != 0; waited = true) {
    if (clients_alive > 0 || waited_in_vain) return true;
    if (std::chrono::steady_clock::now() >= grpc_ends_by.load()) {
      waited_in_vain = waited;
      return true;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return false;
}

}  // namespace

absl::Status CheckProcess() {
  [[maybe_unused]] static const int watching =
      pthread_atfork([] { grpc_ran_at_fork = forked_from_grpc || GrpcGoesOn(); }, nullptr,
                     [] { forked_from_grpc = grpc_ran_at_fork; });
  if (!forked_from_grpc) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this process was forked while gRPC was running, as it does for a Fila client, and gRPC does not survive a fork; "
      "create clients only after the fork");
}

ClientAlive::ClientAlive() { ++clients_alive; }

ClientAlive::~ClientAlive() {
  grpc_ends_by = std::chrono::steady_clock::now() + kTimeForGrpcToEnd;
  --clients_alive;
}

InUserCode::InUserCode(Kind kind) : was_in_callback_(std::exchange(thread_is_in_callback, kind == Kind::kCallback)) {
  ++user_code_depth.calls;
}

InUserCode::~InUserCode() {
  --user_code_depth.calls;
  thread_is_in_callback = was_in_callback_;
}

void LogExceptionOfCallback() {
  try {
    throw;
  } catch (const std::exception& thrown) {
    std::fprintf(stderr, "fila: a callback threw: %s\n", EscapeLine(thrown.what()).c_str());
  } catch (...) {
    std::fputs("fila: a callback threw\n", stderr);
  }
}

bool InCallback() { return thread_is_in_callback; }

bool ExitsFromUserCode() { return exits_from_user_code; }

}  // namespace fila::client
