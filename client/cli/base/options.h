// How a command declares itself and its options. Hides CLI11, which is slow to compile.
#ifndef FILA_CLIENT_CLI_BASE_OPTIONS_H_
#define FILA_CLIENT_CLI_BASE_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cli/base/arguments.h"
#include "client/cli/base/command.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace fila::cli {

inline constexpr uint64_t kAny = std::numeric_limits<uint64_t>::max();
inline constexpr uint64_t kCountMax = 1'000'000'000;
inline constexpr uint64_t kRateMax = 1'000'000;

// Checks one value, and can store it. Returns what is wrong with it, as in arguments.h.
using Take = std::function<std::string(const std::string&)>;

// Refers to an option. Each method but `given` returns the same option.
struct Option {
  Option Type(const std::string& name) const;  // for the help; shells complete QUEUE, SCHEDULE, SET, FILE and DIR
  Option Required() const;
  Option Repeated() const;  // it can be given several times
  Option List() const;      // the same, and several values can follow it
  Option Excludes(Option other) const;
  Option Needs(Option other) const;
  bool given() const;

  CLI::Option* option;
};

// For Option::Type.
std::string NumberType(uint64_t least, uint64_t most);
std::string RateType(double least);

// What parsing has found out.
struct Invocation {
  std::function<int(const Common&, Console&)> run;
  // Runs after parsing, for rules about several options. Returns "option: what is wrong", or nothing.
  std::function<std::string(const Console&)> check;
  std::vector<std::shared_ptr<void>> settings;  // of all commands
};

// Refers to a command, or a group of them. An option named "--a,b" can also be given as the positional argument b.
struct Command {
  // Where options can store their values. It lives as long as the command.
  template <typename Settings>
  Settings& New() const {
    return *static_cast<Settings*>(invocation->settings.emplace_back(std::make_shared<Settings>()).get());
  }
  template <typename Settings>
  using Runner = std::type_identity_t<int (*)(const Common&, const Settings&, Console&)>;
  template <typename Settings>
  Command Add(const std::string& name, const std::string& help, const Settings& settings, Runner<Settings> run) const {
    return Add(name, help, [&settings, run](const Common& common, Console& to) { return run(common, settings, to); });
  }
  Command Add(const std::string& name, const std::string& help, decltype(Invocation::run) run) const;
  Command Group(const std::string& name, const std::string& help) const;
  void Check(decltype(Invocation::check) check) const;
  size_t options_given() const;

  Option Flag(const std::string& name, bool& to, const std::string& help) const;
  template <typename Enum>
  Option Flag(const std::string& name, Enum& to, Enum value, const std::string& help) const {
    return OnFlag(name, help, [&to, value] { to = value; });
  }
  Option OnFlag(const std::string& name, const std::string& help, std::function<void()> call) const;
  Option Value(const std::string& name, const std::string& help, Take take) const;
  Option Text(const std::string& name, std::string& to, const std::string& help, Take check = nullptr) const;
  Option Texts(const std::string& name, std::vector<std::string>& to, const std::string& help, Take check) const;
  Option Queue(const std::string& name, std::string& to, const std::string& help) const;
  Option Choice(const std::string& name, std::string& to, const std::string& help,
                const std::vector<std::string>& words) const;
  Option Headers(std::vector<std::pair<std::string, std::string>>& to, const std::string& help) const;
  // The help shows the default, if that is a valid value.
  Option Duration(const std::string& name, absl::Duration& to, const std::string& help, absl::Duration least,
                  absl::Duration most) const;
  // The type of `to` must be able to hold `most`.
  template <typename Whole>
  Option Number(const std::string& name, Whole& to, const std::string& help, uint64_t least, uint64_t most) const {
    return Value(name, help,
                 [&to, least, most](const auto& text) { return Store(text, NumberIn(text, least, most), to); })
        .Type(NumberType(least, most));
  }
  template <typename Whole>
  Option Size(const std::string& name, Whole& to, const std::string& help, uint64_t most) const {
    return Value(name, help, [&to, most](const auto& text) { return Store(text, SizeUpTo(text, most), to); })
        .Type(NumberType(0, most));
  }
  Option Rate(std::optional<double>& to, const std::string& help, double least) const;

  CLI::App* app;
  Invocation* invocation;
};

// The arguments in the reverse order that CLI11 takes, with marks on values that it would misread: all after "--",
// empty ones as in "--group=", and "[a,b]", which it would split. Options remove the marks. Resolves aliases.
std::vector<std::string> MarkValues(const CLI::App& fila, const std::vector<std::string>& arguments);
inline constexpr char kValueMark = '\0';  // no argument can contain it

// Each is in the file of its command.
void DeclareEnqueue(Command fila);
void DeclareWork(Command fila);
void DeclareWorker(Command fila);
void DeclareStatus(Command fila);
void DeclareHealth(Command fila);
void DeclareQueue(Command fila);
void DeclareQueueChanges(Command queue);
void DeclareTask(Command fila);
void DeclareTasks(Command task);
void DeclareImport(Command task);
void DeclareSet(Command fila);
void DeclareSchedule(Command fila);
void DeclareFailure(Command fila);
void DeclareDlq(Command fila);
void DeclareGroup(Command fila);
void DeclareExport(Command fila);
void DeclareApply(Command fila);
void DeclareCluster(Command fila);
void DeclareMembers(Command cluster);
void DeclareRecover(Command cluster);
void DeclareCatchUp(Command cluster);
void DeclareCanStop(Command cluster);
void DeclareSnapshot(Command cluster);
void DeclareEvents(Command cluster);
void DeclareOutbox(Command fila);
void DeclareBench(Command fila);
void DeclareInspect(Command fila);
void DeclareCompletion(Command fila);
// Options that several commands have. Returns --delay.
Option DeclareTaskFields(Command command, TaskFields& to);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_OPTIONS_H_
