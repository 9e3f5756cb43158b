// Copies task states between nodes: from the store to a stream, and from a stream to a directory beside the store.
#ifndef FILA_SERVER_NODE_STORAGE_STATE_TRANSFER_H_
#define FILA_SERVER_NODE_STORAGE_STATE_TRANSFER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/node/base/job_thread.h"
#include "server/node/storage/journal_hold.h"
#include "server/replica/effects.h"
#include "server/replica/event.h"
#include "server/store/live_store.h"
#include "server/transport/services/state_copy.h"

namespace fila::node {

// Copies other nodes' states to this node, one at a time. Thread-safe.
class StateTransfer {
 public:
  // `store_path` is the directory of `store`. A copy stops when less than `min_free_disk` bytes are free. `store`
  // and `client` outlive this.
  StateTransfer(std::string store_path, uint64_t min_free_disk, store::LiveStore* store, transport::StateClient* client)
      : store_path_(std::move(store_path)), min_free_disk_(min_free_disk), store_(store), client_(client) {}

  // Makes the copy beside the store, and replaces any earlier copy. Calls `done` on this object's thread when the copy
  // is on disk or has failed. Never blocks.
  void Take(const replica::CopyState& copy, std::string cluster_id, std::function<void(replica::StateCopied)> done);
  // Replaces the store with the copy. Only on the apply thread. If it fails, the process must end.
  absl::Status Install() { return store_->TakeCopy(); }
  // Ends a running copy. Can be repeated.
  void Stop();

 private:
  absl::StatusOr<replica::StateCopied::Copy> TakeFrom(NodeId source, const std::string& cluster_id);
  absl::Status CheckRoom() const;

  const std::string store_path_;
  const uint64_t min_free_disk_;
  store::LiveStore* const store_;
  transport::StateClient* const client_;
  uint64_t lacks_bytes_ = 0;  // of the last copy, as in StateCopied; only for the thread
  JobThread thread_{"fila:copy"};
};

// Sends this node's state to peers.
class StateGiver final : public transport::StateGiver {
 public:
  // `store` and `hold` outlive this; `cluster_id` is thread-safe. Without `peers`, any node gets a copy.
  StateGiver(store::Store* store, JournalHold* hold, std::function<std::string()> cluster_id,
             std::optional<transport::PeerDirectory> peers = std::nullopt)
      : store_(store), hold_(hold), cluster_id_(std::move(cluster_id)), peers_(std::move(peers)) {}

  absl::StatusOr<std::unique_ptr<transport::StateParts>> GiveState() override;
  std::string ClusterId() const override { return cluster_id_(); }
  bool Lists(NodeId node) const override { return !peers_ || peers_->Find(node); }

 private:
  store::Store* const store_;
  JournalHold* const hold_;
  const std::function<std::string()> cluster_id_;
  const std::optional<transport::PeerDirectory> peers_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_STATE_TRANSFER_H_
