#include "client/cli/base/options.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/completion.h"
#include "client/cli/base/spellings.h"

namespace fila::cli {

Option Option::Type(const std::string& name) const { return {option->type_name(name)}; }
Option Option::Required() const { return {option->required()}; }
Option Option::Repeated() const { return {option->expected(1, -1)->allow_extra_args(false)}; }
Option Option::List() const { return {option->expected(1, -1)->allow_extra_args()}; }
Option Option::Excludes(Option other) const { return {option->excludes(other.option)}; }
Option Option::Needs(Option other) const { return {option->needs(other.option)}; }
bool Option::given() const { return option->count() > 0; }

std::string NumberType(uint64_t least, uint64_t most) {
  return most == kAny ? "NUMBER" : absl::StrCat(least, "-", most);
}

std::string RateType(double least) { return absl::StrCat("NUMBER:FLOAT in [", least, " - ", double{kRateMax}, "]"); }

Command Command::Add(const std::string& name, const std::string& help, decltype(Invocation::run) run) const {
  CLI::App* command = app->add_subcommand(name, help);
  return {command->callback([to = invocation, run = std::move(run)] { to->run = run; }), invocation};
}

Command Command::Group(const std::string& name, const std::string& help) const {
  return {app->add_subcommand(name, help)->require_subcommand(1)->fallthrough(), invocation};
}

void Command::Check(decltype(Invocation::check) check) const {
  app->preparse_callback([to = invocation, check = std::move(check)](size_t) { to->check = check; });
}

size_t Command::options_given() const {
  return app->get_options([](const CLI::Option* option) { return option->count() > 0; }).size();
}

Option Command::Flag(const std::string& name, bool& to, const std::string& help) const {
  return {app->add_flag(name, to, help)};
}

Option Command::OnFlag(const std::string& name, const std::string& help, std::function<void()> call) const {
  return {app->add_flag_callback(name, std::move(call), help)};
}

Option Command::Value(const std::string& name, const std::string& help, Take take) const {
  const auto unmarked = [take = std::move(take)](const std::string& text) {
    return take(text.substr(text.starts_with(kValueMark) ? 1 : 0));
  };
  return {app->add_option(name, CLI::callback_t(), help)->type_name("TEXT")->check(unmarked)};
}

Option Command::Text(const std::string& name, std::string& to, const std::string& help, Take check) const {
  return Value(name, help, [&to, check = std::move(check)](const std::string& text) {
    to = text;
    return check ? check(text) : "";
  });
}

Option Command::Texts(const std::string& name, std::vector<std::string>& to, const std::string& help,
                      Take check) const {
  return Value(name, help, [&to, check = std::move(check)](const auto& text) { return check(to.emplace_back(text)); })
      .Repeated();
}

Option Command::Queue(const std::string& name, std::string& to, const std::string& help) const {
  return Text(name, to, help, QueueProblem).Type("QUEUE");
}

Option Command::Choice(const std::string& name, std::string& to, const std::string& help,
                       const std::vector<std::string>& words) const {
  return Text(name, to, help, [words](const std::string& text) { return ChoiceProblem(text, words); })
      .Type(absl::StrCat("TEXT:{", absl::StrJoin(words, ","), "}"));
}

Option Command::Headers(std::vector<std::pair<std::string, std::string>>& to, const std::string& help) const {
  const auto take = [&to](const std::string& text) -> std::string {
    if (std::string problem = HeaderProblem(text); !problem.empty()) return problem;
    const std::string& name = to.emplace_back(SplitHeader(text)).first;
    const bool again = std::any_of(to.begin(), to.end() - 1, [&](const auto& other) { return other.first == name; });
    return again ? absl::StrCat("\"", name, "\" is given twice") : "";
  };
  return Value("--header", help, take).Type("NAME=VALUE").Repeated();
}

Option Command::Duration(const std::string& name, absl::Duration& to, const std::string& help, absl::Duration least,
                         absl::Duration most) const {
  return Value(name, to < least ? help : absl::StrCat(help, " [", absl::FormatDuration(to), "]"),
               [&to, least, most](const auto& text) { return Store(text, DurationIn(text, least, most), to); })
      .Type("DURATION");
}

Option Command::Rate(std::optional<double>& to, const std::string& help, double least) const {
  const auto take = [&to, least](const auto& text) { return Store(text, RateIn(text, least, kRateMax), to); };
  return Value("--rate", help, take).Type(RateType(least));
}

std::vector<std::string> MarkValues(const CLI::App& fila, const std::vector<std::string>& arguments) {
  std::vector<std::string> marked;
  const CLI::App* command = &fila;
  bool only_values = false;
  bool value_next = false;
  for (std::string word : arguments) {
    if (!value_next && !only_values) word = ResolveAlias(*command, word);
    const auto inner = command->get_subcommands([&](const CLI::App* one) { return one->get_name() == word; });
    if (std::exchange(value_next, false) || only_values || word == "++" || word.starts_with('[')) {
      word.insert(0, 1, kValueMark);
    } else if (word == "--" && command->get_require_subcommand_min() == 0) {
      only_values = true;
      continue;
    } else if (!inner.empty()) {
      command = inner.front();
    } else if (word.starts_with("--")) {
      const size_t equals = word.find('=');
      const CLI::Option* option = FindOption(command, word.substr(0, equals));
      const bool takes_value = option != nullptr && option->get_items_expected_max() > 0;
      value_next = takes_value && equals == std::string::npos;
      if (takes_value && !value_next) word.insert(equals + 1, 1, kValueMark);
    }
    marked.push_back(std::move(word));
  }
  std::reverse(marked.begin(), marked.end());
  return marked;
}

}  // namespace fila::cli
