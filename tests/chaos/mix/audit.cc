#include "tests/chaos/mix/audit.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;
using Archive = std::map<std::string, ArchivedTask>;

constexpr char kQueues[] =
    "queues.queue queues.ready queues.leased queues.delayed queues.dead queues.bytes queues.settings";

std::string InArchive(const std::string& fields) { return StrCat("queue: '", kArchive, "' ", fields); }

// Abandoned stories can leave things behind that change with time.
void DeleteLeftovers(Story& s) {
  for (const std::string& name : s.Call("ListSchedules", "page_size: 1000").All("schedules.schedule.name")) {
    s.Insist("DeleteSchedule", StrCat("name: '", name, "'"));
  }
  for (const std::string& name : s.Call("ListSets", "page_size: 1000").All("sets.name")) {
    s.Insist("DeleteSet", StrCat("name: '", name, "'"));
  }
  for (const std::string& name : s.Call("ListQueues", "page_size: 1000").All("queues.queue")) {
    if (!absl::StartsWith(name, kStoryPrefix) && name != "default") continue;
    s.Insist("DeleteQueue", StrCat("queue: '", name, "' force: true"));
  }
}

void ExpectListed(Story& s, const Archive& archive) {
  size_t listed = 0;
  std::string token;
  do {
    const Reply page = s.Call("ListTasks", InArchive(StrCat("with_payload: true page_token: '", token, "'")));
    const std::vector<std::string> ids = page.All("tasks.task.task_id");
    const std::vector<std::string> payloads = page.All("tasks.payload");
    const std::vector<std::string> priorities = page.All("tasks.task.priority");
    const std::vector<std::string> groups = page.All("tasks.task.group");
    for (size_t i = 0; i < ids.size(); ++i, ++listed) {
      const auto task = archive.find(ids[i]);
      const bool same = task != archive.end() && task->second.payload == payloads[i] &&
                        StrCat(task->second.priority) == priorities[i] && task->second.group == groups[i];
      page.Expect(same, ids[i] + " is as it was added");
    }
    token = page.Text("next_page_token");
  } while (!token.empty());
  if (listed != archive.size())
    throw WrongAnswer(StrCat(listed, " tasks are listed, of ", archive.size(), " confirmed"));
}

// Checks that all nodes have the archive and no other task. Returns the queues, schedules, sets and groups as text.
std::string Inspect(Story& s, const Archive& archive) {
  size_t bytes = 0;
  for (const auto& [id, task] : archive) bytes += task.payload.size();
  const Reply queues = s.Call("ListQueues");
  queues.Expect(queues.Sum("queues.ready") == archive.size() && queues.Sum("queues.bytes") == bytes &&
                    queues.Sum("queues.leased") + queues.Sum("queues.delayed") + queues.Sum("queues.dead") == 0,
                StrCat(archive.size(), " ready tasks with ", bytes, " bytes, and no others"));
  const std::string metric =
      StrCat("fila_queue_tasks{queue=\"", kArchive, "\",state=\"ready\"} ", archive.size(), "\n");
  for (int id = 1; id <= s.nodes(); ++id) {
    s.MoveTo(id);
    s.Await("ListQueues", "consistency: READ_CONSISTENCY_LOCAL", kQueues, queues.Text(kQueues));
    ExpectListed(s, archive);
    if (!testing::WaitUntil(kMixPatience, [&] { return absl::StrContains(s.Page("/metrics", ""), metric); })) {
      s.Page("/metrics", metric);
    }
  }
  const Reply snapshot = s.Call("CreateSnapshot");
  snapshot.Expect(snapshot.Sum("tasks") == archive.size(), StrCat(archive.size(), " tasks"));
  const std::vector<std::string> same(static_cast<size_t>(s.nodes()), "REPLICA_CONDITION_SAME");
  s.Await("VerifyReplicas", "", "replicas.condition", absl::StrJoin(same, " "));
  return StrCat(queues.Text(kQueues), " ", s.Call("ListSchedules").Text("schedules"), " ",
                s.Call("ListSets").Text("sets"), " ", s.Call("ListGroups", InArchive("")).Text("groups"));
}

// Takes all tasks out of the archive. Each must come once, and no later response may have a higher priority.
void DrainArchive(Story& s, Archive* archive) {
  uint64_t ceiling = UINT64_MAX;
  for (int round = 0; !archive->empty(); ++round) {
    const Reply taken = s.Insist(
        "Dequeue", InArchive(StrCat("max_tasks: 20 lease_duration { seconds: 3600 } request_id: '", round, "'")));
    const std::vector<std::string> ids = taken.All("tasks.task_id");
    const std::vector<std::string> payloads = taken.All("tasks.payload");
    taken.Expect(!ids.empty(), StrCat(archive->size(), " more tasks"));
    const uint64_t highest = ceiling;
    for (size_t i = 0; i < ids.size(); ++i) {
      const auto task = archive->extract(ids[i]);
      taken.Expect(!task.empty() && task.mapped().payload == payloads[i], ids[i] + " comes once, as it was added");
      taken.Expect(task.mapped().priority <= highest, ids[i] + " comes before lower priorities");
      ceiling = std::min(ceiling, task.mapped().priority);
    }
    s.Insist("Ack", InArchive(taken.Leases())).Settled("results.status", ids.size());
  }
}

enum class Restart { kKill, kStop };

void CompareAcrossRestart(Story& s, FragileCluster* cluster, const Archive& archive, Restart how) {
  const std::string before = Inspect(s, archive);
  std::string complaints = cluster->Heal();  // a crash must not pass for the restart
  if (how == Restart::kKill) cluster->RestartAll();
  for (int id = 1; how == Restart::kStop && id <= s.nodes(); ++id) cluster->Stop(id);
  complaints += cluster->Heal();
  if (!complaints.empty()) throw WrongAnswer(complaints);
  const std::string after = Inspect(s, archive);
  if (after != before) throw WrongAnswer(StrCat("before the restart: ", before, "\n  after it: ", after));
}

}  // namespace

void Audit(FragileCluster* cluster, Stage* stage, Ledger* ledger) {
  try {
    Story s(stage, Transport::kGrpc, 0);
    DeleteLeftovers(s);
    s.Insist("UpdateQueue", InArchive("settings { max_attempts: 7 max_leased: 500 }")).Is("settings.max_attempts", "7");
    s.Insist("UpdateGroup", InArchive("group: 'idle' settings { rate { per_second: 2 } max_leased: 3 paused: true }"))
        .Is("settings.max_leased", "3");
    s.Insist("CreateSchedule", StrCat("schedule { name: 'rare' every { seconds: 31622400 } task {", kTaskFields, "} }"))
        .Counts("next_time", 1);
    s.Insist("OpenSet", StrCat("name: 'open' task {", kTaskFields, "}")).Is("set.state", "SET_STATE_OPEN");
    CompareAcrossRestart(s, cluster, stage->archived, Restart::kKill);
    DrainArchive(s, &stage->archived);
    // A node that ends by itself also lets a sanitizer look for leaks.
    CompareAcrossRestart(s, cluster, stage->archived, Restart::kStop);
  } catch (const std::exception& wrong) {
    ledger->Report({"in the end, all nodes have exactly what was confirmed", wrong.what()});
  }
}

}  // namespace fila::chaos
