// Messages waiting to be written to one peer, in two lanes. Control goes ahead of bulk; each lane keeps its order, with
// one exception: bulk messages pass those that carry large payloads of a client. Such a message goes once as many bytes
// as its own have passed it, so it can't starve. The enqueues of one queue never pass each other.
#ifndef FILA_SERVER_TRANSPORT_OUTBOX_H_
#define FILA_SERVER_TRANSPORT_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "fila/peer/v1/peer.pb.h"

namespace fila::transport {

// Control messages that can wait for one peer. Further ones are dropped; they are repeated, or newer ones follow.
inline constexpr size_t kPeerControlMessagesMax = 10'000;
// A forwarded enqueue or an answer above this size is large.
inline constexpr size_t kPeerLargeCallBytes = size_t{256} << 10;

// Bulk messages carry entries or clients' calls. Nothing else must wait behind them.
enum class Lane : uint8_t { kControl, kBulk };
Lane LaneOf(const peer::v1::Envelope& envelope);

// Whether a message was queued, or why not.
enum class Queued : uint8_t { kYes, kBulkFull, kControlFull, kTooLarge };

// Not thread-safe. Invariant: bulk_bytes_ is the sum of the sizes in bulk_ and large_, and stays within
// kPeerQueueBytesMax.
class Outbox {
 public:
  // Queues the message, or drops it and says why.
  Queued Push(peer::v1::Envelope envelope);
  bool Empty() const { return control_.empty() && bulk_.empty() && large_.empty(); }
  // Removes the next message to write. There must be one.
  peer::v1::Envelope Pop();
  void Clear();

 private:
  struct Bulk {
    peer::v1::Envelope envelope;
    size_t bytes = 0;
    uint64_t number = 0;  // in the order of Push
  };

  peer::v1::Envelope Take(std::deque<Bulk>* from);

  std::deque<peer::v1::Envelope> control_;
  std::deque<Bulk> bulk_;
  std::deque<Bulk> large_;                                   // and the enqueues that must stay behind them
  std::map<std::string, size_t, std::less<>> large_queues_;  // how many enqueues each has in large_
  uint64_t bulk_bytes_ = 0;
  uint64_t passed_bytes_ = 0;  // that have passed the first of large_
  uint64_t pushed_ = 0;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_OUTBOX_H_
