// Notices input that a command was given but does not read.
#ifndef FILA_CLIENT_CLI_BASE_UNREAD_INPUT_H_
#define FILA_CLIENT_CLI_BASE_UNREAD_INPUT_H_

namespace fila::cli {

enum class UnreadInput { kNone, kEmptyPipe, kBytes };

// What there is on a stdin that was redirected for just this command. One that it shares with its caller, as in a
// `while read` loop, does not count. Neither reads nor waits.
UnreadInput OwnUnreadInput();

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_UNREAD_INPUT_H_
