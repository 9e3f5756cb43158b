// `fila group`: shows the groups of a queue, and limits or pauses one of them.
#include <algorithm>
#include <functional>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/report.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/queue_keys.h"
#include "client/cli/queues/setting_notes.h"
#include "client/cli/queues/task.h"
#include "client/cli/queues/task_choice.h"
#include "common/proto/group_weight.h"
#include "fila/pages.h"

namespace fila::cli {
namespace {

struct GroupArguments {
  std::string queue;
  std::string group;
  // list
  std::optional<uint64_t> limit;
  bool restricted = false;
  bool failing = false;
  bool all_queues = false;
  // update
  std::optional<double> rate;
  uint32_t burst = 0;
  std::optional<uint32_t> max_leased;
  std::optional<uint64_t> max_tasks;
  std::optional<uint32_t> weight;
  // reset
  bool reset_rate = false;
  bool reset_max_leased = false;
  bool reset_max_tasks = false;
  bool reset_weight = false;
};

std::string OwnRate(const v1::GroupSettings& own, const std::string& absent) {
  return own.has_rate() ? RateText(own.rate()) : absent;
}

std::string OwnLimit(const v1::GroupSettings& own, const std::string& absent) {
  if (!own.has_max_leased()) return absent;
  return own.max_leased() == 0 ? "no limit" : absl::StrCat(own.max_leased());
}

std::string OwnSize(const v1::GroupSettings& own, const std::string& absent) {
  if (!own.has_max_tasks()) return absent;
  return own.max_tasks() == 0 ? "no limit" : absl::StrCat(own.max_tasks());
}

std::string OwnWeight(const v1::GroupSettings& own, const std::string& absent) {
  return own.has_weight() ? absl::StrCat(own.weight()) : absent;
}

std::string HoldsOf(const v1::GroupSummary& group) {
  const auto append = [](std::string* to, const v1::WaitReason& reason) { *to += WaitLabel(reason); };
  return group.waits_for().empty() ? "-" : absl::StrJoin(group.waits_for(), "; ", append);
}

// A limit of 0 means all. A node sorts at most one page of groups, so more are read by name, and sorted here.
absl::StatusOr<v1::ListGroupsResponse> FullestGroups(client::Client& client, v1::ListGroupsRequest request,
                                                     uint32_t limit) {
  request.set_by_name(limit == 0 || limit > kPageSize);
  request.set_max_groups(request.by_name() ? kPageSize : limit);
  const auto size_of = [failing = request.only_failing()](const v1::GroupSummary* group) {
    return failing ? group->retrying() + group->dead() : group->tasks();
  };
  v1::ListGroupsResponse all;
  for (const auto& page : client::Pages(client, &client::Client::ListGroups, std::move(request))) {
    if (!page.ok()) return page.status();
    all.MergeFrom(*page);
  }
  auto& groups = *all.mutable_groups();
  all.set_total_groups(std::max(all.total_groups(), static_cast<uint64_t>(groups.size())));
  std::stable_sort(groups.pointer_begin(), groups.pointer_end(),
                   [&](const v1::GroupSummary* a, const v1::GroupSummary* b) { return size_of(a) > size_of(b); });
  while (limit != 0 && std::cmp_greater(groups.size(), limit)) groups.RemoveLast();
  return all;
}

// `first`: the heading of the first column, "group" or "queue".
std::string GroupTable(const v1::ListGroupsResponse& listed, const std::string& first) {
  if (listed.groups().empty()) return "no groups\n";
  std::vector<std::vector<std::string>> rows = {{first, "tasks", "ready", "in progress", "retrying", "dead", "weight",
                                                 "own rate", "own max leased", "own max tasks", "held by"}};
  for (const v1::GroupSummary& group : listed.groups()) {
    const auto failed = [&group](uint64_t tasks) { return group.has_retrying() ? absl::StrCat(tasks) : "?"; };
    const v1::GroupSettings& own = group.settings();
    rows.push_back({first == "queue" ? group.queue() : group.group(), absl::StrCat(group.tasks()),
                    absl::StrCat(group.ready()), absl::StrCat(group.in_progress()), failed(group.retrying()),
                    failed(group.dead()), OwnWeight(own, "-"), OwnRate(own, "-"), OwnLimit(own, "-"), OwnSize(own, "-"),
                    HoldsOf(group)});
  }
  return SparseTable(std::move(rows), 5);
}

int RunGroupList(const Common& common, const GroupArguments& arguments, Console& console) {
  client::Client client(OptionsOf(common));
  v1::ListGroupsRequest request;
  request.set_queue(arguments.queue);
  request.set_group(arguments.group);
  request.set_only_restricted(arguments.restricted);
  request.set_only_failing(arguments.failing);
  request.set_all_queues(arguments.all_queues);
  const auto listed =
      FullestGroups(client, std::move(request), static_cast<uint32_t>(ListLimit(arguments.limit, common.format)));
  if (!listed.ok()) return FailNamed(console, "group list", listed.status());
  if (common.format == Format::kJson) {
    for (const v1::GroupSummary& group : listed->groups()) console.out << Print(ToJson(group)) << '\n';
  }
  if (common.format == Format::kPeople) console.out << GroupTable(*listed, arguments.all_queues ? "queue" : "group");
  console.out.flush();
  if (!std::all_of(listed->groups().begin(), listed->groups().end(), std::mem_fn(&v1::GroupSummary::has_retrying))) {
    console.err << "fila: the retries and dead letters of groups are counted once all nodes are upgraded" << std::endl;
  }
  if (std::cmp_greater(listed->total_groups(), listed->groups_size())) {
    console.err << "fila: " << (listed->groups_size() == 1 ? "this is" : "these are")
                << (arguments.failing ? " the worst of " : " the fullest of ") << listed->total_groups()
                << " groups; --limit 0 shows all" << std::endl;
  }
  return kExitDone;
}

std::string OwnSettingsTable(const v1::UpdateGroupResponse& updated) {
  const v1::GroupSettings& own = updated.settings();
  return Table({{"rate", OwnRate(own, "as the queue says")},
                {"max leased", OwnLimit(own, "as the queue says")},
                {"max tasks", OwnSize(own, "as the queue says")},
                {"weight", OwnWeight(own, "1")},
                {"paused", own.paused() ? "yes" : "no"}},
               Numbers::kLeft);
}

int ChangeGroup(const Common& common, const GroupArguments& arguments, Console& console, const std::string& what,
                v1::UpdateGroupRequest request) {
  client::Client client(OptionsOf(common));
  request.set_queue(arguments.queue);
  request.set_group(arguments.group);
  const auto updated = client.UpdateGroup(request);
  const int exit_code = Report<v1::UpdateGroupResponse>(common, console, what, updated, OwnSettingsTable);
  if (!updated.ok()) return exit_code;
  Leftovers left(common, console, arguments.queue);
  const v1::GroupSettings& asked = request.settings();
  left.LimitsOfQueue(asked);
  if (asked.paused() || asked.rate().per_second() > 0) left.LeasedOfGroup(arguments.group);
  const bool resumes =
      asked.has_paused() ? !asked.paused() : std::ranges::count(request.update_mask().paths(), "paused") > 0;
  if (resumes) {
    left.PausedDeliveries("");
    left.DelayedOfGroup(arguments.group);
  }
  return exit_code;
}

// Empty if the group has none, or it can't be read.
v1::Rate ReadOwnRate(const Common& common, const GroupArguments& arguments) {
  v1::ListGroupsRequest ask;
  ask.set_queue(arguments.queue);
  ask.set_group(arguments.group);
  const auto listed = client::Client(OptionsForNotes(common)).ListGroups(std::move(ask));
  return listed.ok() && !listed->groups().empty() ? listed->groups(0).settings().rate() : v1::Rate();
}

int RunGroupUpdate(const Common& common, const GroupArguments& arguments, Console& console) {
  v1::UpdateGroupRequest request;
  v1::GroupSettings& own = *request.mutable_settings();
  if (arguments.rate.has_value()) {
    own.mutable_rate()->set_per_second(*arguments.rate);
    own.mutable_rate()->set_burst(arguments.burst);
  }
  if (arguments.max_leased.has_value()) own.set_max_leased(*arguments.max_leased);
  if (arguments.max_tasks.has_value()) own.set_max_tasks(*arguments.max_tasks);
  if (arguments.weight.has_value()) own.set_weight(*arguments.weight);
  const v1::Rate before = own.rate().per_second() > 0 ? ReadOwnRate(common, arguments) : v1::Rate();
  const int exit_code = ChangeGroup(common, arguments, console, "group update", request);
  if (exit_code != kExitDone) return exit_code;
  NoteResetBurst(console, {}, own.rate(), before);
  NoteGroupSize(common, console, arguments.queue, arguments.group, own.max_tasks());
  return exit_code;
}

int RunGroupPause(const Common& common, const GroupArguments& arguments, Console& console) {
  v1::UpdateGroupRequest request;
  request.mutable_settings()->set_paused(true);
  return ChangeGroup(common, arguments, console, "group pause", std::move(request));
}

int RunGroupResume(const Common& common, const GroupArguments& arguments, Console& console) {
  v1::UpdateGroupRequest request;
  request.mutable_settings()->set_paused(false);
  return ChangeGroup(common, arguments, console, "group resume", std::move(request));
}

int RunGroupReset(const Common& common, const GroupArguments& arguments, Console& console) {
  v1::UpdateGroupRequest request;
  const bool all =
      !arguments.reset_rate && !arguments.reset_max_leased && !arguments.reset_max_tasks && !arguments.reset_weight;
  if (all || arguments.reset_rate) request.mutable_update_mask()->add_paths("rate");
  if (all || arguments.reset_max_leased) request.mutable_update_mask()->add_paths("max_leased");
  if (all || arguments.reset_max_tasks) request.mutable_update_mask()->add_paths("max_tasks");
  if (all || arguments.reset_weight) request.mutable_update_mask()->add_paths("weight");
  if (all) request.mutable_update_mask()->add_paths("paused");
  return ChangeGroup(common, arguments, console, "group reset", std::move(request));
}

}  // namespace

void DeclareGroup(Command fila) {
  auto& to = fila.New<GroupArguments>();
  const Command group = fila.Group("group", "show the groups of a queue; limit or pause one");
  const Command list = group.Add("list", "show groups, the fullest first, with their own settings and what holds them",
                                 to, RunGroupList);
  list.Queue("--queue,queue", to.queue, "queue [default]");
  list.Text("--group,group", to.group, "only this group", NameProblem);
  list.Flag("--restricted", to.restricted, "only groups that are held, or have settings of their own");
  list.Flag("--failing", to.failing, "only groups with retries or dead letters, the one with the most first");
  list.Flag("--all-queues", to.all_queues, "with --group: show that group in each queue that has it");
  list.Number("--limit", to.limit, "show at most this many; 0: all [100, or all with --json]", 0, kCountMax);
  list.Check(
      [&to](const Console&) { return to.all_queues && to.group.empty() ? "--all-queues requires --group" : ""; });
  const auto add = [&](const char* name, const char* help, Command::Runner<GroupArguments> run) {
    const Command command = group.Add(name, help, to, run);
    command.Queue("--queue,queue", to.queue, "the queue").Required();
    command.Text("--group,group", to.group, "the group; it need not have tasks", NameProblem).Required();
    return command;
  };
  const Command update =
      add("update", "give one group a weight, rate or limit of its own; other settings stay", RunGroupUpdate);
  const Option rate =
      update.Rate(to.rate, "deliver this many of its tasks per second, as 0.5, 6/h or 1/day; 0: no limit", 0);
  update
      .Number("--burst", to.burst, "with --rate: deliver this many at once after a pause [as many as in 0.1 s]", 1,
              kRateMax)
      .Needs(rate);
  const Option limit = update.Number("--max-leased", to.max_leased,
                                     "let workers have this many of its tasks at a time; 0: no limit", 0, kCountMax);
  const Option size =
      update.Number("--max-tasks", to.max_tasks,
                    "refuse its new tasks while it has this many, dead letters aside; 0: no limit", 0, kAny);
  const Option weight =
      update.Number("--weight", to.weight, "its share of the workers: 3 gets three times as many as the default, 1", 1,
                    kGroupWeightMax);
  update.Check([rate, limit, size, weight](const Console&) {
    return rate.given() || limit.given() || size.given() || weight.given()
               ? ""
               : "update: say what to change, as in: fila group update mail ana --rate 5";
  });
  add("pause", "stop the deliveries of one group; running tasks go on, and new ones are accepted", RunGroupPause);
  add("resume", "end a pause, or a snooze of the whole group", RunGroupResume);
  const Command reset = add("reset", "return a group to the settings of its queue, and resume it", RunGroupReset);
  reset.Flag("--rate", to.reset_rate, "only reset its rate and burst");
  reset.Flag("--max-leased", to.reset_max_leased, "only reset its limit on leased tasks");
  reset.Flag("--max-tasks", to.reset_max_tasks, "only reset its limit on unfinished tasks");
  reset.Flag("--weight", to.reset_weight, "only reset its weight");
}

}  // namespace fila::cli
