#include "server/security/refusal_log.h"

#include <chrono>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/net/ip_address.h"
#include "common/text/quoted.h"
#include "server/common/log.h"

namespace fila::security {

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
  static std::mutex mutex;
  static auto* const limit = new RefusalLimit;
  const std::optional<IpAddress> parsed = IpAddress::Parse({address.data(), address.size()});
  const std::string source = absl::StrCat(event, parsed ? parsed->Subscriber().ToString() : "");
  const std::string line = absl::StrCat(event, " address=", Quoted(address), " ", details);
  const absl::Time now = absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
  std::unique_lock lock(mutex);
  const std::optional<uint64_t> left_out = limit->Admit(source, line, now);
  lock.unlock();
  if (left_out) LOG(WARNING) << line << (*left_out == 0 ? "" : absl::StrCat(" left_out=", *left_out));
}

void LogRefusedLogin(absl::string_view port, absl::string_view address, absl::string_view reason) {
  LogRefusal("login_refused", address, absl::StrCat("port=", port, " reason=", Quoted(reason)));
}

}  // namespace fila::security
