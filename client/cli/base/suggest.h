// Explains mistakes in a command line, and suggests what the user may have meant.
#ifndef FILA_CLIENT_CLI_BASE_SUGGEST_H_
#define FILA_CLIENT_CLI_BASE_SUGGEST_H_

#include <string>
#include <string_view>
#include <vector>

namespace CLI {
class App;
class ParseError;
}  // namespace CLI

namespace fila::cli {

// Says what is wrong with the command line that `app` rejected with `error`, and which --help to read.
std::string DescribeMistake(const CLI::App& app, const CLI::ParseError& error);

// Returns the word in `known` that is closest to `word`; empty if none is close.
std::string Closest(std::string_view word, const std::vector<std::string>& known);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_SUGGEST_H_
