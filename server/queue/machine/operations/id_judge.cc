#include "server/queue/machine/operations/id_judge.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/queue/rows/lookup.h"

namespace fila::queue {
namespace {

IdUse RefusedId(storage::v1::EnqueueExceptionKind why) { return {.kind = IdUse::Kind::kRefused, .refusal = why}; }

// Whether the same command is in the log twice, and its first copy added the task. If the command names the task twice,
// only the first counts as a repeat.
bool IsRepeat(const EnqueueView& command, uint32_t position, const TaskRow& row) {
  if (command.call == 0 || row.call != command.call) return false;
  const auto task = command.tasks.begin() + position;
  return std::none_of(command.tasks.begin(), task, [&](const auto& before) { return before.task_id == task->task_id; });
}

// For a call that can't bring the task back.
IdUse UseOfTakenId(const EnqueueView& command, uint32_t position, uint64_t hash, const TaskRow& first) {
  if (first.content_hash != hash) return RefusedId(storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT);
  return {.kind = IsRepeat(command, position, first) ? IdUse::Kind::kRepeat : IdUse::Kind::kDuplicate};
}

// For a call that the queue does not know. A replaced task keeps its id, because its successor does its work.
IdUse UseByOtherCall(const EnqueueView& command, uint32_t position, uint64_t hash, const TaskRow& first) {
  const TaskToAddView& task = command.tasks[position];
  if (StateOf(first) == storage::v1::TASK_STATE_CANCELLED && first.replaced_by.empty()) {
    const bool is_new = task.request != 0 || task.redriven != nullptr;  // a redrive is never applied twice
    return is_new ? IdUse{.kind = IdUse::Kind::kReuse} : RefusedId(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_CANCELLED);
  }
  if (first.state != TaskState::kDead || first.content_hash != hash)
    return UseOfTakenId(command, position, hash, first);
  return task.request != 0 ? IdUse{.kind = IdUse::Kind::kRedrive}
                           : RefusedId(storage::v1::ENQUEUE_EXCEPTION_KIND_ID_DEAD);
}

}  // namespace

IdUse IdJudge::Judge(CachedQueue* queue, const EnqueueView& command, uint32_t position, uint64_t hash, TaskRow* first) {
  const TaskToAddView& task = command.tasks[position];
  if (queue == nullptr || !states_.Find(*queue, task.task_id, first)) return {};
  if (entry_.version < kApplyVersionOfReusedIds) return UseOfTakenId(command, position, hash, *first);
  // The caller learns of a refusal, so a late copy must not add the task once the first one is cancelled. A command can
  // name an id twice, and no id has a control character.
  const std::string name = absl::StrCat(std::string(task.task_id), "\n", position);
  if (const auto kept = repeats_.KeptRefusal(*queue, name, command.call)) return RefusedId(*kept);
  const bool is_retry = FindRetry(*queue, command, task, first);
  IdUse use = (is_retry ? UseOfTakenId : UseByOtherCall)(command, position, hash, *first);
  use.is_retry = is_retry;
  if (!is_retry && task.request != 0 && IsDisplaced(*queue, *first)) use = {.kind = IdUse::Kind::kReuse};
  if (use.kind == IdUse::Kind::kRefused && command.call != 0)
    repeats_.KeepRefusal(queue, name, command.call, use.refusal);
  return use;
}

// Once a task with a new id has replaced that one in turn, this one is simply out of date.
bool IdJudge::IsDisplaced(const CachedQueue& queue, const TaskRow& first) {
  if (!first.displaced) return false;
  TaskRow by;
  const bool known = FindTask(ledger_.table(), queue.row, first.replaced_by, &key_, &row_bytes_, &by);
  return !known || by.replaced_by.empty() || by.brought_back;
}

// A call is known by its request id or, without one, by its command.
bool IdJudge::FindRetry(const CachedQueue& queue, const EnqueueView& command, const TaskToAddView& task,
                        TaskRow* first) {
  const uint32_t call = task.request != 0 ? task.request : command.call;
  if (call != 0 && call == (task.request != 0 ? first->request : first->call)) return true;
  // The upgrade may have come between two copies of the command, and the first has stored no request id.
  if (command.call != 0 && command.call == first->call && first->request == 0) return true;
  std::optional<TaskRow> met = repeats_.FindCall(queue, task.task_id, call);
  if (!met.has_value()) return false;
  if (met->sequence == first->sequence && met->index == first->index) {
    first->call = met->call;  // another call may have redriven it since
  } else {
    *first = *std::move(met);
  }
  return true;
}

void IdJudge::NoteDuplicate(CachedQueue* queue, const TaskToAddView& task, const IdUse& use, const TaskRow& first) {
  if (use.is_retry || entry_.version < kApplyVersionOfReusedIds) return;
  repeats_.KeepDuplicate(queue, task.task_id, task.request, first);
}

void IdJudge::HandOver(CachedQueue* queue, std::string_view task_id, const TaskRow& first) {
  repeats_.KeepCall(queue, task_id, first.request != 0 ? first.request : first.call, first);
  if (first.state == TaskState::kDead) return;
  TaskRow row;
  const auto find = [&] { return FindRows(ledger_.table(), queue->row.number, task_id, &key_, &row_bytes_, &row); };
  if (find() && IsRemoved(queue->row, row)) states_.DeleteRemoved(queue, task_id);  // before the sweep gets there
  if (find()) repeats_.SkipForgetting(*queue, task_id);
}

}  // namespace fila::queue
