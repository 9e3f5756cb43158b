#include "client/cli/sets/members.h"

#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/cli/base/output.h"
#include "client/cli/base/report.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/notes.h"
#include "common/text/cut_text.h"
#include "common/text/follow_up_id.h"
#include "fila/set_members.h"

namespace fila::cli {
namespace {

constexpr size_t kResultBytesInTable = 60;

struct MemberSettings {
  std::string name;
  std::string state;
  bool results = false;
};

v1::ListSetMembersRequest RequestForMembers(const std::string& state) {
  v1::ListSetMembersRequest request;
  request.set_with_results(true);
  if (state == "pending") request.add_states(v1::SET_MEMBER_STATE_PENDING);
  if (state == "done") request.add_states(v1::SET_MEMBER_STATE_DONE);
  if (state == "dead" || state == "failed") request.add_states(v1::SET_MEMBER_STATE_DEAD);
  if (state == "cancelled" || state == "failed") request.add_states(v1::SET_MEMBER_STATE_CANCELLED);
  return request;
}

std::string StateOfMember(const v1::SetMember& member) {
  return absl::AsciiStrToLower(absl::StripPrefix(v1::SetMemberState_Name(member.state()), "SET_MEMBER_STATE_"));
}

std::vector<std::string> CellsOfMember(const v1::SetMember& member) {
  std::string result(CutText(member.result(), kResultBytesInTable));
  if (result.size() < member.result().size()) result += "…";
  if (!member.result_problem().empty()) result = absl::StrCat("(", member.result_problem(), ")");
  return {member.task_id(), member.queue(), StateOfMember(member),
          member.inner_set().empty() ? "-" : member.inner_set(),
          result.empty() ? "-" : std::string(absl::StripSuffix(result, "\n"))};
}

absl::Status CheckHasResult(const v1::SetMember& member) {
  if (member.state() != v1::SET_MEMBER_STATE_DONE) {
    return absl::FailedPreconditionError(absl::StrCat("task ", member.task_id(), " has no result: it is ",
                                                      StateOfMember(member), "; --state done leaves out such members"));
  }
  if (member.result_problem().empty()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the result of ", member.task_id(), ": ", member.result_problem()));
}

// A pipe hides the exit code, and its reader would add up too few results. So this looks before any is printed.
absl::Status CheckResults(const client::SetMembers& members, const std::string& state) {
  absl::Status problem;
  const absl::Status listed = members.List(RequestForMembers(state), [&problem](const v1::SetMember& member) {
    problem = CheckHasResult(member);
    return problem.ok();
  });
  return listed.ok() ? problem : listed;
}

int RunSetMembers(const Common& common, const MemberSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const client::SetMembers members(client, settings.name);
  std::vector<std::vector<std::string>> rows = {{"task", "queue", "state", "inner set", "result"}};
  absl::Status problem = settings.results ? CheckResults(members, settings.state) : absl::OkStatus();
  const auto show = [&](const v1::SetMember& member) {
    if (settings.results) problem = CheckHasResult(member);
    if (!problem.ok()) return false;
    if (common.format == Format::kJson) {
      console.out << Print(ToJson(member)) << '\n';
    } else if (settings.results) {
      console.out << DataForOut(console, member.result()) << (member.result().ends_with('\n') ? "" : "\n");
    } else {
      rows.push_back(CellsOfMember(member));
    }
    return console.out.good();
  };
  if (problem.ok()) problem.Update(members.List(RequestForMembers(settings.state), show));
  if (!problem.ok()) return FailNamed(console, "set members", problem);
  const bool has_table = common.format == Format::kPeople && !settings.results;
  problem = Write(console.out, has_table ? SparseTable(std::move(rows), 2, Numbers::kLeft) : "");
  return problem.ok() ? kExitDone : Fail(console, "set members", problem);
}

int RunSetCancel(const Common& common, const MemberSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  const auto done = [](const v1::CancelSetMembersResponse& sum) {
    const std::string spared =
        sum.spared() == 0 ? "" : absl::StrCat("; left ", NumberOf(sum.spared(), "task"), " that others have added too");
    return absl::StrCat("cancelled ", NumberOf(sum.cancelled(), "member"), spared, "\n");
  };
  return Report<v1::CancelSetMembersResponse>(common, console, "set cancel",
                                              client::SetMembers(client, settings.name).Cancel(), done);
}

int RunSetRedrive(const Common& common, const MemberSettings& settings, Console& console) {
  client::Client client(OptionsOf(common));
  v1::GetSetRequest request;
  request.set_name(settings.name);
  const auto before = client::Client(OptionsForNotes(common)).GetSet(std::move(request));
  const auto sum = client::SetMembers(client, settings.name).Redrive();
  const int exit_code = Report<v1::RedriveSetMembersResponse>(common, console, "set redrive", sum, [](const auto& of) {
    return absl::StrCat("redrove ", NumberOf(of.redriven(), "member"), "\n");
  });
  if (sum.ok() && sum->redriven() > 0 && before.ok() && before->set().state() == v1::SET_STATE_FINISHED) {
    Note(console, "the set had finished, so no second follow-up task comes; a set with --require-success would wait");
  }
  return exit_code;
}

}  // namespace

void DeclareSetName(Command command, std::string& to) {
  const auto problem = [](const std::string& text) { return SetNumberIn(text) != 0 ? "" : SetProblem(text); };
  command.Text("name", to, "name of the set, or the id of its follow-up task", problem).Type("SET").Required();
}

void DeclareSetMembers(Command set) {
  auto& to = set.New<MemberSettings>();
  const auto add = [&](const char* name, const char* help, Command::Runner<MemberSettings> run) {
    const Command command = set.Add(name, help, to, run);
    DeclareSetName(command, to.name);
    return command;
  };
  const Command members = add("members", "list a set's members, with their results", RunSetMembers);
  members.Choice("--state", to.state, "only these; failed means dead or cancelled",
                 {"pending", "done", "failed", "dead", "cancelled"});
  members.Flag("--results", to.results,
               "print only the results, each on a new line; fails if a member is not done or its result is not whole");
  members.Check([&to](const Console&) {
    return !to.results || to.state.empty() || to.state == "done" ? "" : "--results: only done members have results";
  });
  add("cancel", "cancel a set's pending members, also those of inner sets; they count as failed", RunSetCancel);
  add("redrive", "redrive a set's dead members, also those of inner sets", RunSetRedrive);
}

}  // namespace fila::cli
