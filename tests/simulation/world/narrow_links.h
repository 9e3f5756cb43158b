// Streams over links with a bandwidth. Each machine has one link, which its streams share.
// A stream takes bytes until its buffer is full. Its two ends are the transport's own Pacers.
#ifndef FILA_TESTS_SIMULATION_WORLD_NARROW_LINKS_H_
#define FILA_TESTS_SIMULATION_WORLD_NARROW_LINKS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "common/cluster/ids.h"
#include "fila/peer/v1/peer.pb.h"
#include "tests/simulation/base/violation.h"

namespace fila::sim {

class World;

// Not thread-safe.
class NarrowLinks {
 public:
  explicit NarrowLinks(World* world) : world_(world) {}

  // Replaces one direction of a stream. `arrive` is asked for each frame whether the stream still exists.
  void Open(NodeId from, NodeId to, std::function<bool()> arrive);
  void Send(NodeId from, NodeId to, peer::v1::Envelope message);
  // Writes what the stream takes, unless it is cut.
  void Write(NodeId from, NodeId to);

  void Throttle(NodeId machine, int64_t mbit) { links_[machine].mbit = mbit; }
  // Puts bytes on the machine's link. Returns at once.
  void Occupy(NodeId machine, size_t bytes);

 private:
  struct End;
  struct Link {
    int64_t mbit = 0;  // 0: as in the profile
    Micros sends_until = 0;
    Micros receives_until = 0;
  };

  Micros TimeFor(NodeId machine, size_t bytes);
  void Transmit(const std::shared_ptr<End>& end);
  void Read(const End& sender, peer::v1::Envelope frame);

  World* world_;
  std::map<NodeId, Link> links_;
  std::map<std::pair<NodeId, NodeId>, std::shared_ptr<End>> ends_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_WORLD_NARROW_LINKS_H_
