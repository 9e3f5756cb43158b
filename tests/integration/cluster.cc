#include "tests/integration/cluster.h"

#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "common/cluster/ids.h"
#include "tests/support/free_port.h"

namespace fila::testing {
namespace {

constexpr char kLoopback[] = "127.0.0.1";
constexpr absl::Duration kTerminateBound = absl::Seconds(30);

}  // namespace

Cluster::Cluster(const std::vector<std::string>& hosts) : directory_(MakeTempDirectory()) {
  for (const std::string& host : hosts) {
    const int id = size() + 1;
    Node& node = nodes_[id];
    node.host = host;
    node.port = FreePort();
    node.json_port = FreePort();
    node.http_port = FreePort();
    node.api = std::make_unique<Api>(address(id));
  }
}

Cluster::Cluster(int nodes, ClusterLinks links)
    : Cluster(std::vector<std::string>(static_cast<size_t>(nodes), kLoopback)) {
  for (int from = 1; from <= nodes && links == ClusterLinks::kProxied; ++from) {
    for (int to = 1; to <= nodes; ++to) {
      if (from != to) proxies_[{from, to}] = std::make_unique<Proxy>(FreePort(), port(to));
    }
  }
}

Cluster::~Cluster() {
  KillAll();
  if (!::testing::Test::HasFailure()) {
    std::filesystem::remove_all(directory_);
    return;
  }
  std::cout << "kept: data and logs in " << directory_ << std::endl;
}

std::vector<std::string> Cluster::CommandOf(int id) const {
  std::vector<std::string> command = {nodes_.at(id).program,
                                      "--id",
                                      absl::StrCat(id),
                                      "--host",
                                      nodes_.at(id).host,
                                      "--port",
                                      absl::StrCat(port(id)),
                                      "--json_port",
                                      absl::StrCat(json_port(id)),
                                      "--http_port",
                                      absl::StrCat(http_port(id)),
                                      "--data_dir",
                                      data_dir(id)};
  std::string peers;
  const std::optional<std::set<int>>& listed = nodes_.at(id).peers;
  for (const auto& [other, node] : nodes_) {
    if (other == id || (listed.has_value() && !listed->contains(other))) continue;
    absl::StrAppend(&peers, peers.empty() ? "" : ",", PeerAddress(id, other), ":", other);
  }
  if (!peers.empty()) command.insert(command.end(), {"--peers", peers});
  command.insert(command.end(), flags_.begin(), flags_.end());
  return command;
}

void Cluster::set_prefix(const std::vector<std::string>& prefix) {
  for (auto& [id, node] : nodes_) node.prefix = prefix;
}

void Cluster::Start(int id) {
  node(id).paused = false;
  std::vector<std::string> command = node(id).prefix;
  for (std::string& word : CommandOf(id)) command.push_back(std::move(word));
  node(id).process.Start(command, log_path(id), log_path(id));
}

void Cluster::StartAll() {
  for (auto& [id, node] : nodes_) {
    if (!node.process.running()) Start(id);
  }
}

void Cluster::Kill(int id) { node(id).process.Kill(); }

void Cluster::KillAll() {
  for (auto& [id, node] : nodes_) node.process.Signal(SIGKILL);
  for (auto& [id, node] : nodes_) node.process.Kill();
}

int Cluster::Terminate(int id) {
  node(id).process.Signal(SIGTERM);
  return node(id).process.Wait(kTerminateBound).value_or(-1);
}

void Cluster::Pause(int id) {
  node(id).paused = true;
  node(id).process.Signal(SIGSTOP);
}

void Cluster::Resume(int id) {
  node(id).paused = false;
  node(id).process.Signal(SIGCONT);
}

std::string Cluster::PeerAddress(int from, int to) const {
  const auto proxy = proxies_.find({from, to});
  return proxy == proxies_.end() ? address(to) : absl::StrCat(kLoopback, ":", proxy->second->port());
}

void Cluster::CutLink(int a, int b) {
  proxies_.at({a, b})->Cut();
  proxies_.at({b, a})->Cut();
}

void Cluster::StallLink(int a, int b) {
  proxies_.at({a, b})->Stall();
  proxies_.at({b, a})->Stall();
}

void Cluster::HealLink(int a, int b) {
  proxies_.at({a, b})->Heal();
  proxies_.at({b, a})->Heal();
}

std::optional<int> Cluster::FindLeader() {
  std::optional<Epoch> newest;
  std::optional<int> leader;
  for (auto& [id, node] : nodes_) {
    v1::GetClusterStatusResponse status;
    if (!answers(node) || !node.api->Status(&status).ok() || static_cast<int>(status.leader_id()) != id) continue;
    const std::optional<Epoch> epoch = ParseEpoch(status.epoch());
    if (!epoch.has_value() || (newest.has_value() && *epoch <= *newest)) continue;
    newest = epoch;
    leader = id;
  }
  return leader;
}

int Cluster::WaitForLeader(absl::Duration bound) {
  std::optional<int> leader;
  WaitUntil(bound, [&] { return (leader = FindLeader()).has_value(); });
  return leader.value_or(0);
}

int Cluster::Other(int id) const {
  for (const auto& [other, node] : nodes_) {
    if (other != id && answers(node)) return other;
  }
  FILA_INVARIANT(false, "another node runs");
}

std::string Cluster::address(int id) const { return absl::StrCat(nodes_.at(id).host, ":", port(id)); }

std::string Cluster::addresses() const {
  std::string all;
  for (const auto& [id, node] : nodes_) absl::StrAppend(&all, all.empty() ? "" : ",", address(id));
  return all;
}

std::string Cluster::data_dir(int id) const { return absl::StrCat(directory_, "/", id); }
std::string Cluster::log_path(int id) const { return absl::StrCat(directory_, "/", id, ".log"); }

std::vector<std::string> FilaCommand(const Cluster& cluster, const std::vector<std::string>& arguments) {
  std::vector<std::string> command = {BinaryDirectory() + "/fila", "--server", cluster.addresses()};
  command.insert(command.end(), arguments.begin(), arguments.end());
  return command;
}

RunResult Fila(const Cluster& cluster, const std::vector<std::string>& arguments) {
  return RunProgram(FilaCommand(cluster, arguments), absl::Seconds(60));
}

std::map<std::string, std::string> Snapshot(const std::string& directory) {
  std::map<std::string, std::string> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    const std::string path = entry.path().string();
    files[path] =
        entry.is_regular_file() ? absl::StrCat(entry.file_size(), " bytes: ", ReadWithoutFinalZeros(path)) : "";
  }
  return files;
}

}  // namespace fila::testing
