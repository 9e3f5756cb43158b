// A cluster of real filad processes on loopback, with its data and logs in a temporary directory. A test that fails
// keeps this directory and prints its path. Not thread-safe.
#ifndef FILA_TESTS_INTEGRATION_CLUSTER_H_
#define FILA_TESTS_INTEGRATION_CLUSTER_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/integration/api.h"
#include "tests/integration/process.h"
#include "tests/integration/proxy.h"

namespace fila::testing {

// How long a test waits for something that takes milliseconds on an idle machine.
inline constexpr absl::Duration kPatience = absl::Seconds(30);

// How nodes reach each other: directly, or through proxies, one for each pair and direction.
enum class ClusterLinks { kPlain, kProxied };

class Cluster {
 public:
  // Creates the directory and picks ports, but starts nothing. Node ids count from 1.
  explicit Cluster(int nodes, ClusterLinks links = ClusterLinks::kPlain);
  // One node per address. If an address belongs to another network namespace, use set_prefix to start the node there.
  explicit Cluster(const std::vector<std::string>& hosts);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // More flags for all nodes that start from now on.
  void set_flags(std::vector<std::string> flags) { flags_ = std::move(flags); }

  // A command that starts all nodes, or one, from now on, such as prlimit with its arguments.
  void set_prefix(const std::vector<std::string>& prefix);
  void set_prefix(int id, std::vector<std::string> prefix) { node(id).prefix = std::move(prefix); }

  // Another filad than this build's for a node, from its next start on.
  void set_program(int id, std::string path) { node(id).program = std::move(path); }

  // The nodes that a node lists, from its next start on; by default all. If there is no other, it gets no --peers.
  void set_peers(int id, std::set<int> ids) { node(id).peers = std::move(ids); }

  // The command line of a node.
  std::vector<std::string> CommandOf(int id) const;
  void Start(int id);
  // Starts every node that is not running.
  void StartAll();
  void Kill(int id);  // kill -9
  void KillAll();     // kill -9 for all at once
  // Sends SIGTERM. Returns the exit code, or -1 if the process does not end.
  int Terminate(int id);
  void Pause(int id);   // SIGSTOP
  void Resume(int id);  // SIGCONT
  Process& process(int id) { return node(id).process; }

  // Only with proxied links. All three affect both directions.
  void CutLink(int a, int b);    // resets connections, and refuses new ones
  void StallLink(int a, int b);  // lets nothing through, but keeps connections open
  void HealLink(int a, int b);

  // Waits until a running node says that it leads. If several do, the one with the highest epoch counts. Returns 0 if
  // there is none in time.
  int WaitForLeader(absl::Duration bound = kPatience);
  // A running node other than `id`.
  int Other(int id) const;

  Api& api(int id) { return *node(id).api; }
  int size() const { return static_cast<int>(nodes_.size()); }
  std::string address(int id) const;
  std::string addresses() const;  // all, comma separated
  int port(int id) const { return nodes_.at(id).port; }
  int json_port(int id) const { return nodes_.at(id).json_port; }
  int http_port(int id) const { return nodes_.at(id).http_port; }
  std::string data_dir(int id) const;
  std::string log_path(int id) const;
  std::string log(int id) const { return ReadFile(log_path(id)); }
  const std::string& directory() const { return directory_; }

 private:
  struct Node {
    std::string host;
    std::vector<std::string> prefix;
    std::string program = BinaryDirectory() + "/filad";
    std::optional<std::set<int>> peers;
    int port = 0;
    int json_port = 0;
    int http_port = 0;
    bool paused = false;
    Process process;
    std::unique_ptr<Api> api;
  };

  Node& node(int id) { return nodes_.at(id); }
  bool answers(const Node& node) const { return node.process.running() && !node.paused; }
  std::optional<int> FindLeader();
  // The address at which `from` connects to `to`.
  std::string PeerAddress(int from, int to) const;

  std::string directory_;
  std::vector<std::string> flags_;
  std::map<int, Node> nodes_;
  std::map<std::pair<int, int>, std::unique_ptr<Proxy>> proxies_;  // by {from, to}; empty for plain links
};

// `fila` with all nodes of the cluster, and what came of it.
std::vector<std::string> FilaCommand(const Cluster& cluster, const std::vector<std::string>& arguments);
RunResult Fila(const Cluster& cluster, const std::vector<std::string>& arguments);

// All files below a directory, with their sizes and contents. Shows whether something was changed.
std::map<std::string, std::string> Snapshot(const std::string& directory);

}  // namespace fila::testing

#endif  // FILA_TESTS_INTEGRATION_CLUSTER_H_
