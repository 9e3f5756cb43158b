#include "tests/scenario/scenario.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "tests/simulation/actors/clients.h"
#include "tests/simulation/base/violation.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {
namespace {

constexpr Micros kPatience = 10 * kSecond;
constexpr Micros kDeadline = 5 * kSecond;  // of a call
constexpr Micros kSettling = 50 * kMillisecond;
constexpr size_t kTraceLinesShown = 40;

using Words = std::vector<std::string>;

Words Split(const std::string& line) {
  Words words;
  std::istringstream stream(line);
  for (std::string word; stream >> word;) words.push_back(word);
  return words;
}

void Require(bool holds, const std::string& what) {
  if (!holds) throw Violation("scenario", what);
}

// A node that lacks entries gets them one by one, from the leader's window and when it catches up.
void SendSingly(replica::Limits* limits) {
  limits->window_bytes = limits->window_entries = 1;
  limits->sync_part_bytes = limits->sync_bytes_per_request = limits->read_bytes = 1;
}

Profile QuietProfile(const Words& words, PlantedBug bug) {
  Profile profile;
  profile.options.planted_bug = bug;
  profile.nodes = std::stoul(words[1]);
  profile.network.delay = {100, 100};
  profile.disk = {.sync = {200, 200}, .apply = {50, 50}, .read = {50, 50}, .flush_chance = 0};
  profile.options.heartbeat_interval = absl::Milliseconds(20);
  profile.options.limits.handoff_run_us = 300 * kMillisecond;
  profile.options.gather_interval = profile.options.relaxed_interval = absl::ZeroDuration();
  for (size_t i = 2; i < words.size(); ++i) {
    if (words[i] == "gather") profile.options.gather_interval = absl::Milliseconds(std::stol(words[i + 1]));
    if (words[i] == "relaxed") profile.options.relaxed_interval = absl::Milliseconds(std::stol(words[i + 1]));
    if (words[i] == "heartbeat") profile.options.heartbeat_interval = absl::Milliseconds(std::stol(words[i + 1]));
    if (words[i] == "jitter") profile.network.delay.high += std::stol(words[i + 1]) * kMillisecond;
    if (words[i] == "without") profile.options.preempt = false;
    if (words[i] == "readmit") profile.options.readmit_wiped = replica::Readmit::kByLeader;
    if (words[i] == "restore") profile.options.awaits_restore = true;
    if (words[i] == "classic") profile.options.mutex_mode = replica::MutexMode::kClassic;
    if (words[i] == "sync") profile.disk.sync.low = profile.disk.sync.high = std::stol(words[i + 1]) * kMillisecond;
    if (words[i] == "delay")
      profile.network.delay.low = profile.network.delay.high = std::stol(words[i + 1]) * kMillisecond;
    if (words[i] == "reads") profile.disk.read = {100 * kMillisecond, 100 * kMillisecond};
    if (words[i] == "window") profile.clients.dedup_window = std::stol(words[i + 1]) * kMillisecond;
    if (words[i] == "lag") profile.options.limits.handover_lag = std::stoul(words[i + 1]);
    if (words[i] == "mbit") profile.network.mbit = std::stol(words[i + 1]);
    if (words[i] == "unpaced") profile.network.unpaced = static_cast<uint32_t>(std::stoul(words[i + 1]));
    if (words[i] == "singly") SendSingly(&profile.options.limits);
    if (words[i] == "datagrams") {
      profile.network.mode = LinkMode::kDatagram;
      profile.network.duplicate = 1;
    }
  }
  profile.wall_skew = 0;
  if (profile.network.mbit != 0) {
    profile.options.heartbeat_interval = replica::Options().heartbeat_interval;
    return profile;
  }
  profile.options.heartbeat_timeout = absl::Milliseconds(100);
  profile.options.election_timeout = absl::Milliseconds(40);
  profile.options.prepare_timeout = absl::Milliseconds(80);
  profile.options.reconnect_grace = absl::Milliseconds(10);
  return profile;
}

// rate g 10 · pause g · resume g
storage::v1::Command ChangeOfGroup(const Words& words, const std::string& group) {
  storage::v1::Command command;
  storage::v1::ConfigureGroupCommand* change = command.mutable_configure_group();
  change->set_queue("default");
  change->set_group(group);
  change->set_request_id(words[1]);
  if (words[0] == "rate") {
    change->set_change_rate(true);
    change->mutable_settings()->set_deliveries_per_1000s(static_cast<uint32_t>(std::stoul(words[2]) * 1000));
    change->mutable_settings()->set_burst(1);
  } else {
    Require(words[0] == "pause" || words[0] == "resume", "no such line");
    change->set_change_pause(true);
    change->mutable_settings()->set_paused(words[0] == "pause");
  }
  return command;
}

class Stage {
 public:
  Stage(const Words& words, PlantedBug bug, Trace* trace)
      : world_(QuietProfile(words, bug), /*seed=*/1, trace), clients_(&world_) {}

  void Do(Words words) {
    within_.reset();
    if (words.size() > 2 && words[words.size() - 2] == "within") {
      within_ = Milliseconds(words.back());
      words.resize(words.size() - 2);
    }
    const std::string& verb = words[0];
    if (words.size() > 2 && (words[1] == "is" || words[1] == "got" || words[1] == "says")) return Expect(words);
    if (words.size() > 2 && words[1] == "answers") return ExpectAnswer(words);
    if (verb == "add" || verb == "remove" || verb == "validate") return Change(words);
    if (verb == "admit" || verb == "introduce") return Change(words);
    if (verb == "late") return late_copies_.at(words[1])(NodeOf(words[3]));
    if (verb == "alone") return Alone(NodeOf(words[1]), words.size() > 2 ? 1 : 0);
    if (verb == "twin") return Twin(words);
    if (verb == "survivor") return NodeOf(words[1]).SurviveOtherCluster();
    if (verb == "aside") return Wait("it is set aside", [&] { return IsSetAside(NodeOf(words[1])); });
    if (verb == "unlisted") return Wait("it is forgotten", [&] { return !NodeOf(words[3]).Lists(IdOf(words[1])); });
    if (verb == "list" || verb == "voters") return ListOrVoters(words);
    if (verb == "start") return ForEach(words, 1, [](Node& node) { node.Start(); });
    if (verb == "kill") return ForEach(words, 1, [](Node& node) { node.Crash(CrashKind::kKill); });
    if (verb == "power") return ForEach(words, 2, [](Node& node) { node.Crash(CrashKind::kPowerLoss); });
    if (verb == "tear") return ForEach(words, 1, [](Node& node) { node.Crash(CrashKind::kTorn); });
    if (verb == "wipe") return ForEach(words, 1, [](Node& node) { node.Wipe(); });
    if (verb == "swap") return ForEach(words, 1, [](Node& node) { node.SwapDisks(); });
    if (verb == "copy") return Copy(NodeOf(words[1]));
    if (verb == "revert") return NodeOf(words[1]).PutBack(*images_.at(IdOf(words[1])));
    if (verb == "lose") return NodeOf(words[1]).mutable_disk()->LoseSyncedGroup();
    if (verb == "hang") return NodeOf(words[1]).StallReads(world_.now() + Milliseconds(words[2]));
    if (verb == "ready") return Wait("it has caught up", [&] { return CaughtUp(NodeOf(words[1])); });
    if (verb == "lags") return Require(!CaughtUp(NodeOf(words[1])), "it has caught up");
    if (verb == "flush") return ForEach(words, 1, [](Node& node) { node.FlushAndRelease(); });
    if (verb == "rot") return ForEach(words, 1, [](Node& node) { node.DamageState(StateDamage::kSomeRows); });
    if (verb == "ruin") return ForEach(words, 1, [](Node& node) { node.DamageState(StateDamage::kUnusable); });
    if (verb == "run") return world_.RunUntil(world_.now() + Milliseconds(words[1]));
    if (verb == "cut") return EachWay(words, &Network::Cut);
    if (verb == "throttle") return world_.network().narrow().Throttle(IdOf(words[1]), std::stol(words[2]));
    if (verb == "download") return world_.network().narrow().Occupy(IdOf(words[1]), std::stoul(words[2]) << 10);
    if (verb == "only") return Only(words);
    if (verb == "heal") return words.size() == 1 ? world_.network().HealAll() : EachWay(words, &Network::Heal);
    if (verb == "stall") return NodeOf(words[1]).StallDisk(world_.now() + Milliseconds(words[2]));
    if (verb == "jam") return NodeOf(words[1]).StallStore(world_.now() + Milliseconds(words[2]));
    if (verb == "fill") return ForEach(words, 1, [](Node& node) { node.Deliver(replica::DiskSpace{.low = true}); });
    if (verb == "store") return NodeOf(words[1]).Deliver(replica::StoreLag{.behind = words[2] == "behind"});
    if (verb == "stop") return NodeOf(words[1]).Deliver(replica::Stop{});
    if (verb == "cancel") return clients_.Cancel(calls_.at(words[1]));
    if (verb == "jump") return NodeOf(words[1]).JumpWallClock(Milliseconds(words[2]));
    if (verb == "damage") return Damage(NodeOf(words[1]), words.size() > 3 ? std::stoul(words[3]) : 0);
    if (verb == "leader") return Leader(IdOf(words[1]));
    if (verb == "leaders") return Require(world_.checks().reigns() == std::stoul(words[1]), "others have led");
    if (verb == "relays") return RelaysNothing(Milliseconds(words[2]));
    if (verb == "event") return Event(words[1]);
    if (verb == "never") return Require(world_.events(words[1]) == 0, "it has happened");
    if (verb == "message") return Message(absl::StrCat("  < ", words[1], " ", words[2]));
    if (verb == "some") return Wait("a leader", [&] { return world_.Leader() != nullptr; });
    if (verb == "no") return NoLeader(Milliseconds(words[2]));
    if (verb == "committed") return Committed(NodeOf(words[1]));
    if (verb == "unsynced") return Unsynced(NodeOf(words[1]), std::stoul(words.back()));
    if (verb == "replace") return NodeOf(words[3]).ReplaceMember(IdOf(words[1]));
    if (verb == "member") return Member(NodeOf(words[1]));
    if (verb == "not" && words[1] == "admitted") {
      return Require(!world_.checks().IsMember(NodeOf(words[2]).who()), "it is admitted");
    }
    if (verb == "not") return Require(!NodeOf(words[2]).view().member, "it is a member");
    if (verb == "entries") return Entries(words[1]);
    if (verb == "dequeues") return Dequeues(std::move(words));
    Call(words);
  }

 private:
  static Micros Milliseconds(const std::string& word) { return std::stol(word) * kMillisecond; }
  static NodeId IdOf(const std::string& word) { return NodeId{static_cast<uint32_t>(std::stoul(word))}; }
  static bool CaughtUp(const Node& node) { return node.running() && node.view().caught_up; }
  static bool IsSetAside(const Node& node) { return node.running() && node.view().set_aside; }
  Node& NodeOf(const std::string& word) { return world_.node(IdOf(word)); }

  void ForEach(const Words& words, size_t from, const std::function<void(Node&)>& act) {
    for (size_t i = from; i < words.size(); ++i) act(NodeOf(words[i]));
  }

  // cut 1 2 · cut 1 > 2
  void EachWay(const Words& words, void (Network::*act)(NodeId, NodeId)) {
    const NodeId a = IdOf(words[1]), b = IdOf(words.back());
    (world_.network().*act)(a, b);
    if (words[2] != ">") (world_.network().*act)(b, a);
  }

  void Copy(const Node& node) {
    Wait("a quiet disk", [&] { return node.disk().everything_durable() && node.TakeImage() != nullptr; });
    images_[node.id()] = node.TakeImage();
  }

  void Damage(Node& node, LogIndex back) {
    Require(node.state() == Node::State::kDown, "the node must be down");
    node.mutable_disk()->Damage(node.disk().durable().last_index() - back);
  }

  void Wait(const std::string& what, const std::function<bool()>& done) {
    Require(world_.RunUntil(world_.now() + within_.value_or(kPatience), done), absl::StrCat("waited in vain: ", what));
  }

  void Leader(NodeId id) {
    Wait("a leader", [&] { return world_.Leader() != nullptr && world_.Leader()->id() == id; });
  }

  void Only(const Words& words) {
    for (const auto& a : world_.nodes()) {
      for (const auto& b : world_.nodes()) {
        const std::string link = absl::StrCat(ToInt(a->id()), "-", ToInt(b->id()));
        if (a->id() >= b->id() || std::find(words.begin(), words.end(), link) != words.end()) continue;
        world_.network().Cut(a->id(), b->id());
        world_.network().Cut(b->id(), a->id());
        world_.network().BreakStream(a->id(), b->id());
      }
    }
  }

  void RelaysNothing(Micros during) {
    const uint64_t before = world_.checks().relayed();
    world_.RunUntil(world_.now() + during);
    Require(world_.checks().relayed() == before, absl::StrCat(world_.checks().relayed() - before, " are relayed"));
  }

  void Event(const std::string& name) {
    Wait("the event", [&] { return world_.events(name) > events_seen_[name]; });
    events_seen_[name] = world_.events(name);
  }

  void Message(const std::string& sent) {
    const auto& lines = world_.trace().last_lines();
    const auto says_so = [&](const std::string& line) { return line.find(sent) != std::string::npos; };
    Wait("the message", [&] { return std::any_of(lines.begin(), lines.end(), says_so); });
  }

  void NoLeader(Micros during) {
    const bool led = world_.RunUntil(world_.now() + during, [&] { return world_.Leader() != nullptr; });
    Require(!led, "somebody leads");
  }

  void Member(Node& node) {
    Wait("it is admitted", [&] { return node.running() && node.view().member; });
  }

  // list 1 2 3 at 1 2 · voters 1 2 3 at 1 4
  void ListOrVoters(const Words& words) {
    std::vector<NodeId> ids;
    for (size_t i = 1; words.at(i) != "at"; ++i) ids.push_back(IdOf(words[i]));
    ForEach(words, ids.size() + 2, [&](Node& node) {
      if (words[0] == "list") return node.SetPeers(ids);
      Wait("these voters", [&] { return node.running() && IdsOf(node.view().voters.members) == ids; });
    });
  }

  // add h 4 at 3
  void Change(const Words& words) {
    const auto ask = [this, name = words[1], seen = world_.checks().voters().index](auto change, Node& at) {
      late_copies_[name] = [this, name, seen, change](Node& late_at) mutable {
        change.set_seen_index(seen);
        late_at.ChangeMember(change, NoteAnswer(name));
      };
      at.ChangeMember(change, NoteAnswer(name));
    };
    if (words[0] == "admit") {
      storage::v1::ReplaceMember replace;
      replace.set_node_id(ToInt(IdOf(words[2])));
      return ask(replace, NodeOf(words[4]));
    }
    storage::v1::ChangeMember change;
    change.set_node_id(ToInt(IdOf(words[2])));
    change.set_remove(words[0] == "remove");
    change.set_validate_only(words[0] == "validate" || words[0] == "introduce");
    if (words[0] == "introduce") {
      change.set_address(AddressOf(IdOf(words[2])));
      change.set_incarnation(ToInt(NodeOf(words[2]).who().incarnation));
    }
    ask(change, NodeOf(words[4]));
  }

  Node::Answered NoteAnswer(const std::string& name) {
    answers_.erase(name);
    return [this, name](const CallOutcome& outcome) {
      const auto& result = outcome.result.configuration();
      answers_[name] = absl::AsciiStrToLower(ConfigurationStatus_Name(result.status()));
      for (const uint32_t node : result.nodes()) absl::StrAppend(&answers_[name], " ", node);
    };
  }

  // alone 1 · alone 1 with a task
  void Alone(Node& node, size_t tasks) {
    node.Crash(CrashKind::kKill);
    node.SetWrongPeers({node.id()});
    node.Start();
    Wait("it leads alone", [&] { return node.running() && node.view().serving; });
    node.SetWrongPeers({});
    const LogIndex before = node.applied().index;
    if (tasks > 0) node.EnqueueAlone();
    Wait("it has the task", [&] { return node.applied().index >= before + tasks; });
    node.Crash(CrashKind::kKill);
  }

  // twin 1 · twin 1 from the copy
  void Twin(const Words& words) {
    world_.AddTwin(IdOf(words[1]));
    if (words.size() > 2) world_.twin()->PutBack(*images_.at(IdOf(words[1])));
    world_.twin()->Start();
  }

  void ExpectAnswer(const Words& words) {
    Wait("the answer", [&] { return answers_.contains(words[0]); });
    const std::string& answer = answers_.at(words[0]);
    Require(answer == "configuration_status_" + absl::StrJoin(words.begin() + 2, words.end(), " "), answer);
  }

  void Committed(Node& node) {
    Wait("everything is applied",
         [&] { return node.running() && node.applied().index == world_.oracle().last_index(); });
  }

  static void Unsynced(const Node& node, LogIndex most) {
    const LogIndex unsynced = node.disk().written().last_index() - node.disk().durable().last_index();
    Require(unsynced <= most, absl::StrCat(unsynced, " entries wait"));
  }

  void Entries(const std::string& expected) {
    world_.RunUntil(world_.now() + kSettling);
    const LogIndex last = world_.oracle().last_index();
    const LogIndex added = last - std::exchange(entries_seen_, last);
    Require(expected == "any" || added == std::stoul(expected), absl::StrCat(added, " entries"));
  }

  void Dequeues(Words words) {
    words[0] = "dequeue";
    for (size_t left = std::stoul(words[1]); left > 0; --left) {
      words[1] = absl::StrCat("#", left);
      Call(words);
    }
  }

  // enqueue a t1 at 1 · dequeue b at 2 · ack c t1 of b at 3 · read d at 2
  void Call(const Words& words) {
    Wish wish{.deadline = within_.value_or(kDeadline)};
    wish.queue = "default";
    size_t padding = 0;
    std::string key;
    for (size_t i = 2; i + 1 < words.size(); ++i) {
      if (words[i] == "at") wish.node = IdOf(words[i + 1]);
      if (words[i] == "wait") wish.wait = Milliseconds(words[i + 1]);
      if (words[i] == "lease") wish.lease = Milliseconds(words[i + 1]);
      if (words[i] == "request") wish.request_id = words[i + 1];
      if (words[i] == "to") wish.transfer_to = IdOf(words[i + 1]);
      if (words[i] == "mib") padding = std::stoul(words[i + 1]) << 20;
      if (words[i] == "kib") padding = std::stoul(words[i + 1]) << 10;
      if (words[i] == "into") wish.queue = words[i + 1];
      if (words[i] == "group") wish.group = words[i + 1];
      if (words[i] == "priority") wish.priority = static_cast<uint32_t>(std::stoul(words[i + 1]));
      if (words[i] == "most") wish.max_tasks = static_cast<uint32_t>(std::stoul(words[i + 1]));
      if (words[i] == "key") key = words[i + 1];
      if (words[i] == "ttl") wish.ttl = Milliseconds(words[i + 1]);
      if (words[i] == "time") wish.time_limit = Milliseconds(words[i + 1]);
      if (words[i] == "for") wish.delay = Milliseconds(words[i + 1]);
    }
    if (words[0] == "enqueue") {
      wish.kind = CallKind::kEnqueue;
      for (const std::string& id : Words(absl::StrSplit(words[2], ','))) {
        wish.tasks.push_back({.task_id = id, .payload = "payload of " + id + std::string(padding, ' ')});
      }
      wish.tasks[0].replace_key = key;
    } else if (words[0] == "dequeue") {
      wish.kind = CallKind::kDequeue;
      wish.worker_id = "worker";
    } else if (words[0] == "ack" || words[0] == "nack" || words[0] == "release" || words[0] == "snooze") {
      wish.snooze = wish.whole_group = words[0] == "snooze";
      wish.not_begun = words[0] == "release";
      wish.kind = words[0] == "ack" ? CallKind::kAck : CallKind::kNack;
      wish.tasks = {{.task_id = words[2], .token = TokenOf(words[4], words[2])}};
    } else if (!wish.group.empty()) {
      wish.kind = CallKind::kOperate;
      wish.command = ChangeOfGroup(words, wish.group);
    } else if (words[0] == "rate") {
      wish.kind = CallKind::kOperate;
      storage::v1::ConfigureQueueCommand* configure = wish.command.mutable_configure_queue();
      configure->set_queue("default");
      configure->mutable_settings()->set_deliveries_per_1000s(static_cast<uint32_t>(std::stoul(words[2]) * 1000));
      configure->mutable_settings()->set_burst(1);
    } else if (words[0] == "limit") {
      wish.kind = CallKind::kOperate;
      storage::v1::ConfigureQueueCommand* configure = wish.command.mutable_configure_queue();
      configure->set_queue("default");
      if (words[2] == "time") configure->mutable_settings()->set_time_limit_us(Milliseconds(words[3]));
      if (words[2] == "ttl") configure->mutable_settings()->set_default_ttl_us(Milliseconds(words[3]));
      if (words[2] == "attempts") configure->mutable_settings()->set_max_attempts(std::stoi(words[3]));
    } else if (words[0] == "skip") {
      wish.kind = CallKind::kOperate;
      wish.command.mutable_clock()->set_catch_up(true);
      wish.command.mutable_clock()->set_lag_us(Milliseconds(words[2]));
    } else if (words[0] == "read") {
      wish.kind = CallKind::kRead;
    } else if (words[0] == "transfer") {
      wish.kind = CallKind::kTransfer;
    } else if (words[0] == "leave") {
      wish.kind = CallKind::kLeave;
    } else {
      Require(false, "no such line");
    }
    const Ticket ticket = clients_.Make(/*client=*/0, wish);
    Require(ticket != 0, "nothing listens there");
    calls_[words[1]] = ticket;
  }

  const fila::sim::Call& Named(const std::string& name) const { return clients_.call(calls_.at(name)); }
  uint64_t TokenOf(const std::string& name, const std::string& task_id) const {
    const auto& tasks = Named(name).result.lease().tasks();
    const auto task = std::ranges::find(tasks, task_id, &storage::v1::LeasedTaskOutcome::task_id);
    Require(task != tasks.end(), "that call did not get the task");
    return task->token();
  }

  void Expect(const Words& words) {
    const fila::sim::Call& call = Named(words[0]);
    if (words[1] == "is" && words[2] == "open") return Require(call.ending == Ending::kOpen, "it has ended");
    Wait("the call ends", [&] { return Named(words[0]).ending != Ending::kOpen; });
    const fila::sim::Call& ended = Named(words[0]);
    if (words[1] == "is" && words[2] == "on") return ExpectDisks(std::stoul(words[3]), ended);
    if (words[1] == "is") return ExpectEnding(words, ended);
    Require(ended.ending == Ending::kDone, "it is not done");
    if (words[1] == "says") return ExpectStatus(words, ended);
    const auto& lease = ended.result.lease();
    if (words[2] == "nothing") return Require(lease.tasks_size() == 0, "it got a task");
    Require(lease.tasks_size() == 1 && lease.tasks(0).task_id() == words[2], "it got something else");
    Require(lease.tasks(0).attempt() == std::stoul(words[4]), absl::StrCat("attempt ", lease.tasks(0).attempt()));
  }

  void ExpectEnding(const Words& words, const fila::sim::Call& call) {
    static const std::map<std::string, Ending> kEndings = {
        {"done", Ending::kDone}, {"refused", Ending::kNothingDone}, {"unknown", Ending::kUnknown}};
    Require(call.ending == kEndings.at(words[2]), "it ended otherwise");
    if (call.kind != CallKind::kEnqueue || call.ending != Ending::kDone) return;
    const auto& outcome = call.result.enqueue();
    const bool was_there = outcome.exceptions_size() == 1;
    const bool duplicate = was_there && outcome.exceptions(0).kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE;
    const LogIndex index = was_there ? outcome.exceptions(0).index() : outcome.index();
    if (words.size() > 3) Require(duplicate == (words[3] == "again"), duplicate ? "another call did it" : "it did it");
    if (words.size() > 3 && !duplicate) receipts_.erase(call.tasks[0].task_id);
    const LogIndex receipt = receipts_.emplace(call.tasks[0].task_id, index).first->second;
    Require(receipt == index, "the receipt is another one");
  }

  static void ExpectDisks(uint32_t disks, const fila::sim::Call& call) {
    const uint32_t synced = call.result.enqueue().replicas_synced();
    Require(call.ending == Ending::kDone && synced == disks, absl::StrCat("it is on ", synced, " disks"));
  }

  void ExpectStatus(const Words& words, const fila::sim::Call& call) {
    static const std::map<std::string, storage::v1::LeaseStatus> kStatuses = {
        {"ok", storage::v1::LEASE_STATUS_OK},
        {"already", storage::v1::LEASE_STATUS_ALREADY_DONE},
        {"stale", storage::v1::LEASE_STATUS_STALE},
        {"not", storage::v1::LEASE_STATUS_NOT_FOUND}};
    const auto status = call.result.update().updates(0).status();
    Require(status == kStatuses.at(words[2]), absl::StrCat("status ", static_cast<int>(status)));
  }

  World world_;
  Clients clients_;
  std::map<std::string, Ticket> calls_;
  std::map<std::string, std::string> answers_;  // to changes of the voters
  std::map<std::string, LogIndex> receipts_;    // by task id
  std::map<std::string, uint64_t> events_seen_;
  std::map<std::string, std::function<void(Node&)>> late_copies_;  // of those changes
  std::map<NodeId, std::shared_ptr<const Image>> images_;
  LogIndex entries_seen_ = 0;
  std::optional<Micros> within_;  // of the current line
};

std::string Failure(const std::string& line, const std::exception& why, const Trace& trace) {
  std::string text = absl::StrCat("at \"", line, "\": ", why.what(), "\n");
  const auto& lines = trace.last_lines();
  const size_t from = lines.size() > kTraceLinesShown ? lines.size() - kTraceLinesShown : 0;
  for (size_t i = from; i < lines.size(); ++i) absl::StrAppend(&text, lines[i], "\n");
  return text;
}

}  // namespace

std::string Play(const std::string& story, PlantedBug bug) {
  Trace trace(Trace::Mode::kKeep);
  std::unique_ptr<Stage> stage;
  std::istringstream lines(story);
  for (std::string line; std::getline(lines, line);) {
    const Words words = Split(line.substr(0, line.find('#')));
    if (words.empty()) continue;
    try {
      if (words[0] == "nodes") {
        stage = std::make_unique<Stage>(words, bug, &trace);
      } else {
        stage->Do(words);
      }
    } catch (const std::exception& why) {
      return Failure(line, why, trace);
    }
  }
  return "";
}

std::string PlayThree(const std::string& story) {
  return Play(R"(
    nodes 3
    start 1 2 3
    leader 3
  )" + story);
}

}  // namespace fila::sim
