// The options that choose tasks, for `fila task`, `fila dlq` and `fila failure`.
#ifndef FILA_CLIENT_CLI_QUEUES_TASK_CHOICE_H_
#define FILA_CLIENT_CLI_QUEUES_TASK_CHOICE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/base/options.h"

namespace fila::cli {

// A time, or how long ago.
struct PastTime {
  bool given() const { return moment.has_value(); }

  std::optional<absl::Time> moment;  // by this machine's clock
  absl::Duration ago;                // zero if a time was given
  std::string text;                  // as it was typed
};

// Which tasks to list or change.
struct TasksSettings {
  std::string queue;
  std::vector<std::string> task_ids;
  std::vector<std::string> states;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string worker_id;
  std::optional<uint32_t> priority;
  std::string group;
  absl::Duration min_age = absl::ZeroDuration();
  std::string cause;
  // Only for the history, dead letters and retries.
  PastTime since;
  PastTime until;
  uint64_t history_number = 0;
  bool in_history = false;  // even without states

  std::optional<uint64_t> limit;  // to list; 0: all
  bool with_payload = false;
  bool all_queues = false;  // to list
  bool all = false;
  bool dry_run = false;
};

// How many items a listing shows; 0 means all. People get a screenful or two by default, and scripts get `of_json`.
uint64_t ListLimit(std::optional<uint64_t> given, Format format, uint64_t of_json = 0);
// The exit code of a listing that has left items out. A script must not take it for the whole, unless it set the limit.
int ExitOfCutList(std::optional<uint64_t> given, Format format);

v1::TaskFilter FilterOf(const TasksSettings& settings);
// Whether the options say which tasks: by id, by a filter, or with --all.
bool SaysWhichTasks(const TasksSettings& settings);
// Whether the tasks are those of the history.
bool ChoosesEnded(const TasksSettings& settings);
// What is wrong with the combination of the options, or nothing.
std::string ChoiceOfTasksProblem(const TasksSettings& settings);
// The same for --since and --until alone.
std::string SpanProblem(const TasksSettings& settings);

void DeclareFilter(Command command, TasksSettings& to);
void DeclareCause(Command command, TasksSettings& to);
// --retrying, and a --cause that also applies to retries.
void DeclareRetries(Command command, TasksSettings& to);
// --since and --until. `verb` is for the help, such as "died". A later Check must call SpanProblem.
void DeclareSpan(Command command, TasksSettings& to, const std::string& verb);
// `fila task cancel`, which `fila dlq cancel` is a form of.
int RunTaskCancel(const Common& common, const TasksSettings& settings, Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_TASK_CHOICE_H_
