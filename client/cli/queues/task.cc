// `fila task get`: shows a task with its attempts.
#include "client/cli/queues/task.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/table.h"
#include "common/proto_time.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct TaskSettings {
  std::string queue;
  std::string task_id;
};

std::string Shown(const google::protobuf::Timestamp& time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S UTC", FromProto(time), absl::UTCTimeZone());
}

void PrintTask(const v1::GetTaskResponse& got, Console& console) {
  const v1::Task& task = got.task();
  std::vector<std::vector<std::string>> facts = {{"task", task.task_id()}, {"queue", task.queue()}};
  facts.push_back({"state", StateOf(task)});
  facts.push_back({"attempts", absl::StrCat(task.attempt())});
  facts.push_back({"enqueued", Shown(task.enqueue_time())});
  if (task.priority() > 0) facts.push_back({"priority", absl::StrCat(task.priority())});
  if (!task.group().empty()) facts.push_back({"group", task.group()});
  if (!task.set().empty()) facts.push_back({"set", task.set()});
  if (!task.replace_key().empty()) facts.push_back({"replace key", task.replace_key()});
  if (!task.replaced_by().empty()) facts.push_back({"replaced by", task.replaced_by()});
  if (task.snoozes() > 0) facts.push_back({"snoozes", absl::StrCat(task.snoozes())});
  if (!task.snooze_reason().empty()) facts.push_back({"last snooze", task.snooze_reason()});
  if (task.has_expire_time()) facts.push_back({"expires", Shown(task.expire_time())});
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
  if (task.has_due_time()) {
    facts.push_back({task.state() == v1::TASK_STATE_LEASED ? "leased until" : "ready at", Shown(task.due_time())});
  }
  for (auto& row : WaitRows(task.waits_for())) facts.push_back(std::move(row));
  console.out << Table(facts, Numbers::kLeft);
  if (!got.attempts().empty()) {
    std::vector<std::vector<std::string>> rows = {{"attempt", "worker", "leased", "took", "end"}};
    const bool reported = std::ranges::any_of(got.attempts(), &v1::Attempt::has_progress);
    if (reported) rows[0].emplace_back("last progress");
    for (const v1::Attempt& attempt : got.attempts()) {
      const absl::Duration took = FromProto(attempt.end_time()) - FromProto(attempt.lease_time());
      rows.push_back({absl::StrCat(attempt.attempt()), attempt.worker_id(), Shown(attempt.lease_time()),
                      absl::FormatDuration(absl::Trunc(took, absl::Milliseconds(1))), HowItEnded(attempt)});
      if (reported) rows.back().push_back(attempt.has_progress() ? ProgressOf(attempt.progress()) : "-");
    }
    console.out << '\n' << Table(rows);
  }
  const bool ended = task.state() == v1::TASK_STATE_ACKED || task.state() == v1::TASK_STATE_CANCELLED;
  const std::string& text = ended ? got.result() : got.payload();
  if (!ended || !text.empty()) console.out << '\n' << DataForOut(console, text) << '\n';
}

int RunTaskGet(const Common& common, const TaskSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::GetTaskRequest request;
  request.set_queue(settings.queue);
  request.set_task_id(settings.task_id);
  const auto got = client.GetTask(std::move(request));
  if (!got.ok()) return FailNamed(console, "task get", got.status());
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(*got)) << '\n';
  } else {
    PrintTask(*got, console);
  }
  console.out.flush();
  return kExitDone;
}

}  // namespace

std::string StateOf(const v1::Task& task) {
  const std::string name = v1::TaskState_Name(task.state());
  return absl::AsciiStrToLower(absl::StripPrefix(name, "TASK_STATE_"));
}

std::string ProgressOf(const v1::TaskProgress& progress) {
  if (progress.done() == 0 && progress.total() == 0 && !progress.note().empty()) return progress.note();
  return absl::StrCat(progress.done(), progress.total() == 0 ? "" : absl::StrCat("/", progress.total()),
                      progress.note().empty() ? "" : " ", progress.note());
}

std::string WaitLabel(const v1::WaitReason& reason) {
  const std::string name = v1::WaitKind_IsValid(reason.kind()) ? v1::WaitKind_Name(reason.kind()) : "other";
  std::string kind = absl::StrReplaceAll(absl::AsciiStrToLower(absl::StripPrefix(name, "WAIT_KIND_")), {{"_", " "}});
  if (reason.has_until()) absl::StrAppend(&kind, ", until ", Shown(reason.until()));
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
      return "lease expired";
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

void DeclareTask(Command fila) {
  auto& to = fila.New<TaskSettings>();
  const Command task = fila.Group("task", "show and change tasks");
  const Command get = task.Add("get", "show a task: what it waits for, its attempts and its payload", to, RunTaskGet);
  get.Queue("--queue", to.queue, "queue [default]");
  get.Text("--task-id,task-id", to.task_id, "id of the task", TaskIdProblem).Required();
  DeclareTasks(task);
}

}  // namespace fila::cli
