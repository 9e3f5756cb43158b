// An operator who has only the `fila` command, and does what its status advises. Not thread-safe.
//
// If the cluster does not do what it must, a function throws std::runtime_error, which ends the test.
#ifndef FILA_TESTS_CHAOS_MEMBERS_OPERATOR_H_
#define FILA_TESTS_CHAOS_MEMBERS_OPERATOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tests/chaos/members/changing_cluster.h"
#include "tests/integration/process.h"
#include "tests/simulation/base/random.h"

namespace fila::chaos {

using Words = std::vector<std::string>;

// A node's process at an address that neither the other nodes nor the clients know. Killed at the end of its scope.
class NodeElsewhere {
 public:
  // It has the settings of node `id`, apart from its ports and its data directory.
  NodeElsewhere(const testing::Cluster& nodes, int id, const std::string& data_dir);

  const std::string& address() const { return address_; }
  // Empty if it does not answer.
  v1::GetClusterStatusResponse Status() const;

 private:
  std::string address_;
  testing::Process process_;
};

class Operator {
 public:
  // Both must outlive the operator.
  Operator(ChangingCluster* cluster, sim::Random* random) : cluster_(*cluster), random_(*random) {}

  // Runs the command once, by default with the addresses of nodes 1 to 3.
  testing::RunResult Run(const Words& words, const std::string& servers = "") const;
  // Interrupts the command, runs it until it succeeds, and then once more, which must succeed too.
  void Insist(const Words& words, const std::string& servers = "");

  // Adds a task with a new process, which has to find the cluster by itself. Its list begins with node `first`.
  void Enqueue(int first = 1);
  // The node must have every task that was added so.
  void RequireTasksAt(int id) const;

  // Does what the status advises about a node that is running with its right settings, until it votes again.
  void FollowAdvice(int id);
  // Copies the data directory of a node that is down, and returns the copy.
  std::string TakeImage(int id);
  void PutBack(int id, const std::string& image) const;
  // A path in the test's directory that nothing has yet.
  std::string NewPath();

 private:
  std::string AddressesFrom(int first) const;
  Words CommandOf(const Words& words, const std::string& servers) const;
  bool Votes(int id) const;

  ChangingCluster& cluster_;
  sim::Random& random_;
  Words tasks_;
  uint64_t paths_ = 0;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MEMBERS_OPERATOR_H_
