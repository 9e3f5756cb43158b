#include "client/cli/base/output.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/cli/base/command.h"
#include "common/text/escape.h"

namespace fila::cli {

void IgnoreSigpipe() { signal(SIGPIPE, SIG_IGN); }

absl::Status Write(std::ostream& out, std::string_view text) {
  errno = 0;
  out.write(text.data(), static_cast<std::streamsize>(text.size())).flush();
  if (out.good()) return absl::OkStatus();
  const int error = errno;
  return absl::DataLossError(
      absl::StrCat("can't write to stdout", error == 0 ? "" : ": ", error == 0 ? "" : strerror(error)));
}

std::string Escape(std::string_view text, Text kind) {
  const std::string_view kept = kind == Text::kLines ? "\n\t" : "";
  std::string escaped;
  for (size_t end = 0; (end = text.find_first_of(kept)) != std::string_view::npos; text.remove_prefix(end + 1)) {
    escaped += EscapeLine(text.substr(0, end));
    escaped += text[end];
  }
  return escaped + EscapeLine(text);
}

std::string DataForOut(const Console& console, std::string_view data) {
  return console.out_is_terminal ? Escape(data, Text::kLines) : std::string(data);
}

std::string ShellWord(const std::string& text) {
  if (Escape(text) == text) return absl::StrCat("'", absl::StrReplaceAll(text, {{"'", R"('\'')"}}), "'");
  return absl::StrCat("$'", Escape(absl::StrReplaceAll(text, {{"'", R"(\')"}, {R"(\)", R"(\\)"}})), "'");
}

std::streamsize ErrorBuffer::xsputn(const char* bytes, std::streamsize size) {
  std::streamsize written = 0;
  while (written < size) {
    const ssize_t some = write(STDERR_FILENO, bytes + written, static_cast<size_t>(size - written));
    if (some < 0 && errno == EINTR) continue;
    if (some <= 0) return written;
    written += some;
  }
  return written;
}

ErrorBuffer::int_type ErrorBuffer::overflow(int_type c) {
  const char one = traits_type::to_char_type(c);
  return xsputn(&one, 1) == 1 ? c : traits_type::eof();
}

}  // namespace fila::cli
