// Copes with what a program can do under the library's threads: fork, or exit or throw in a callback.
#ifndef FILA_CLIENT_CPP_BASE_PROCESS_H_
#define FILA_CLIENT_CPP_BASE_PROCESS_H_

#include <utility>

#include "absl/status/status.h"

namespace fila::client {

// Call this before you use gRPC. FAILED_PRECONDITION in the child of a process in which we were using it: the child has
// none of gRPC's threads, but shares its sockets, so a call there would hang, and could crash the parent.
absl::Status CheckProcess();

// Outlives a client's connections. gRPC can take some milliseconds to end after the last client, and a fork waits for
// that, so that the child can have clients of its own.
class ClientAlive {
 public:
  ClientAlive();
  ~ClientAlive();
  ClientAlive(const ClientAlive&) = delete;
  ClientAlive& operator=(const ClientAlive&) = delete;
};

// Marks the time in which a thread of the library runs the user's code.
class InUserCode {
 public:
  enum class Kind { kCallback, kHandler };

  explicit InUserCode(Kind kind = Kind::kCallback);
  ~InUserCode();
  InUserCode(const InUserCode&) = delete;
  InUserCode& operator=(const InUserCode&) = delete;

 private:
  const bool was_in_callback_;
};

// Call this in a catch block. Writes to stderr, because the user's log may be what threw.
void LogExceptionOfCallback();

// Runs a callback of the user's, unless it is null. An exception must not unwind the library, or its calls would hang.
template <typename Function, typename... Arguments>
void CallBack(Function&& callback, Arguments&&... arguments) {
  if (callback == nullptr) return;
  try {
    const InUserCode user_code;
    std::forward<Function>(callback)(std::forward<Arguments>(arguments)...);
  } catch (...) {
    LogExceptionOfCallback();
  }
}

// Whether this thread is in a callback. It must not wait for calls then, because it holds up their answers.
bool InCallback();

// Whether such code has called exit(). A destructor that waited for its thread would then wait forever.
bool ExitsFromUserCode();

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_BASE_PROCESS_H_
