// Keeps passwords out of `ps`, which shows every user the command line of every process.
#ifndef FILA_CLIENT_CLI_BASE_SECRETS_H_
#define FILA_CLIENT_CLI_BASE_SECRETS_H_

#include <span>
#include <string>
#include <vector>

namespace fila::cli {

// These take the place of arguments that can have a password. The commands of --exec don't inherit them.
inline constexpr char kDatabaseVariable[] = "FILA_OUTBOX_DATABASE";
inline constexpr char kPostUrlVariable[] = "FILA_POST_URL";

// Stands for each hidden byte.
inline constexpr char kHiddenByte = '*';

// Returns a copy of main's arguments, and overwrites what can be secret in the originals: the values of --header, and
// all but the scheme and the host of a database, an endpoint or a proxy.
std::vector<std::string> TakeArguments(std::span<char* const> arguments);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_SECRETS_H_
