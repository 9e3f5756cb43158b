// Safe output. A command must know whether its output was written, and a terminal must not obey control characters that
// others put into tasks.
#ifndef FILA_CLIENT_CLI_BASE_OUTPUT_H_
#define FILA_CLIENT_CLI_BASE_OUTPUT_H_

#include <iosfwd>
#include <streambuf>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace fila::cli {

struct Console;

// Makes a closed stdout (`fila … | head`) an error of Write. Otherwise a signal would end the program in the middle of
// its work. Lasts until the program ends.
void IgnoreSigpipe();

// Writes and flushes. Returns OK, or says why `out` (stdout) can't be written. After a failure, all further calls fail
// too.
absl::Status Write(std::ostream& out, std::string_view text);

// kLines keeps newlines and tabs. kLine escapes them, because they would break the line.
enum class Text { kLine, kLines };

// Replaces control characters and invalid UTF-8 in `text` with \n, \x1b and so on.
std::string Escape(std::string_view text, Text kind = Text::kLine);

// Prepares text from users or nodes for stdout or stderr: escaped on a terminal, otherwise unchanged.
std::string ForOut(const Console& console, std::string_view text, Text kind = Text::kLine);
std::string ForErr(const Console& console, std::string_view text, Text kind = Text::kLine);

// Stderr for several threads. Unbuffered: writes everything at once.
class ErrorBuffer final : public std::streambuf {
 protected:
  std::streamsize xsputn(const char* bytes, std::streamsize size) override;
  int_type overflow(int_type c) override;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_OUTPUT_H_
