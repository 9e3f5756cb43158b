#include "client/cpp/work/settle_pipeline.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"
#include "client/cpp/cluster/core.h"

namespace fila::client {
namespace {

constexpr int kCallsMax = 2;           // per queue; more calls would only be smaller
constexpr size_t kLeasesMax = 1000;    // per call (queue.proto)
constexpr int kFollowUpsMax = 1000;    // per call (queue.proto)
constexpr size_t kBytesMax = 1 << 20;  // a call ends with the item that reaches this
// A larger part would gain little from sharing a call, and its upload would hold up the others.
constexpr size_t kSharedPartBytesMax = 8 << 10;
constexpr size_t kFreeLanesMax = 64;  // kept for reuse

void AnswerAcks(std::vector<AckCallback> callbacks, const absl::StatusOr<v1::SettleResult>& result) {
  for (size_t i = 0; i < callbacks.size(); ++i) {
    if (!result.ok()) {
      std::move(callbacks[i])(result.status());
    } else if (i < static_cast<size_t>(result->ack().results_size())) {
      std::move(callbacks[i])(result->ack().results(static_cast<int>(i)).status());
    } else {
      std::move(callbacks[i])(
          WithOutcome(absl::InternalError("the node sent fewer results than the request has leases"),
                      /*maybe_done=*/true));
    }
  }
}

}  // namespace

void SettlePipeline::Ack(std::string_view queue, v1::LeaseRef lease, AckCallback done) {
  const size_t bytes = lease.result().size();
  if (bytes > kResultBytesMax) {  // the node would refuse all acks of the call
    return std::move(done)(
        absl::InvalidArgumentError(absl::StrCat("the result has ", bytes, " bytes; the limit is ", kResultBytesMax)));
  }
  Add(queue, {.verdict = OneAck{std::move(lease), std::move(done)}, .bytes = bytes});
}

void SettlePipeline::Send(std::string_view queue, Part part) {
  const size_t bytes = part.request.ByteSizeLong();
  const int follow_ups = part.request.complete().follow_ups_size();
  if (bytes > kSharedPartBytesMax) return SendAlone(core_, std::string(queue), std::move(part));
  Add(queue, {.verdict = std::move(part), .bytes = bytes, .follow_ups = follow_ups});
}

void SettlePipeline::Add(std::string_view queue, Item item) {
  std::unique_lock lock(mutex_);
  auto lane = lanes_.find(queue);
  if (lane == lanes_.end()) {
    lane = lanes_.emplace(std::string(queue), std::make_unique<Lane>()).first;
    lane->second->queue = queue;
  }
  item.deadline = Later(std::chrono::steady_clock::now(), core_.options.timeout);
  lane->second->waiting.push_back(std::move(item));
  Pump(*lane->second, lock);
}

void SettlePipeline::Hurry(std::string_view queue) {
  std::unique_lock lock(mutex_);
  const auto lane = lanes_.find(queue);
  if (lane != lanes_.end()) Pump(*lane->second, lock, lane->second->waiting.size());
}

void SettlePipeline::Pump(Lane& lane, std::unique_lock<std::mutex>& lock, size_t hurried) {
  ++lane.pumps;
  while (!lane.waiting.empty() && (lane.calls < kCallsMax || hurried > 0)) {
    ++lane.calls;
    const SteadyTime deadline = lane.waiting.front().deadline;
    const size_t waited = lane.waiting.size();
    std::vector<Part> parts = TakeParts(lane.waiting);
    hurried -= std::min(hurried, waited - lane.waiting.size());
    lock.unlock();
    SendTogether(core_, lane.queue, std::move(parts), deadline, [this, &lane] {
      std::unique_lock later(mutex_);
      --lane.calls;
      Pump(lane, later);
    });
    lock.lock();
  }
  --lane.pumps;
  const bool idle = lane.pumps == 0 && lane.calls == 0 && lane.waiting.empty();
  if (idle && lanes_.size() > kFreeLanesMax) lanes_.erase(lanes_.find(lane.queue));
}

std::vector<Part> SettlePipeline::TakeParts(std::deque<Item>& waiting) const {
  // The call ends at the first deadline, so it leaves out items that have much more time.
  const SteadyTime latest = Later(waiting.front().deadline, core_.options.timeout / 10);
  std::vector<Part> parts;
  Part acks;
  std::vector<AckCallback> callbacks;
  size_t bytes = 0;
  int follow_ups = 0;
  for (size_t leases = 0; !waiting.empty() && leases < kLeasesMax && bytes < kBytesMax; ++leases) {
    Item& item = waiting.front();
    bytes += item.bytes;
    follow_ups += item.follow_ups;
    if (leases > 0 && (item.deadline > latest || follow_ups > kFollowUpsMax)) break;
    if (OneAck* const ack = std::get_if<OneAck>(&item.verdict)) {
      *acks.request.mutable_ack()->add_leases() = std::move(ack->lease);
      callbacks.push_back(std::move(ack->done));
    } else {
      parts.push_back(std::get<Part>(std::move(item.verdict)));
    }
    waiting.pop_front();
  }
  if (callbacks.empty()) return parts;
  acks.done = [callbacks = std::move(callbacks)](const absl::StatusOr<v1::SettleResult>& result) mutable {
    AnswerAcks(std::move(callbacks), result);
  };
  parts.push_back(std::move(acks));
  return parts;
}

}  // namespace fila::client
