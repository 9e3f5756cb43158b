#include "client/cli/base/completion.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <ostream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/cli/base/options.h"
#include "client/cli/base/spellings.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(1);  // a user waits for Tab no longer
constexpr uint32_t kCompletionsMax = 1000;

constexpr std::string_view kBash = R"(# Completion of fila for bash.
_fila() {
  # Bash also splits words at = and :, which fila does not.
  local rest=${COMP_LINE:0:COMP_POINT} words=() word trimmed prefix
  for word in "${COMP_WORDS[@]:0:COMP_CWORD}" ""; do
    trimmed=${rest#"${rest%%[![:space:]]*}"}
    [[ -n $word ]] || word=$trimmed
    if [[ $trimmed == "$rest" && ${#words[@]} -gt 0 ]]; then words[-1]+=$word; else words+=("$word"); fi
    rest=${trimmed#"$word"}
  done
  mapfile -t COMPREPLY < <("$1" __complete "${words[@]:1}" 2>/dev/null)
  if [[ ${COMPREPLY[0]} == :files ]]; then
    compopt -o default
    COMPREPLY=()
  fi
  prefix=${words[-1]%"${words[-1]##*[=:]}"}
  COMPREPLY=("${COMPREPLY[@]%%$'\t'*}")
  COMPREPLY=("${COMPREPLY[@]#"$prefix"}")
}
complete -F _fila fila
)";

constexpr std::string_view kZsh = R"(#compdef fila
# Completion of fila for zsh.
_fila() {
  local -a found described
  local line
  found=("${(@f)$("${words[1]}" __complete "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2>/dev/null)}")
  if [[ $found[1] == :files ]]; then
    compset -P '*='
    _files
    return
  fi
  for line in $found; do described+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}"); done
  _describe fila described
}
if [[ $funcstack[1] == _fila ]]; then _fila "$@"; else compdef _fila fila; fi
)";

constexpr std::string_view kFish = R"(# Completion of fila for fish.
function __fila_complete
    set -l words (commandline -opc)
    set -l found ($words[1] __complete $words[2..] (commandline -ct) 2>/dev/null)
    if test "$found[1]" = :files
        __fish_complete_path (commandline -ct)
    else
        printf '%s\n' $found
    end
end
complete -c fila -f -a '(__fila_complete)'
)";

// A command line before the word that is being completed.
struct Typed {
  const CLI::App* command;                // the innermost one
  const CLI::Option* awaiting = nullptr;  // the option whose value comes next
  size_t positionals = 0;
  std::vector<std::string> connection;
};

bool TakesValue(const CLI::Option& option) { return option.get_items_expected_max() > 0; }

void TakeValue(const CLI::App& app, const CLI::Option& option, const std::string& value, Typed* typed) {
  if (FindOption(&app, option.get_name()) == &option) {
    typed->connection.push_back(absl::StrCat(option.get_name(), "=", value));
  }
}

void TakeWord(const CLI::App& app, std::string word, Typed* typed) {
  if (typed->awaiting != nullptr) {
    TakeValue(app, *std::exchange(typed->awaiting, nullptr), word, typed);
    return;
  }
  word = ResolveAlias(*typed->command, word);
  if (absl::StartsWith(word, "--")) {
    const size_t equals = word.find('=');
    const CLI::Option* option = FindOption(typed->command, word.substr(0, equals));
    if (option == nullptr || !TakesValue(*option)) return;
    if (equals == std::string::npos) {
      typed->awaiting = option;
    } else {
      TakeValue(app, *option, word.substr(equals + 1), typed);
    }
    return;
  }
  for (const CLI::App* command : typed->command->get_subcommands(nullptr)) {
    if (command->get_name() != word) continue;
    typed->command = command;
    return;
  }
  ++typed->positionals;
}

void ExpectValue(const CLI::Option& option, Expected* expected) {
  const std::string type = option.get_type_name();  // such as QUEUE, or TEXT:{yes,no}
  if (absl::StartsWith(type, "QUEUE")) expected->names = Expected::Names::kQueues;
  if (absl::StartsWith(type, "SCHEDULE")) expected->names = Expected::Names::kSchedules;
  if (absl::StartsWith(type, "SET")) expected->names = Expected::Names::kSets;
  if (absl::StartsWith(type, "FILE") || absl::StartsWith(type, "DIR")) expected->names = Expected::Names::kFiles;
  const size_t open = type.find('{'), close = type.find('}');
  if (open == std::string::npos || close == std::string::npos) return;
  for (const absl::string_view word : absl::StrSplit(type.substr(open + 1, close - open - 1), ',')) {
    expected->candidates.push_back({std::string(word), ""});
  }
}

void ExpectOptions(const CLI::App* command, Expected* expected) {
  for (; command != nullptr; command = command->get_parent()) {
    for (const CLI::Option* option : command->get_options()) {
      for (const std::string& name : option->get_lnames()) {
        const bool known = FindOption(command->get_parent(), "--" + name) != nullptr;  // --help
        if (!known) expected->candidates.push_back({"--" + name, option->get_description()});
      }
    }
  }
}

void ExpectWord(const Typed& typed, Expected* expected) {
  for (const CLI::App* command : typed.command->get_subcommands(nullptr)) {
    expected->candidates.push_back({command->get_name(), command->get_description()});
  }
  const auto positionals =
      typed.command->get_options([](const CLI::Option* option) { return option->get_positional(); });
  if (positionals.empty()) return;
  const size_t next = std::min(typed.positionals, positionals.size() - 1);  // the last one can take several
  if (next == typed.positionals || positionals[next]->get_items_expected_max() > 1) {
    ExpectValue(*positionals[next], expected);
  }
}

std::vector<Candidate> AskForNames(Expected::Names names, const Common& common) {
  std::vector<Candidate> found;
  client::Client client(OptionsOf(common));
  if (names == Expected::Names::kQueues) {
    v1::ListQueuesRequest request;
    request.set_page_size(kCompletionsMax);
    request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
    const auto page = client.ListQueues(std::move(request));
    if (!page.ok()) return found;
    for (const v1::QueueSummary& queue : page->queues()) {
      found.push_back({queue.queue(), absl::StrCat(queue.ready(), " ready")});
    }
  } else if (names == Expected::Names::kSchedules) {
    v1::ListSchedulesRequest request;
    request.set_page_size(kCompletionsMax);
    request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
    const auto page = client.ListSchedules(std::move(request));
    if (!page.ok()) return found;
    for (const v1::ListedSchedule& listed : page->schedules()) {
      found.push_back({listed.schedule().name(), absl::StrCat("to queue ", listed.schedule().queue())});
    }
  } else if (names == Expected::Names::kSets) {
    v1::ListSetsRequest request;
    request.set_page_size(kCompletionsMax);
    request.set_consistency(v1::READ_CONSISTENCY_LOCAL);
    const auto page = client.ListSets(std::move(request));
    if (!page.ok()) return found;
    for (const v1::TaskSet& set : page->sets()) found.push_back({set.name(), absl::StrCat(set.pending(), " pending")});
  }
  return found;
}

int RunCompletion(const Common&, const std::string& shell, Console& console) {
  console.out << (shell == "zsh" ? kZsh : shell == "fish" ? kFish : kBash) << std::flush;
  return kExitDone;
}

}  // namespace

const CLI::Option* FindOption(const CLI::App* command, const std::string& name) {
  for (; command != nullptr; command = command->get_parent()) {
    for (const CLI::Option* option : command->get_options()) {
      if (option->check_name(name)) return option;
    }
  }
  return nullptr;
}

Expected ExpectedAfter(const CLI::App& app, const std::vector<std::string>& words) {
  Expected expected;
  if (words.empty()) return expected;
  Typed typed{.command = &app};
  for (size_t i = 0; i + 1 < words.size(); ++i) TakeWord(app, words[i], &typed);
  expected.typed = words.back();
  expected.connection = std::move(typed.connection);
  if (typed.awaiting != nullptr) {
    ExpectValue(*typed.awaiting, &expected);
    return expected;
  }
  if (!absl::StartsWith(expected.typed, "-")) {
    ExpectWord(typed, &expected);
    return expected;
  }
  const size_t equals = expected.typed.find('=');
  if (equals == std::string::npos) {
    ExpectOptions(typed.command, &expected);
    return expected;
  }
  const CLI::Option* option = FindOption(typed.command, expected.typed.substr(0, equals));
  expected.before = expected.typed.substr(0, equals + 1);
  expected.typed.erase(0, equals + 1);
  if (option != nullptr) ExpectValue(*option, &expected);
  return expected;
}

int PrintCandidates(Expected expected, Common common, const Console& console) {
  if (expected.names == Expected::Names::kFiles) {
    console.out << ":files" << std::endl;
    return kExitDone;
  }
  common.timeout = kPatience;
  common.via = client::Via::kServers;
  for (Candidate& name : AskForNames(expected.names, common)) expected.candidates.push_back(std::move(name));
  for (const Candidate& candidate : expected.candidates) {
    if (!absl::StartsWith(candidate.word, expected.typed)) continue;
    console.out << expected.before << candidate.word << '\t' << candidate.help << '\n';
  }
  console.out.flush();
  return kExitDone;
}

void DeclareCompletion(Command fila) {
  auto& shell = fila.New<std::string>();
  fila.Add("completion", "print a script that completes commands and names of queues on Tab", shell, RunCompletion)
      .Choice("shell", shell, "the shell", {"bash", "zsh", "fish"})
      .Required();
}

}  // namespace fila::cli
