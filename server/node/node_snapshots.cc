// How a node makes snapshots, and restores one.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "common/proto/proto_time.h"
#include "common/text/quoted.h"
#include "server/node/node.h"

namespace fila::node {
namespace {

constexpr uint64_t kTailReadBytesMax = uint64_t{4} << 20;

class WrittenSnapshot final : public api::SnapshotSource {
 public:
  WrittenSnapshot(store::SnapshotWriter writer, v1::CreateSnapshotResponse summary)
      : writer_(std::move(writer)), summary_(std::move(summary)) {}

  v1::CreateSnapshotResponse summary() const override { return summary_; }
  absl::StatusOr<std::string> Next() override { return writer_.Next(); }

 private:
  store::SnapshotWriter writer_;
  const v1::CreateSnapshotResponse summary_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<api::SnapshotSource>> Node::ReadSnapshot(const v1::CreateSnapshotRequest& request) {
  // Without a leader, a node never learns whether its own restore is wanted.
  if ((restoring_ && !request.local()) || half_restored_) {
    return absl::FailedPreconditionError("a snapshot is being restored");
  }
  const replica::View view = loop_.ReplicaView();
  if (request.local() && view.synced_last_index == 0) return absl::NotFoundError("this node has no log");
  const auto read = [this](LogIndex from, LogIndex to) { return journal_->Read(from, to, kTailReadBytesMax); };
  absl::StatusOr<std::unique_ptr<store::StateReader>> state =
      request.local() ? store_->CopyStateAhead({.last = view.synced_last_index, .read = read}) : store_->CopyState();
  if (!state.ok()) return state.status();
  storage::v1::SnapshotHeader header = store::NewHeader(**state, loop_.Clocks());
  header.set_cluster_id(view.cluster_id);
  v1::CreateSnapshotResponse summary;
  summary.set_cluster_id(view.cluster_id);
  summary.set_index(header.index());
  summary.set_tasks(header.tasks());
  if (request.local()) {
    summary.set_committed_index(std::min(header.index(), std::max(view.commit, store_->applied().index)));
    const int64_t last_us = (*state)->applied().cluster_time_us;
    *summary.mutable_last_time() = ToProto(absl::FromUnixMicros(last_us));
    *summary.mutable_last_wall_time() = ToProto(absl::FromUnixMicros(published_.wall_time().ToWall(last_us)));
  }
  return std::make_unique<WrittenSnapshot>(store::SnapshotWriter(*std::move(state), std::move(header)),
                                           std::move(summary));
}

void Node::Restore(std::unique_ptr<store::SnapshotFile> snapshot) {
  restoring_ = true;
  restorer_ = std::make_unique<Restorer>(
      std::move(snapshot),
      [this](std::string command, absl::Duration limit, api::Done done) {
        SubmitOwn(CommandClass::kFollowUp, std::move(command), limit, std::move(done));
      },
      [this] { return leader().id == kNoNode ? ClockPair() : loop_.Clocks(); },
      [this](Restorer::End end, std::string event) {
        restore_refused_ = end == Restorer::End::kRefused;
        restoring_ = false;
        Announce(std::move(event));
      });
}

void Node::AwaitRestore(const std::string& file) {
  restoring_ = true;
  NoteRestoreState();
  if (restoring_) Announce("restore_file_missing file=" + Quoted(file));
}

void Node::NoteRestoreState() {
  const queue::RestoreState state = store_->restore_state();
  restored_ = state != queue::RestoreState::kNone;
  half_restored_ = state == queue::RestoreState::kIncomplete;
  if (!restoring_ || restorer_ != nullptr || half_restored_) return;
  if (state == queue::RestoreState::kComplete || HasQueues()) restoring_ = false;
}

bool Node::HasQueues() const {
  const absl::StatusOr<api::QueueStatsPage> page = reads_->ReadQueuePage("", 1, WithDemand::kLeftOut);
  return page.ok() && !page->queues.empty();
}

// If a node has a backup to restore, but other data too, that data stays readable. Its operator may need it.
std::optional<NoData> Node::WhyNoData() const {
  const bool awaited = restoring_ && store_->restore_state() == queue::RestoreState::kNone && !HasQueues();
  if (awaited || store_->restore_state() == queue::RestoreState::kIncomplete) return NoData::kRestoring;
  // A new cluster is ready a moment before it has applied its first entry.
  return store_->applied().index == 0 && !loop_.caught_up() ? std::optional(NoData::kNothingYet) : std::nullopt;
}

std::string Node::restore_problem() const {
  if (restoring_ && restorer_ == nullptr) {
    return "the file in --restore is missing, so the node waits for other nodes to send it the tasks";
  }
  if (restoring_) return "the cluster is being restored from a snapshot";
  if (half_restored_) {
    return "the cluster is being restored from a snapshot, and has only a part of it; if that lasts, start a node with "
           "--restore and the same file";
  }
  if (!restore_refused_) return "";
  return "the snapshot was not restored, because the cluster has other data; start without --restore, or save that "
         "data with `fila cluster snapshot FILE`, stop all nodes, and start them with empty data directories";
}

}  // namespace fila::node
