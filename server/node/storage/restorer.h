// Brings a snapshot into a new cluster, as commands in its log. So it is replicated like everything else.
#ifndef FILA_SERVER_NODE_STORAGE_RESTORER_H_
#define FILA_SERVER_NODE_STORAGE_RESTORER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "server/common/consensus/record.h"
#include "server/node/base/own_calls.h"
#include "server/store/snapshot_file.h"

namespace fila::node {

class Restorer {
 public:
  enum class End { kRestored, kRefused };

  // Calls `ended` once, with an event for the log, when the cluster has the snapshot or can't get it. If several nodes
  // have the same one, they share the work. `clocks` reads both clocks; it is empty while this node knows no leader.
  Restorer(std::unique_ptr<store::SnapshotFile> snapshot, OwnCalls::Submit submit, std::function<ClockPair()> clocks,
           std::function<void(End end, std::string event)> ended);
  ~Restorer() { Stop(); }
  Restorer(const Restorer&) = delete;
  Restorer& operator=(const Restorer&) = delete;

  void Start();
  // Can be repeated.
  void Stop();

 private:
  void Run();
  // What to add to the snapshot's times. Waits for a leader; empty if the node stops.
  std::optional<int64_t> FindShift();

  const std::unique_ptr<store::SnapshotFile> snapshot_;
  OwnCalls calls_;
  const std::function<ClockPair()> clocks_;
  const std::function<void(End, std::string)> ended_;
  std::thread thread_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_RESTORER_H_
