// Batches acks, nacks and completions: while calls are in flight, new ones for the same queue wait and share the next
// call.
#ifndef FILA_CLIENT_CPP_WORK_SETTLE_PIPELINE_H_
#define FILA_CLIENT_CPP_WORK_SETTLE_PIPELINE_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "client/cpp/base/loop.h"
#include "client/cpp/work/settle_call.h"
#include "fila/types.h"

namespace fila::client {

class Core;
struct ClientParts;

// Thread-safe. There are never more waiting verdicts than leases that the caller holds.
class SettlePipeline {
 public:
  explicit SettlePipeline(Core& core) : core_(core) {}

  void Ack(std::string_view queue, v1::LeaseRef lease, AckCallback done);
  // The part must have one lease, and only text in UTF-8: otherwise a node could read no part of its call.
  void Send(std::string_view queue, Part part);
  // Sends what waits now, however many calls are in flight.
  void Hurry(std::string_view queue);

 private:
  struct OneAck {
    v1::LeaseRef lease;
    AckCallback done;
  };
  struct Item {
    std::variant<OneAck, Part> verdict;
    size_t bytes = 0;
    int follow_ups = 0;
    SteadyTime deadline = {};
  };
  struct Lane {
    std::string queue;
    std::deque<Item> waiting;
    int calls = 0;
    int pumps = 0;  // running Pumps; they unlock the mutex in between
  };

  void Add(std::string_view queue, Item item);
  // Sends what waits in `lane`, as far as the limit on calls allows; the first `hurried` items also beyond it.
  // Then `lane` may be gone.
  void Pump(Lane& lane, std::unique_lock<std::mutex>& lock, size_t hurried = 0);
  // Removes as many of the first items as fit into a call.
  std::vector<Part> TakeParts(std::deque<Item>& waiting) const;

  Core& core_;
  std::mutex mutex_;
  std::map<std::string, std::unique_ptr<Lane>, std::less<>> lanes_;
};

// Defined in client.cc, as ClientParts is.
SettlePipeline& SettlementsOf(ClientParts& parts);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_SETTLE_PIPELINE_H_
