// Decides whether a cluster keeps its majority if one node stops. Pure. It needs only what the last release's nodes
// report, because upgrades depend on it.
#ifndef FILA_CLIENT_CLI_CLUSTER_STOP_VERDICT_H_
#define FILA_CLIENT_CLI_CLUSTER_STOP_VERDICT_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "fila/v1/cluster.pb.h"

namespace fila::cli {

// What a node says itself. What others say about it can be out of date, and leaves out that it is shutting down.
struct SelfReport {
  v1::GetClusterStatusResponse status;
  bool ready = false;  // as for `fila health --ready`
};

struct StopQuestion {
  uint32_t node = 0;                            // the one to stop
  std::vector<uint32_t> members = {};           // the voters
  std::map<uint32_t, SelfReport> reports = {};  // of the nodes that answered, by id
  uint64_t index = 0;                           // a node counts only if it has the log up to here
};

struct StopVerdict {
  bool can_stop = false;
  std::vector<uint32_t> remaining = {};  // the nodes that can go on together
  std::string reason = "";               // for people
};

inline size_t MajorityOf(const StopQuestion& question) { return question.members.size() / 2 + 1; }

StopVerdict JudgeStop(const StopQuestion& question);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_STOP_VERDICT_H_
