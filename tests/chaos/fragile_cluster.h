// A cluster whose processes, links and disks can be broken and repaired. Not thread-safe.
#ifndef FILA_TESTS_CHAOS_FRAGILE_CLUSTER_H_
#define FILA_TESTS_CHAOS_FRAGILE_CLUSTER_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/chaos/disk_fault.h"
#include "tests/chaos/links.h"
#include "tests/integration/cluster.h"

namespace fila::chaos {

enum class LinkKind { kNamespaces, kProxies };
enum class Started { kAll, kNone };

class FragileCluster {
 public:
  // With kNamespaces, call it before this process starts other threads. An empty `filad` means the one beside this
  // program.
  FragileCluster(int nodes, LinkKind kind, const std::string& filad = "", Started started = Started::kAll);

  testing::Cluster& nodes() { return *cluster_; }
  Links& links() { return *links_; }
  void BreakDisk(int id, DiskFault fault);
  // Makes a node write its task state to disk, if it answers.
  void FlushStore(int id);
  // Flips a byte in the largest table file. The node is not healthy again until it has replaced that file. Does nothing
  // while another node's store is damaged.
  void DamageStore(int id);
  void Stop(int id);  // SIGTERM; does not wait
  void RestartAll();  // kill -9, then an immediate start

  // Repairs disks and links, resumes paused nodes and starts those that are down. Returns a sentence about each node
  // that crashed without reason or did not stop; empty if there is none.
  std::string Heal();

  // Empty if all nodes are up, directly connected, in step and follow one leader; otherwise what is wrong.
  std::string WhyNotHealthy();

  // The first line about a broken invariant, or from a sanitizer, in each node's log. Exit codes can hide these: the
  // node may have been killed just then, and a sanitizer exits with the same code as a node whose disk has failed.
  std::string AlarmsInLogs() const;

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
  struct Flipped {
    int id = 0;
    std::string path;
    size_t repairs = 0;  // in the node's log before
  };
  std::optional<Flipped> flipped_;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_FRAGILE_CLUSTER_H_
