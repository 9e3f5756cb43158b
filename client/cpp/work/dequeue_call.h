// A Dequeue that leaves no task leased when it fails or is cancelled.
//
// A node does not know whether its answer arrived: it may answer just when the call is cancelled or times out. So the
// client repeats the request with the same request_id, which returns the leases of the first call, and then returns the
// tasks to the queue.
#ifndef FILA_CLIENT_CPP_WORK_DEQUEUE_CALL_H_
#define FILA_CLIENT_CPP_WORK_DEQUEUE_CALL_H_

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <set>

#include "fila/types.h"

namespace fila::client {

class Core;
class DequeueCall;

// The unfinished dequeues of a client. Thread-safe.
class Dequeues {
 public:
  explicit Dequeues(Core& core) : core_(core) {}

  // `held` is as in CallPlan.
  CancelCall Run(v1::DequeueRequest request, Callback<v1::DequeueResponse> done, std::function<bool()> held);
  // Cancels all of them and waits until they have ended. Part of stopping the client.
  void Stop();

 private:
  friend class DequeueCall;
  void Remove(const std::shared_ptr<DequeueCall>& call);

  Core& core_;
  std::mutex mutex_;
  std::condition_variable empty_;
  std::set<std::shared_ptr<DequeueCall>> calls_;
  bool stopping_ = false;
};

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_WORK_DEQUEUE_CALL_H_
