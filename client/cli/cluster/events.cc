// `fila cluster events`: shows the protocol events of all nodes that can be reached.
#include <algorithm>
#include <condition_variable>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <ostream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/stop_signals.h"
#include "client/cli/cluster/nodes.h"
#include "client/cpp/cluster/patience.h"
#include "common/proto/proto_time.h"
#include "fila/event_reader.h"
#include "google/protobuf/util/message_differencer.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

struct EventsSettings {
  enum class Until { kNow, kStopped } until = Until::kNow;
  enum class Scope { kLogged, kAll } scope = Scope::kLogged;  // kAll: with messages and commits
};

using google::protobuf::util::MessageDifferencer;

constexpr uint32_t kRecent = 1000;  // all events that a node keeps
constexpr auto kRetryAfter = std::chrono::milliseconds(500);
constexpr auto kFindNodesEvery = std::chrono::seconds(2);

// Such as "lamport=812 node=3 time=2026-11-27T09:18:44.123456Z election_win id=3 epoch=4.3".
std::string LineOf(const v1::Event& event, Format format) {
  if (format == Format::kJson) return Print(ToJson(event)) + "\n";
  const std::string at =
      event.has_cluster_time()
          ? absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", FromProto(event.cluster_time()), absl::UTCTimeZone())
          : "-";
  return absl::StrCat("lamport=", event.lamport(), " node=", event.node_id(), " time=", at, " ", Escape(event.name()),
                      event.detail().empty() ? "" : " ", Escape(event.detail()), "\n");
}

// A node to get events from.
struct NodeAddress {
  std::string name;                            // for people
  std::string address;                         // empty: not known yet
  std::optional<std::string> cluster_id = {};  // for an advertised address: what the node there must report
};

// Finds all nodes. If --server names a single node, that node is called at this address: the address that it advertises
// may not work from here. With Via::kServers, returns only the servers in --server.
absl::StatusOr<std::vector<NodeAddress>> FindNodes(const Common& common, client::Client& client) {
  std::vector<NodeAddress> nodes;
  if (common.via == client::Via::kServers) {
    for (const std::string& server : common.servers) nodes.push_back({.name = server, .address = server});
    return nodes;
  }
  const auto status = client.GetClusterStatus();
  if (!status.ok()) return status.status();
  for (const v1::Member& member : AllNodes(*status)) {
    if (member.membership() == v1::MEMBERSHIP_ABSENT) continue;
    const bool named = common.servers.size() == 1 && member.node_id() == status->node_id();
    nodes.push_back({.name = absl::StrCat("node ", member.node_id()),
                     .address = named ? common.servers[0] : member.address(),
                     .cluster_id = named ? std::nullopt : std::optional(status->cluster_id())});
  }
  return nodes;
}

// Whether the node's address can be called now.
absl::Status CheckNode(const Common& common, const NodeAddress& node) {
  if (node.address.empty()) return absl::UnavailableError("its address is not known yet, because it has not started");
  return node.cluster_id.has_value() ? CheckMember(common, node.address, *node.cluster_id) : absl::OkStatus();
}

void Complain(const std::string& name, const absl::Status& why, const std::string& what_now, Console& console) {
  console.err << "fila: cluster events: " << Escape(name) << ": "
              << Escape({why.message().data(), why.message().size()}) << what_now << std::endl;
}

// Reads the past events that a node has kept.
absl::StatusOr<std::vector<v1::Event>> ReadRecent(const Common& common, const NodeAddress& node) {
  if (absl::Status usable = CheckNode(common, node); !usable.ok()) return usable;
  v1::WatchEventsRequest request;
  request.set_recent(kRecent);
  request.set_recent_only(true);
  client::EventReader reader(node.address, common.security, request, std::min(common.timeout, client::kFirstAnswerMax));
  std::vector<v1::Event> events;
  for (v1::WatchEventsResponse response; reader.Read(&response);) {
    events.insert(events.end(), response.events().begin(), response.events().end());
  }
  if (absl::Status status = reader.Finish(); !status.ok()) return status;
  return events;
}

// Follows every node until Stop, with one thread per node. Thread-safe.
class Follower {
 public:
  // `printed`: the last event printed for each node, by the node's name.
  Follower(const Common& common, const EventsSettings& settings, client::Client& client, Console& console,
           std::map<std::string, v1::Event> printed)
      : common_(common), settings_(settings), client_(client), console_(console), printed_(std::move(printed)) {}

  // Also follows nodes that join later.
  void Run(std::vector<NodeAddress> nodes) {
    std::map<std::string, std::jthread> threads;
    while (true) {
      for (const NodeAddress& node : nodes) threads.try_emplace(node.name, [this, node] { Follow(node); });
      std::unique_lock lock(mutex_);
      if (changed_.wait_for(lock, kFindNodesEvery, [this] { return stopped_; })) return;
      lock.unlock();
      nodes = FindNodes(common_, client_).value_or(nodes);
    }
  }

  // Does not wait for the output, which can block for any time.
  void Stop() {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    for (const auto& [name, reader] : readers_) reader->Cancel();
    changed_.notify_all();
  }

 private:
  void Follow(NodeAddress node) {
    bool reported = false;  // whether the current failure was already reported
    while (true) {
      const absl::Status why = FollowOnce(node, &reported);
      if (!stopped() && !std::exchange(reported, true)) {
        const std::lock_guard output(output_mutex_);
        Complain(node.name, why, "; still trying", console_);
      }
      std::unique_lock lock(mutex_);
      if (changed_.wait_for(lock, kRetryAfter, [this] { return stopped_; })) return;
      lock.unlock();
      if (node.cluster_id.has_value()) FindAddress(&node);
    }
  }

  absl::Status FollowOnce(const NodeAddress& node, bool* reported) {
    if (absl::Status usable = CheckNode(common_, node); !usable.ok()) return usable;
    v1::WatchEventsRequest request;
    request.set_recent(kRecent);
    request.set_logged_only(settings_.scope == EventsSettings::Scope::kLogged);
    client::EventReader reader(node.address, common_.security, request);
    if (!Register(node.name, &reader)) return absl::CancelledError("stopped");
    v1::WatchEventsResponse response;
    for (bool first = true; reader.Read(&response); first = false) {
      *reported = false;
      Print(node.name, response, first ? Unseen(node.name, response) : 0);
    }
    Unregister(node.name);
    return reader.Finish();
  }

  // Returns the index of the first new event among the recent ones of a node that is followed again: the one after the
  // last event printed. The node may have forgotten that one, and still have older ones.
  int Unseen(const std::string& name, const v1::WatchEventsResponse& recent) {
    std::lock_guard lock(mutex_);
    const auto last = printed_.find(name);
    for (int i = recent.events_size(); last != printed_.end() && i > 0; --i) {
      const v1::Event& event = recent.events(i - 1);
      const bool older = event.has_cluster_time() && event.lamport() <= last->second.lamport() &&
                         FromProto(event.cluster_time()) < FromProto(last->second.cluster_time());
      if (older || MessageDifferencer::Equals(event, last->second)) return i;
    }
    return 0;
  }

  void Print(const std::string& name, const v1::WatchEventsResponse& response, int from) {
    std::string text;
    for (int i = from; i < response.events_size(); ++i) text += LineOf(response.events(i), common_.format);
    const std::lock_guard output(output_mutex_);
    if (!Write(console_.out, text).ok()) return Stop();  // cli::Run reports the error
    const std::lock_guard lock(mutex_);
    for (int i = from; i < response.events_size(); ++i) {
      if (response.events(i).logged()) printed_[name] = response.events(i);
    }
  }

  void FindAddress(NodeAddress* node) {
    const auto nodes = FindNodes(common_, client_);
    if (!nodes.ok()) return;
    for (const NodeAddress& found : *nodes) {
      if (found.name == node->name && !found.address.empty()) *node = found;
    }
  }

  // Returns false after Stop.
  bool Register(const std::string& name, client::EventReader* reader) {
    std::lock_guard lock(mutex_);
    if (stopped_) return false;
    readers_[name] = reader;
    return true;
  }
  void Unregister(const std::string& name) {
    std::lock_guard lock(mutex_);
    readers_.erase(name);
  }
  bool stopped() {
    const std::lock_guard lock(mutex_);
    return stopped_;
  }

  const Common& common_;
  const EventsSettings& settings_;
  client::Client& client_;
  Console& console_;

  std::mutex output_mutex_;  // for the console; lock it before mutex_
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, v1::Event> printed_;
  std::map<std::string, client::EventReader*> readers_;
  bool stopped_ = false;
};

// Sorts events in Lamport's total order: by time, then by node. Events of the same node and time keep their order.
std::string InOrder(std::vector<v1::Event> events, Format format) {
  std::stable_sort(events.begin(), events.end(), [](const v1::Event& a, const v1::Event& b) {
    return std::make_pair(a.lamport(), a.node_id()) < std::make_pair(b.lamport(), b.node_id());
  });
  std::string text;
  for (const v1::Event& event : events) text += LineOf(event, format);
  return text;
}

int RunEvents(const Common& common, const EventsSettings& settings, Console& console) {
  StopSignals signals;
  client::Client client(OptionsOf(common));
  const auto nodes = FindNodes(common, client);
  if (!nodes.ok()) return Fail(console, "cluster events", nodes.status());

  std::vector<v1::Event> events;
  std::map<std::string, v1::Event> printed;
  absl::Status failure;
  bool answered = false;
  std::vector<std::future<absl::StatusOr<std::vector<v1::Event>>>> reads;
  for (const NodeAddress& node : *nodes) reads.push_back(std::async(std::launch::async, ReadRecent, common, node));
  for (size_t i = 0; i < reads.size(); ++i) {
    const NodeAddress& node = (*nodes)[i];
    const auto recent = reads[i].get();
    if (!recent.ok()) {
      failure = recent.status();
      Complain(node.name, failure, "", console);
      continue;
    }
    answered = true;
    if (!recent->empty()) printed[node.name] = recent->back();
    events.insert(events.end(), recent->begin(), recent->end());
  }
  if (!answered) return Fail(console, "cluster events", failure);
  const absl::Status written = Write(console.out, InOrder(std::move(events), common.format));
  if (!written.ok() || settings.until == EventsSettings::Until::kNow) return kExitDone;  // Run reports write errors

  Follower follower(common, settings, client, console, std::move(printed));
  signals.OnStop([&follower] { follower.Stop(); });
  follower.Run(*nodes);
  return kExitDone;
}

}  // namespace

void DeclareEvents(Command cluster) {
  auto& to = cluster.New<EventsSettings>();
  const Command events = cluster.Add(
      "events", "show elections and other events of all nodes, in the order of their Lamport times", to, RunEvents);
  const Option follow = events.Flag("--follow", to.until, EventsSettings::Until::kStopped, "keep showing new events");
  events.Flag("--all", to.scope, EventsSettings::Scope::kAll, "include every message between nodes and every commit")
      .Needs(follow);
}

}  // namespace fila::cli
