#include "client/cpp/base/warning_log.h"

#include <cstdio>

#include "absl/strings/str_cat.h"
#include "common/text/escape.h"

namespace fila::client {

void WarningLog::Write(const char* kind, const std::string& name, const v1::TaskWarning& warning) {
  constexpr size_t kReasonsMax = 100;
  {
    std::lock_guard lock(mutex_);
    if (reasons_.size() == kReasonsMax || !reasons_.insert(warning.reason()).second) return;
  }
  const std::string line =
      EscapeLine(absl::StrCat(kind, " ", name, ": ", warning.message(), " (", warning.reason(), ")"));
  if (log_ != nullptr) return log_(line);
  std::fputs(absl::StrCat("fila: ", line, "\n").c_str(), stderr);
}

}  // namespace fila::client
