// Reads values as people type them. `fila` and `filad` both use these, so a value means the same to both.
//
// White space around a value does not count. Errors are INVALID_ARGUMENT, with words that can follow the quoted text,
// such as "needs a unit, as in 5s".
#ifndef FILA_COMMON_TEXT_VALUES_H_
#define FILA_COMMON_TEXT_VALUES_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace fila {

// "100ms", "1h30m", "1h 30min", "1.5 days" or "2w". It can be negative, or "inf".
absl::StatusOr<absl::Duration> ParseDuration(absl::string_view text);

// Bytes: "4096", "1.5GiB", "512Mi" or "512 MB". KiB is 1024 bytes, and kB is 1000. Part of a byte counts as a byte.
absl::StatusOr<uint64_t> ParseSize(absl::string_view text);
// Uses the largest unit that gives a whole number: "512MiB".
std::string FormatSize(uint64_t bytes);

// Per second: "0.5", "10/s", "600 per minute", "1/5m" or "1/month" (30 days). Finite, but it can be negative.
absl::StatusOr<double> ParseRate(absl::string_view text);

// "true", "yes", "on" or "1", and their opposites, in any case.
absl::StatusOr<bool> ParseSwitch(absl::string_view text);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_VALUES_H_
