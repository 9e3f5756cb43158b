// What concerns the whole cluster: its status, its views, copies of its state, and its leader.
#include <algorithm>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

constexpr char kLocal[] = " consistency: READ_CONSISTENCY_LOCAL";

void Status(Story& s) {
  const Reply status = s.Call("GetClusterStatus");
  status.Is("node_id", StrCat(s.node())).Counts("members", static_cast<size_t>(s.nodes()));
  const std::string version = status.All("members.version")[static_cast<size_t>(s.node() - 1)];
  status.Expect(!version.empty(), "the node knows its own version");
  s.Call("WatchEvents", "recent: 1000 recent_only: true logged_only: true").Has("events", "logged: true");
  s.Call("Check", "service: 'fila.v1.QueueService'").Counts("status", 1);
}

void Watchers(Story& s) {
  Story::Stream health(&s, "Watch");
  health.Write("service: 'fila.leader'");
  health.Read("status");
  Story::Stream events(&s, "WatchEvents");
  events.Write("");
  events.Read("events", 20).Has("events", StrCat("node_id: ", s.node()));
}

// A fault can separate the two nodes, and then the message is lost.
void Broadcasts(Story& s) {
  Story::Stream stream(&s, "Listen");
  stream.Write("channel: '$q' key_prefixes: 'ü.'");
  stream.Read("missed");
  s.MoveTo(s.node() % s.nodes() + 1);
  s.Call("Publish", "channel: '$q' messages { key: 'ü.dry' } dry_run: true").Counts("listeners", 1);
  const Reply sent = s.Call("Publish", "channel: '$q' messages { key: 'other' } messages { key: 'ü.a' payload: 'x' }");
  if (sent.Sum("listeners") == 0) throw Abandoned("the listener's node was not reached");
  sent.Is("listeners", "0 1");
  stream.Read("messages").Has("messages", "key: 'ü.a' payload: 'x'");
}

void Reflection(Story& s) {
  for (const char* version : {"v1", "v1alpha"}) {
    Story::Stream stream(&s, StrCat(version, ".ServerReflection.ServerReflectionInfo"));
    stream.Write("host: 'fila' list_services: '*'");
    const Reply listed = stream.Read("list_services_response");
    for (const std::string& name : listed.All("list_services_response.service.name")) {
      const bool known =
          std::ranges::any_of(PublicServices(), [&](const auto* one) { return one->full_name() == name; });
      listed.Expect(known, "PublicServices has " + name);
    }
    stream.Write("file_by_filename: 'fila/v1/queue.proto'");
    stream.Write("file_containing_symbol: 'fila.v1.AdminService'");
    stream.Write("all_extension_numbers_of_type: 'fila.v1.Task'");
    stream.Write("file_containing_extension { containing_type: 'fila.v1.Task' extension_number: 1 }");
    stream.Close()
        .Counts("file_descriptor_response", 2)
        .Is("all_extension_numbers_response.base_type_name error_response.error_code", "fila.v1.Task 5");
  }
}

void Snapshot(Story& s) {
  std::unique_lock lock(s.stage().mutex);
  const size_t archived = s.stage().archived.size();
  lock.unlock();
  const uint64_t before = s.Call("ListSchedules").Sum("index");
  const Reply snapshot = s.Try("CreateSnapshot");
  // Unlike other reads, a snapshot first writes the store's buffer, which a full or failing disk refuses.
  const std::string reason = ReasonOf(snapshot.status);
  if (reason == "READ_FAILED" || reason == "DISK_LOW") throw Abandoned(snapshot.status.message());
  snapshot.Expect(snapshot.status.code() == 0, "success");
  snapshot.Expect(
      snapshot.Sum("index") >= before && snapshot.Sum("tasks") >= archived && !snapshot.Text("data").empty(),
      "everything that was confirmed before");
  const Reply local = s.Try("CreateSnapshot", "local: true");
  if (local.status.code() != 0) throw Abandoned(local.status.message());
  local.Expect(local.Sum("index") >= local.Sum("committed_index") && !local.Text("data").empty(),
               "the node's own state");
}

// Nodes that a fault hides can't be compared. Those that answer must agree, without a repair.
void Verify(Story& s) {
  const Reply verified = s.Call("VerifyReplicas", "repair: true").Counts("replicas", static_cast<size_t>(s.nodes()));
  const std::vector<std::string> conditions = verified.All("replicas.condition");
  const auto count = [&](const char* condition) { return std::ranges::count(conditions, condition); };
  if (count("REPLICA_CONDITION_UNSPECIFIED") > s.nodes() / 2) throw Abandoned("no majority was compared");
  for (const std::string& difference : verified.All("replicas.difference")) {
    if (difference.starts_with("damaged store")) throw Abandoned(difference);
  }
  verified.Expect(count("REPLICA_CONDITION_SAME") + count("REPLICA_CONDITION_UNSPECIFIED") == s.nodes(),
                  "equal states");
}

// All nodes share one clock, so there is nothing to catch up with. A fault can hide too many of them.
void CatchUp(Story& s) {
  for (const char* request : {"validate_only: true", "max_step { seconds: 1 }"}) {
    const Reply reply = s.Try("CatchUpClock", request);
    if (reply.status.code() != 0) throw Abandoned(reply.status.message());
    reply.Counts("queues", 0);
  }
}

void AMemberStaysAMember(Story& s) {
  s.Call("ReplaceMember", StrCat("node_id: ", s.random().Between(1, s.nodes()))).Is("already_member", "true");
  s.Call("ReplaceMember", "node_id: 1 recover: true").Is("already_member", "true");
  s.Refused("NO_SUCH_NODE", "ReplaceMember", "node_id: 99");
  s.Call("ReplaceMember", "node_id: 1 seen_configuration_index: 0").Is("already_member", "true");
}

// No node opens a stream to node 1, so its address leads around no cut link.
void AMemberIsIntroducedAgain(Story& s) {
  const Endpoint& first = s.stage().nodes.front();
  const Reply introduced = s.Try("IntroduceNode", StrCat("node_id: 1 address: '", first.host, ":", first.port, "'"));
  if (introduced.status.code() != 0) throw Abandoned(introduced.status.message());  // a fault hides a node
  s.Refused("ADDRESS_INVALID", "IntroduceNode", "node_id: 1 address: 'nowhere'");
}

// The tests in tests/chaos/members make real changes.
void NeedlessChangesOfMembers(Story& s) {
  const std::string voters = s.Call("GetClusterStatus").Counts("non_voters", 0).Text("members.node_id");
  const std::string voter = StrCat("node_id: ", s.random().Between(1, s.nodes()));
  for (const char* mode : {"", " validate_only: true", " seen_configuration_index: 0"}) {
    s.Call("AddMember", voter + mode).Is("already_member index voters", "true 0 " + voters);
  }
  s.Call("RemoveMember", "node_id: 99 seen_configuration_index: 0").Is("not_member index voters", "true 0 " + voters);
}

void Monitoring(Story& s) {
  s.Page("/metrics", "# TYPE fila_");
  s.Page("/healthz", "");
  s.Page("/readyz", "");
  s.Page("/v1/openapi.json", "/v1/queues");
}

// A story can delete its queue or finish a task at any moment.
Reply Look(Story& s, const std::string& method, const std::string& request) {
  Reply reply = s.Try(method, request + kLocal);
  reply.Expect(reply.status.code() == 0 || absl::EndsWith(ReasonOf(reply.status), "_NOT_FOUND"),
               "success or NOT_FOUND");
  return reply;
}

// Reads as the web page does, in the queues of all clients.
void ThePage(Story& s) {
  s.Page("/", "app.js");
  s.Page("/app.js", "import");
  s.Page("/web/state", "\"samples\"");
  s.Call("ListSchedules", kLocal);
  const std::vector<std::string> queues = s.Call("ListQueues", StrCat("page_size: 1000", kLocal)).All("queues.queue");
  for (int i = 0; i < 4 && !queues.empty(); ++i) {
    const std::string queue = StrCat("queue: '", s.random().Pick(queues), "' ");
    Look(s, "GetQueueStats", queue);
    const std::string state = "TASK_STATE_" + s.random().Pick<std::string>({"READY", "LEASED", "DELAYED", "DEAD"});
    const Reply page =
        Look(s, "ListTasks", StrCat(queue, "page_size: 20 with_payload: true filter { states: ", state, " }"));
    const std::vector<std::string> ids = page.All("tasks.task.task_id");
    if (ids.empty()) continue;
    page.Has("tasks.task", "state: " + state);
    Look(s, "GetTask", StrCat(queue, "task_id: '", s.random().Pick(ids), "'"));
  }
}

void Transfer(Story& s) {
  const uint64_t leader = s.Call("GetClusterStatus").Sum("leader_id");
  const std::string next = StrCat(leader % static_cast<uint64_t>(s.nodes()) + 1);
  s.Call("TransferLeadership", "node_id: " + next).Is("leader_id", next);
  s.Refused("NO_SUCH_NODE", "TransferLeadership", "node_id: 99");
}

}  // namespace

std::vector<Step> ClusterSteps() {
  return {{"Watchers", Watchers},
          {"Broadcasts", Broadcasts},
          {"Reflection", Reflection},
          {"Snapshot", Snapshot},
          {"Verify", Verify},
          {"CatchUp", CatchUp},
          {"AMemberStaysAMember", AMemberStaysAMember},
          {"AMemberIsIntroducedAgain", AMemberIsIntroducedAgain},
          {"NeedlessChangesOfMembers", NeedlessChangesOfMembers}};
}

std::vector<Step> ViewSteps() { return {{"Status", Status}, {"Monitoring", Monitoring}, {"ThePage", ThePage}}; }

std::vector<Step> LeadershipSteps() { return {{"Transfer", Transfer}}; }

}  // namespace fila::chaos
