// The part of one simulated process that serves streams with a concurrency. It runs the production KeptLeases, and
// drives it as LeaseKeeper and ConsumeCall do in a real node.
#ifndef FILA_TESTS_SIMULATION_STREAMS_STREAM_HOST_H_
#define FILA_TESTS_SIMULATION_STREAMS_STREAM_HOST_H_

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "server/frontend/shared/leases/kept_leases.h"
#include "tests/simulation/streams/stream_checks.h"
#include "tests/simulation/world/world.h"

namespace fila::sim {

inline constexpr char kStreamQueue[] = "streamed";
// A host's tickets begin here, between those of Clients and those of the operator.
inline constexpr Ticket kFirstHostTicket = uint64_t{1} << 32;

// Not thread-safe. It must outlive its process, because workers and scheduled actions refer to it.
class StreamHost {
 public:
  using Done = std::function<void(const CallOutcome&)>;
  struct Stream {
    StreamNumber number = 0;
    api::KeptLeases::StreamId id = 0;
    StreamTerms terms;
    bool open = true;
    Ticket dequeue = 0;  // the newest
    bool leasing = false;
    v1::ConsumeResponse unread = {};  // the worker takes it from here
  };

  StreamHost(World* world, Node* node, StreamChecks* checks) : world_(world), node_(node), checks_(checks) {}

  // Workers must not use a host that does not respond, except to close a stream.
  bool responds() const { return !down_ && !node_->paused(); }
  // The stream stays valid after it is closed.
  Stream* Open(const StreamTerms& terms, const std::vector<TaskRef>& held);
  void Close(Stream* stream);
  // For a task whose ack or nack has come on the stream.
  void Free(Stream* stream, const TaskRef& task);
  // `done` runs later, also if the process ends first.
  void Submit(std::string command, absl::Duration timeout, Done done);

  void OnReply(const replica::Reply& reply);
  void OnNews(std::span<const LeaseNews> news);
  void OnProcessDown();

  // Checks the open streams, and closes those whose connections have been silent for too long.
  void Inspect();

 private:
  void Finish(Done done, CallOutcome outcome);
  void WakeIfNeeded();
  void Wake();
  void Renew(const api::KeptLeases::Renewal& renewal);
  void Advance(Stream* stream);
  void OnLeased(Stream* stream, const CallOutcome& outcome);

  World* world_;
  Node* node_;
  StreamChecks* checks_;
  api::KeptLeases leases_;
  std::map<api::KeptLeases::StreamId, Stream> streams_;
  std::map<Ticket, Done> calls_;
  Ticket next_ticket_ = kFirstHostTicket;
  Micros wakes_at_ = -1;  // -1: never
  bool down_ = false;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_STREAMS_STREAM_HOST_H_
