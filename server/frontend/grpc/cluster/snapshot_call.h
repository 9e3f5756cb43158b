// A ClusterService/CreateSnapshot call: a stream of the bytes of a snapshot.
#ifndef FILA_SERVER_FRONTEND_GRPC_CLUSTER_SNAPSHOT_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CLUSTER_SNAPSHOT_CALL_H_

#include <condition_variable>
#include <memory>
#include <mutex>

#include "fila/v1/cluster.pb.h"
#include "server/frontend/grpc/core/call.h"

namespace fila::api {

// Snapshots that a node sends at the same time. Each has a thread, and the disk keeps its rows until the end.
inline constexpr int kSnapshotsMax = 2;

// Unless the call is `local`, first waits until this node has applied everything that was confirmed before it. Then its
// thread reads and writes, one part after the other. A caller that reads nothing for a minute is disconnected.
class SnapshotCall final : public grpc::ServerWriteReactor<v1::CreateSnapshotResponse>,
                           public OutcomeSink,
                           public Drainable {
 public:
  static SnapshotCall* Start(const Arrival& arrival, const v1::CreateSnapshotRequest& request);

 private:
  SnapshotCall(ApiEnv* env, grpc::CallbackServerContext* context) : env_(env), context_(context) {}

  void Begin(const Arrival& arrival);
  After OnOutcome(uint64_t slot, CallOutcome&& outcome) override;
  void StartThread();
  // On the thread.
  grpc::Status Send();
  bool Write(const v1::CreateSnapshotResponse& response);

  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(CallEnd why) override;
  bool NeedsLeader() const override { return false; }
  void Recheck() override;

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  std::shared_ptr<SnapshotCall> self_;
  v1::CreateSnapshotRequest request_;

  std::mutex mutex_;
  Permit permit_;
  std::condition_variable written_;
  bool writing_ = false;
  bool broken_ = false;  // the caller is gone, or the node stops
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CLUSTER_SNAPSHOT_CALL_H_
