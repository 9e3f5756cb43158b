// Messages waiting to be written to one peer, in two lanes. Control goes ahead of bulk, and keeps its order. Pure.
//
// Bulk messages belong to *flows*: the log's entries, the enqueues of each queue, large answers, and all other calls.
// Each flow keeps its order, and sends about kPeerRoundBytes in a round. Within a round, older messages go first. So
// only a flow with a backlog is passed, and none starves.
#ifndef FILA_SERVER_TRANSPORT_OUTBOX_H_
#define FILA_SERVER_TRANSPORT_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "fila/peer/v1/peer.pb.h"

namespace fila::transport {

// Control messages that can wait for one peer. Further ones are dropped; they are repeated, or newer ones follow.
inline constexpr size_t kPeerControlMessagesMax = 10'000;
// An answer above this size is also a large one.
inline constexpr size_t kPeerRoundBytes = size_t{32} << 10;

// Bulk messages carry entries or clients' calls. Nothing else must wait behind them.
enum class Lane : uint8_t { kControl, kBulk };
Lane LaneOf(const peer::v1::Envelope& envelope);

// Whether a message was queued, or why not.
enum class Queued : uint8_t { kYes, kBulkFull, kControlFull, kTooLarge };

// Not thread-safe. Invariant: entries and calls each stay within kPeerQueueBytesMax.
class Outbox {
 public:
  // Queues the message, or drops it and says why.
  Queued Push(peer::v1::Envelope envelope);
  bool HasControl() const { return !control_.empty(); }
  bool Empty() const { return control_.empty() && bulk_.empty(); }
  // Removes the next message to write. There must be one. Of a bulk message above `bytes_max`, it returns a Piece.
  peer::v1::Envelope Pop(size_t bytes_max = SIZE_MAX);

 private:
  struct Bulk {
    peer::v1::Envelope envelope;  // without its body once that is in `serialized`
    bool entries = false;
    size_t bytes = 0;
    uint64_t start = 0;  // its position in its flow, at kPeerRoundBytes per round
    size_t sent = 0;
    std::string serialized = {};
  };

  static peer::v1::Envelope CutPiece(Bulk* bulk, uint64_t number, size_t bytes_max);

  std::deque<peer::v1::Envelope> control_;
  std::map<std::pair<uint64_t, uint64_t>, Bulk> bulk_;  // by round, and then in the order of Push
  std::map<std::string, uint64_t> flow_ends_;
  uint64_t round_ = 0;
  uint64_t pushed_ = 0;
  uint64_t entry_bytes_ = 0;
  uint64_t call_bytes_ = 0;
};

}  // namespace fila::transport

#endif  // FILA_SERVER_TRANSPORT_OUTBOX_H_
