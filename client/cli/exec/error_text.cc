#include "client/cli/exec/error_text.h"

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <iterator>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/text/cut_text.h"
#include "common/text/names.h"

namespace fila::cli {
namespace {

using ErrorLines = std::vector<std::string>;
using ErrorLine = ErrorLines::const_iterator;

// How far a message that has several lines can begin before its stack.
constexpr int kMessageLinesMax = 10;

// Removes control characters and colours from a line, and makes it valid UTF-8.
std::string Clean(std::string_view line) {
  std::string clean;
  while (!line.empty()) {
    if (line.starts_with("\033[")) {  // a colour, up to its letter
      line.remove_prefix(std::min(line.find_first_not_of("0123456789;?", 2), line.size() - 1) + 1);
      continue;
    }
    size_t length = 1;
    while (length < 4 && !IsUtf8(line.substr(0, length))) ++length;
    const std::string_view character = line.substr(0, length);
    if (!IsUtf8(character)) {
      clean += '?';
      length = 1;
    } else if (IsPrintable(character)) {
      clean += character;
    } else if (character == "\t") {
      clean += ' ';
    }
    line.remove_prefix(length);
  }
  return clean;
}

ErrorLines CleanLines(std::string_view written) {
  ErrorLines lines;
  for (const absl::string_view line : absl::StrSplit(absl::string_view(written.data(), written.size()), '\n')) {
    lines.push_back(Clean({line.data(), line.size()}));
    absl::StripTrailingAsciiWhitespace(&lines.back());
  }
  while (!lines.empty() && lines.back().empty()) lines.pop_back();
  return lines;
}

bool StartsWithOneOf(absl::string_view line, std::initializer_list<const char*> starts) {
  return std::ranges::any_of(starts, [line](const char* start) { return absl::StartsWith(line, start); });
}

// A line of a stack in JavaScript, Java, C#, Ruby, Perl or PHP.
bool IsFrame(const std::string& line) {
  if (line.size() > 1 && line[0] == '#' && absl::ascii_isdigit(static_cast<unsigned char>(line[1]))) return true;
  return line == "Stack trace:" || StartsWithOneOf(line, {"Emitted 'error' event ", "(Use `node "}) ||
         (line.starts_with(' ') && StartsWithOneOf(absl::StripLeadingAsciiWhitespace(line), {"at ", "from "}));
}

// What comes after a stack, and says nothing.
bool IsTrailer(const std::string& line) {
  return line.empty() || IsFrame(line) || line == "}" ||
         StartsWithOneOf(line, {" ", "Node.js v", "exit status ", "note: run with `RUST_BACKTRACE", "npm "});
}

bool LooksLikeError(const std::string& line) {
  const std::string lower = " " + absl::AsciiStrToLower(line);
  for (const char* summary : {" 0 error", " 0 fail", " no error", "exiting now", "previous errors"}) {
    if (absl::StrContains(lower, summary)) return false;
  }
  const auto words = {"error",   "exception", "fatal",     "fail",    "panic",       "denied",
                      "cannot",  "can't",     "could not", "invalid", "no such",     "not found",
                      "refused", "timed out", "unable to", "unknown", "unrecognized"};
  return std::ranges::any_of(words, [&lower](const char* word) { return absl::StrContains(lower, word); });
}

// Without the commands that `set -x` shows, and the frame around a group of Python's exceptions.
ErrorLines LinesWithMessages(const ErrorLines& all) {
  ErrorLines lines;
  for (const std::string& line : all) {
    const absl::string_view text = absl::StripLeadingAsciiWhitespace(line);
    if (StartsWithOneOf(text, {"+ ", "++ ", "+-"})) continue;
    lines.emplace_back(line.starts_with(' ') && absl::StartsWith(text, "| ") ? text.substr(2) : line);
  }
  return lines;
}

// `end` if there is none.
template <typename Is>
ErrorLine FindLastLine(ErrorLine begin, ErrorLine end, const Is& is) {
  const auto found = std::find_if(std::reverse_iterator(end), std::reverse_iterator(begin), is);
  return found.base() == begin ? end : std::prev(found.base());
}

// The lines up to the next empty one or stack, as one.
std::string Paragraph(ErrorLine begin, ErrorLine end) {
  ErrorLines lines;
  for (auto line = begin; line != end && !line->empty() && !IsFrame(*line) && !line->starts_with("note: "); ++line) {
    lines.emplace_back(absl::StripAsciiWhitespace(*line));
  }
  return absl::StrJoin(lines, " | ");
}

// Go and Rust begin with the message, and Python ends with it. Empty if there is no such trace.
std::string MessageOfMarkedTrace(const ErrorLines& lines) {
  const auto mark = FindLastLine(lines.begin(), lines.end(), [](const std::string& line) {
    return StartsWithOneOf(line, {"Traceback (most recent call last):", "panic: ", "fatal error: "}) ||
           (line.starts_with("thread '") && absl::StrContains(line, " panicked at "));
  });
  if (mark == lines.end()) return "";
  if (!mark->starts_with("Traceback")) return Paragraph(mark, lines.end());
  const auto message =
      std::find_if(mark + 1, lines.end(), [](const std::string& line) { return !line.starts_with(' '); });
  if (message == lines.end()) return "";
  // The program may have logged this one, and gone on.
  return lines.end() - message > kMessageLinesMax ? "" : Paragraph(message, lines.end());
}

// The message above the stack that the output ends with. Empty if it ends with something else.
std::string MessageAboveStack(const ErrorLines& lines) {
  const auto last = FindLastLine(lines.begin(), lines.end(), std::not_fn(IsTrailer));
  if (last == lines.end()) return "";
  const auto stack = std::find_if(last, lines.end(), IsFrame);
  if (stack == lines.end() && !lines.back().starts_with("Node.js v")) return "";
  auto first = last;
  for (int left = kMessageLinesMax; !LooksLikeError(*first); --first, --left) {
    if (first == lines.begin() || left == 0 || IsFrame(*std::prev(first))) return Paragraph(last, stack);
  }
  const auto cause =
      FindLastLine(stack, lines.end(), [](const std::string& line) { return absl::StrContains(line, " [cause]: "); });
  return Paragraph(first, stack) + (cause == lines.end() ? "" : " | " + Paragraph(cause, cause + 1));
}

// Empty if no line looks like an error.
std::string MessageOfError(const ErrorLines& lines) {
  std::string message = MessageOfMarkedTrace(lines);
  if (message.empty()) message = MessageAboveStack(lines);
  if (!message.empty()) return message;
  const auto error = FindLastLine(lines.begin(), lines.end(), LooksLikeError);
  if (error == lines.end()) return "";
  message = std::string(absl::StripAsciiWhitespace(*error));
  if (error + 1 != lines.end()) absl::StrAppend(&message, " | ", absl::StripAsciiWhitespace(lines.back()));
  return message;
}

std::string TraceOfLines(const ErrorLines& lines) { return CutMiddle(absl::StrJoin(lines, "\n"), kStackTraceBytesMax); }

}  // namespace

std::string LastLines(std::string_view written, size_t bytes_max) {
  constexpr absl::string_view kBetween = " | ";
  std::string lines;
  while (!written.empty()) {
    const size_t newline = written.rfind('\n');
    const size_t begin = newline == std::string_view::npos ? 0 : newline + 1;
    const std::string line = Clean(written.substr(begin));
    written = written.substr(0, newline == std::string_view::npos ? 0 : newline);
    if (line.find_first_not_of(' ') == std::string::npos) continue;
    if (lines.empty()) {
      lines = line;
      if (lines.size() > bytes_max) return std::string(CutText(lines, bytes_max));
      continue;
    }
    if (line.size() + kBetween.size() + lines.size() > bytes_max) break;
    lines = absl::StrCat(line, kBetween, lines);
  }
  return lines;
}

WrittenError WhatWentWrong(std::string_view written, size_t bytes_max) {
  const ErrorLines lines = CleanLines(written);
  const std::string message = MessageOfError(LinesWithMessages(lines));
  return {.reason = message.empty() ? LastLines(written, bytes_max) : std::string(CutText(message, bytes_max)),
          .stack_trace = TraceOfLines(lines)};
}

std::string AsStackTrace(std::string_view written) { return TraceOfLines(CleanLines(written)); }

}  // namespace fila::cli
