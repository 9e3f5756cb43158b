// Tasks that `fila` prints into a file are for that file's owner alone.
#ifndef FILA_CLIENT_CLI_BASE_PRIVATE_OUTPUT_H_
#define FILA_CLIENT_CLI_BASE_PRIVATE_OUTPUT_H_

namespace fila::cli {

struct Console;

// MakeStreamPrivate for stdout. Call this before printing a task.
void MakeOutputPrivate(const Console& console);

// The same for stderr.
void MakeErrorsPrivate(const Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_PRIVATE_OUTPUT_H_
