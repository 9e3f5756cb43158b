// Tasks that `fila` prints into a file are for that file's owner alone. The shell creates the file of `>`, usually so
// that everybody can read it.
#ifndef FILA_CLIENT_CLI_BASE_PRIVATE_OUTPUT_H_
#define FILA_CLIENT_CLI_BASE_PRIVATE_OUTPUT_H_

namespace fila::cli {

struct Console;

// If stdout is a regular file, takes all rights of the group and of others from it. A file that was shared on purpose
// stays as it is: it is closed to others, and its group is not this process's own. Call this before printing a task.
void MakeOutputPrivate(const Console& console);

// The same for stderr.
void MakeErrorsPrivate(const Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_PRIVATE_OUTPUT_H_
