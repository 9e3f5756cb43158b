// Makes text from outside safe to show, in `fila`'s tables and messages and in a node's log.
#ifndef FILA_COMMON_TEXT_ESCAPE_H_
#define FILA_COMMON_TEXT_ESCAPE_H_

#include <string>
#include <string_view>

namespace fila {

// Writes these as \n, \r, \t, or \x1b and so on for each byte: control characters, the characters that reorder or break
// a line (U+2028 to U+202E, U+2066 to U+2069), and invalid UTF-8. Everything else stays, also joiners and backslashes,
// so a second call changes nothing.
std::string EscapeLine(std::string_view text);

// Writes the same characters as \u009b and so on. For one line of JSON, or a TOML string in double quotes: their
// encoders leave some of them as they are, and a parser reads the same value afterwards.
std::string EscapeEncoded(std::string_view line);

// Writes '?' for each sequence that is not UTF-8, so the text never grows.
std::string ReplaceInvalidUtf8(std::string_view text);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_ESCAPE_H_
