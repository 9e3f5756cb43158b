#include "client/cli/base/output.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/cli/base/command.h"
#include "common/names.h"

namespace fila::cli {
namespace {

// The length of the first character in `text`, or 0 if it is not valid UTF-8.
size_t CharacterLength(std::string_view text) {
  constexpr size_t kLongest = 4;
  for (size_t length = 1; length <= std::min(kLongest, text.size()); ++length) {
    if (IsUtf8(text.substr(0, length))) return length;
  }
  return 0;
}

// Whether this character changes the direction in which a terminal shows the text after it (Unicode Standard Annex 9).
bool ChangesDirection(std::string_view character) {
  constexpr std::string_view kEmbeddings = "\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069";
  return character.size() == 3 && kEmbeddings.find(character) != std::string_view::npos;
}

std::string EscapedByte(char byte) {
  switch (byte) {
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\t':
      return "\\t";
    default:
      return absl::StrFormat("\\x%02x", static_cast<unsigned char>(byte));
  }
}

}  // namespace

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
  std::string escaped;
  while (!text.empty()) {
    const size_t length = CharacterLength(text);
    const std::string_view character = text.substr(0, std::max<size_t>(length, 1));
    const bool layout = kind == Text::kLines && (character == "\n" || character == "\t");
    if (layout || (length > 0 && IsPrintable(character) && !ChangesDirection(character))) {
      escaped += character;
    } else {
      for (const char byte : character) escaped += EscapedByte(byte);
    }
    text.remove_prefix(character.size());
  }
  return escaped;
}

std::string ForOut(const Console& console, std::string_view text, Text kind) {
  return console.out_is_terminal ? Escape(text, kind) : std::string(text);
}

std::string ForErr(const Console& console, std::string_view text, Text kind) {
  return console.err_is_terminal ? Escape(text, kind) : std::string(text);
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
