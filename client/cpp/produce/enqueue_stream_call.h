// The gRPC reactor for one EnqueueStream call. It only passes events on to the enqueue pipeline.
#ifndef FILA_CLIENT_CPP_PRODUCE_ENQUEUE_STREAM_CALL_H_
#define FILA_CLIENT_CPP_PRODUCE_ENQUEUE_STREAM_CALL_H_

#include <grpcpp/client_context.h>
#include <grpcpp/support/client_callback.h>

#include <atomic>
#include <memory>
#include <utility>

#include "client/cpp/cluster/node.h"

namespace fila::client {

class Core;
class EnqueuePipeline;

// Owns itself from Start until gRPC has finished with it.
class EnqueueStreamCall final : public grpc::ClientBidiReactor<v1::EnqueueStreamRequest, v1::EnqueueStreamResponse> {
 public:
  EnqueueStreamCall(Core& core, EnqueuePipeline& pipeline, Node::Ptr node);

  void Start(std::shared_ptr<EnqueueStreamCall> self);
  // Writes one request. Don't write the next one before OnWriteDone, and don't change `request` until then. Before
  // Write, call Hold under the pipeline's lock, while this is its current stream. Write releases that hold.
  void Hold() { AddHold(); }
  void Write(const v1::EnqueueStreamRequest* request);
  // Cancels the call. Can be repeated.
  void Close();

  const Node::Ptr& node() const { return node_; }
  // See Node::Reconsider. A stream keeps the token that it began with.
  Failure Reconsider(Failure failure) const { return node_->Reconsider(std::move(failure), token_version_); }

  // Guarded by the pipeline's mutex.
  bool writing = false;
  bool closed = false;  // by this client
  bool ended = false;   // by the node: write nothing more, the hold is gone

  void OnWriteDone(bool ok) override;
  void OnReadDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

 private:
  // Releases, once, the hold that allows writes from other threads. Call this when nothing more will be written.
  void ReleaseHold();

  Core& core_;
  EnqueuePipeline& pipeline_;
  const Node::Ptr node_;
  grpc::ClientContext context_;
  v1::EnqueueStreamResponse response_;
  uint64_t token_version_ = 0;
  bool metadata_read_ = false;
  std::atomic<bool> held_{true};
  std::shared_ptr<EnqueueStreamCall> self_;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_ENQUEUE_STREAM_CALL_H_
