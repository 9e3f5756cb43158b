#include "client/cli/base/suggest.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <numeric>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/options.h"
#include "client/cli/base/spellings.h"

namespace fila::cli {
namespace {

constexpr size_t kWordMax = 40;  // longer words are not typos

// Counts the edits between two words: adding, removing or changing a letter, or swapping two neighbours.
size_t Distance(std::string_view a, std::string_view b) {
  std::vector<size_t> before_last, last(b.size() + 1), row(b.size() + 1);
  std::iota(last.begin(), last.end(), 0);
  for (size_t i = 1; i <= a.size(); ++i) {
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) row[j] = std::min(row[j], before_last[j - 2] + 1);
    }
    before_last = last;
    last = row;
  }
  return last.back();
}

bool IsOption(const std::string& word) { return word.size() > 1 && word[0] == '-'; }

// A database's address can have a password.
std::string QuotedWord(const std::string& word) {
  const bool is_secret =
      absl::StrContains(word, "password=") || (absl::StrContains(word, "://") && absl::StrContains(word, '@'));
  return absl::StrCat("\"", is_secret ? "***" : word, "\"");
}

std::string DidYouMean(const std::string& meant) {
  return meant.empty() ? "" : absl::StrCat("; did you mean ", meant, "?");
}

std::string DescribeOption(const std::string& option, const CLI::App& app, const CLI::App& command) {
  const std::string name = option.substr(0, option.find('='));
  std::vector<std::string> names;
  for (const CLI::App* place : {&command, &app}) {
    for (const CLI::Option* known : place->get_options()) {
      for (const std::string& known_name : known->get_lnames()) names.push_back("--" + known_name);
    }
  }
  std::string meant = MeantBy(command, name);
  if (meant.empty()) meant = Closest(name, names);
  const bool maybe_id = meant.empty() && command.get_option_no_throw("task-id") != nullptr;
  return absl::StrCat("there is no option ", QuotedWord(name), DidYouMean(meant),
                      maybe_id ? "; put -- before an id that starts with a dash" : "");
}

// The word is either a value without its option, or the rest of a text.
std::string DescribeExtra(const std::string& word, const CLI::App& command) {
  const auto lacks = [&](const char* name) {
    const CLI::Option* option = command.get_option_no_throw(name);
    return option != nullptr && option->count() == 0;
  };
  const auto has_text = [](const CLI::Option* option) {
    return option->count() > 0 && option->get_items_expected_max() > 0 && option->get_name() != "--queue";
  };
  std::string what = QuotedWord(word) + " is one argument too many";
  if (lacks("--queue")) {
    what += "; a queue needs --queue";
  } else if (lacks("--state")) {
    what += "; a state needs --state";
  } else if (lacks("--exec")) {
    what += "; a command needs --exec";
  } else if (lacks("--task-id") && command.get_name() != "enqueue") {
    what += "; a task needs --task-id";
  } else if (command.get_parent()->get_parent() == nullptr && command.get_name() == "status") {
    what += DidYouMean("fila queue stats");
  }
  return command.get_options(has_text).empty() ? what : what + "; text with spaces needs quotes";
}

// Explains a word that `command` does not know.
std::string DescribeStray(const std::string& word, const CLI::App& app, const CLI::App& command) {
  if (IsOption(word)) return DescribeOption(word, app, command);
  if (command.get_require_subcommand_min() == 0) return DescribeExtra(word, command);
  const std::string unknown = "there is no command " + QuotedWord(word);
  if (const std::string meant = MeantBy(command, word); !meant.empty()) return unknown + DidYouMean(meant);
  std::vector<std::string> names;
  for (const CLI::App* known : command.get_subcommands(nullptr)) names.push_back(known->get_name());
  // Prefer an exact match in a group, such as `fila dlq redrive` for `redrive`, to a command with a similar name.
  for (const CLI::App* group : app.get_subcommands(nullptr)) {
    for (const CLI::App* known : group->get_subcommands(nullptr)) {
      if (known->get_name() == word) return unknown + DidYouMean(absl::StrCat("fila ", group->get_name(), " ", word));
    }
  }
  return unknown + DidYouMean(Closest(word, names));
}

}  // namespace

std::string DescribeMistake(const CLI::App& app, const CLI::ParseError& error) {
  std::string path = "fila";
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    absl::StrAppend(&path, " ", command->get_name());
  }
  std::vector<std::string> strays = command->remaining(/*recurse=*/true);
  if (strays.empty()) strays = app.remaining(/*recurse=*/true);
  const bool group = command->get_require_subcommand_min() > 0;
  // The value of an unknown option can pass for an argument, and cause other errors.
  const bool stray =
      error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError) || std::ranges::any_of(strays, IsOption);
  std::string what = error.what();
  if (!strays.empty() && (group || stray)) {
    // The words after an unknown option are probably its value. In a group, the first word is the command.
    const auto option = group ? strays.end() : std::find_if(strays.begin(), strays.end(), IsOption);
    what = DescribeStray(option == strays.end() ? strays.front() : *option, app, *command);
  } else if (group) {
    what = "a command is needed";
  }
  std::erase(what, kValueMark);
  return absl::StrCat(what, " (", path, " --help)");
}

std::string Closest(std::string_view word, const std::vector<std::string>& known) {
  if (word.size() > kWordMax) return "";
  std::string closest;
  const size_t letters = word.size() - std::min(word.find_first_not_of('-'), word.size());
  size_t least = letters / 3 + 1;  // with this many edits, it is another word
  for (const std::string& candidate : known) {
    const size_t distance = Distance(word, candidate);
    if (distance >= least) continue;
    least = distance;
    closest = candidate;
  }
  if (!closest.empty() || letters < 3) return closest;
  const auto longer = std::find_if(known.begin(), known.end(), [&](const auto& one) { return one.starts_with(word); });
  return longer == known.end() ? "" : *longer;
}

}  // namespace fila::cli
