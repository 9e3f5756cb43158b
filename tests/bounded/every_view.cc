#include "tests/bounded/every_view.h"

#include <map>
#include <string>

#include "server/queue/rows/lookup.h"
#include "server/queue/views/clock_views.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/group_search.h"
#include "server/queue/views/group_views.h"
#include "server/queue/views/lease_views.h"
#include "server/queue/views/outline_view.h"
#include "server/queue/views/revocation_views.h"
#include "server/queue/views/set_views.h"
#include "server/queue/views/stall_views.h"
#include "server/queue/views/views.h"
#include "server/queue/views/wait_causes.h"
#include "tests/bounded/states.h"

namespace fila::queue::testing {

namespace {

void RunHistoryViews(CountedMachine* machine) {
  storage::v1::TaskQuery all;
  all.set_queue("q");
  all.set_max_tasks(1000);
  all.set_with_content(true);
  all.mutable_history();
  std::map<std::string, storage::v1::TaskQuery> queries = {
      {"all", all}, {"a group", all}, {"a header", all}, {"ids", all}, {"a time", all}};
  queries["a group"].set_group(Numbered(0));
  queries["a header"].add_headers()->set_name("absent");
  for (int i = 0; i < 1000; ++i) queries["ids"].add_task_ids(Numbered(i));
  queries["a time"].mutable_history()->set_before_us(kStartUs);
  for (const auto& query : queries) {
    machine->View("view of the history: " + query.first, [&](const Table& table) { ReadTasks(table, query.second); });
  }
}

}  // namespace

void RunViews(CountedMachine* machine) {
  RunHistoryViews(machine);
  CatchUpPreview preview({.until_us = kNever});
  for (int part = 0; part < 4 && !preview.complete(); ++part) {
    machine->View("view of a catch-up", [&](const Table& table) { preview.CountMore(table); });
  }
  machine->View("view of the queue", [&](const Table& table) {
    ReadQueue(table, "q");
    ReadDemand(table, machine->lease_index(), "q");
    ReadOldestWaiting(table, machine->lease_index(), "q");
  });
  machine->View("view of queues", [](const Table& table) { FindQueueNames(table, "", 100); });
  machine->View("view of a task", [](const Table& table) { ReadTask(table, "q", Numbered(0)); });
  machine->View("view of an outline", [](const Table& table) { ReadOutline(table, "q", Numbered(0)); });
  machine->View("view of groups", [&](const Table& table) { ReadGroups(table, machine->lease_index(), "q", ""); });
  machine->View("view of a failing group",
                [&](const Table& table) { FindFailingGroup(table, machine->lease_index(), "q"); });
  machine->View("view of a full group", [&](const Table& table) { FindFullGroup(table, machine->lease_index(), "q"); });
  machine->View("view of leases", [](const Table& table) { ReadLeases(table, "", ""); });
  machine->View("view of holders", [&](const Table& table) { ReadHolders(table, machine->lease_index(), ""); });
  machine->View("view of leased stalls",
                [&](const Table& table) { ReadLeasedStalls(table, machine->lease_index(), ""); });
  machine->View("view of delayed stalls", [](const Table& table) { ReadDelayedStalls(table, ""); });
  machine->View("view of revocations", [](const Table& table) {
    storage::v1::RevocationQuery query;
    query.set_queue("q");
    query.set_scope("s");
    for (int i = 0; i < 1000; ++i) *query.add_keys() = *query.add_task_ids() = Numbered(i);
    ReadRevocations(table, query);
  });
  machine->View("view of sets", [](const Table& table) { ReadSets(table, "", 100); });
  machine->View("view of an ended member", [](const Table& table) { ReadEndedMember(table, "q", Numbered(0)); });
  for (const auto state : {storage::v1::MEMBER_STATE_DONE, storage::v1::MEMBER_STATE_CANCELLED}) {
    machine->View("view of members", [state](const Table& table) {
      const storage::v1::SetPage page = ReadSet(table, Numbered(0));
      if (page.sets().empty()) return;
      storage::v1::MemberQuery query;
      query.add_from(page.sets(0).number());
      query.add_states(state);
      query.set_max_members(1000);
      query.set_with_results(true);
      query.set_with_inner_sets(true);
      ReadMembers(table, query);
    });
  }
  machine->View("view of schedules", [](const Table& table) { ReadSchedules(table, Numbered(9), 100); });
  machine->View("view of due schedules", [](const Table& table) { ReadDueSchedules(table, kNever, 10); });
  for (const bool retrying : {false, true}) {
    storage::v1::TaskQuery query;
    query.set_queue("q");
    query.set_max_tasks(1000);
    query.set_with_causes(true);
    query.set_newest_first(true);
    query.set_retrying(retrying);
    if (!retrying) query.add_states(storage::v1::TASK_STATE_DEAD);
    machine->View("view of failures", [&](const Table& table) { ReadTasks(table, query); });
  }
  for (const auto state : {storage::v1::TASK_STATE_READY, storage::v1::TASK_STATE_LEASED,
                           storage::v1::TASK_STATE_DELAYED, storage::v1::TASK_STATE_DEAD}) {
    storage::v1::TaskQuery query;
    query.set_queue("q");
    query.set_max_tasks(100);
    query.add_states(state);
    query.set_with_causes(state == storage::v1::TASK_STATE_DEAD);
    machine->View("view of " + storage::v1::TaskState_Name(state), [&](const Table& table) {
      auto page = ReadTasks(table, query);
      if (page.has_value()) AddHolds(table, machine->lease_index(), "q", kHoldersListedMax, &*page);
    });
  }
}

}  // namespace fila::queue::testing
