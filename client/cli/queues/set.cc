// `fila set`: wait for many tasks, then add one more.
#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/report.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/caller_trace.h"
#include "client/cli/queues/notes.h"
#include "common/proto/proto_time.h"
#include "fila/pages.h"

namespace fila::cli {
namespace {

constexpr absl::Duration kSetPollFirst = absl::Milliseconds(50);
constexpr absl::Duration kSetPollMax = absl::Seconds(1);

struct SetSettings {
  std::string name;
  std::string queue;
  std::string payload;
  TaskFields task;
  absl::Duration abandon_after = absl::ZeroDuration();  // zero: the node decides
  std::string parent;
  bool count_redriven = false;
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
  if (set.count_redriven()) facts.push_back({"redriven", "members count again"});
  return Table(std::move(facts), Numbers::kLeft);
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
  *request.mutable_abandon_after() = ToProto(settings.abandon_after);
  client::Client client(OptionsOf(common));
  CallerTrace().Stamp(request.mutable_task());
  const absl::StatusOr<v1::OpenSetResponse> opened = client.OpenSet(request);
  if (opened.ok() && opened->set().state() == v1::SET_STATE_FINISHED) {
    Note(console, "nothing was opened, because this set has finished; to free its name: fila set delete ",
         settings.name);
  }
  return Report<v1::OpenSetResponse>(common, console, "set open", opened, SetSummary<v1::OpenSetResponse>);
}

int RunSetClose(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  return Report<v1::CloseSetResponse>(common, console, "set close",
                                      client.CloseSet(ForSet<v1::CloseSetRequest>(settings)),
                                      SetSummary<v1::CloseSetResponse>);
}

int RunSetShow(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  return Report<v1::GetSetResponse>(common, console, "set show", client.GetSet(ForSet<v1::GetSetRequest>(settings)),
                                    SetFacts);
}

int RunSetWait(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const auto request = ForSet<v1::GetSetRequest>(settings);
  absl::StatusOr<v1::GetSetResponse> got = client.GetSet(request);
  for (absl::Duration pause = kSetPollFirst; got.ok() && got->set().state() != v1::SET_STATE_FINISHED;
       pause = std::min(2 * pause, kSetPollMax)) {
    absl::SleepFor(pause);
    got = client.GetSet(request);
  }
  const int code = Report<v1::GetSetResponse>(common, console, "set wait", got, SetSummary<v1::GetSetResponse>);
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

int RunSetDelete(const Common& common, const SetSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const auto before = client::Client(OptionsForNotes(common)).GetSet(ForSet<v1::GetSetRequest>(settings));
  const int exit_code = Report<v1::DeleteSetResponse>(common, console, "set delete",
                                                      client.DeleteSet(ForSet<v1::DeleteSetRequest>(settings)),
                                                      [](const auto&) { return "deleted\n"; });
  if (exit_code == kExitDone && before.ok() && before->set().state() == v1::SET_STATE_FINISHED) {
    Note(console, "it had finished, so its follow-up task was added; to see that: fila task get --queue ",
         before->set().queue(), " ", before->set().task_id());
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
    command.Text("name", to.name, "name of the set", SetProblem).Type("SET").Required();
    return command;
  };
  const Command open =
      add("open", "open a set, and describe its follow-up task; tasks join with enqueue --set", RunSetOpen);
  open.Text("--payload,payload", to.payload, "the payload of the follow-up task; - reads it from stdin");
  open.Queue("--queue", to.queue, "queue of the follow-up task [default]");
  DeclareTaskFields(open, to.task);
  open.Duration("--abandon-after", to.abandon_after,
                "until it is closed, forget the set if no member is added or ends for this long [7d]", absl::Seconds(1),
                kScheduleMax);
  open.Text("--parent", to.parent, "make the follow-up task a member of this other set, from now on", SetProblem)
      .Type("SET");
  open.Flag("--count-redriven", to.count_redriven,
            "wait again for a dead member that is redriven before the set has finished");
  open.Check([&to](const Console&) {
    if (to.parent.empty() || to.task.replace_key.empty()) return "";
    return "--replace-key: can't be used with --parent, because a replaced member would count as failed";
  });
  add("close", "let a set finish as soon as all its members have ended", RunSetClose);
  add("show", "show a set with its counts", RunSetShow);
  add("wait", "wait until a set has finished; exit code 1 if a member failed", RunSetWait);
  set.Add("list", "show all sets", RunSetList);
  add("delete", "forget a set without adding its follow-up task; its members stay", RunSetDelete);
}

}  // namespace fila::cli
