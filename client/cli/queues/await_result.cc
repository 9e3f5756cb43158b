#include "client/cli/queues/await_result.h"

#include <cstdlib>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/private_output.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/queues/task_result.h"
#include "common/proto/proto_time.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kWaitAtATime = absl::Seconds(20);

// Waits until a task has ended. If it was replaced, its work is still to come: `request` then moves on to the new task.
absl::StatusOr<v1::WaitTaskResponse> AwaitEnd(const Common& common, v1::WaitTaskRequest& request, Console& console) {
  client::Client client(OptionsOf(common));
  while (true) {
    absl::StatusOr<v1::WaitTaskResponse> ended = client.WaitTask(request);
    if (ended.ok() && ended->end() == v1::TASK_END_UNSPECIFIED) continue;
    if (!ended.ok() || ended->replaced_by().empty()) return ended;
    console.err << "fila: task " << Escape(request.task_id()) << " was replaced by " << Escape(ended->replaced_by())
                << "; waiting for that task" << std::endl;
    request.set_task_id(ended->replaced_by());
  }
}

}  // namespace

int AwaitResult(const Common& common, const std::string& queue, const std::string& task_id, Console& console) {
  MakeOutputPrivate(console);
  const std::string id = Escape(task_id);
  StopSignals signals;
  signals.OnStop([&] {
    console.err << "fila: task " << id << " goes on; to wait for it again: fila task wait --queue "
                << (queue.empty() ? "default" : queue) << " --task-id=" << ShellWord(task_id) << std::endl;
    std::_Exit(kExitStopped);
  });
  if (console.err_is_terminal) {
    console.err << "fila: waiting for task " << id << "; Ctrl-C stops only the waiting" << std::endl;
  }
  v1::WaitTaskRequest request;
  request.set_queue(queue);
  request.set_task_id(task_id);
  *request.mutable_wait() = ToProto(kWaitAtATime);
  const absl::StatusOr<v1::WaitTaskResponse> ended = AwaitEnd(common, request, console);
  const std::string name = absl::StrCat("task ", Escape(request.task_id()));
  if (!ended.ok()) return Fail(console, absl::StrCat("the end of ", name, " is unknown"), ended.status());
  if (common.format == Format::kJson) {
    nlohmann::ordered_json json = JsonWithResult(*ended);
    json["task_id"] = request.task_id();
    console.out << Print(json) << std::endl;
  }
  if (ended->end() == v1::TASK_END_DONE) {
    const int exit_code = ReportResultProblem(console, request.task_id(), ended->result_problem());
    if (exit_code != kExitDone || common.format == Format::kJson) return exit_code;
    const bool ends_line = console.out_is_terminal && !ended->result().empty() && !ended->result().ends_with('\n');
    const absl::Status written = Write(console.out, DataForOut(console, ended->result()) + (ends_line ? "\n" : ""));
    if (written.ok()) return kExitDone;
    console.err << "fila: " << written.message() << "; " << name << " is done" << std::endl;
    return kExitFailed;
  }
  const bool dead = ended->end() == v1::TASK_END_DEAD;
  console.err << "fila: " << name << (dead ? " failed for good" : " was cancelled")
              << (ended->reason().empty() ? "" : ": ") << Escape(ended->reason()) << std::endl;
  return kExitFailed;
}

}  // namespace fila::cli
