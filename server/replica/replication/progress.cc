#include "server/replica/replication/progress.h"

#include <utility>

#include "common/base/invariant.h"

namespace fila::replica {

// The follower's clients and the damage on this disk don't depend on the epoch, so they stay.
void Progress::BeginEpoch() {
  BecomeProbe();
  large_sync_.reset();
  read_.reset();
  sent_commit_ = 0;
  timer_ = {};
}

void Progress::Enter(State state, LogIndex next) {
  FILA_INVARIANT((state == State::kStream) == (next != 0), "a stream has a next entry, and no other state has one");
  state_ = state;
  next_ = next;
  bytes_in_flight_ = 0;
}

void Progress::OnEntriesSent(LogIndex last_index, uint64_t bytes, absl::Time now) {
  FILA_INVARIANT(streaming(), "only a streaming follower gets entries in a PREPARE");
  FILA_INVARIANT(last_index >= next_, "a stream only moves forward");
  next_ = last_index + 1;
  bytes_in_flight_ += bytes;
  timer_.OnSent(last_index, now);
}

void Progress::SetBytesInFlight(uint64_t bytes) {
  FILA_INVARIANT(streaming(), "only a stream has bytes in flight");
  bytes_in_flight_ = bytes;
}

void Progress::OnLargeSyncSent(LogIndex base, LogIndex last_index, absl::Time now) {
  FILA_INVARIANT(base < last_index, "a large SYNC has entries");
  large_sync_ = LargeSync{.base = base, .last_index = last_index, .sent_at = now};
}

bool Progress::AwaitsRestOfSync(LogIndex last_index) const {
  return state_ == State::kCatchUp && large_sync_ && last_index < large_sync_->last_index;
}

// Rule "Pacing": a heartbeat can pass a SYNC, and then the follower asks for what is on its way. And if its PREPARE_OK
// for that SYNC has started the stream, the entries after the SYNC are on their way too. A follower that is ignored
// wrongly asks again.
bool Progress::AdmitSyncRequest(LogIndex base, absl::Time now, absl::Duration timeout) {
  if (!large_sync_) return true;
  const LargeSync sync = *large_sync_;
  if (state_ == State::kCatchUp && base == sync.base && now < sync.sent_at + timeout) return false;
  large_sync_.reset();
  return !streaming() || base != sync.last_index;
}

void Progress::AwaitRead(uint64_t request) {
  FILA_INVARIANT(state_ == State::kCatchUp, "the journal is read only for a follower that catches up");
  read_ = request;
}

bool Progress::FinishRead(uint64_t request) {
  if (read_ != request) return false;
  read_.reset();
  return true;
}

bool Progress::NoteUnreadable(LogIndex index) { return std::exchange(unreadable_, index) == index; }

void Progress::OnCommitAdvanced(LogIndex previous, absl::Time now) {
  if (sent_commit_ >= previous) lacks_commit_since_ = now;
}

}  // namespace fila::replica
