#include "server/frontend/shared/access/methods.h"

namespace fila::api {
namespace {

constexpr auto kEnqueue = security::Permission::kEnqueue;
constexpr auto kDequeue = security::Permission::kDequeue;
constexpr auto kAdmin = security::Permission::kAdmin;
constexpr auto kMonitor = security::Permission::kMonitor;
constexpr auto kQueue = Scope::kQueue;
constexpr auto kLaterQueue = Scope::kLaterQueue;
constexpr auto kEachQueue = Scope::kEachQueue;
constexpr auto kAllQueues = Scope::kAllQueues;
constexpr auto kPublic = Scope::kPublic;
constexpr auto kQuiet = Audit::kQuiet;
constexpr auto kAudited = Audit::kAudited;

constexpr MethodRule kMethodRules[] = {
    {"fila.v1.QueueService.Enqueue", kEnqueue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks", "task"},
    {"fila.v1.QueueService.EnqueueBatch", kEnqueue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:batch", "*"},
    {"fila.v1.QueueService.Dequeue", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:dequeue", "*"},
    {"fila.v1.QueueService.Ack", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:ack", "*"},
    {"fila.v1.QueueService.Nack", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:nack", "*"},
    {"fila.v1.QueueService.ExtendLease", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:extend", "*"},
    {"fila.v1.QueueService.CompleteAndEnqueue", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:complete",
     "*"},
    {"fila.v1.QueueService.Settle", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:settle", "*"},
    {"fila.v1.QueueService.WaitTask", kEnqueue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:wait", "*"},
    {"fila.v1.QueueService.Revoke", security::Permission::kRevoke, kQueue, kQuiet, "POST", "/v1/scopes/{scope}:revoke",
     "*"},
    {"fila.v1.QueueService.CheckRevoked", kDequeue, kQueue, kQuiet, "POST", "/v1/queues/{queue}/tasks:checkRevoked",
     "*"},
    {"fila.v1.QueueService.EnqueueStream", kEnqueue, kEachQueue, kQuiet},
    {"fila.v1.QueueService.Consume", kDequeue, kLaterQueue, kQuiet},

    {"fila.v1.AdminService.ListQueues", kMonitor, kAllQueues, kQuiet, "GET", "/v1/queues"},
    {"fila.v1.AdminService.CreateQueue", kAdmin, kQueue, kAudited, "POST", "/v1/queues", "*"},
    {"fila.v1.AdminService.GetQueueStats", kMonitor, kQueue, kQuiet, "GET", "/v1/queues/{queue}"},
    {"fila.v1.AdminService.UpdateQueue", kAdmin, kQueue, kAudited, "PATCH", "/v1/queues/{queue}", "settings"},
    {"fila.v1.AdminService.DeleteQueue", kAdmin, kQueue, kAudited, "DELETE", "/v1/queues/{queue}"},
    {"fila.v1.AdminService.PauseQueue", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}:pause", "*"},
    {"fila.v1.AdminService.ResumeQueue", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}:resume", "*"},
    {"fila.v1.AdminService.PurgeQueue", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}:purge", "*"},
    {"fila.v1.AdminService.ListTasks", kAdmin, kQueue, kQuiet, "GET", "/v1/queues/{queue}/tasks"},
    {"fila.v1.AdminService.GetTask", kAdmin, kQueue, kQuiet, "GET", "/v1/queues/{queue}/tasks/{task_id}"},
    {"fila.v1.AdminService.GetTaskStatus", security::Permission::kStatus, kQueue, kQuiet, "GET",
     "/v1/queues/{queue}/statuses/{task_id}"},
    {"fila.v1.AdminService.ListCauses", kAdmin, kQueue, kQuiet, "GET", "/v1/queues/{queue}/causes"},
    {"fila.v1.AdminService.ListFailures", kAdmin, kLaterQueue, kQuiet, "GET", "/v1/failures"},
    {"fila.v1.AdminService.FindTask", kAdmin, kLaterQueue, kQuiet, "GET", "/v1/tasks/{task_id}"},
    {"fila.v1.AdminService.ListGroups", kAdmin, kLaterQueue, kQuiet, "GET", "/v1/queues/{queue}/groups"},
    {"fila.v1.AdminService.UpdateGroup", kAdmin, kQueue, kAudited, "PATCH", "/v1/queues/{queue}/groups/{group}",
     "settings"},
    {"fila.v1.AdminService.CancelTasks", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}/tasks:cancel", "*"},
    {"fila.v1.AdminService.ReleaseTasks", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}/tasks:release", "*"},
    {"fila.v1.AdminService.RunTasks", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}/tasks:run", "*"},
    {"fila.v1.AdminService.RedriveTasks", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}/tasks:redrive", "*"},
    {"fila.v1.AdminService.RerunTask", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}/tasks:rerun", "*"},
    {"fila.v1.AdminService.EraseTasks", kAdmin, kQueue, kAudited, "POST", "/v1/queues/{queue}/tasks:erase", "*"},

    {"fila.v1.ScheduleService.ListSchedules", kAdmin, kEachQueue, kQuiet, "GET", "/v1/schedules"},
    {"fila.v1.ScheduleService.CreateSchedule", kAdmin, kQueue, kAudited, "POST", "/v1/schedules", "schedule"},
    {"fila.v1.ScheduleService.DeleteSchedule", kAdmin, kLaterQueue, kAudited, "DELETE", "/v1/schedules/{name}"},
    {"fila.v1.ScheduleService.PauseSchedule", kAdmin, kLaterQueue, kAudited, "POST", "/v1/schedules/{name}:pause", "*"},
    {"fila.v1.ScheduleService.ResumeSchedule", kAdmin, kLaterQueue, kAudited, "POST", "/v1/schedules/{name}:resume",
     "*"},
    {"fila.v1.ScheduleService.RunSchedule", kAdmin, kLaterQueue, kAudited, "POST", "/v1/schedules/{name}:run", "*"},

    {"fila.v1.SetService.ListSets", kEnqueue, kEachQueue, kQuiet, "GET", "/v1/sets"},
    {"fila.v1.SetService.OpenSet", kEnqueue, kQueue, kQuiet, "POST", "/v1/sets", "*"},
    {"fila.v1.SetService.GetSet", kEnqueue, kLaterQueue, kQuiet, "GET", "/v1/sets/{name}"},
    {"fila.v1.SetService.DeleteSet", kEnqueue, kLaterQueue, kAudited, "DELETE", "/v1/sets/{name}"},
    {"fila.v1.SetService.CloseSet", kEnqueue, kLaterQueue, kQuiet, "POST", "/v1/sets/{name}:close", "*"},
    {"fila.v1.SetService.ListSetMembers", kEnqueue, kLaterQueue, kQuiet, "GET", "/v1/sets/{name}/members"},
    {"fila.v1.SetService.CancelSetMembers", kAdmin, kLaterQueue, kAudited, "POST", "/v1/sets/{name}/members:cancel",
     "*"},
    {"fila.v1.SetService.RedriveSetMembers", kAdmin, kLaterQueue, kAudited, "POST", "/v1/sets/{name}/members:redrive",
     "*"},

    {"fila.v1.WorkerService.ListWorkers", kMonitor, Scope::kQueueOrAll, kQuiet, "GET", "/v1/workers"},

    {"fila.v1.BroadcastService.Publish", security::Permission::kBroadcast, kQueue, kQuiet},
    {"fila.v1.BroadcastService.Listen", security::Permission::kListen, kQueue, kQuiet},

    // Every caller must be able to find the next leader.
    {"fila.v1.ClusterService.GetClusterStatus", std::nullopt, kAllQueues, kQuiet, "GET", "/v1/cluster"},
    {"fila.v1.ClusterService.GetHealth", kMonitor, kAllQueues, kQuiet, "GET", "/v1/health"},
    {"fila.v1.ClusterService.WatchEvents", kMonitor, kAllQueues, kQuiet, "GET", "/v1/cluster/events"},
    {"fila.v1.ClusterService.TransferLeadership", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:transfer", "*"},
    {"fila.v1.ClusterService.ReplaceMember", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:replace", "*"},
    {"fila.v1.ClusterService.IntroduceNode", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:introduceNode", "*"},
    {"fila.v1.ClusterService.AddMember", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:addMember", "*"},
    {"fila.v1.ClusterService.RemoveMember", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:removeMember", "*"},
    {"fila.v1.ClusterService.VerifyReplicas", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:verify", "*"},
    {"fila.v1.ClusterService.CatchUpClock", kAdmin, kAllQueues, kAudited, "POST", "/v1/cluster:catchUpClock", "*"},
    {"fila.v1.ClusterService.CreateSnapshot", kAdmin, kAllQueues, kAudited},
};

// A star stands for the start of a path.
constexpr MethodRule kPageRules[] = {
    {"/metrics", kMonitor, kAllQueues, kQuiet},
    {"/web/state", kMonitor, kAllQueues, kQuiet},
    {"/web/day", kMonitor, kAllQueues, kQuiet},

    {"/healthz", std::nullopt, kPublic, kQuiet},
    {"/readyz", std::nullopt, kPublic, kQuiet},

    // The routes of the methods, which have rows of their own.
    {"/v1/", std::nullopt, kPublic, kQuiet},
    {"/v1/openapi.json", std::nullopt, kPublic, kQuiet},

    // The files of the web page.
    {"/", std::nullopt, kPublic, kQuiet},
    {"*.js", std::nullopt, kPublic, kQuiet},
    {"*.css", std::nullopt, kPublic, kQuiet},
    {"*.svg", std::nullopt, kPublic, kQuiet},
};

}  // namespace

absl::Span<const MethodRule> MethodRules() { return kMethodRules; }

const MethodRule* RuleOf(std::string_view method) {
  for (const MethodRule& rule : kMethodRules) {
    if (rule.method == method) return &rule;
  }
  return nullptr;
}

const MethodRule* RuleOfPage(std::string_view path) {
  for (const MethodRule& rule : kPageRules) {
    if (rule.method.starts_with('*') ? path.ends_with(rule.method.substr(1)) : path == rule.method) return &rule;
  }
  return nullptr;
}

}  // namespace fila::api
