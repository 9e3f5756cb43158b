// Logs the callers that a node turns away. Anyone who can connect can cause such lines, so they are limited.
#ifndef FILA_SERVER_SECURITY_REFUSAL_LOG_H_
#define FILA_SERVER_SECURITY_REFUSAL_LOG_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace fila::security {

inline constexpr absl::Duration kRefusalPeriod = absl::Seconds(10);
// Limits per period. One source can't hide the others.
inline constexpr size_t kRefusalLinesPerSourceMax = 5;
inline constexpr size_t kRefusalSourcesMax = 20;

// Chooses the lines to log: in each period, different ones up to the limits. Not thread-safe.
class RefusalLimit {
 public:
  // Empty: leave the line out. Otherwise, how many were left out since the last one that was logged.
  std::optional<uint64_t> Admit(const std::string& source, const std::string& line, absl::Time now);

 private:
  absl::Time period_began_ = absl::InfinitePast();
  std::map<std::string, std::set<std::string>> logged_;  // in this period, by source
  uint64_t left_out_ = 0;
};

// Logs `event address="…" details`, within the limits of the process. Thread-safe, and never blocks.
void LogRefusal(absl::string_view event, absl::string_view address, absl::string_view details);

// The same for a caller whose token or certificate is refused. `port` is "grpc", "http" or "json".
void LogRefusedLogin(absl::string_view port, absl::string_view address, absl::string_view reason);

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_REFUSAL_LOG_H_
