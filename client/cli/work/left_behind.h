// Says what a worker that drained a queue could not get, before somebody takes the queue for empty and deletes it.
#ifndef FILA_CLIENT_CLI_WORK_LEFT_BEHIND_H_
#define FILA_CLIENT_CLI_WORK_LEFT_BEHIND_H_

#include <string>

#include "client/cli/base/command.h"

namespace fila::cli {

// Writes one line to stderr if the queue still has tasks. Says nothing if the caller may not read the queue's counts.
void NoteLeftBehind(const Common& common, const std::string& queue, Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_WORK_LEFT_BEHIND_H_
