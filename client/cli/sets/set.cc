// `fila set`: wait for many tasks, then add one more.
#include <algorithm>
#include <chrono>
#include <thread>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/report.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/caller_trace.h"
#include "client/cli/queues/notes.h"
#include "client/cli/sets/members.h"
#include "common/proto/proto_time.h"
#include "fila/pages.h"

namespace fila::cli {
namespace {

constexpr int kWaitsPerTimeout = 10;  // in an outage, a call's wait adds to --timeout
constexpr absl::Duration kSetWaitMax = absl::Seconds(30);
constexpr absl::Duration kSetCallsApart = absl::Milliseconds(250);  // a node may answer early without an end

struct SetSettings {
  std::string name;
  std::string queue;
  std::string payload;
  TaskFields task;
  absl::Duration abandon_after = absl::ZeroDuration();  // zero: the node decides
  std::string parent;
  bool count_redriven = false;
  bool require_success = false;
  bool accept_failures = false;
  bool force = false;
};

std::string SetStateOf(const v1::TaskSet& set) {
  return absl::AsciiStrToLower(absl::StripPrefix(v1::SetState_Name(set.state()), "SET_STATE_"));
}

template <typename Response>
std::string SetSummary(const Response& response) {
  const v1::TaskSet& set = response.set();
  return absl::StrCat(SetStateOf(set), ": ", set.pending(), " pending, ", set.done(), " done, ", set.failed(),
                      " failed\n");
}

std::string SetFacts(const v1::GetSetResponse& response) {
  const v1::TaskSet& set = response.set();
  std::vector<std::vector<std::string>> facts = {
      {"set", set.name()},
      {"state", SetStateOf(set)},
      {"pending", absl::StrCat(set.pending())},
      {"done", absl::StrCat(set.done())},
      {"failed", absl::StrCat(set.failed())},
      {"follow-up", absl::StrCat(set.task_id(), " in queue ", set.queue())},
      {"abandon after", absl::FormatDuration(FromProto(set.abandon_after()))}};
  if (!set.parent().empty()) facts.push_back({"parent", set.parent()});
  if (set.require_success()) facts.push_back({"requires", "success of all members"});
  if (set.from_outbox()) facts.push_back({"opened by", "an outbox"});
  return Table(std::move(facts), Numbers::kLeft);
}

void NoteFailures(Console& console, const v1::TaskSet& set) {
  if (set.state() != v1::SET_STATE_FAILED) return;
  Note(console, "its follow-up task waits for all members to succeed; to see the others: fila set members ", set.name(),
       " --state failed");
}

template <typename Request>
Request ForSet(const SetSettings& settings) {
  Request request;
  request.set_name(settings.name);
  return request;
}

int RunSetOpen(const Common& common, const SetSettings& settings, Console& console) {
  const absl::StatusOr<std::string> payload = settings.payload == "-" ? ReadPayload("-", console) : settings.payload;
  if (!payload.ok()) return FailToRead(console, "-", payload.status());
  auto request = ForSet<v1::OpenSetRequest>(settings);
  request.set_queue(settings.queue);
  *request.mutable_task() = ToTask(settings.task, *payload);
  request.mutable_task()->set_set(settings.parent);
  request.set_count_redriven(settings.count_redriven);
  request.set_require_success(settings.require_success);
  *request.mutable_abandon_after() = ToProto(settings.abandon_after);
  client::Client client(OptionsOf(common));
  CallerTrace().Stamp(request.mutable_task());
  return Report<v1::OpenSetResponse>(common, console, "set open", client.OpenSet(request),
                                     SetSummary<v1::OpenSetResponse>);
}

int RunSetClose(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  auto request = ForSet<v1::CloseSetRequest>(settings);
  request.set_accept_failures(settings.accept_failures);
  request.set_force(settings.force);
  const absl::StatusOr<v1::CloseSetResponse> closed = client.CloseSet(std::move(request));
  const int code = Report<v1::CloseSetResponse>(common, console, "set close", closed, SetSummary<v1::CloseSetResponse>);
  if (closed.ok()) NoteFailures(console, closed->set());
  return code;
}

int RunSetShow(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  return Report<v1::GetSetResponse>(common, console, "set show", client.GetSet(ForSet<v1::GetSetRequest>(settings)),
                                    SetFacts);
}

int RunSetWait(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  auto request = ForSet<v1::GetSetRequest>(settings);
  absl::StatusOr<v1::GetSetResponse> got = client.GetSet(request);  // without a wait, which would add to --timeout
  *request.mutable_wait() = ToProto(std::clamp(common.timeout / kWaitsPerTimeout, kSetCallsApart, kSetWaitMax));
  const auto is_over = [](v1::SetState state) {
    return state == v1::SET_STATE_FINISHED || state == v1::SET_STATE_FAILED;
  };
  for (std::chrono::steady_clock::time_point next; got.ok() && !is_over(got->set().state());) {
    std::this_thread::sleep_until(next);
    next = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(kSetCallsApart);
    got = client.GetSet(request);
  }
  const int code = Report<v1::GetSetResponse>(common, console, "set wait", got, SetSummary<v1::GetSetResponse>);
  if (got.ok()) NoteFailures(console, got->set());
  return got.ok() && got->set().failed() > 0 ? kExitFailed : code;
}

int RunSetList(const Common& common, Console& console) {
  client::Client client(OptionsOf(common));
  std::vector<std::vector<std::string>> rows = {{"set", "state", "pending", "done", "failed", "queue", "parent"}};
  for (const auto& page : client::Pages(client, &client::Client::ListSets)) {
    if (!page.ok()) return Fail(console, "set list", page.status());
    for (const v1::TaskSet& set : page->sets()) {
      if (common.format == Format::kJson) console.out << Print(ToJson(set)) << '\n';
      rows.push_back({set.name(), SetStateOf(set), absl::StrCat(set.pending()), absl::StrCat(set.done()),
                      absl::StrCat(set.failed()), set.queue(), set.parent().empty() ? "-" : set.parent()});
    }
  }
  if (common.format == Format::kPeople) console.out << SparseTable(std::move(rows), 1);
  console.out.flush();
  return kExitDone;
}

bool IsHalfFilledByOutbox(const v1::TaskSet& set) {
  return set.from_outbox() && set.state() == v1::SET_STATE_OPEN && set.pending() + set.done() + set.failed() > 0;
}

int RunSetDelete(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const auto before = client::Client(OptionsForNotes(common)).GetSet(ForSet<v1::GetSetRequest>(settings));
  auto request = ForSet<v1::DeleteSetRequest>(settings);
  request.set_force(settings.force);
  const int exit_code = Report<v1::DeleteSetResponse>(common, console, "set delete", client.DeleteSet(request),
                                                      [](const auto&) { return "deleted\n"; });
  if (exit_code == kExitDone && before.ok() && before->set().state() == v1::SET_STATE_FINISHED) {
    Note(console, "it had finished, so its follow-up task was added; to see that: fila task get --queue ",
         before->set().queue(), " ", before->set().task_id());
  }
  if (exit_code == kExitDone && before.ok() && !settings.force && IsHalfFilledByOutbox(before->set())) {
    Note(console, "it was never closed, so its later rows in the outbox are refused; to use the name again: ",
         "fila set delete --force ", before->set().name());
  }
  if (exit_code != kExitDone || !before.ok() || before->set().pending() == 0) return exit_code;
  Note(console, "its ", NumberOf(before->set().pending(), "pending member"),
       " will still run, without a set; to stop tasks, see fila task cancel --help");
  return exit_code;
}

}  // namespace

void DeclareSet(Command fila) {
  auto& to = fila.New<SetSettings>();
  const Command set = fila.Group("set", "add a follow-up task when many others have ended");
  const auto add = [&](const char* name, const char* help, Command::Runner<SetSettings> run) {
    const Command command = set.Add(name, help, to, run);
    DeclareSetName(command, to.name);
    return command;
  };
  const Command open =
      set.Add("open", "open a set, and describe its follow-up task; tasks join with enqueue --set", to, RunSetOpen);
  open.Text("name", to.name, "name of the set", SetProblem).Type("SET").Required();
  open.Text("--payload,payload", to.payload, "the payload of the follow-up task; - reads it from stdin");
  open.Queue("--queue", to.queue, "queue of the follow-up task [default]");
  DeclareTaskFields(open, to.task);
  open.Duration("--abandon-after", to.abandon_after,
                "until it is closed, forget the set if no member is added or ends for this long [7d]", absl::Seconds(1),
                kScheduleMax);
  open.Text("--parent", to.parent, "make the follow-up task a member of this other set, from now on", SetProblem)
      .Type("SET");
  open.Flag("--require-success", to.require_success, "add the follow-up task only once all members are done");
  open.Flag("--count-redriven", to.count_redriven, "wait again for redriven members, as all sets do from 0.7.0 on");
  open.Check([&to](const Console&) {
    if (to.parent.empty() || to.task.replace_key.empty()) return "";
    return "--replace-key: can't be used with --parent, because a replaced member would count as failed";
  });
  const Command close = add("close", "let a set finish as soon as all its members have ended", RunSetClose);
  close.Flag("--accept-failures", to.accept_failures, "let it finish although it requires success");
  close.Flag("--force", to.force, "close a set that an outbox has opened, although rows for it may still come");
  add("show", "show a set with its counts", RunSetShow);
  add("wait", "wait until a set has finished or failed; exit code 1 if a member failed", RunSetWait);
  set.Add("list", "show all sets", RunSetList);
  DeclareSetMembers(set);
  add("delete", "forget a set and its results, without adding its follow-up task; its members stay", RunSetDelete)
      .Flag("--force", to.force, "also free the name for an outbox, even if the set is already gone");
}

}  // namespace fila::cli
