// Other names that people type for commands and options: a few work, and the rest get a hint.
#ifndef FILA_CLIENT_CLI_BASE_SPELLINGS_H_
#define FILA_CLIENT_CLI_BASE_SPELLINGS_H_

#include <string>

namespace CLI {
class App;
}  // namespace CLI

namespace fila::cli {

// If `word` is an alias of a subcommand or an option of `command`, returns the real name, with any "=value". Otherwise
// returns `word`.
std::string ResolveAlias(const CLI::App& command, const std::string& word);

// What to suggest for a subcommand or an option that `command` does not have. Can be empty.
std::string MeantBy(const CLI::App& command, const std::string& word);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_SPELLINGS_H_
