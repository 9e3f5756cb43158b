#include "client/cpp/base/warning_log.h"

#include <cstdio>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/process.h"
#include "common/text/escape.h"

namespace fila::client {

void WriteLog(const std::function<void(const std::string&)>& log, std::string_view text) {
  const std::string line = EscapeLine(text);
  if (log != nullptr) return CallBack(log, line);
  std::fputs(absl::StrCat("fila: ", line, "\n").c_str(), stderr);
}

void WarningLog::Write(const char* kind, const std::string& name, const v1::TaskWarning& warning) {
  constexpr size_t kReasonsMax = 100;
  {
    std::lock_guard lock(mutex_);
    if (reasons_.size() == kReasonsMax || !reasons_.insert(warning.reason()).second) return;
  }
  WriteLog(log_, absl::StrCat(kind, " ", name, ": ", warning.message(), " (", warning.reason(), ")"));
}

}  // namespace fila::client
