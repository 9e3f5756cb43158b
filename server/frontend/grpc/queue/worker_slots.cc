#include "server/frontend/grpc/queue/worker_slots.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

constexpr uint32_t kSlotsMax = 10'000;                        // queue.proto
constexpr size_t kEndedLeaseBytesMax = kTaskIdBytesMax + 32;  // in a response

}  // namespace

Refusal CheckSlots(const v1::ConsumeStart& start, const ApiSettings& settings) {
  if (start.concurrency() == 0) {
    if (start.held().empty()) return std::nullopt;
    return BadField("held", "CONCURRENCY_MISSING", "needs concurrency");
  }
  if (start.concurrency() > kSlotsMax) return BadField("concurrency", "CONCURRENCY_OUT_OF_RANGE", "must be 1-10,000");
  if (start.return_unbegun()) {
    return BadField("return_unbegun", "CONCURRENCY_WITH_CREDIT", "can't be used with concurrency");
  }
  // The parser has refused a longer list than the most slots.
  for (int i = 0; i < start.held_size(); ++i) {
    if (!IsTaskId(start.held(i).task_id())) return BadTaskId(absl::StrCat("held[", i, "].task_id"));
  }
  // A worker should outlast this. Even a new cluster can refuse it, if it restarts without a node while empty.
  Refusal refusal = Require(kKeptLeases, settings);
  if (refusal && refusal->code == grpc::StatusCode::FAILED_PRECONDITION) refusal->retry_after = absl::Seconds(1);
  return refusal;
}

WorkerSlots::WorkerSlots(LeaseKeeper* keeper, const v1::ConsumeStart& start, const storage::v1::LeaseCommand& terms,
                         LeaseKeeper::Watcher watcher)
    : keeper_(keeper),
      concurrency_(start.concurrency()),
      pulse_(watcher.pulse),
      stream_(keeper->Open(terms, start.held(), std::move(watcher))) {}

uint64_t WorkerSlots::free() const {
  return concurrency_ - std::min<uint64_t>(concurrency_, keeper_->SlotsTaken(stream_));
}

bool WorkerSlots::HasEnded() {
  std::ranges::move(keeper_->TakeEnded(stream_), std::back_inserter(ended_));
  return !ended_.empty();
}

bool WorkerSlots::TellEnded(v1::ConsumeResponse* response) {
  if (!HasEnded()) return false;
  for (size_t bytes = response->ByteSizeLong(); !ended_.empty(); ended_.pop_front()) {
    if ((bytes += kEndedLeaseBytesMax) > kAnswerBytesMax) break;
    *response->add_ended() = std::move(ended_.front());
  }
  return true;
}

}  // namespace fila::api
