#include "client/cpp/work/ack_pipeline.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/cluster/calls.h"
#include "client/cpp/cluster/core.h"
#include "client/cpp/cluster/unary_call.h"

namespace fila::client {
namespace {

constexpr int kCallsMax = 2;           // per queue; more calls would only be smaller
constexpr size_t kLeasesMax = 1000;    // per call (queue.proto)
constexpr size_t kBytesMax = 1 << 20;  // of results, per call
constexpr size_t kFreeLanesMax = 64;   // kept for reuse

}  // namespace

void AckPipeline::Ack(std::string_view queue, v1::LeaseRef lease, AckCallback done) {
  if (lease.result().size() > kResultBytesMax) {  // the node would refuse all acks of the call
    return std::move(done)(absl::InvalidArgumentError(
        absl::StrCat("the result has ", lease.result().size(), " bytes; the limit is ", kResultBytesMax)));
  }
  std::unique_lock lock(mutex_);
  auto lane = lanes_.find(queue);
  if (lane == lanes_.end()) {
    lane = lanes_.emplace(std::string(queue), std::make_unique<Lane>()).first;
    lane->second->queue = queue;
  }
  const SteadyTime deadline = Later(std::chrono::steady_clock::now(), core_.options.timeout);
  lane->second->waiting.push_back({std::move(lease), std::move(done), deadline});
  Pump(*lane->second, lock);
}

void AckPipeline::Hurry(std::string_view queue) {
  std::unique_lock lock(mutex_);
  const auto lane = lanes_.find(queue);
  if (lane != lanes_.end()) Pump(*lane->second, lock, lane->second->waiting.size());
}

void AckPipeline::Pump(Lane& lane, std::unique_lock<std::mutex>& lock, size_t hurried) {
  ++lane.pumps;
  while (!lane.waiting.empty() && (lane.calls < kCallsMax || hurried > 0)) {
    ++lane.calls;
    const size_t count = std::min(lane.waiting.size(), kLeasesMax);
    v1::AckRequest request;
    request.set_queue(lane.queue);
    request.mutable_leases()->Reserve(static_cast<int>(count));
    std::vector<AckCallback> callbacks;
    callbacks.reserve(count);
    size_t bytes = 0;
    // The call ends at the first deadline, so it leaves out acks that have much more time.
    const SteadyTime deadline = lane.waiting.front().deadline;
    const SteadyTime latest = Later(deadline, core_.options.timeout / 10);
    for (size_t i = 0; i < count && bytes < kBytesMax && lane.waiting.front().deadline <= latest; ++i) {
      bytes += lane.waiting.front().lease.result().size();
      *request.add_leases() = std::move(lane.waiting.front().lease);
      callbacks.push_back(std::move(lane.waiting.front().done));
      lane.waiting.pop_front();
    }
    hurried -= std::min(hurried, callbacks.size());
    lock.unlock();
    UnaryCall<v1::AckRequest, v1::AckResponse>::Run(
        core_, {.timeout = absl::FromChrono(deadline - std::chrono::steady_clock::now())}, StartAck, std::move(request),
        [this, &lane, callbacks = std::move(callbacks)](absl::StatusOr<v1::AckResponse> response, CallNotes) mutable {
          OnAnswer(lane, std::move(callbacks), std::move(response));
        });
    lock.lock();
  }
  --lane.pumps;
  const bool idle = lane.pumps == 0 && lane.calls == 0 && lane.waiting.empty();
  if (idle && lanes_.size() > kFreeLanesMax) lanes_.erase(lanes_.find(lane.queue));
}

void AckPipeline::OnAnswer(Lane& lane, std::vector<AckCallback> callbacks, absl::StatusOr<v1::AckResponse> response) {
  for (size_t i = 0; i < callbacks.size(); ++i) {
    if (!response.ok()) {
      std::move(callbacks[i])(response.status());
    } else if (i < static_cast<size_t>(response->results_size())) {
      std::move(callbacks[i])(response->results(static_cast<int>(i)).status());
    } else {
      std::move(callbacks[i])(
          WithOutcome(absl::InternalError("the node sent fewer results than the request has leases"),
                      /*maybe_done=*/true));
    }
  }
  std::unique_lock lock(mutex_);
  --lane.calls;
  Pump(lane, lock);
}

}  // namespace fila::client
