// `fila task get`, `find`, `status` and `rerun`: the commands for one task.
#include "client/cli/queues/task.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/private_output.h"
#include "client/cli/base/report.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/await_result.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/notes.h"
#include "client/cli/queues/task_choice.h"
#include "client/cli/queues/task_result.h"
#include "common/base/uuid.h"
#include "common/proto/proto_time.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct TaskSettings {
  std::string queue;
  std::string task_id;
  uint64_t history_number = 0;
  std::string new_task_id;
};

// Each once, with the attempts that have it.
void PrintStackTraces(const v1::GetTaskResponse& got, Console& console) {
  for (auto attempt = got.attempts().begin(); attempt != got.attempts().end(); ++attempt) {
    const auto is_same = [&](const v1::Attempt& other) { return other.stack_trace() == attempt->stack_trace(); };
    if (attempt->stack_trace().empty() || std::any_of(got.attempts().begin(), attempt, is_same)) continue;
    std::vector<uint32_t> numbers;
    for (const v1::Attempt& other : got.attempts()) {
      if (is_same(other)) numbers.push_back(other.attempt());
    }
    const std::string text(absl::StripTrailingAsciiWhitespace(attempt->stack_trace()));
    console.out << "\nstack trace of attempt" << (numbers.size() > 1 ? "s " : " ") << absl::StrJoin(numbers, ", ")
                << ":\n  " << absl::StrReplaceAll(Escape(text, Text::kLines), {{"\n", "\n  "}}) << '\n';
  }
}

void PrintTask(const v1::GetTaskResponse& got, Console& console) {
  const v1::Task& task = got.task();
  std::vector<std::vector<std::string>> facts = {{"task", task.task_id()}, {"queue", task.queue()}};
  facts.push_back({"state", StateOf(task)});
  facts.push_back({"attempts", absl::StrCat(task.attempt())});
  if (task.retrying()) facts.push_back({"last error", ErrorCell(task)});
  facts.push_back({"enqueued", TimeText(task.enqueue_time())});
  if (task.has_end_time()) facts.push_back({"ended", TimeText(task.end_time())});
  if (task.has_lease_time()) facts.push_back({"took", Took(task.lease_time(), task.end_time())});
  if (!task.end_reason().empty()) facts.push_back({"why", task.end_reason()});
  if (task.history_number() != 0) facts.push_back({"history number", absl::StrCat(task.history_number())});
  if (task.priority() > 0) facts.push_back({"priority", absl::StrCat(task.priority())});
  if (!task.group().empty()) facts.push_back({"group", task.group()});
  if (!task.set().empty()) facts.push_back({"set", task.set()});
  if (!task.replace_key().empty()) facts.push_back({"replace key", task.replace_key()});
  if (!task.webhook_id().empty()) facts.push_back({"webhook id", task.webhook_id()});
  if (!task.replaced_by().empty()) facts.push_back({"replaced by", task.replaced_by()});
  if (task.snoozes() > 0) facts.push_back({"snoozes", absl::StrCat(task.snoozes())});
  if (!task.snooze_reason().empty()) facts.push_back({"last snooze", task.snooze_reason()});
  if (task.has_expire_time()) facts.push_back({"expires", TimeText(task.expire_time())});
  if (task.has_time_limit()) facts.push_back({"time limit", absl::FormatDuration(FromProto(task.time_limit()))});
  if (!got.result_problem().empty()) facts.push_back({"result", got.result_problem()});
  if (task.has_age()) facts.push_back({"age", Age(task.age())});
  for (const auto& [name, value] : got.headers()) {
    facts.push_back({"header", absl::StrCat(name, "=", value)});
  }
  if (!got.traceparent().empty()) facts.push_back({"traceparent", got.traceparent()});
  if (!got.tracestate().empty()) facts.push_back({"tracestate", got.tracestate()});
  if (!task.worker_id().empty()) facts.push_back({"worker", task.worker_id()});
  if (task.has_progress()) facts.push_back({"progress", ProgressOf(task.progress())});
  if (got.has_checkpoint())
    facts.push_back({"checkpoint", std::string(absl::StripTrailingAsciiWhitespace(got.checkpoint()))});
  if (task.has_due_time()) {
    facts.push_back({task.state() == v1::TASK_STATE_LEASED ? "leased until" : "ready at", TimeText(task.due_time())});
  }
  for (auto& row : WaitRows(task.waits_for())) facts.push_back(std::move(row));
  console.out << Table(facts, Numbers::kLeft);
  if (!got.attempts().empty()) {
    std::vector<std::vector<std::string>> rows = {{"attempt", "worker", "leased", "took", "end"}};
    const bool reported = std::ranges::any_of(got.attempts(), &v1::Attempt::has_progress);
    if (reported) rows[0].emplace_back("last progress");
    for (const v1::Attempt& attempt : got.attempts()) {
      rows.push_back({absl::StrCat(attempt.attempt()), attempt.worker_id(), TimeText(attempt.lease_time()),
                      Took(attempt.lease_time(), attempt.end_time()), HowItEnded(attempt)});
      if (reported) rows.back().push_back(attempt.has_progress() ? ProgressOf(attempt.progress()) : "-");
    }
    console.out << '\n' << Table(rows);
  }
  PrintStackTraces(got, console);
  if (task.history_number() != 0) {
    const auto print = [&console](const char* title, const std::string& data) {
      const std::string text = DataForOut(console, data);
      console.out << '\n' << title << ":\n" << text << (text.ends_with('\n') ? "" : "\n");
    };
    print("payload", got.payload());
    if (!WholeResult(got).empty()) print("result", got.result());
    return;
  }
  const bool ended = task.state() == v1::TASK_STATE_ACKED || task.state() == v1::TASK_STATE_CANCELLED;
  const std::string text = ended ? WholeResult(got) : got.payload();
  if (!ended || !text.empty()) console.out << '\n' << DataForOut(console, text) << '\n';
}

int FailForTask(const TaskSettings& settings, Console& console, const std::string& what, const absl::Status& status) {
  const int exit_code = FailNamed(console, what, status);
  if (exit_code == kExitNothing && settings.queue.empty()) NoteTaskFind(console, settings.task_id);
  return exit_code;
}

int RunTaskFind(const Common& common, const TaskSettings& settings, Console& console) {
  MakeOutputPrivate(console);
  client::Client client(OptionsOf(common));
  v1::FindTaskRequest request;
  request.set_task_id(settings.task_id);
  const auto found = client.FindTask(std::move(request));
  if (!found.ok()) return Fail(console, "task find", found.status());
  std::vector<std::vector<std::string>> rows = {{"queue", "state", "enqueued", "attempts", "error"}};
  for (const v1::Task& task : found->tasks()) {
    if (common.format == Format::kJson) console.out << Print(ToJson(task)) << '\n';
    rows.push_back(
        {task.queue(), StateOf(task), TimeText(task.enqueue_time()), absl::StrCat(task.attempt()), ErrorCell(task)});
  }
  if (found->tasks().empty()) {
    Note(console, "task find: found no task ", Quoted(settings.task_id),
         " in the queues that you administer; one without a history forgets ended tasks after its dedup window");
  } else if (common.format == Format::kPeople) {
    console.out << SparseTable(std::move(rows), 1) << std::flush;
    Note(console, "for details: fila task get --queue ", found->tasks(0).queue(),
         " --task-id=", ShellWord(settings.task_id));
  }
  if (found->incomplete()) Note(console, "not all queues were searched, so others may have this id");
  return found->tasks().empty() ? kExitNothing : kExitDone;
}

int RunTaskGet(const Common& common, const TaskSettings& settings, Console& console) {
  MakeOutputPrivate(console);
  client::Client client(OptionsOf(common));
  v1::GetTaskRequest request;
  request.set_queue(settings.queue);
  request.set_task_id(settings.task_id);
  request.set_history_number(settings.history_number);
  const auto got = client.GetTask(std::move(request));
  if (!got.ok()) return FailForTask(settings, console, "task get", got.status());
  if (common.format == Format::kJson) {
    console.out << Print(JsonWithResult(*got)) << '\n';
  } else {
    PrintTask(*got, console);
  }
  console.out.flush();
  return ReportResultProblem(console, settings.task_id, got->result_problem());
}

std::string StatusText(const v1::GetTaskStatusResponse& status, const Console& console) {
  v1::Task task;
  task.set_state(status.state());
  std::vector<std::vector<std::string>> facts = {{"state", StateOf(task)},
                                                 {"attempts", absl::StrCat(status.attempt())},
                                                 {"enqueued", TimeText(status.enqueue_time())}};
  if (status.has_due_time()) facts.push_back({"ready at", TimeText(status.due_time())});
  if (status.has_end_time()) facts.push_back({"ended", TimeText(status.end_time())});
  if (status.has_progress()) facts.push_back({"progress", ProgressOf(status.progress())});
  if (!status.reason().empty()) facts.push_back({"why", status.reason()});
  if (!status.result_problem().empty()) facts.push_back({"result", status.result_problem()});
  return Table(facts, Numbers::kLeft) +
         (WholeResult(status).empty() ? "" : "\n" + DataForOut(console, status.result()) + "\n");
}

int RunTaskStatus(const Common& common, const TaskSettings& settings, Console& console) {
  MakeOutputPrivate(console);
  client::Client client(OptionsOf(common));
  v1::GetTaskStatusRequest request;
  request.set_queue(settings.queue);
  request.set_task_id(settings.task_id);
  const auto status = client.GetTaskStatus(std::move(request));
  if (!status.ok()) return FailForTask(settings, console, "task status", status.status());
  console.out << (common.format == Format::kJson ? Print(JsonWithResult(*status)) + "\n" : StatusText(*status, console))
              << std::flush;
  return ReportResultProblem(console, settings.task_id, status->result_problem());
}

int RunTaskWait(const Common& common, const TaskSettings& settings, Console& console) {
  IgnoreSigpipe();
  return AwaitResult(common, settings.queue, settings.task_id, console);
}

int RunTaskRerun(const Common& common, const TaskSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::RerunTaskRequest request;
  request.set_queue(settings.queue);
  request.set_task_id(settings.task_id);
  request.set_history_number(settings.history_number);
  request.set_new_task_id(settings.new_task_id.empty() ? MakeUuid() : settings.new_task_id);
  const auto copy = client.RerunTask(request);
  if (client::OutcomeUnknown(copy.status())) {
    return Fail(console, "task rerun", copy.status(), "repeat it with --new-id " + ShellWord(request.new_task_id()));
  }
  if (!copy.ok()) {
    const int exit_code = FailNamed(console, "task rerun", copy.status());
    if (exit_code == kExitNothing) Leftovers(common, console, settings.queue).NotStarted({settings.task_id});
    return exit_code;
  }
  const int exit_code = Report<v1::RerunTaskResponse>(common, console, "task rerun", copy, [](const auto& added) {
    return absl::StrCat(added.duplicate() ? "nothing added: the queue already has task " : "added task ",
                        Escape(added.task_id()), "\n");
  });
  if (copy->duplicate() && !settings.new_task_id.empty()) {
    Note(console, "to add another copy, change --new-id or leave it out");
  } else {
    Leftovers(common, console, settings.queue).PausesOf({.task_ids = {copy->task_id()}});
  }
  return exit_code;
}

}  // namespace

std::string TimeText(const google::protobuf::Timestamp& time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S UTC", FromProto(time), absl::UTCTimeZone());
}

std::string Took(const google::protobuf::Timestamp& from, const google::protobuf::Timestamp& to) {
  return absl::FormatDuration(absl::Trunc(FromProto(to) - FromProto(from), absl::Milliseconds(1)));
}

std::string StateOf(const v1::Task& task) {
  const std::string name = v1::TaskState_Name(task.state());
  return absl::AsciiStrToLower(absl::StripPrefix(name, "TASK_STATE_"));
}

std::string ProgressOf(const v1::TaskProgress& progress) {
  if (progress.done() == 0 && progress.total() == 0 && !progress.note().empty()) return progress.note();
  return absl::StrCat(progress.done(), progress.total() == 0 ? "" : absl::StrCat("/", progress.total()),
                      progress.note().empty() ? "" : " ", progress.note());
}

std::string ErrorCell(const v1::Task& task) {
  if (!task.retrying() && task.state() != v1::TASK_STATE_DEAD) return "-";
  return task.last_attempt().reason().empty() ? HowItEnded(task.last_attempt()) : task.last_attempt().reason();
}

std::string WaitLabel(const v1::WaitReason& reason) {
  const std::string name = v1::WaitKind_IsValid(reason.kind()) ? v1::WaitKind_Name(reason.kind()) : "other";
  std::string kind = absl::StrReplaceAll(absl::AsciiStrToLower(absl::StripPrefix(name, "WAIT_KIND_")), {{"_", " "}});
  if (reason.has_until()) absl::StrAppend(&kind, ", until ", TimeText(reason.until()));
  return kind;
}

std::vector<std::vector<std::string>> WaitRows(const google::protobuf::RepeatedPtrField<v1::WaitReason>& reasons) {
  std::vector<std::vector<std::string>> rows;
  for (const v1::WaitReason& reason : reasons) {
    rows.push_back({"waits for", absl::StrCat(WaitLabel(reason), ": ", reason.text())});
  }
  return rows;
}

std::string HowItEnded(const v1::Attempt& attempt) {
  switch (attempt.end()) {
    case v1::ATTEMPT_END_EXPIRED:
      return attempt.reason();
    case v1::ATTEMPT_END_TIMED_OUT:
      return "timed out";
    case v1::ATTEMPT_END_TOO_LATE:
      return "expired: not delivered within its ttl";
    case v1::ATTEMPT_END_NACKED:
      return attempt.reason().empty() ? "returned" : absl::StrCat("returned: ", attempt.reason());
    default:
      return "-";
  }
}

absl::Status DescribeForTask(const absl::Status& status, size_t payload_bytes) {
  std::string message(status.message());
  if (const size_t place = message.find("]."); absl::StartsWith(message, "tasks[") && place != std::string::npos) {
    message = message.substr(place + 2);
  } else if (absl::StartsWith(message, "request: ") || absl::StrContains(message, "message larger than max")) {
    message = absl::StrCat("payload: ", payload_bytes,
                           " bytes are more than the nodes allow (--max_payload_bytes, 1 MiB by default)");
  }
  absl::Status rewritten(status.code(), message);
  status.ForEachPayload(
      [&rewritten](absl::string_view type, const absl::Cord& cord) { rewritten.SetPayload(type, cord); });
  return rewritten;
}

void DeclareTask(Command fila) {
  auto& to = fila.New<TaskSettings>();
  const Command task = fila.Group("task", "show and change tasks");
  const auto add = [&](const char* name, const char* help, Command::Runner<TaskSettings> run) {
    const Command command = task.Add(name, help, to, run);
    command.Queue("--queue", to.queue, "queue [default]");
    command.Text("--task-id,task-id", to.task_id, "id of the task", TaskIdProblem).Required();
    if (run == RunTaskStatus || run == RunTaskWait) return command;
    command.Number("--number", to.history_number,
                   "its number in the history, if several tasks have had the id [the newest]", 1, kAny);
    return command;
  };
  add("get", "show a task: what it waits for, its attempts and its payload", RunTaskGet);
  add("status", "show only the state and the result of a task; the permission status is enough", RunTaskStatus);
  add("wait", "wait until a task has ended, and print its result; exit code 1 unless it is done", RunTaskWait);
  task.Add("find", "look for a task's id in all queues", to, RunTaskFind)
      .Text("--task-id,task-id", to.task_id, "id of the task", TaskIdProblem)
      .Required();
  DeclareTasks(task);
  add("rerun", "add a copy of a task from the queue's history", RunTaskRerun)
      .Text("--new-id", to.new_task_id, "id of the copy [a new UUID]", TaskIdProblem);
  DeclareImport(task);
}

}  // namespace fila::cli
