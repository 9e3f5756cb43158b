#include "client/cli/base/spellings.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <span>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/cli/base/completion.h"

namespace fila::cli {
namespace {

// A row applies to a word that the command does not have. Unless `meant` is a whole command line, the command must have
// that instead. The first row that applies wins.
struct Spelling {
  const char* under;  // the command's name; empty: any
  const char* typed;  // with spaces between them
  const char* meant;
};

// Scripts can rely on these, so a row stays for good.
constexpr Spelling kAliases[] = {
    {"dlq", "retry", "redrive"},  //
    {"task", "show", "get"},        {"set", "get", "show"},
    {"queue", "get show", "stats"}, {"work", "--concurrency", "--parallel"},
    {"", "--id", "--task-id"},
};

constexpr Spelling kHints[] = {
    {"fila", "add push put send publish submit", "enqueue"},
    {"fila", "consume dequeue pop receive", "work"},
    {"fila", "job jobs", "task"},
    {"fila", "cron", "schedule"},
    {"fila", "batch", "set"},
    {"fila", "dead failed", "dlq"},
    {"fila", "errors retries causes", "fila failure list"},
    {"fila", "retry", "fila dlq redrive"},
    {"fila", "version", "fila --version"},
    {"task", "add create enqueue", "fila enqueue"},
    {"task", "retry requeue", "fila dlq redrive (for a dead task), fila task run (delayed) or fila task rerun (ended)"},
    {"task", "delete remove rm", "fila task cancel, or fila task erase for the history"},
    {"task", "result", "status"},
    {"task", "export", "fila task list --json --payload"},
    {"task", "search", "find"},
    {"failure", "retry", "fila failure run (for retries) or fila failure redrive (dead letters)"},
    {"dlq", "requeue replay rerun run", "redrive"},
    {"dlq", "delete remove rm drop purge clear", "cancel"},
    {"dlq", "get show", "fila task get"},
    {"queue", "status info describe", "stats"},
    {"queue", "clear empty flush", "purge"},
    {"schedule", "update set edit", "fila schedule create --replace"},
    {"schedule", "trigger", "run"},
    {"set", "create", "open"},
    {"set", "add", "fila enqueue --set"},
    {"set", "status stats", "show"},
    {"worker", "run start", "fila work"},
    {"cluster", "status members voters nodes list", "fila status"},
    {"cluster", "add-voter add-node join", "add-member"},
    {"cluster", "remove-voter remove-node leave", "remove-member"},
    {"cluster", "replace-voter replace-node", "replace-member"},
    {"", "backup", "fila cluster snapshot"},
    {"", "history", "fila task list --state done"},
    {"", "ls get show", "list"},
    {"", "add new", "create"},
    {"", "configure config set edit", "update"},
    {"", "remove rm drop", "delete"},
    {"", "unpause", "resume"},
    {"transfer", "--node", "--to"},
    {"", "-q", "--queue"},
    {"", "--parallelism --workers --threads", "--parallel"},
    {"", "--parallel --parallelism", "--concurrency"},
    {"", "--concurrency --parallel", "--max-leased"},
    {"", "--default-ttl --expires", "--ttl"},
    {"", "--dead-letter-retention", "--dead-retention"},
    {"", "--lease-duration --visibility-timeout", "--lease"},
    {"", "--history", "--keep-done"},
    {"", "--retries --max-retries --attempts", "--max-attempts"},
    {"", "--backoff", "--retry-delay"},
    {"", "--rate-limit", "--rate"},
    {"", "--fifo", "--ordered-groups"},
    {"", "--key --debounce", "--replace-key"},
    {"", "--deliver-at --eta", "--at"},
    {"", "--next --follow-up", "--then"},
    {"", "--status", "--state"},
    {"enqueue", "--retries --max-retries --attempts --max-attempts", "fila queue update --max-attempts"},
    {"enqueue", "--id", "fila enqueue --task-id (the task's id), or --header source=NAME (its sender)"},
};

bool HasWord(const CLI::App& command, const std::string& word) {
  if (word.starts_with('-')) return FindOption(&command, word) != nullptr;
  return !command.get_subcommands([&](const CLI::App* one) { return one->get_name() == word; }).empty();
}

std::string LookUp(std::span<const Spelling> table, const CLI::App& command, const std::string& word) {
  for (const Spelling& row : table) {
    if (*row.under != '\0' && command.get_name() != row.under) continue;
    const std::vector<std::string> typed = absl::StrSplit(row.typed, ' ');
    if (std::ranges::count(typed, word) == 0 || HasWord(command, word)) continue;
    if (std::string meant = row.meant; meant.starts_with("fila ") || HasWord(command, meant)) return meant;
  }
  return "";
}

}  // namespace

std::string ResolveAlias(const CLI::App& command, const std::string& word) {
  const std::string name = word.substr(0, word.find('='));
  // A script that means the sender by it would get one task, and then only duplicates.
  if (name == "--id" && command.get_name() == "enqueue") return word;
  const std::string meant = LookUp(kAliases, command, name);
  return meant.empty() ? word : meant + word.substr(name.size());
}

std::string MeantBy(const CLI::App& command, const std::string& word) { return LookUp(kHints, command, word); }

}  // namespace fila::cli
