// The rows of the task state: keys and values.
//
// A key starts with a byte for its kind. Numbers follow in big-endian, so that they sort correctly. Names come last, so
// that no two keys collide. Queues have a replicated number, and tasks a sequence number; neither is ever used again,
// except that a task inherits the number of one that it replaces. Lanes come and go so often that their numbers are
// used again.
//
//   M                        counters, and how far the log is applied
//   C                        the newest configuration: who the members are
//   t                        how far cluster time was from the wall clock; only if it ever was
//   Q name                   a queue: its number, settings, counts, head positions
//   N queue                  its name
//   S queue                  its settings
//   T queue task-id          a task's state; after its end, what is needed to recognise repeats. Until the first lease
//                            of a task in the line, only its place there
//   F queue sequence         the line: a task that was ready at once, with its first state and its content. A lease
//                            moves the queue's head past this row, and it stays until the task ends
//   R queue sequence         a task that is ready again, or ready after a delay. With a lane's number instead of the
//                            queue's: a ready task of that lane, perhaps with a copy of its first state
//   r queue position         a ready task that keeps coming back (rotation.h); or with a lane's number, as R
//   W queue sequence         a task that was delayed at first, has a key or is in a lane, with its content
//   P queue sequence         the content of a task that is too long for F and W
//   A queue sequence         how a task's attempts ended; only if one ended without an ack
//   a queue sequence hash    a stack trace of these attempts
//   Z queue sequence         a dead task
//   e queue sequence         a task that has failed and is being retried
//   d queue ~number          an ended task in the queue's history. Its rows of kinds P, c, A and a stay until it goes
//   i queue hash ~number     leads to it from its id, or from its group
//   q queue sequence         a ready task that resumes, with its lane. It also has a row of kind R (resuming.h)
//   u queue era order        a ready suspect, by priority, attempt and sequence, with its lane. `era` is the queue's
//                            `removed_below`
//   G lane                   a lane: the tasks of a queue with one priority and group, if it is not 0 and none
//   J lanes priority group   its number. `lanes` is a number for all lanes of a queue; a purge gives it a new one
//   I lanes priority turn    a lane that can deliver a task; the lowest turn of the highest priority is next. Parked
//                            lanes come last, and active ones have no such row (lane_turn.h)
//   g queue group            a group that has settings of its own, is snoozed, or has used some of its rate
//   h wake-time queue group  when such a group opens, or may be forgotten
//   k queue key              the task that a new one with this key replaces
//   j queue key              the newest task with this key that was delivered, until it ends
//   m queue key              the task with this key that is leased
//   p queue key sequence     a task that waits for that lease to end
//   l key revoked queue id   a task that has a revoke key and has not ended (revocation_rows.h)
//   v scope/key              a key that was revoked. With only a scope: how many were
//   o scope/ slot            the newest revoked keys of a scope, in a ring
//   L deadline token         a lease
//   D due-time sequence      a delayed task
//   E due-time sequence      a task that must not be delivered later, or a dead one that is dropped then. Without a
//                            queue: a set that may be forgotten then
//   K name                   a schedule
//   H look-time number       a schedule that ticks, and when the leader looks at it, by its wall clock
//   s name                   a set: its counts; or a tombstone (set_states.h)
//   n number                 its name, and its follow-up task without the content. Members know only the number
//   c number                 the content of its follow-up task. It belongs to that task once the set has finished
//   y set member             a task in a set. Tasks get their number as a member when they first join one
//   ! set queue task-id      the newest member with this id that has ended; without a queue: an inner set, by its name
//   z member                 what has become of it, with its result; only once it has ended, or is shared
//   = queue task-id          that number, if the newest task with this id has ended, and has such a row
//   ~ member set             a set that shares this unfinished task
//   ? member                 not all of those sets, or an inner set's parent, know its state yet; the next to tell
//   f set                    a set that is gone, and the next of its members to delete
//   w queue                  it has rows of removed tasks to sweep, or groups, lanes or tasks to review
//   O                        how far a snapshot is restored
//   B queue request          the outcome of a redrive or purge, for repeats; without a queue: of a schedule or set
//   Y queue task-id          the call whose task was refused. Without a queue: a call and the set that refused it
//   b queue task-id call     a call that has met this id, and the task that it met. Not for the call in the task's row
//   x queue task-id          how many rows of kind X name earlier tasks with this id
//   X end-of-window unique   ended tasks, outcomes or refusals to forget; or a wake-up (wake_ups.h)
//   U queue worker request   the leases that a request got
//   V queue worker request   how many of these are live, and what became of the responses
//   V                        the number of the format; only in a node's store
#ifndef FILA_SERVER_QUEUE_ROWS_ROWS_H_
#define FILA_SERVER_QUEUE_ROWS_ROWS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/cluster/ids.h"
#include "server/common/consensus/configuration.h"
#include "server/common/tasks/task_options.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/lane_turn.h"
#include "server/queue/rows/row_bytes.h"

namespace fila::queue {

// Each needs a line in the table of row_kinds.cc.
enum class RowKind : char {
  kMeta = 'M',
  kConfiguration = 'C',
  kQueue = 'Q',
  kQueueName = 'N',
  kSettings = 'S',
  kTask = 'T',
  kLine = 'F',
  kReturned = 'R',
  kLater = 'W',
  kContent = 'P',
  kAttempts = 'A',
  kDead = 'Z',
  kRestore = 'O',
  kSchedule = 'K',
  kTickDue = 'H',
  kOutcome = 'B',
  kRefusal = 'Y',
  kLane = 'G',
  kLaneName = 'J',
  kTurn = 'I',
  kLeaseDue = 'L',
  kDelayDue = 'D',
  kExpiryDue = 'E',
  kForgetDue = 'X',
  kRequest = 'U',
  kRequestState = 'V',
  kSuspect = 'u',
  kSet = 's',
  kSetNumber = 'n',
  kFollowUp = 'c',
  kSweep = 'w',
  kGroup = 'g',
  kGroupDue = 'h',
  kReplaceable = 'k',
  kDelivered = 'j',
  kRotation = 'r',
  kStackTrace = 'a',
  kKept = 'd',
  kKeptIndex = 'i',
  kRevocable = 'l',
  kRevoked = 'v',
  kRevokedRing = 'o',
  kClock = 't',
  kRetrying = 'e',
  kRunning = 'm',
  kHeld = 'p',
  kCall = 'b',
  kReusedId = 'x',
  kResuming = 'q',
  kMember = 'y',
  kEndedMember = '!',
  kMemberRecord = 'z',
  kMemberId = '=',
  kSharer = '~',
  kMemberNews = '?',
  kSetSweep = 'f',
};

// How many of a task's newest attempts are remembered, and how much of a nack's reason. This keeps the row below 16 KB.
inline constexpr size_t kAttemptsKeptMax = 20;
inline constexpr size_t kAttemptReasonBytesMax = 256;
// How many of a task's newest nacks are remembered, to recognise repeats. As many as a queue can allow attempts
// (kMaxAttemptsMax).
inline constexpr size_t kNacksKeptMax = 1000;
// The same for extensions of a lease.
inline constexpr size_t kExtensionsKeptMax = 8;
// How much of a progress report's note is kept.
inline constexpr size_t kProgressNoteBytesMax = 256;
// Longer content has a row of its own, so that a scan of the line does not read it.
inline constexpr size_t kLineContentBytesMax = 4096;
// Lanes have numbers from here on, and queues below, because both are part of the same keys.
inline constexpr uint32_t kLanesFrom = uint32_t{1} << 31;
// Priorities are from 0 to this.
inline constexpr uint32_t kPriorityMax = 9;
// Stands for no queue in keys.
inline constexpr uint32_t kNoQueue = 0;
// Mean that there is no such time, or no such sequence number.
inline constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
inline constexpr uint64_t kNoSequence = std::numeric_limits<uint64_t>::max();

// Appends to a list that only keeps its newest values.
template <typename T>
void KeepNewest(const T& value, size_t kept_max, std::vector<T>* list) {
  if (list->size() >= kept_max) list->erase(list->begin());
  list->push_back(value);
}

// Keys. Each function overwrites *key and returns a view of it, so that callers can reuse one string.
std::string_view KindKey(RowKind kind, std::string* key);
std::string_view QueueKey(std::string_view name, std::string* key);
std::string_view ScheduleKey(std::string_view name, std::string* key);
std::string_view SetKey(std::string_view name, std::string* key);
// For kSetNumber, kFollowUp and kSetSweep, and the start of kEndedMember;
// with a member's number, for kMemberRecord and kMemberNews.
std::string_view SetNumberKey(RowKind kind, uint64_t set, std::string* key);
// For kMember and kSharer.
std::string_view PairKey(RowKind kind, uint64_t first, uint64_t second, std::string* key);
// A deleted queue has such a name until its rows are gone.
std::string DeletedQueueName(uint32_t queue);
// A temporary queue that has deleted itself has such a name while it remembers its tasks. It counts as deleted.
std::string DormantQueueName(std::string_view name);
inline bool IsDeletedQueue(std::string_view name) { return !name.empty() && name.front() == '\0'; }
// For kQueueName, kSettings, kLane and kSweep.
std::string_view NumberKey(RowKind kind, uint32_t queue, std::string* key);
std::string_view LaneNameKey(uint32_t lanes, uint32_t priority, std::string_view group, std::string* key);
// For kTask, kOutcome, kRefusal, kCall, kReusedId, kGroup, kReplaceable, kDelivered, kRunning and kMemberId.
std::string_view NameKey(RowKind kind, uint32_t queue, std::string_view name, std::string* key);
std::string_view TaskKey(uint32_t queue, std::string_view task_id, std::string* key);
// For kLine, kReturned, kRotation, kLater, kContent, kAttempts, kDead, kRetrying and kResuming.
std::string_view SequenceKey(RowKind kind, uint32_t queue, uint64_t sequence, std::string* key);
std::string_view HeldKey(uint32_t queue, std::string_view replace_key, uint64_t sequence, std::string* key);
std::string_view TurnKey(uint32_t lanes, uint32_t priority, uint64_t turn, std::string* key);
// For kLeaseDue, kDelayDue, kExpiryDue, kForgetDue and kTickDue.
std::string_view DueKey(RowKind kind, int64_t due_us, uint64_t unique, std::string* key);
// For kRequest and kRequestState.
std::string_view RequestKey(RowKind kind, uint32_t queue, std::string_view worker_id, std::string_view request_id,
                            std::string* key);

uint64_t SequenceOf(std::string_view sequence_key);
int64_t DueTimeOf(std::string_view due_key);

// How far the retries of older versions have been added to the index (retry_review.h).
struct RetryReviewRow {
  std::string queue = {};  // those before it, by name, are done
  uint64_t from = 0;       // its next place
  uint64_t to = 0;         // tasks from this place on are newer than the index
};

// How far the failed tasks of older versions have been counted in their lanes (failure_review.h).
struct FailureReviewRow {
  std::string queue = {};  // those before it, by name, are done
  bool in_dead = false;    // its retries are done
  uint64_t from = 0;       // its next place
};

// The state machine's counters, and how far it has applied the log.
struct MetaRow {
  AppliedState applied;
  int64_t lease_floor_us = 0;      // no lease expires before this cluster time
  int64_t delay_due_us = kNever;   // no delayed task is due earlier
  int64_t forget_due_us = kNever;  // no dedup window ends earlier
  int64_t expiry_due_us = kNever;  // no task expires earlier
  uint64_t next_token = 1;
  uint64_t next_sequence = 1;
  uint32_t next_queue = 1;
  uint64_t lanes_made = 0;         // after the first 2^31, their numbers are used again
  uint64_t task_count = 0;         // ended tasks excluded
  std::vector<uint32_t> sweeping;  // queues to sweep, in order; before kApplyVersionOfSweepTurns
  uint32_t kept_version = 0;       // the newest that a batch has named, if that is kApplyVersionKept or later
  uint64_t sweeps = 0;             // rows of kind kSweep
  uint32_t sweep_from = 0;         // the first of them from this queue on is next
  int64_t group_due_us = kNever;   // no row of kind kGroupDue is earlier
  std::optional<RetryReviewRow> retry_review;
  std::optional<FailureReviewRow> failure_review;
  uint64_t set_sweeps = 0;   // rows of kind kSetSweep
  uint64_t member_news = 0;  // rows of kind kMemberNews

  // Rows of kind kForgetDue before this are never read again. During a restore, they come before these counters.
  int64_t forgotten_until_us() const { return next_queue == 1 ? 0 : forget_due_us; }
};
void Encode(const MetaRow& row, std::string* out);
MetaRow DecodeMeta(std::string_view bytes);

void Encode(const Configuration& row, std::string* out);
Configuration DecodeConfiguration(std::string_view bytes);

// How far dequeues have got with the suspects that are behind many blocked ones (task_picker_suspects.cc).
struct SuspectSearch {
  std::string from;      // the key at which it goes on
  uint64_t blocked = 0;  // how many it has passed since anything happened that could free one
};

// The ready tasks of a lane, or of no lane, that keep coming back.
struct RotationRow {
  bool empty() const { return tasks == 0 && !rests; }

  uint64_t tasks = 0;
  uint64_t from = kNoSequence;  // none has a position below this
  bool rests = false;           // it made the last delivery, so the other ready tasks are next
};

// How far a new ttl or retention has reached the tasks of a queue (expiry_review.h).
struct ExpiryReviewRow {
  uint64_t from = 0;  // the places that are left
  uint64_t to = 0;
  std::optional<int64_t> ttl_us;
  std::optional<int64_t> retention_us;
};

// The ended tasks that a queue keeps (history.h). They are numbered from 1 as they end.
struct HistoryRow {
  bool used() const { return newest != 0 || places_from != 0; }

  uint64_t newest = 0;  // the last number that was given out
  uint64_t oldest = 1;  // no task has a lower one
  uint64_t tasks = 0;
  uint64_t bytes = 0;        // of all their rows
  uint64_t apart_bytes = 0;  // of those of kind kContent
  uint64_t places_from = 0;  // tasks below this place were purged without a history, or on a low disk
  int64_t oldest_us = 0;     // no task has ended earlier
  int64_t wake_up_us = 0;    // the time of its newest row of kind kForgetDue
};

// A queue's rows of kind kRetrying.
struct RetryCounts {
  // The bound keeps old successes from hiding an outage in a queue that always has a few retries.
  void SetSuccesses(uint64_t count) { successes = std::min(count, kSuccessesPerRetryMax * tasks); }

  static constexpr uint64_t kSuccessesPerRetryMax = 10;
  uint64_t tasks = 0;
  uint64_t delayed = 0;
  // Tasks that were acknowledged since it last had no retries. So even a node that has just started can tell an outage
  // from a few bad tasks among many good ones.
  uint64_t successes = 0;
};

struct QueueRow {
  uint32_t number = 0;
  uint64_t ready = 0;
  uint64_t leased = 0;
  uint64_t delayed = 0;
  uint64_t head = 0;      // the line is ready from this row on; earlier tasks have been leased at least once
  uint64_t returned = 0;  // rows of kind kReturned
  uint64_t returned_from = kNoSequence;  // none of them is below this
  uint64_t dead = 0;
  uint64_t dead_from = kNoSequence;  // no dead task is below this
  uint64_t oldest = 0;               // below this are only ended tasks
  uint64_t removed_below = 0;        // tasks below this were removed, though their rows can still exist
  int64_t removed_us = 0;            // when that happened, in cluster time
  uint64_t bytes = 0;                // of headers and payloads
  int64_t refusals_until_us = 0;     // then all refusals are forgotten
  uint32_t lanes = 0;                // stands for its lanes; 0: it has none
  uint64_t laned = 0;                // ready tasks in lanes
  uint64_t turn = 0;                 // of its other tasks, among the lanes with priority 0
  uint64_t next_turn = 1;
  uint64_t credit = 0;  // deliveries that its rate allowed at `credit_us`, as TokenBucket counts them
  int64_t credit_us = 0;
  uint64_t suspects = 0;                    // that are ready; neither `returned` nor `laned` counts them
  int64_t silence_us = 0;                   // when a lease last ended without a word from its worker
  bool others_next = false;                 // its newest lease was that of a suspect that must take turns
  std::optional<std::string> freed_worker;  // gets no new tasks while it has any, to be free for such a suspect
  uint64_t added = 0;                       // tasks, since kApplyVersionOfAddedCounts
  uint64_t wake_before = 0;                 // lanes parked before this turn waited for a lower limit; 0: none
  SuspectSearch suspect_search;
  int64_t wake_up_us = 0;                  // temporary: the time of its newest row of kind kForgetDue
  bool had_keys = false;                   // so it may remember ids beyond its dedup window
  uint64_t groups = 0;                     // rows of kind kGroup
  std::optional<std::string> review_from;  // those from this group on have not seen its newest rate, or its deletion
  RotationRow rotation;                    // `returned` does not count these
  std::optional<std::string> free_from;    // lanes from this row of kind kLaneName on may still wait as if ordered
  std::optional<ExpiryReviewRow> expiry_review;
  HistoryRow history;
  uint64_t growth = 0;  // bytes that its workers have added to a low disk (disk_limit.h)
  int64_t held_us = 0;  // since then, that has stopped its deliveries; 0: it has not
  RetryCounts retries;
  uint64_t resuming = 0;     // rows of kind kResuming
  uint32_t passes = 0;       // as active_lanes.h counts them
  bool had_quotas = false;   // a group has had a weight or max_tasks; otherwise no row need be read for these
  bool had_members = false;  // so it may have rows of kind kMemberId

  // Ready tasks without priority and group, except suspects.
  uint64_t plain_ready() const { return ready - laned - suspects; }
  // Those of them that are still in the line.
  uint64_t in_line() const { return plain_ready() - returned - rotation.tasks; }
  uint64_t tasks() const { return ready + leased + delayed + dead; }
};
void Encode(const QueueRow& row, std::string* out);
QueueRow DecodeQueue(std::string_view bytes);

enum class TaskState : uint8_t { kReady = 0, kLeased = 1, kDelayed = 2, kEnded = 3, kDead = 4 };
// How the last lease ended, or the task.
enum class LeaseEnd : uint8_t {
  kNone = 0,
  kAcked = 1,
  kNacked = 2,
  kReleased = 3,
  kExpired = 4,
  kCancelled = 5,
  kSnoozed = 6
};

// Tasks with a priority or group are in a lane. They have no rows in the line, so that the line needs no gaps.
struct LaneRow {
  // Its rows of kind kReturned.
  uint64_t in_order() const { return ready - rotation.tasks; }

  uint32_t lanes = 0;  // that it belongs to
  uint32_t priority = 0;
  uint64_t tasks = 0;  // that have not ended
  uint64_t ready = 0;
  uint64_t ready_from = kNoSequence;  // none of them is below this
  uint64_t busy = 0;                  // tasks that are leased, held or suspects, or will be retried later
  uint64_t suspects = 0;              // that are ready; `busy` counts them, not `ready`
  LaneTurn turn = {};
  std::string_view group;
  RotationRow rotation = {};  // `ready` counts these
  bool others_next = false;   // a suspect that must take turns got the last delivery that its rate allowed
  uint32_t streak = 0;        // deliveries in its present turn, which has as many as its group's weight
  uint64_t retrying = 0;      // of `tasks`; see Counted
  uint64_t dead = 0;          // the same
};
void Encode(const LaneRow& row, std::string* out);
LaneRow DecodeLane(std::string_view bytes);

// Why a task may have killed its worker: how its last attempt ended.
enum class Suspicion : uint8_t { kNone = 0, kExpired = 1, kTimedOut = 2 };

// Why a task was cancelled that no call has named, apart from its ttl and its key.
enum class Removal : uint8_t { kNone = 0, kPurged = 1, kRetention = 2 };

// In which count of its lane a failed task is. One of an older version is in none until failure_review.h reaches it.
enum class Counted : uint8_t { kNot = 0, kRetrying = 1, kDead = 2 };

// How far a worker is with a task.
struct ProgressRow {
  uint64_t done = 0;
  uint64_t total = 0;
  std::string_view note;
};
void WriteProgress(const ProgressRow& progress, RowWriter* writer);
ProgressRow ReadProgress(RowReader* reader);

struct TaskRow : RowOptions {
  TaskState state = TaskState::kReady;
  LeaseEnd last_end = LeaseEnd::kNone;
  bool in_line = false;        // has a row of kind kLine, not kLater
  bool apart = false;          // has a row of kind kContent
  uint32_t lane = 0;           // 0: none
  int64_t expires_us = 0;      // when it is too late to deliver it or, if it is dead, when it is dropped; 0: never
  uint64_t content_hash = 0;   // of headers and payload
  uint32_t call = 0;           // id of the call that enqueued it; 0: unknown
  Epoch epoch;                 // of the entry that enqueued it
  LogIndex index = 0;          // of that entry
  int64_t enqueued_us = 0;     // cluster time of that entry
  uint64_t sequence = 0;       // its place in the queue
  uint64_t content_bytes = 0;  // of headers and payload
  uint32_t attempt = 0;
  uint32_t attempts_forgiven = 0;  // before the last redrive: these don't count towards the limit
  uint64_t token = 0;              // of the last lease; 0: never leased
  std::vector<uint64_t> nacked;    // tokens of the leases that ended with a nack, ascending
  std::vector<uint64_t> released;  // the same for leases that a worker or an operator released
  int64_t due_us = 0;              // leased: the deadline; delayed: when it will be ready
  int64_t leased_us = 0;           // leased: since then
  int64_t ready_us = 0;            // ready: since then; 0: since it was enqueued
  bool dropped = false;            // cancelled: because its ttl ended
  std::vector<uint32_t> extended;  // leased: ids of the calls that extended the lease
  bool at_time_limit = false;      // leased: the deadline is the end of the time limit
  bool lacked_room = false;        // leased: a low disk has refused its completion
  bool in_retry_index = false;     // has a row of kind kRetrying
  Removal removal = Removal::kNone;
  Suspicion suspicion = Suspicion::kNone;
  bool alone = false;  // a leased suspect: its worker gets no other task
  uint64_t era = 0;    // a ready suspect: part of its key
  // Sets, by number; 0: none.
  uint64_t member_of = 0;     // until it ends or dies. The set may be gone
  uint64_t follow_up_of = 0;  // its row of kind kContent has only the headers that this set added
  uint64_t failed_in = 0;     // dead: the set that counts it again if it is redriven
  uint32_t snoozes = 0;
  uint32_t snoozes_forgiven = 0;  // before the last redrive: these don't cost it its place
  std::string snooze_reason;      // the last one
  std::string replace_key;
  uint64_t position = 0;           // in its rotation; 0: none. It keeps this while it is leased, in case it is released
  bool ttl_of_queue = false;       // `expires_us` comes from its queue's settings
  int64_t added_after_us = 0;      // it was added this long after `enqueued_us`, which it inherited
  int64_t max_delay_us = 0;        // the shortest of its series; 0: none
  std::string outrun_by;           // leased: a newer task with its key that was delivered meanwhile
  std::string revoke_key;          // with its scope; until it ends
  int64_t skipped_us = 0;          // leased: what catch-ups had skipped since `leased_us` when the deadline was set
  std::string checkpoint;          // until it ends
  uint64_t checkpoint_number = 0;  // leased: the highest that its worker has sent
  // These are in the row's tail (task_tail.h), as any new field should be.
  uint32_t request = 0;         // the hash of the request id of `call`; 0: it had none
  int64_t first_delay_us = 0;   // from when it was added until it was first due; until it ends
  bool takes_late_ack = false;  // its last lease has expired or was nacked, and an ack with that token still counts
  bool no_retry = false;        // leased: it dies if the lease expires. Dead: that has happened
  uint64_t died_in = 0;         // dead: the set that counts it as done after such an ack
  bool held = false;            // delayed: only until the task that is leased with its key is done
  bool brought_back = false;    // has a key, and took a cancelled task's id. Replaced: so did its successor
  bool displaced = false;       // replaced by such a task, which may be an older version
  Counted counted = Counted::kNot;
  bool advanced = false;      // leased: its worker has saved a new checkpoint
  bool resumes = false;       // it waits to go on from such a checkpoint, or was leased to do so (resuming.h)
  uint8_t quick_returns = 0;  // how many times in a row it has resumed after a very short lease
  uint64_t member = 0;        // its number in the sets that list it (memberships.h); 0: none does
  uint64_t listed_in = 0;     // the one of those that added it; until it ends
  bool shared = false;        // others of them have added it again; until it ends
  bool wanted_alone = false;  // a call without a set has added it again; until it ends
  bool ends_set = false;      // it is the follow-up of the set whose number is `member`; until it ends
  // Views into the decoded bytes, or into the command.
  std::string_view worker_id;       // leased: who has it; ended: who acked it by name
  std::string_view request_id;      // leased
  std::string_view result;          // acked: what the worker produced
  std::string_view result_problem;  // acked: why that is missing or incomplete
  std::string_view replaced_by;     // cancelled: the task that took its place
  // Leased: what the worker last reported.
  std::optional<ProgressRow> progress;
  // Not stored: `worker_id` and `leased_us` of the lease that has just ended, for the history.
  std::string_view last_worker_id;
  int64_t last_leased_us = 0;
};
// Whether a delayed task failed or was snoozed before, and was not redriven since.
inline bool IsRetry(const TaskRow& row) { return row.token != 0 && row.last_end != LeaseEnd::kNone; }
// Whether the other tasks of an ordered group wait for this delayed one.
inline bool HoldsUpGroup(const TaskRow& row) { return IsRetry(row) || row.held; }
// What users see as "retrying": it has failed since it was added or redriven, goes on, and is not snoozed.
inline bool IsRetriedAfterFailure(const TaskRow& row) {
  if (row.state == TaskState::kEnded || row.state == TaskState::kDead || row.last_end == LeaseEnd::kSnoozed)
    return false;
  return row.attempt > row.attempts_forgiven + (row.state == TaskState::kLeased ? 1U : 0U);
}
void Encode(const TaskRow& row, std::string* out);
TaskRow DecodeTask(std::string_view bytes);
// Suspects with fewer attempts come first, so that the innocent don't wait for the culprit's attempts.
std::string_view SuspectKey(uint32_t queue, uint32_t priority, const TaskRow& row, std::string* key);
uint32_t LaneOfSuspect(std::string_view suspect_key);
uint64_t SequenceOfSuspect(std::string_view suspect_key);
// The keys of the queue's suspects are in this range.
void SuspectRange(const QueueRow& queue, std::string* from, std::string* to);
// The row of a task whose state is still the one in the line.
void EncodePlace(uint64_t sequence, std::string* out);
// The place in the line, if EncodePlace wrote the row.
std::optional<uint64_t> DecodePlace(std::string_view bytes);

// kTooLate: there was no attempt in time.
enum class AttemptEnd : uint8_t { kExpired = 0, kNacked = 1, kTooLate = 2, kTimedOut = 3 };

// An attempt that ended without an ack.
struct AttemptRow {
  uint32_t attempt = 0;
  AttemptEnd end = AttemptEnd::kExpired;
  int64_t leased_us = 0;
  int64_t ended_us = 0;
  std::string_view worker_id;
  std::string_view reason;  // of a nack; may be cut short
  std::optional<ProgressRow> progress = {};
  uint64_t trace = 0;  // names its row of kind kStackTrace (attempts.h); 0: none
};
void Encode(const std::vector<AttemptRow>& attempts, std::string* out);
std::vector<AttemptRow> DecodeAttempts(std::string_view bytes);

// Writes a row of kind kLine, or without `task_row` of kind kLater. The caller appends the content.
void EncodeFirstRow(std::string_view task_id, std::string_view task_row, std::string* out);
// Reads them again. Rows of kind kLater have no task, and the content is empty if it has a row of its own.
TaskRow TaskIn(std::string_view first_row);
std::string_view ContentIn(std::string_view first_row);

// A row of kind kReturned.
struct ReadyRow {
  std::string_view task_id;
  std::string_view task_row;  // a copy of its row of kind kTask, which saves a read; or empty
};
void Encode(const ReadyRow& row, std::string* out);
ReadyRow DecodeReady(std::string_view bytes);

// A task by queue number and id.
struct TaskName {
  uint32_t queue = 0;
  std::string_view task_id;
};
void Encode(const TaskName& name, std::string* out);
TaskName DecodeTaskName(std::string_view bytes);

// What is known of a set by its number.
struct SetNumberRow {
  std::string_view name;
  uint64_t content_bytes = 0;  // of its row of kind kFollowUp, counted as in TaskRow
  std::string_view follow_up;  // a storage::v1::EnqueueCommand without headers and payload
};
void Encode(const SetNumberRow& row, std::string* out);
SetNumberRow DecodeSetNumber(std::string_view bytes);

// Rows of one queue to delete, by their NameKey. Without names, a wake-up: with kQueue of a temporary queue, with
// kKept of a history.
struct ForgetRow {
  RowKind kind = RowKind::kTask;
  uint32_t queue = 0;
  std::vector<std::string_view> names;
};
ForgetRow DecodeForget(std::string_view bytes);

// One of the leases that a request got.
struct RequestLease {
  std::string_view task_id;
  uint64_t token = 0;
};
void Encode(const std::vector<RequestLease>& leases, std::string* out);
std::vector<RequestLease> DecodeRequest(std::string_view bytes);

// A request that still has live leases.
struct RequestStateRow {
  uint64_t live = 0;         // leases that have not ended
  uint64_t deliveries = 0;   // how often the request was repeated and given these leases again
  uint64_t undelivered = 0;  // bit n is set if delivery n reached nobody

  bool ReachedNobody() const { return deliveries < 63 && undelivered == (uint64_t{1} << (deliveries + 1)) - 1; }
};
void Encode(const RequestStateRow& row, std::string* out);
RequestStateRow DecodeRequestState(std::string_view bytes);

// Overwrites *value with the encoded row, and returns a view of it.
template <typename Row>
std::string_view Encoded(const Row& row, std::string* value) {
  value->clear();
  Encode(row, value);
  return *value;
}

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_ROWS_H_
