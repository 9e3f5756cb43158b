// The steps of the mix. Each is a short story that checks its answers. A round runs each over gRPC and over HTTP.
//
// For a new field of NewTask, QueueSettings or TaskFilter, extend kTaskFields, kEverySetting or kFilter: they reach
// every method with that message. For anything else, add a line to a step, or a step to the list at the end of its
// file. Seeded values must not decide whether a field is used, and no check may depend on how fast the story runs.
#ifndef FILA_TESTS_CHAOS_MIX_STEPS_H_
#define FILA_TESTS_CHAOS_MIX_STEPS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/chaos/mix/story.h"

namespace fila::chaos {

struct Step {
  const char* name;
  void (*run)(Story& story);
};

std::vector<Step> TaskSteps();
std::vector<Step> LimitSteps();
std::vector<Step> AdminSteps();
std::vector<Step> SetSteps();
std::vector<Step> InsightSteps();
std::vector<Step> GroupSteps();
std::vector<Step> ReplaceSteps();
std::vector<Step> HistorySteps();
std::vector<Step> RevokeSteps();
std::vector<Step> StreamSteps();
// These move many megabytes, so they run less often.
std::vector<Step> HeavySteps();
std::vector<Step> ClusterSteps();
// These only read, as operators and their tools do.
std::vector<Step> ViewSteps();
// These run after the faults, because a fault is aimed at the leader or at a follower.
std::vector<Step> LeadershipSteps();

// All fields of a task, except its id, its time of delivery, its set, its trace context, its key and its webhook id.
inline constexpr char kTaskFields[] =
    " payload: 'a\\000\\377' headers { key: 'k' value: 'ü &=+' }"
    " priority: 7 group: 'group/ü' ttl { seconds: 86400 } time_limit { seconds: 86400 } request_id: 'ü' ";

// Checks that the queue has a task with kTaskFields.
inline void ExpectTaskFields(Story& s, const std::string& queue, const std::string& id, const std::string& state,
                             bool expires = true) {
  s.Call("GetTask", absl::StrCat("queue: '", queue, "' task_id: '", id, "' consistency: READ_CONSISTENCY_LINEARIZABLE"))
      .Is("task.task_id task.state task.priority task.group", absl::StrCat(id, " TASK_STATE_", state, " 7 group/ü"))
      .Is("payload headers.key headers.value", std::string("a\0\377", 3) + " k ü &=+")
      .Is("task.time_limit.seconds", "86400")
      .Counts("task.expire_time", expires ? 1 : 0);
}

// The paths of a queue's counts.
inline constexpr char kCounts[] = "ready leased delayed dead";

inline void ExpectCounts(Story& s, const std::string& counts) { s.Call("GetQueueStats").Is(kCounts, counts); }

inline void Add(Story& s, const std::string& id, const std::string& fields = "") {
  s.Call("Enqueue", absl::StrCat("task { task_id: '", id, "' ", fields, " }"))
      .Is("receipt.task_id receipt.duplicate", id + " false");
}

// Leases tasks for longer than any story lasts.
inline Reply Take(Story& s, int tasks_max = 1) {
  return s.Call("Dequeue", absl::StrCat("max_tasks: ", tasks_max, " worker_id: 'w' lease_duration { seconds: 3600 }"));
}

// Dequeues with these fields until `done` returns true, also after unknown outcomes. It counts answers instead of time,
// so an outage does not use up its patience.
inline void WorkUntil(Story& s, const std::string& goal, const std::string& fields,
                      const std::function<bool(const Reply& taken)>& done) {
  constexpr int kAnswersMax = 300;
  for (int answers = 1;; ++answers) {
    if (s.stage().stopping) throw Abandoned("the mix is stopping");
    const Reply taken = s.Insist("Dequeue", "wait { nanos: 200000000 } " + fields);
    if (done(taken.Expect(taken.status.code() == 0, "success"))) return;
    taken.Expect(answers < kAnswersMax, goal);
  }
}

// Such as "tasks { task_id: '0' FIELDS } tasks { task_id: '1' FIELDS }".
inline std::string Tasks(int count, const std::string& fields = "") {
  std::string tasks;
  for (int i = 0; i < count; ++i) absl::StrAppend(&tasks, " tasks { task_id: '", i, "' ", fields, " } ");
  return tasks;
}

// Finds the story's own entry in a list, and checks that the pages are in order.
inline void FindInPages(Story& s, const std::string& method, const std::string& path) {
  const Reply first = s.Call(method, "page_size: 1 consistency: READ_CONSISTENCY_LINEARIZABLE").Counts(path, 1);
  const Reply rest = s.Call(method, absl::StrCat("page_size: 1000 page_token: '", first.Text("next_page_token"), "'"));
  std::string last = first.Text(path);
  bool found = last == s.Name();
  for (const std::string& name : rest.All(path)) {
    rest.Expect(last < name, "names in order, each once");
    last = name;
    found = found || name == s.Name();
  }
  rest.Expect(found, s.Name() + " is listed");
}

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MIX_STEPS_H_
