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

// Prepares text from users or nodes for a message; see escape.h. Use it for pipes and files too, because their
// text often ends up on a terminal.
std::string Escape(std::string_view text, Text kind = Text::kLine);

// Prepares a payload or a result for stdout: escaped on a terminal, otherwise unchanged, because scripts read it.
std::string DataForOut(const Console& console, std::string_view data);

// Quotes `text` as one word of a command that people can copy. If it needs escapes, the form is $'...'.
std::string ShellWord(const std::string& text);

// Stderr for several threads. Unbuffered: writes everything at once.
class ErrorBuffer final : public std::streambuf {
 protected:
  std::streamsize xsputn(const char* bytes, std::streamsize size) override;
  int_type overflow(int_type c) override;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_OUTPUT_H_
