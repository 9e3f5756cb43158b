#include "server/node/events/event_log.h"

#include <cmath>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/common/log.h"

namespace fila::node {
namespace {

// The number after `key=` in an event's line; 0 if there is none.
double NumberInEvent(const std::string& line, const char* key) {
  const std::string before = absl::StrCat(" ", key, "=");
  const size_t found = line.find(before);
  if (found == std::string::npos) return 0;
  const size_t begin = found + before.size();
  double number = 0;
  return absl::SimpleAtod(line.substr(begin, line.find(' ', begin) - begin), &number) ? number : 0;
}

}  // namespace

bool EventLog::IsRoutine(const std::string& line) {
  if (!line.starts_with("time_sync ")) return false;
  const int leader = static_cast<int>(NumberInEvent(line, "leader"));
  const double offset_ms = NumberInEvent(line, "offset_ms");
  if (leader == synced_leader_ && std::abs(offset_ms - synced_offset_ms_) < kOffsetNewsMs) return true;
  synced_leader_ = leader;
  synced_offset_ms_ = offset_ms;
  return false;
}

void EventLog::Write(Level level, std::string line) {
  if (waiting_.fetch_add(1) >= kLogLinesMax) {
    --waiting_;
    ++dropped_;
    return;
  }
  thread_.Post([this, level, line = std::move(line)] {
    if (level == Level::kInfo) {
      LOG_IF(INFO, FLAGS_v > 0 || !IsRoutine(line)) << line;
    } else {
      LOG(WARNING) << line;
    }
    --waiting_;
    if (const uint64_t dropped = dropped_.exchange(0); dropped > 0)
      LOG(WARNING) << "log_lines_dropped lines=" << dropped;
  });
}

}  // namespace fila::node
