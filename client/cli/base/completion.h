// Shell completion. The scripts that `fila completion` prints call `fila __complete WORDS…` when the user presses Tab.
// It answers with the parser's own definitions, so a script never needs to change.
#ifndef FILA_CLIENT_CLI_BASE_COMPLETION_H_
#define FILA_CLIENT_CLI_BASE_COMPLETION_H_

#include <string>
#include <string_view>
#include <vector>

#include "client/cli/base/command.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace fila::cli {

// The hidden command that the scripts call, with the words after `fila` up to the cursor.
inline constexpr std::string_view kCompleteCommand = "__complete";

struct Candidate {
  std::string word;
  std::string help;
};

// What can take the place of the last word.
struct Expected {
  // Names that the parser does not know.
  enum class Names { kNone, kFiles, kQueues, kSchedules, kSets } names = Names::kNone;
  std::vector<Candidate> candidates;
  std::string typed;                    // the last word, or what follows "--queue=" in it
  std::string before;                   // "--queue=", or empty
  std::vector<std::string> connection;  // the options before it that say how to reach the cluster
};

// Commands accept the options of the commands above them. Null if there is no such option.
const CLI::Option* FindOption(const CLI::App* command, const std::string& name);

// `words` are the arguments of `app`; the last one is incomplete, and often empty.
Expected ExpectedAfter(const CLI::App& app, const std::vector<std::string>& words);

// Prints the candidates that begin as typed, one per line, as "word<TAB>help"; or ":files" if the shell should complete
// a file name. Asks the cluster for names of queues, schedules and sets. If it does not answer at once, there are
// none. Returns an exit code.
int PrintCandidates(Expected expected, Common common, const Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_COMPLETION_H_
