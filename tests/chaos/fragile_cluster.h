// A cluster whose processes, links and disks can be broken and repaired. Not thread-safe.
#ifndef FILA_TESTS_CHAOS_FRAGILE_CLUSTER_H_
#define FILA_TESTS_CHAOS_FRAGILE_CLUSTER_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/chaos/disk_fault.h"
#include "tests/chaos/links.h"
#include "tests/integration/cluster.h"

namespace fila::chaos {

enum class LinkKind { kNamespaces, kProxies };

class FragileCluster {
 public:
  // Starts the nodes. With kNamespaces, call it before this process starts other threads.
  FragileCluster(int nodes, LinkKind kind);

  testing::Cluster& nodes() { return *cluster_; }
  Links& links() { return *links_; }
  void BreakDisk(int id, DiskFault fault);
  void Stop(int id);  // SIGTERM; does not wait
  void RestartAll();  // kill -9, then an immediate start

  // Repairs disks and links, resumes paused nodes and starts those that are down. Returns a sentence about each node
  // that crashed without reason or did not stop; empty if there is none.
  std::string Heal();

  // Empty if all nodes are up, directly connected, in step and follow one leader; otherwise what is wrong.
  std::string WhyNotHealthy();

 private:
  std::string FaultFile(int id) const;
  void SetDisk(int id, DiskFault fault);
  // Restarts nodes that ended after Heal. If a node was paused when its sync failed, it only ends once it is resumed.
  void StartAfterDiskFailure();

  // What happened to a node since the last Heal.
  struct Suffered {
    bool broken_disk = false;
    bool stop = false;
  };

  std::unique_ptr<testing::Cluster> cluster_;
  std::unique_ptr<Links> links_;
  std::map<int, Suffered> suffered_;  // by node
  std::set<int> had_broken_disk_;     // before the last Heal
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_FRAGILE_CLUSTER_H_
