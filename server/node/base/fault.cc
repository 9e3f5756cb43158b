#include "server/node/base/fault.h"

#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <future>
#include <mutex>

#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila::node {
namespace {

// Doesn't wait long for the log, whose disk or reader may hang as well.
[[noreturn]] void EndLogged(int exit_code, const std::function<void()>& log) {
  std::promise<void> logged;
  std::thread([&] {
    log();
    logged.set_value();
  }).detach();
  logged.get_future().wait_for(std::chrono::seconds(1));
  _exit(exit_code);
}

}  // namespace

void EndByFault(absl::string_view part, const absl::Status& reason) {
  EndLogged(kExitFault, [&] { LOG(ERROR) << "node_failed part=" << part << " reason=" << Quoted(reason.message()); });
}

std::jthread EndWithin(absl::Duration patience) {
  return std::jthread([patience](const std::stop_token& ended) {
    std::mutex mutex;
    std::condition_variable_any woken;
    std::unique_lock lock(mutex);
    woken.wait_for(lock, ended, absl::ToChronoMilliseconds(patience), [] { return false; });
    if (ended.stop_requested()) return;
    EndLogged(0, [] { LOG(WARNING) << "node_stopped reason=\"a disk or a connection still hangs\""; });
  });
}

}  // namespace fila::node
