// What a command of `fila work --exec` learns about its task, and what it says about it. Pure.
#ifndef FILA_CLIENT_CLI_EXEC_TASK_VARIABLES_H_
#define FILA_CLIENT_CLI_EXEC_TASK_VARIABLES_H_

#include <string_view>

#include "client/cli/exec/shell.h"
#include "fila/v1/queue.pb.h"
#include "fila/worker.h"

namespace fila::cli {

// The variables for the command's environment. Each header gets one with kHeaderPrefix, so none can replace PATH or the
// like. Its name is in capitals, with '_' for all but ASCII letters and digits. If two headers then have the same
// name, the first in byte order wins. A value with a zero byte is left out. FILA_HEADERS has them all as JSON.
Shell::Variables VariablesOf(const v1::LeasedTask& task);

// Reads "3/10 a note" or "3 a note"; the note is optional. Any other line is only a note.
v1::Progress ParseProgress(std::string_view line);

// Reads "60s: a reason" or "group 60s: a reason". The reason is optional, and a plain number means seconds. Any other
// text fails the attempt.
client::Verdict ParseSnooze(const std::string& text);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_TASK_VARIABLES_H_
