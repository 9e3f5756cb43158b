// Snoozes, and the rates, limits and pauses of groups.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

constexpr char kSnoozeADay[] = " snooze: true delay { seconds: 86400 } ";

void ExpectToWait(Story& s, const std::string& id, const std::string& kind) {
  const Reply task = s.Call("GetTask", StrCat("task_id: '", id, "'"));
  task.Expect(std::ranges::count(task.All("task.waits_for.kind"), "WAIT_KIND_" + kind) == 1, "it waits for " + kind);
}

void ASnoozeUsesNoAttempt(Story& s) {
  s.Call("CreateQueue", "settings { max_attempts: 1 retry_delay { seconds: 3600 } }");
  Add(s, "a", kTaskFields);
  const std::string first = Take(s).Leases() + "snooze: true";
  s.Call("Nack", first).Settled("results.status", 1).Is("results.dead", "false");
  const Reply second = Take(s).Is("tasks.attempt tasks.snoozes", "1 1");
  s.Call("Nack", first).Is("results.status", "ACK_STATUS_ALREADY_DONE");
  s.Call("Nack", second.Leases() + kSnoozeADay + "reason: 'früh'").Settled("results.status", 1);
  s.Call("GetTask", "task_id: 'a'")
      .Is("task.state task.attempt task.snoozes task.snooze_reason", "TASK_STATE_DELAYED 0 2 früh")
      .Counts("attempts", 0);
  ExpectToWait(s, "a", "SNOOZE");
  Add(s, "same-group", kTaskFields);
  Take(s, 9).Is("tasks.task_id", "same-group");
  s.Call("RunTasks", "selection { task_ids: 'a' }").Is("started", "1");
  s.Call("Nack", Take(s).Is("tasks.attempt tasks.snoozes", "1 2").Leases()).Is("results.dead", "true");
}

// All dequeues share a request id, so the next one gets the lease that a late copy took. A node returns a lease that it
// could not deliver, so a snooze can find its lease stale.
void SnoozesOutlastFaults(Story& s) {
  s.Insist("CreateQueue", "settings { max_attempts: 1 }").Counts("settings", 1);
  s.Insist("Enqueue", "task { task_id: 'a' group: 'g' }").Counts("receipt", 1);
  uint64_t sent = 0;
  uint64_t confirmed = 0;
  WorkUntil(s, "the task returns after each snooze", "worker_id: 'w' request_id: 'r' lease_duration { seconds: 3600 }",
            [&](const Reply& taken) {
              if (taken.All("tasks").empty()) return false;
              const uint64_t snoozes = taken.Is("tasks.attempt", "1").Sum("tasks.snoozes");
              taken.Expect(confirmed <= snoozes && snoozes <= sent, StrCat(confirmed, " to ", sent, " snoozes"));
              const Reply snoozed =
                  s.Insist("Nack", taken.Leases() + "snooze: true whole_group: true delay { nanos: 100000000 }");
              ++sent;
              if (snoozed.Is("results.dead", "false").Text("results.status") != "ACK_STATUS_STALE_LEASE") ++confirmed;
              return confirmed == 6;
            });
}

// The task keeps its place once, and then takes turns with the others.
void ATaskThatKeepsReturningStarvesNobody(Story& s) {
  s.Call("EnqueueBatch", Tasks(4));
  std::string order;
  while (!order.ends_with('3')) {
    const Reply taken = Take(s).Counts("tasks", 1);
    order += taken.Text("tasks.task_id");
    taken.Expect(order.starts_with(order.size() == 1 ? "0" : "00") && order.find("00", 2) == std::string::npos,
                 "task 0 comes twice, and then takes turns, but the order is " + order);
    const bool returns = order.ends_with('0');
    s.Call(returns ? "Nack" : "Ack", taken.Leases() + (returns ? "snooze: true" : "")).Settled("results.status", 1);
  }
  if (!order.ends_with("10203")) throw WrongAnswer("expected: task 0 between each two others\n  order: " + order);
}

void GroupsThatAreNoLongerOrderedGoOn(Story& s) {
  s.Call("CreateQueue", "settings { ordered_groups: true }");
  s.Call("EnqueueBatch", Tasks(3, "group: 'g'"));
  Take(s, 9).Is("tasks.task_id", "0");
  s.Call("UpdateQueue", "settings { ordered_groups: false }");
  Take(s, 9).Is("tasks.task_id", "1 2");
}

void AWholeGroupIsSnoozed(Story& s) {
  s.Call("EnqueueBatch", Tasks(4, "group: 'g' priority: 5"));
  const Reply first = Take(s);
  const Reply second = Take(s);
  s.Call("Nack", first.Leases() + kSnoozeADay + "whole_group: true").Settled("results.status", 1);
  Story::Stream stream(&s, "Consume");  // its shorter hold changes nothing
  stream.Write(StrCat("start { queue: '$q' } nack {", second.Leases(), "snooze: true whole_group: true }"));
  stream.Read("nack").Settled("nack.results.status", 1);
  stream.Close();
  Add(s, "top", "group: 'g' priority: 9");
  s.Call("GetQueueStats").Is("ready delayed demand", "4 1 0");
  ExpectToWait(s, "top", "GROUP_SNOOZE");
  Add(s, "free", "group: 'other'");
  Take(s, 9).Is("tasks.task_id", "free");
  s.Call("UpdateGroup", "group: 'g' settings { paused: false }");
  Take(s, 9).Is("tasks.task_id tasks.attempt", "top 1 2 3 1 1 1 1");
}

void AGroupHasItsOwnSettings(Story& s) {
  const auto update = [&](const std::string& change) { return s.Call("UpdateGroup", "group: 'group/ü' " + change); };
  const auto held_by = [&](const std::string& kind) {
    s.Call("ListGroups", "only_restricted: true")
        .Is("groups.group groups.waits_for.kind total_groups", StrCat("group/ü WAIT_KIND_", kind, " 1"));
    ExpectToWait(s, "4", kind);
  };
  const std::string settings = "rate { per_second: 0.001 burst: 4 } max_leased: 3 paused: true";
  s.Call("CreateQueue", "settings { max_leased_per_group: 2 }");
  update(StrCat("settings { ", settings, " }")).Has("settings", settings);
  Add(s, "free", "group: 'other'");
  s.Call("ListGroups", "group: 'group/ü'").Is("groups.tasks total_groups", "0 1").Has("groups.settings", settings);
  s.Call("EnqueueBatch", Tasks(7, kTaskFields));
  Take(s, 9).Is("tasks.task_id", "free");
  held_by("GROUP_PAUSE");
  update("settings { paused: false }").Is("settings.max_leased settings.rate.burst", "3 4");
  const Reply three = Take(s, 9).Is("tasks.task_id", "0 1 2");
  held_by("GROUP_LIMIT");
  s.Call("Ack", three.Leases()).Settled("results.status", 3);
  s.Call("Ack", Take(s, 9).Is("tasks.task_id", "3").Leases()).Settled("results.status", 1);
  held_by("GROUP_RATE");
  update("update_mask { paths: 'rate' paths: 'max_leased' }").Counts("settings.rate", 0);
  Take(s, 9).Is("tasks.task_id tasks.attempt", "4 5 1 1");
}

void AGroupsRateOutlivesItsTasks(Story& s) {
  s.Call("CreateQueue", "settings { rate_per_group { per_second: 0.001 burst: 1 } }");
  Add(s, "first", "group: 'g'");
  s.Call("Ack", Take(s).Leases()).Settled("results.status", 1);
  s.Call("PurgeQueue");
  Add(s, "held", "group: 'g' priority: 9");
  s.Call("EnqueueBatch", Tasks(2) + "tasks { task_id: 'free' group: 'other' priority: 1 }");
  Take(s, 9).Is("tasks.task_id", "free 0 1");
  s.Call("UpdateQueue", "settings { rate_per_group {} }");
  WorkUntil(s, "the group goes on without a rate", "lease_duration { seconds: 3600 }",
            [&](const Reply&) { return s.Call("GetQueueStats").Text(kCounts) == "0 4 0 0"; });
}

void AFullGroupRefusesOnlyItsOwnTasks(Story& s) {
  s.Call("CreateQueue", "settings { max_tasks_per_group: 1 }");
  s.Call("UpdateGroup", "group: 'vip' settings { max_tasks: 2 weight: 3 }").Has("settings", "max_tasks: 2 weight: 3");
  Add(s, "first", "group: 'usual'");
  s.Refused("QUEUE_FULL", "Enqueue", "task { group: 'usual' priority: 1 }");
  s.Call("EnqueueBatch", Tasks(3, "group: 'vip'")).Counts("results.receipt", 2);
  s.Call("UpdateGroup", "group: 'vip' update_mask { paths: 'max_tasks' }").Is("settings.weight", "3");
  ExpectCounts(s, "3 0 0 0");
}

void FailingGroupsAreListed(Story& s) {
  const std::string group = "group: '$q' ";
  Add(s, "dies", group);
  s.Call("Nack", Take(s).Leases() + "reject: true").Settled("results.status", 1);
  s.Call("EnqueueBatch", Tasks(2, "group: 'healthy'"));
  const std::string fields = "groups.queue groups.group groups.retrying groups.dead";
  s.Call("ListGroups", "only_failing: true").Is(fields, s.Name("$q $q 0 1"));
  s.Call("ListGroups", "queue: '-' all_queues: true " + group).Is(fields, s.Name("$q $q 0 1"));
}

// All leases are equally long, so their deadlines are as far apart as the deliveries were in cluster time.
void ExpectRate(std::vector<int64_t> deadlines_us, int64_t interval_us, int64_t burst) {
  std::ranges::sort(deadlines_us);
  for (auto first = deadlines_us.begin(); first != deadlines_us.end(); ++first) {
    for (auto last = first; last != deadlines_us.end(); ++last) {
      if (last - first + 1 <= (*last - *first) / interval_us + burst) continue;
      throw WrongAnswer(StrCat("expected: one delivery in ", interval_us, " us, with a burst of ", burst,
                               "\n  deadlines: ", absl::StrJoin(deadlines_us, " ")));
    }
  }
}

// Nothing is changed twice, so late copies are harmless. A lost lease hides a delivery, and its late refund can refill
// the burst.
void GroupRatesOutlastFaults(Story& s) {
  s.Insist("CreateQueue", "settings { rate_per_group { per_second: 5 burst: 2 } }").Counts("settings", 1);
  s.Insist("UpdateGroup", "group: 'own' settings { rate { per_second: 4 burst: 1 } }").Counts("settings", 1);
  s.Insist("UpdateGroup", "group: 'paused' settings { paused: true }").Counts("settings", 1);
  s.Insist("UpdateGroup", "group: 'limited' settings { max_leased: 1 }").Counts("settings", 1);
  std::string tasks;
  for (const char* group : {"usual", "own", "paused", "limited"}) {
    for (int i = 0; i < 7; ++i) {
      absl::StrAppend(&tasks, "tasks { task_id: '", group, i, "' priority: ", i % 3, " group: '", group, "' payload: '",
                      group, "' } ");
    }
  }
  s.Insist("EnqueueBatch", tasks).Counts("results.receipt", 28);
  std::map<std::string, std::vector<int64_t>> deadlines_us;
  const int repeats_before = s.repeats();
  WorkUntil(s, "each group gets what it may", "max_tasks: 9 lease_duration { seconds: 3600 }", [&](const Reply& taken) {
    const std::vector<std::string> groups = taken.All("tasks.payload");
    const std::vector<int64_t> times_us = taken.Microseconds("tasks.lease_deadline");
    for (size_t i = 0; i < groups.size(); ++i) deadlines_us[groups[i]].push_back(times_us[i]);
    taken.Expect(!deadlines_us.contains("paused"), "no task of the paused group");
    const Reply listed = s.Call("ListGroups").Is("groups.group", "limited own paused usual");
    listed.Expect(std::stoi(listed.All("groups.in_progress").front()) <= 1, "one lease of the limited group at most");
    return listed.Text("groups.in_progress") == "1 7 0 7";
  });
  const int64_t bursts = 1 + s.repeats() - repeats_before;
  ExpectRate(deadlines_us["usual"], /*interval_us=*/200'000, /*burst=*/2 * bursts);
  ExpectRate(deadlines_us["own"], /*interval_us=*/250'000, /*burst=*/bursts);
}

}  // namespace

std::vector<Step> GroupSteps() {
  return {{"ASnoozeUsesNoAttempt", ASnoozeUsesNoAttempt},
          {"SnoozesOutlastFaults", SnoozesOutlastFaults},
          {"ATaskThatKeepsReturningStarvesNobody", ATaskThatKeepsReturningStarvesNobody},
          {"GroupsThatAreNoLongerOrderedGoOn", GroupsThatAreNoLongerOrderedGoOn},
          {"AWholeGroupIsSnoozed", AWholeGroupIsSnoozed},
          {"AGroupHasItsOwnSettings", AGroupHasItsOwnSettings},
          {"AGroupsRateOutlivesItsTasks", AGroupsRateOutlivesItsTasks},
          {"AFullGroupRefusesOnlyItsOwnTasks", AFullGroupRefusesOnlyItsOwnTasks},
          {"FailingGroupsAreListed", FailingGroupsAreListed},
          {"GroupRatesOutlastFaults", GroupRatesOutlastFaults}};
}

}  // namespace fila::chaos
