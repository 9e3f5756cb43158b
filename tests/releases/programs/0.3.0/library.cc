// A program written against what release 0eaba79 added to the C++ library. Frozen: never edit it.
#include <cstdlib>
#include <future>
#include <stdexcept>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/client.h"
#include "client/worker.h"

namespace {

namespace v1 = fila::v1;
namespace client = fila::client;

constexpr char kTraceparent[] = "00-11111111111111112222222222222222-3333333333333333-01";

void Expect(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

template <typename Request>
Request ForTheQueue() {
  Request request;
  request.set_queue("cc");
  return request;
}

v1::Task TaskOf(client::Client& fila, const std::string& id) {
  auto request = ForTheQueue<v1::GetTaskRequest>();
  request.set_task_id(id);
  return fila.GetTask(request).value().task();
}

void Debounce(client::Client& fila) {
  v1::NewTask task;
  task.set_group("ana");
  task.set_replace_key("profile");
  task.mutable_max_delay()->set_seconds(60);
  task.set_traceparent(kTraceparent);
  for (const char* id : {"old", "new"}) {
    task.set_task_id(id);
    Expect(fila.Enqueue("cc", task).ok(), "a task with a key is added");
  }
  Expect(TaskOf(fila, "old").replaced_by() == "new", "the new task replaces the old one");
}

// The list can be half a second old.
bool WaitUntilWorkerIsListed(client::Client& fila) {
  for (const absl::Time until = absl::Now() + absl::Minutes(1); absl::Now() < until;) {
    const v1::ListWorkersResponse listed = fila.ListWorkers(ForTheQueue<v1::ListWorkersRequest>()).value();
    if (listed.workers_size() == 1 && listed.workers(0).leased() == 1) return true;
  }
  return false;
}

// The first attempt throws, and the second one snoozes its group.
void Work(client::Client& fila) {
  std::promise<client::Worker*> started;
  const std::shared_future<client::Worker*> self = started.get_future();
  v1::LeasedTask last;
  bool listed = false;
  const auto handle = [&](const v1::LeasedTask& task) {
    self.get()->Pause();
    self.get()->Resume();
    if (task.attempt() == 1) throw std::runtime_error("no luck");
    last = task;
    listed = WaitUntilWorkerIsListed(fila);
    return client::Verdict{
        .kind = client::Verdict::Kind::kSnooze, .reason = "busy", .delay = absl::Hours(1), .whole_group = true};
  };
  const client::WorkerOptions options = {.queue = "cc",
                                         .tasks_max = 2,
                                         .log = [](const std::string&) {},
                                         .grace = absl::Minutes(1),
                                         .stuck_after = absl::Minutes(1)};
  client::Worker worker(fila, options, handle, {});
  started.set_value(&worker);
  Expect(worker.Wait().ok() && worker.abandoned() == 0, "the worker ends well");
  Expect(last.group() == "ana" && last.traceparent() == kTraceparent, "the task has its group and its context");
  Expect(listed, "the worker is listed with its task");
  const v1::Task task = TaskOf(fila, "new");
  Expect(absl::StrContains(task.last_attempt().reason(), "no luck"), "an exception fails the attempt");
  Expect(task.attempt() == 1 && task.snoozes() == 1 && task.snooze_reason() == "busy", "a snooze is no attempt");
}

void LimitTheGroup(client::Client& fila) {
  auto update = ForTheQueue<v1::UpdateGroupRequest>();
  update.set_group("ana");
  update.mutable_settings()->set_max_leased(3);
  Expect(fila.UpdateGroup(update).ok(), "the group gets a limit");
  const v1::GroupSummary group = fila.ListGroups(ForTheQueue<v1::ListGroupsRequest>()).value().groups().at(0);
  Expect(group.settings().max_leased() == 3, "it is listed with that limit");
  Expect(group.waits_for().at(0).kind() == v1::WAIT_KIND_GROUP_SNOOZE, "it is snoozed");
}

// Other programs use these nodes too, so both calls ask for what is already true.
void KeepTheMembers(client::Client& fila) {
  v1::AddMemberRequest add;
  add.set_node_id(1);
  Expect(fila.AddMember(add).value().already_member(), "node 1 votes");
  v1::RemoveMemberRequest remove;
  remove.set_node_id(9);
  Expect(fila.RemoveMember(remove).value().not_member(), "node 9 does not");
}

}  // namespace

int main() {                                                // NOLINT(bugprone-exception-escape)
  const char* const servers = std::getenv("FILA_SERVERS");  // NOLINT(concurrency-mt-unsafe)
  client::Client fila({.servers = absl::StrSplit(servers, ',')});
  Debounce(fila);
  Work(fila);
  LimitTheGroup(fila);
  KeepTheMembers(fila);
}
