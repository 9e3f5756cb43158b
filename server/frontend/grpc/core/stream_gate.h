// What a stream in both directions gets from the entry. Its messages name their queues, so the entry can't check them.
// Instead, it keeps the node from the stream: only Admit hands that out, and only for a queue that the caller may use.
#ifndef FILA_SERVER_FRONTEND_GRPC_CORE_STREAM_GATE_H_
#define FILA_SERVER_FRONTEND_GRPC_CORE_STREAM_GATE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "server/frontend/grpc/core/call.h"

namespace fila::api {

// Admit and Renew must not run at the same time. The rest is thread-safe. Never add an accessor that leads to the node.
class StreamGate {
 public:
  explicit StreamGate(Arrival arrival) : arrival_(std::move(arrival)) {}

  // Sets `*node` if the caller has the method's permission for `queue`. Use it for that queue only.
  [[nodiscard]] Refusal Admit(std::string_view queue, Backend** node) const {
    if (Refusal refusal = arrival_.permit.Check(queue)) return refusal;
    *node = arrival_.env->backend;
    return std::nullopt;
  }
  // The same for the keeper of leases.
  [[nodiscard]] Refusal Admit(std::string_view queue, LeaseKeeper** keeper) const {
    if (Refusal refusal = arrival_.permit.Check(queue)) return refusal;
    *keeper = arrival_.env->leases.get();
    return std::nullopt;
  }
  // As Permit::Renew.
  Refusal Renew(std::optional<std::string_view> queue) { return arrival_.permit.Renew(arrival_.env->access, queue); }

  grpc::CallbackServerContext* context() const { return arrival_.context; }
  uint64_t lamport() const { return arrival_.lamport; }

  // As in ApiEnv.
  const ApiSettings& settings() const { return arrival_.env->settings; }
  Replier& replier() const { return arrival_.env->replier; }
  StreamRegistry& streams() const { return arrival_.env->streams; }
  RetryPacer& retries() const { return arrival_.env->retries; }
  LargeEnqueues& large_enqueues() const { return arrival_.env->large_enqueues; }
  WorkerRegistry* workers() const { return arrival_.env->workers.get(); }
  Error EnqueueError(CallEnd end) const { return api::EnqueueError(arrival_.env, end); }
  // Returns a function that reads the pulse of the caller's connection. It can outlive the call.
  std::function<Pulse()> PulseMeter() const {
    return [env = arrival_.env, peer = PeerOf(*arrival_.context)] { return env->pulse_of(peer); };
  }
  void HangUp() const { arrival_.env->hang_up(PeerOf(*arrival_.context)); }
  void HangUpIfSentAway() const { api::HangUpIfSentAway(*arrival_.env, *arrival_.context); }

 private:
  Arrival arrival_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_CORE_STREAM_GATE_H_
