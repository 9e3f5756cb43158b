// Sends batches of tasks, only so many at the same time that the cluster keeps up. The others wait here, in order.
#ifndef FILA_CLIENT_CPP_PRODUCE_BATCH_PIPELINE_H_
#define FILA_CLIENT_CPP_PRODUCE_BATCH_PIPELINE_H_

#include <deque>
#include <mutex>

#include "client/cpp/base/loop.h"
#include "common/base/aimd_limit.h"
#include "fila/types.h"

namespace fila::client {

class Core;

// Thread-safe.
class BatchPipeline {
 public:
  explicit BatchPipeline(Core& core) : core_(core) {}

  // Calls `done` exactly once.
  void Send(v1::EnqueueBatchRequest request, BatchCallback done);
  // Ends waiting batches with CANCELLED. The client's gate waits for those that were sent.
  void Stop();

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Batch {
    v1::EnqueueBatchRequest request;
    BatchCallback done;
    SteadyTime deadline;
  };

  // Sends as many batches as the limit allows. Unlocks meanwhile.
  void Pump(Lock& lock);
  void Start(Batch batch);
  void OnRetry();
  void OnAnswer(bool ok);
  void EndOverdue();

  Core& core_;
  std::mutex mutex_;
  std::deque<Batch> waiting_;  // by deadline, because all have the same timeout
  bool watching_ = false;      // a timer is set for the first deadline
  bool stopping_ = false;
  int in_flight_ = 0;
  AimdLimit limit_{{.least = 1, .first = 32, .most = 512, .step = 1}};
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_BATCH_PIPELINE_H_
