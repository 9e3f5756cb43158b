// A cluster under load, and an operator who adds and removes its members (rule 20). Not thread-safe.
//
// If the cluster does not do what it must, a function throws std::runtime_error, which ends the test.
#ifndef FILA_TESTS_CHAOS_MEMBERS_CHANGING_CLUSTER_H_
#define FILA_TESTS_CHAOS_MEMBERS_CHANGING_CLUSTER_H_

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "fila/client.h"
#include "tests/chaos/fragile_cluster.h"
#include "tests/chaos/members/load.h"

namespace fila::chaos {

using Ids = std::set<int>;

struct Change {
  enum class Verb { kAdd, kRemove };
  Verb verb = Verb::kAdd;
  int node = 0;

  Change Reverse() const { return {verb == Verb::kAdd ? Verb::kRemove : Verb::kAdd, node}; }
  Ids ApplyTo(Ids voters) const;
  std::string Text() const;
};
inline Change Add(int node) { return {Change::Verb::kAdd, node}; }
inline Change Remove(int node) { return {Change::Verb::kRemove, node}; }

// Whether a call was refused because a node is down, connecting or catching up.
bool IsNotReady(const absl::Status& status);

// Prints a line with the time, as in the nodes' logs.
void Say(const std::string& text);
void Require(bool condition, const std::string& what);
void Await(const std::string& what, const std::function<bool()>& condition);

class ChangingCluster {
 public:
  static constexpr int kMachines = 5;

  ChangingCluster();

  // Forms the cluster and starts the load. A single founder has no --peers.
  void Begin(const Ids& founders, std::vector<std::string> flags = {});
  // Checks what the clients saw, and that all voters have the same state. Node 1 must be running.
  void End();

  // Starts or restarts a node with another list, and waits until the cluster has settled.
  void List(int id, const Ids& peers);
  void Start(int id);
  void Kill(int id);
  void Stop(int id);
  // A node that was started past this class is sound again, so clients may call it.
  void NoteUp(int id) { running_.at(static_cast<size_t>(id)) = true; }
  // Stops a node and deletes its data.
  void Discard(int id);
  void MakeLeader(int id);

  // One call of the library. Another thread may make it.
  absl::Status Ask(Change change);
  // From now on, the nodes must come to these voters.
  void NoteConfirmed(Change change) { voters_ = change.ApplyTo(voters_); }
  // Asks until the nodes are ready for it, as the command line does.
  void Insist(Change change);
  // Also waits until the cluster has settled, and notes the longest pause that clients saw.
  void Make(Change change);

  // Waits until all running nodes know the voters, the leader and what was committed, and clients are served.
  void Settle();
  void AwaitService();

  // Empty if the node does not answer.
  v1::GetClusterStatusResponse StatusAt(int id);
  const Ids& voters() const { return voters_; }
  Ids running() const;
  FragileCluster& machines() { return machines_; }
  testing::Cluster& nodes() { return machines_.nodes(); }
  client::Client& client() { return client_; }

 private:
  void NoteDown(int id);
  void RequireAlive(int id);
  std::string WhyNotSettled(uint64_t committed);

  FragileCluster machines_;
  client::Client client_;
  Ids voters_;
  std::array<std::atomic<bool>, kMachines + 1> running_ = {};  // by id
  std::map<std::string, std::vector<absl::Duration>> pauses_;  // by the kind of change
  std::unique_ptr<Load> load_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MEMBERS_CHANGING_CLUSTER_H_
