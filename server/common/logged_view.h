// A node's read-only views: if one fails, the log says why, and the node goes on. Thread-safe.
#ifndef FILA_SERVER_COMMON_LOGGED_VIEW_H_
#define FILA_SERVER_COMMON_LOGGED_VIEW_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <mutex>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "common/base/view_guard.h"
#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila {

// Some views run every second. So the log has each failure once in this time, and at most this many different ones.
inline constexpr std::chrono::minutes kViewLogInterval{1};
inline constexpr size_t kViewLogLinesMax = 100;

// Payloads of the status if one queue can't be read: its name, and in a list the name of the next queue, if any.
inline constexpr const char* kUnreadableQueue = "fila/unreadable-queue";
inline constexpr const char* kQueueAfterUnreadable = "fila/queue-after-unreadable";

// `queue` is empty if the view is not of one queue.
inline void LogFailedView(const std::string& view, const std::string& queue, const absl::Status& failure) {
  static std::mutex mutex;
  static std::set<std::string> logged;
  static std::chrono::steady_clock::time_point since;
  const std::string line = "view_failed view=" + view + (queue.empty() ? "" : " queue=" + Quoted(queue)) +
                           " reason=" + Quoted(failure.message());
  {
    const std::lock_guard lock(mutex);
    if (const auto now = std::chrono::steady_clock::now(); logged.empty() || now - since >= kViewLogInterval) {
      logged.clear();
      since = now;
    }
    if (logged.size() == kViewLogLinesMax || !logged.insert(line).second) return;
  }
  LOG(ERROR) << line;
}

// Like GuardView, but logs the failure. Returns false if there was one.
inline bool RunView(const char* name, const std::function<void()>& view) {
  const absl::Status status = GuardView(view);
  if (!status.ok()) LogFailedView(name, "", status);
  return status.ok();
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_LOGGED_VIEW_H_
