// A ClusterService/WatchEvents call: a stream of the node's events.
#ifndef FILA_SERVER_FRONTEND_GRPC_CLUSTER_EVENTS_CALL_H_
#define FILA_SERVER_FRONTEND_GRPC_CLUSTER_EVENTS_CALL_H_

#include <memory>
#include <mutex>
#include <optional>

#include "fila/v1/cluster.pb.h"
#include "server/frontend/grpc/core/call.h"

namespace fila::api {

// Writes the events of its watch, one response at a time. During a write, new events wait in the watch. The watch is
// bounded, and ends if the client reads too slowly.
//
// Threads: the node's threads post a wake-up to the replier. gRPC's threads continue after each write. The object lives
// until gRPC has finished with it.
class EventsCall final : public grpc::ServerWriteReactor<v1::WatchEventsResponse>,
                         public Drainable,
                         public std::enable_shared_from_this<EventsCall> {
 public:
  static EventsCall* Start(const Arrival& arrival, const v1::WatchEventsRequest& request);

  EventsCall(ApiEnv* env, grpc::CallbackServerContext* context) : env_(env), context_(context) {}

 private:
  void Begin(const v1::WatchEventsRequest& request);
  // Call the next three with the lock held.
  void StartWatch(const v1::WatchEventsRequest& request);
  void Advance();
  void WriteNext();

  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(CallEnd why) override;
  bool NeedsLeader() const override { return false; }
  void Recheck() override;

  ApiEnv* const env_;
  grpc::CallbackServerContext* const context_;
  std::shared_ptr<EventsCall> self_;

  std::mutex mutex_;
  Permit permit_;
  std::unique_ptr<EventWatch> watch_;
  v1::WatchEventsResponse response_;
  std::optional<grpc::Status> end_;
  bool revoked_ = false;      // the caller lost its permission, and `end_` says so
  bool first_ready_ = false;  // `response_` has the recent events, and is not written yet
  bool writing_ = false;
  bool finished_ = false;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CLUSTER_EVENTS_CALL_H_
