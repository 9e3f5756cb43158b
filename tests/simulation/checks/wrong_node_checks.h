// The part of invariant 25 that a single process must keep, whichever history its disk has (rule 21). A broken
// invariant throws a Violation.
#ifndef FILA_TESTS_SIMULATION_CHECKS_WRONG_NODE_CHECKS_H_
#define FILA_TESTS_SIMULATION_CHECKS_WRONG_NODE_CHECKS_H_

#include <cstdint>
#include <map>
#include <vector>

#include "server/replica/replica.h"
#include "tests/simulation/checks/log_model.h"

namespace fila::sim {

class WrongNodeChecks {
 public:
  explicit WrongNodeChecks(NodeId node = kNoNode) : node_(node) {}

  // The process is about to learn this of a peer in another cluster.
  void Answered(const replica::PeerAnswered& answer);
  // After each step: the log still has what the process knew to be committed.
  void Stepped(const replica::View& view, const LogModel& written);
  // After it has acted on all events: it serves nothing once a majority of another cluster has claimed its id.
  void Drained(const replica::View& view);
  // The disk has the cluster's history, so the node is not set aside.
  void IsSound(const replica::View& view, const LogModel& written) const;

 private:
  NodeId node_;
  std::map<NodeId, std::vector<NodeId>> claims_;  // the voters of each peer that counts this node among them
  bool claimed_ = false;                          // by a majority at once; silence does not end that
  LogIndex commit_ = 0;
  uint64_t commit_hash_ = 0;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_WRONG_NODE_CHECKS_H_
