#include "server/security/refusal_log.h"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/net/ip_address.h"
#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila::security {
namespace {

// Logs on a thread of its own. A stalled log must not let one refused caller block a thread that serves all others.
class RefusalWriter {
 public:
  RefusalWriter() {
    std::thread([this] { Run(); }).detach();
  }
  ~RefusalWriter() = delete;  // its thread never ends

  void Add(const std::string& source, std::string line) {
    const absl::Time now = absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
    const std::lock_guard lock(mutex_);
    if (lines_.size() >= kRefusalSourcesMax * kRefusalLinesPerSourceMax) {
      ++dropped_;
      return;
    }
    const std::optional<uint64_t> left_out = limit_.Admit(source, line, now);
    if (!left_out) return;
    const uint64_t missing = *left_out + std::exchange(dropped_, 0);
    if (missing > 0) absl::StrAppend(&line, " left_out=", missing);
    lines_.push_back(std::move(line));
    added_.notify_one();
  }

 private:
  [[noreturn]] void Run() {
    for (;;) {
      std::unique_lock lock(mutex_);
      added_.wait(lock, [this] { return !lines_.empty(); });
      const std::string line = std::move(lines_.front());
      lines_.pop_front();
      lock.unlock();
      LOG(WARNING) << line;
    }
  }

  std::mutex mutex_;
  std::condition_variable added_;
  RefusalLimit limit_;
  std::deque<std::string> lines_;
  uint64_t dropped_ = 0;  // because the log was stalled
};

}  // namespace

std::optional<uint64_t> RefusalLimit::Admit(const std::string& source, const std::string& line, absl::Time now) {
  if (now - period_began_ >= kRefusalPeriod) {
    period_began_ = now;
    logged_.clear();
  }
  if (logged_.size() < kRefusalSourcesMax || logged_.contains(source)) {
    std::set<std::string>& lines = logged_[source];
    if (lines.size() < kRefusalLinesPerSourceMax && lines.insert(line).second) return std::exchange(left_out_, 0);
  }
  ++left_out_;
  return std::nullopt;
}

void LogRefusal(absl::string_view event, absl::string_view address, absl::string_view details) {
  static auto* const writer = new RefusalWriter;
  const std::optional<IpAddress> parsed = IpAddress::Parse({address.data(), address.size()});
  const std::string source = absl::StrCat(event, parsed ? parsed->Subscriber().ToString() : "");
  writer->Add(source, absl::StrCat(event, " address=", Quoted(address), " ", details));
}

void LogRefusedLogin(absl::string_view port, absl::string_view address, absl::string_view reason) {
  LogRefusal("login_refused", address, absl::StrCat("port=", port, " reason=", Quoted(reason)));
}

}  // namespace fila::security
