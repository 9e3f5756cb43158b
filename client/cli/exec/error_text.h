// Turns what a program has written into the reason and the stack trace of a nack. All results are UTF-8, without
// control characters or colours; invalid bytes become '?'.
#ifndef FILA_CLIENT_CLI_EXEC_ERROR_TEXT_H_
#define FILA_CLIENT_CLI_EXEC_ERROR_TEXT_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace fila::cli {

// Returns the last lines as one line for people, at most `bytes_max` long. Joins them with " | ".
std::string LastLines(std::string_view written, size_t bytes_max);

struct WrittenError {
  std::string reason;       // one line, like that of LastLines
  std::string stack_trace;  // see AsStackTrace
};

// The reason has the lines of stderr that say what went wrong. Some languages print the message before the stack, and
// some after it. Without a stack, it is the last line that looks like an error, and the last line of all.
WrittenError WhatWentWrong(std::string_view written, size_t bytes_max);

// The start and the end, with their lines, as much as a node keeps.
std::string AsStackTrace(std::string_view written);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_ERROR_TEXT_H_
