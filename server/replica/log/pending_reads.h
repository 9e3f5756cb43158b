// The reads that the journal has not answered yet, and what each is for. Pure.
//
// After an adoption, the journal's readers may still see the old log until the ADOPT record is synced (rule 7). So
// reads wait here until then.
#ifndef FILA_SERVER_REPLICA_LOG_PENDING_READS_H_
#define FILA_SERVER_REPLICA_LOG_PENDING_READS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/invariant.h"
#include "common/cluster/ids.h"
#include "server/replica/effects.h"

namespace fila::replica {

struct PendingRead {
  enum class Purpose { kApply, kSync, kFetch } purpose = Purpose::kApply;
  NodeId peer = kNoNode;
  Epoch epoch;
  LogIndex from = 0;
  uint64_t base_hash = 0;   // kSync: the requester's hash at the entry before `from`
  LogIndex stage_base = 0;  // kSync

  friend bool operator==(const PendingRead&, const PendingRead&) = default;
};

// Not thread-safe.
class PendingReads {
 public:
  // Returns the request's number. TakeReady returns the read itself.
  uint64_t Add(PendingRead read, LogIndex to, uint64_t bytes_max) {
    const uint64_t request = ++last_request_;
    held_.push_back({.request = request, .from = read.from, .to = to, .bytes_max = bytes_max});
    reads_.emplace(request, std::move(read));
    return request;
  }
  // The record at `position` adopts another log.
  void HoldUntilSynced(uint64_t position) { allowed_from_ = position; }
  std::vector<ReadLog> TakeReady(uint64_t synced_position, absl::Time now) {
    if (!AnyIssued()) awaited_since_ = now;
    return synced_position < allowed_from_ ? std::vector<ReadLog>() : std::exchange(held_, {});
  }

  PendingRead Take(uint64_t request, absl::Time now) {
    const auto found = reads_.find(request);
    FILA_INVARIANT(found != reads_.end(), "a read is answered once, and only if it was asked for");
    const PendingRead read = found->second;
    reads_.erase(found);
    awaited_since_ = now;
    return read;
  }

  // How long the journal has had reads to do without finishing one.
  absl::Duration Delay(absl::Time now) const { return AnyIssued() ? now - awaited_since_ : absl::ZeroDuration(); }

  bool IsPending(PendingRead::Purpose purpose) const {
    return std::any_of(reads_.begin(), reads_.end(), [&](const auto& read) { return read.second.purpose == purpose; });
  }
  bool IsPending(const PendingRead& wanted) const {
    return std::any_of(reads_.begin(), reads_.end(), [&wanted](const auto& read) { return read.second == wanted; });
  }
  bool IsPending(uint64_t request, const PendingRead& wanted) const {
    const auto read = reads_.find(request);
    return read != reads_.end() && read->second == wanted;
  }

 private:
  bool AnyIssued() const { return reads_.size() > held_.size(); }

  std::map<uint64_t, PendingRead> reads_;
  std::vector<ReadLog> held_;
  uint64_t allowed_from_ = 0;
  uint64_t last_request_ = 0;
  absl::Time awaited_since_ = absl::InfinitePast();
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_LOG_PENDING_READS_H_
