// Compares the task states of all nodes, and has wrong ones replaced.
//
// An entry of the log makes every node compute a digest of its state at that index, and send it back as another entry.
// A node that is still busy with one digest skips to the newest of the comparisons that began meanwhile.
#ifndef FILA_SERVER_NODE_STORAGE_VERIFIER_H_
#define FILA_SERVER_NODE_STORAGE_VERIFIER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fila/v1/cluster.pb.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/node/base/job_thread.h"
#include "server/node/base/own_calls.h"
#include "server/queue/outcome.h"
#include "server/store/store.h"

namespace fila::node {

class Verifier {
 public:
  // `node` and `store` outlive this. `replace_state` is called on the apply thread if this node's state is wrong.
  Verifier(api::Backend* node, store::Store* store, std::function<void()> replace_state);
  ~Verifier() { Stop(); }
  Verifier(const Verifier&) = delete;
  Verifier& operator=(const Verifier&) = delete;

  // See api::Backend::VerifyReplicas. Any thread.
  absl::StatusOr<v1::VerifyReplicasResponse> Verify(bool repair, absl::Duration limit);
  // On the apply thread.
  void OnApplied(std::vector<queue::VerifyStep> steps);
  // A copy at `index` has replaced this node's damaged state, so it may have skipped a comparison. Never blocks.
  void OnRepaired(LogIndex index, std::string damage);
  // Ends calls of Verify. Never waits for the disk.
  void EndCalls();
  // Also ends the thread. Can be repeated.
  void Stop();

 private:
  using Digests = std::map<uint32_t, storage::v1::StateDigest>;  // by node

  void SendDigest(LogIndex index);
  void Report(storage::v1::StateDigest digest);
  // Waits until every node has answered or has been unreachable for a while.
  absl::StatusOr<v1::VerifyReplicasResponse> Compare(absl::Time until);
  // One attempt. ABORTED: a node was repaired meanwhile; `repaired` gets it, and what was damaged.
  absl::StatusOr<v1::VerifyReplicasResponse> CompareOnce(absl::Time until, std::map<uint32_t, std::string>* repaired);
  v1::VerifyReplicasResponse Judge(const v1::GetClusterStatusResponse& cluster, const Digests& digests,
                                   const Digests& damaged);
  // Those of the most complete comparison that began at `index` or later.
  Digests DigestsFrom(LogIndex index, const v1::GetClusterStatusResponse& cluster);
  Digests DamageSince(LogIndex index);
  // Turns the beginning of rows' keys into words.
  std::string Describe(std::string_view prefix);

  api::Backend* const node_;
  store::Store* const store_;
  const std::function<void()> replace_state_;

  std::mutex turn_;  // of Verify
  OwnCalls calls_;   // of Verify

  std::mutex mutex_;
  std::map<LogIndex, Digests> digests_;  // the newest
  Digests damage_;                       // each node's last report of damage

  std::atomic<bool> stopping_{false};
  OwnCalls reports_;       // of digest_thread_
  LogIndex digested_ = 0;  // of digest_thread_: the index of its newest digest
  JobThread digest_thread_{"fila:digest"};
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_VERIFIER_H_
