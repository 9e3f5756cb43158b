// Tracks long-running calls, so that the server can end them cleanly when it stops or can't serve, or when
// their callers lose access.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_STREAM_REGISTRY_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_STREAM_REGISTRY_H_

#include <cstddef>
#include <mutex>
#include <unordered_set>

#include "server/common/tasks/call.h"

namespace fila::api {

class Drainable {
 public:
  // Reads no more, answers everything that was read, then ends with this error. Can be repeated.
  virtual void Drain(CallEnd why) = 0;
  // If not, it goes on while the node sends its callers away.
  virtual bool NeedsLeader() const { return true; }
  // Ends the call if its caller has lost access. Called regularly.
  virtual void Recheck() = 0;

 protected:
  ~Drainable() = default;
};

// Thread-safe.
class StreamRegistry {
 public:
  // If DrainAll was called before, drains the stream at once.
  void Add(Drainable* stream) {
    std::lock_guard lock(mutex_);
    streams_.insert(stream);
    if (draining_) stream->Drain(CallEnd::kStopping);
  }
  // The registry does not use the stream after this.
  void Remove(Drainable* stream) {
    std::lock_guard lock(mutex_);
    streams_.erase(stream);
  }
  size_t size() {
    std::lock_guard lock(mutex_);
    return streams_.size();
  }
  void RecheckAll() {
    std::lock_guard lock(mutex_);
    for (Drainable* stream : streams_) stream->Recheck();
  }
  void DrainAll() {
    std::lock_guard lock(mutex_);
    draining_ = true;
    for (Drainable* stream : streams_) stream->Drain(CallEnd::kStopping);
  }
  void SendAway(CallEnd why) {
    std::lock_guard lock(mutex_);
    for (Drainable* stream : streams_) {
      if (stream->NeedsLeader()) stream->Drain(why);
    }
  }

 private:
  std::mutex mutex_;
  std::unordered_set<Drainable*> streams_;
  bool draining_ = false;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_STREAM_REGISTRY_H_
