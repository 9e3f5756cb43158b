// What a leader knows of one follower's log, and what it has sent there (rule "Prepare"). Pure.
//
// The three states follow the idea of `Progress` in etcd's raft:
//
//   probe     The end of the follower's log is unknown. It gets no entries until it says where that is.
//   stream    It gets each new entry in a PREPARE, within a window of bytes in flight.
//   catch up  It is too far behind for that, or has not accepted this epoch. It asks for each SYNC.
//
//   from               to        when
//   any                probe     an epoch begins, the path to the follower changes, or its next entry has left memory
//   probe, catch up    stream    its PREPARE_OK or heartbeat shows that it lacks only a few entries, all in memory
//   any                stream    its SYNC_REQUEST shows the same
//   any                catch up  it sends any other SYNC_REQUEST, or has promised the epoch that now begins
//
// Messages can be late, repeated or lost, so every state can follow every other. Nothing here decides a commit:
// TwoPhaseCommit counts what is prepared. A wrong guess only costs time, or a message that is sent twice.
#ifndef FILA_SERVER_REPLICA_REPLICATION_PROGRESS_H_
#define FILA_SERVER_REPLICA_REPLICATION_PROGRESS_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "server/replica/replication/prepare_timer.h"
#include "server/replica/state/recent_readers.h"

namespace fila::replica {

// Begins by probing. The assertions are about the leader's own logic, so check a follower's numbers against the log
// before they get here. Not thread-safe.
class Progress {
 public:
  enum class State : uint8_t { kProbe, kStream, kCatchUp };

  State state() const { return state_; }
  bool streaming() const { return state_ == State::kStream; }

  // Probes, and forgets what was sent in earlier epochs.
  void BeginEpoch();
  void BecomeProbe() { Enter(State::kProbe, /*next=*/0); }
  // The follower has every entry before `next`. Nothing counts as in flight, even if it was streaming before.
  void BecomeStream(LogIndex next) { Enter(State::kStream, next); }
  void BecomeCatchUp() { Enter(State::kCatchUp, /*next=*/0); }

  // PREPARE.

  LogIndex next() const { return next_; }
  uint64_t bytes_in_flight() const { return bytes_in_flight_; }
  // A PREPARE has left with the entries from next() to `last_index`. Only while streaming.
  void OnEntriesSent(LogIndex last_index, uint64_t bytes, absl::Time now);
  // Only while streaming. The number can rise, because an older answer can arrive after a newer one.
  void SetBytesInFlight(uint64_t bytes);
  // The follower has synced the leader's log up to `last_index`. Only measures how long that took.
  void OnPrepared(LogIndex last_index, absl::Time now) { timer_.OnPrepared(last_index, now); }
  const PrepareTimer& timer() const { return timer_; }

  // SYNC.

  // A SYNC has left with the entries after `base`, and is too large to send twice (rule "Pacing").
  void OnLargeSyncSent(LogIndex base, LogIndex last_index, absl::Time now);
  // Whether a follower that catches up, and has prepared up to `last_index`, has more of such a SYNC coming.
  bool AwaitsRestOfSync(LogIndex last_index) const;
  // Notes a SYNC_REQUEST for the entries after `base`. Returns false if they are on their way. A large SYNC counts as
  // lost after `timeout`.
  [[nodiscard]] bool AdmitSyncRequest(LogIndex base, absl::Time now, absl::Duration timeout);

  // The read of the journal that its next SYNC waits for.
  std::optional<uint64_t> read() const { return read_; }
  // Replaces any earlier read. Only while catching up.
  void AwaitRead(uint64_t request);
  void CancelRead() { read_.reset(); }
  // Returns false if this is not the read that it waits for.
  [[nodiscard]] bool FinishRead(uint64_t request);
  // It has asked for an entry that is damaged on the leader's disk. Returns whether the last such entry was the same.
  [[nodiscard]] bool NoteUnreadable(LogIndex index);

  // The commit index.

  LogIndex sent_commit() const { return sent_commit_; }
  // Meaningful while sent_commit() is behind the leader's commit index.
  absl::Time lacks_commit_since() const { return lacks_commit_since_; }
  void OnCommitSent(LogIndex commit) { sent_commit_ = commit; }
  // The message with the last commit index may be lost.
  void ForgetSentCommit() { sent_commit_ = 0; }
  // The leader's commit index moves on from `previous`.
  void OnCommitAdvanced(LogIndex previous, absl::Time now);

  // The follower's own clients.
  RecentReaders& readers() { return readers_; }
  // Whether it needs entries and the commit index soon, even under light load. Until it knows that the newest
  // configuration, at index `configuration`, is committed, it may be unable to elect another leader.
  bool IsUrgent(LogIndex configuration, absl::Time now) const {
    return readers_.Present(now) || sent_commit_ < configuration;
  }

 private:
  struct LargeSync {
    LogIndex base = 0;
    LogIndex last_index = 0;
    absl::Time sent_at;
  };

  void Enter(State state, LogIndex next);

  State state_ = State::kProbe;
  // The next entry to send.
  // Invariant: at least 1 while streaming, and 0 otherwise. It only rises until the next transition.
  LogIndex next_ = 0;
  // Of the entries that were sent and are not yet prepared.
  // Invariant: 0 unless streaming.
  uint64_t bytes_in_flight_ = 0;
  // The last large SYNC, until a SYNC_REQUEST shows that it has arrived or is lost. It outlasts transitions, because
  // the PREPARE_OK for it can start the stream before that request arrives.
  // Invariant: it has at least one entry.
  std::optional<LargeSync> large_sync_;
  // Invariant: a read begins only while catching up. It may end in any state.
  std::optional<uint64_t> read_;
  LogIndex unreadable_ = 0;  // 0: none
  // As in the last PREPARE or heartbeat. It can fall, because a heartbeat names no more than the leader has synced.
  LogIndex sent_commit_ = 0;
  absl::Time lacks_commit_since_;
  RecentReaders readers_;
  PrepareTimer timer_;
};

}  // namespace fila::replica

#endif  // FILA_SERVER_REPLICA_REPLICATION_PROGRESS_H_
