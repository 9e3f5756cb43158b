// Batches acks: while calls are in flight, new acks for the same queue wait and share the next call.
#ifndef FILA_CLIENT_CPP_WORK_ACK_PIPELINE_H_
#define FILA_CLIENT_CPP_WORK_ACK_PIPELINE_H_

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "client/cpp/base/loop.h"
#include "fila/types.h"

namespace fila::client {

class Core;
struct ClientParts;

// Thread-safe. There are never more waiting acks than leases that the caller holds.
class AckPipeline {
 public:
  explicit AckPipeline(Core& core) : core_(core) {}

  void Ack(std::string_view queue, v1::LeaseRef lease, AckCallback done);
  // Sends the acks that wait now, however many calls are in flight.
  void Hurry(std::string_view queue);

 private:
  struct Item {
    v1::LeaseRef lease;
    AckCallback done;
    SteadyTime deadline;
  };
  struct Lane {
    std::string queue;
    std::deque<Item> waiting;
    int calls = 0;
    int pumps = 0;  // running Pumps; they unlock the mutex in between
  };

  // Sends the acks waiting in `lane`, as far as the limit on calls allows; the first `hurried` ones also beyond it.
  // Then `lane` may be gone.
  void Pump(Lane& lane, std::unique_lock<std::mutex>& lock, size_t hurried = 0);
  void OnAnswer(Lane& lane, std::vector<AckCallback> callbacks, absl::StatusOr<v1::AckResponse> response);

  Core& core_;
  std::mutex mutex_;
  std::map<std::string, std::unique_ptr<Lane>, std::less<>> lanes_;
};

// Defined in client.cc, as ClientParts is.
AckPipeline& AcksOf(ClientParts& parts);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_ACK_PIPELINE_H_
