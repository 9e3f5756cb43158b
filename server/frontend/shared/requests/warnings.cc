#include "server/frontend/shared/requests/warnings.h"

namespace fila::api {
namespace {

v1::TaskWarning MakeWarning(const char* reason, const char* message) {
  v1::TaskWarning warning;
  warning.set_reason(reason);
  warning.set_message(message);
  return warning;
}

}  // namespace

v1::TaskWarning SetHadFinished() {
  return MakeWarning(
      "SET_FINISHED",
      "Nothing was opened: a set with this name has just finished, and adds no second follow-up task. Give "
      "a new batch a new name, or delete the old set.");
}

v1::TaskWarning SetWasEmpty() {
  return MakeWarning("SET_EMPTY",
                     "The set has finished without any member, so its follow-up task has nothing to collect.");
}

// They name no value of the queue or the first task, because the permission `enqueue` does not show those.
std::optional<v1::TaskWarning> WarningOf(storage::v1::WarningKind kind) {
  switch (kind) {
    case storage::v1::WARNING_KIND_EXPIRES_BEFORE_DUE:
      return MakeWarning(
          "EXPIRES_BEFORE_DUE",
          "The task will expire before it is due, because its ttl includes the delay. Give it a ttl that is "
          "longer than its delay.");
    case storage::v1::WARNING_KIND_ID_OF_CANCELLED_TASK:
      return MakeWarning(
          "ID_OF_CANCELLED_TASK",
          "Nothing was added: a newer task has replaced the one with this id, or this is a retry and the task "
          "was cancelled after the first try.");
    case storage::v1::WARNING_KIND_ID_OF_DEAD_TASK:
      return MakeWarning("ID_OF_DEAD_TASK",
                         "Nothing was added: this is a retry, and the task became a dead letter after the first try.");
    case storage::v1::WARNING_KIND_OPTIONS_IGNORED:
      return MakeWarning(
          "OPTIONS_IGNORED",
          "The task with this id keeps its own options, such as its priority and group. To change them, cancel "
          "it, and add it again.");
    case storage::v1::WARNING_KIND_OUTSIDE_SET:
      return MakeWarning(
          "ID_OUTSIDE_SET",
          "The set will not wait for this task: its id belongs to an unfinished task outside the set, and the "
          "set has finished, does not exist, or was opened before the upgrade to 0.7.0.");
    default:
      return std::nullopt;
  }
}

}  // namespace fila::api
