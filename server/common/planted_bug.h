// Deliberate bugs that check whether the tests catch them. These are the ones that can't be planted from outside;
// tests/simulation/base/sabotage.h has the others. Only the simulator's own build of the core contains them.
#ifndef FILA_SERVER_COMMON_PLANTED_BUG_H_
#define FILA_SERVER_COMMON_PLANTED_BUG_H_

#include <cstdint>

namespace fila {

enum class PlantedBug : uint8_t {
  kNone,
  kNoEpochFencing,             // a node accepts PREPARE and SYNC from lower epochs
  kCommitFromAnotherEpoch,     // a node uses commit indexes from messages of other epochs
  kSyncNotAtomic,              // entries from SYNC replace the log one by one, before ADOPT
  kClusterTimeGoesBack,        // a new leader starts from its wall clock, even if the log has later times
  kRelayForgetsDuplicates,     // relays forward repeated messages, and the target accepts them again
  kReadWithoutARound,          // a leader answers reads without checking that it still leads
  kRefusalForgotten,           // a leader takes on the duplicate of a call that it has refused for load
  kStaleLeaseTokenAccepted,    // in the task state: an ack succeeds with any token
  kPermissionSurvivesRestart,  // in the write section: a permission is still valid after the process restarts
  kMutexIgnoresOrder,          // everyone who asks for the write section gets it at once
  kHandoverBeforeDrain,        // the leader sends the token before the target has all entries
  kHandoverKeepsAdmitting,     // the leader still accepts calls after it has sent the token
  kTokenNotChecked,            // a token is accepted for any epoch, log and time
  kDedupForgottenAtFailover,   // in the task state: a barrier deletes the dedup records
  kExpiryNotReplicated,        // in the task state: leases expire only on the node that answers the entry's calls
  kNackForgottenByNextLease,   // in the task state: a repeated nack is stale once the task is leased again
  kExtensionDoneAgain,         // in the task state: a repeated extension counts from the repeat
  kRepeatIsDuplicate,          // in the task state: a repeated enqueue is reported as a duplicate of another call
  kOutcomeForgotten,           // in the task state: a repeated redrive or purge takes effect again
  kDedupWindowCutShort,        // in the task state: finished tasks are forgotten after half the dedup window
  kSettingsChangedAgain,       // in the task state: a late copy of a command undoes newer settings of a queue
  kRefusedLater,               // in the task state: a late copy of a refused enqueue adds its task after the pause
  kPauseIgnored,               // in the task state: a paused queue delivers tasks
  kPriorityIgnored,            // in the task state: lower priorities are delivered first
  kGroupOverlaps,              // in the task state: two tasks of an ordered group are leased at a time
  kTtlIgnored,                 // in the task state: tasks are delivered after their ttl
  kPurgeSparesLeases,          // in the task state: a purge spares the tasks that are leased
  kQueueOverflows,             // in the task state: a full queue takes one more task
  kTooManyLeased,              // in the task state: more tasks of a queue are leased than it allows
  kRateIgnored,                // in the task state: a queue delivers faster than it may
  kCompletedTwice,             // in the task state: a stale worker adds its follow-up tasks, too
  kTickDoneAgain,              // in the task state: a late copy of a tick sets its schedule back
  kRefusedTickLost,            // in the task state: a schedule goes on although its queue has refused the task
  kRestoredAgain,              // in the task state: a late copy of a part puts its rows back
  kClockOffsetForgotten,       // after a restart of all nodes, cluster time starts from the wall clock
  kOldCopyCounts,              // a node that returns with an older copy of its disk stays a member
  kTimeLimitIgnored,           // in the task state: an extension goes past the time limit
  kSuspectsTogether,           // in the task state: tasks whose lease expired are leased at the same time
  kFollowUpTooEarly,           // in the task state: a set finishes when it is empty, even if it is still open
  kGroupLimitIgnored,          // in the task state: more tasks of a group are leased than its queue allows
  kTicksOverlap,               // in the task state: a tick adds its task although it should wait for the previous one
  kHoldUnsaid,                 // in a view: a task says nothing of the limit of its group
  kHoldInvented,               // in a view: a task says that it waits for its queue's limit while a place is free
  kSnoozeUsesAttempt,          // in the task state: a snooze counts as an attempt
  kGroupRateIgnored,           // in the task state: a group gets tasks faster than it may
  kGroupNeverWoken,            // in the task state: a group stays parked when its hold has ended
  kReplacementLosesPlace,      // in the task state: a task that replaces another goes to the end of the queue
  kStartedTaskReplaced,        // in the task state: a task is replaced although it was delivered
  kRedrivenNotCounted,         // in the task state: a redriven member stays failed, whatever its set asks for
  kRotationIgnored,            // in the task state: a task keeps its place however often it comes back
  kRotationFirst,              // in the task state: tasks that keep coming back are delivered before all others
  kSnoozeKeepsSuspect,         // in the task state: a suspect stays one when it is snoozed
  kRefundForgotten,            // in the task state: a delivery that was not begun uses its group's rate
  kOldPayloadRunsLast,         // in the task state: a task is delivered again after a newer one with its key
  kKeyOverlaps,                // in the task state: two tasks with one key are leased at a time
  kRetryRevives,               // in the task state: the retry of an earlier call brings a cancelled task back
  kParentAbandoned,            // in the task state: a set is abandoned while a set inside it is unfinished
  kSharesIgnored,              // in the task state: groups take turns, however many tasks they hold
  kResumingIgnoresPause,       // in the task state: a task that resumes is delivered while its group is paused
  kConfigCountsAtOnce,         // a CONFIG makes voters before it is committed
  kNomineeKeepsQuorum,         // a nominee takes the size of its quorum from its own log, whatever it learns
  kHeartbeatLacksVoters,       // heartbeats don't carry the committed CONFIG
  kCutBelowConfig,             // a CONFIG needs no majority of its own, and damaged entries below it are cut off
  kIdsWithoutDisks,            // any disk counts if its node's id is that of a voter
  kNonVoterGetsPromises,       // a node that is not a voter stands for election, and the voters follow it
  kOtherHistoryCounts,         // an older copy of a sole voter takes part like any other node, with the log that it has
  kOtherClusterIgnored,        // a node goes on serving although the voters of another cluster claim its id
  kLateChangeCounts,           // a late copy of a member change takes effect again
  kRestoreJoinsAnyCluster,     // a blank node that waits to restore a backup joins a cluster without a leader
  kLineageIgnored,             // a node works with a peer although their logs have parted
  kOneWitnessSuffices,         // a node of a serving majority gives up its vote on any peer's word
  kNoWitnessSuffices,          // a node that has once served believes no peer that knows more about its disk
  kNomineeIgnoresCommits,      // a nominee chooses a log that lacks what a voter reports as committed
};

// True if `planted` is this bug. Always false in builds without planted bugs.
constexpr bool IsPlanted([[maybe_unused]] PlantedBug bug, [[maybe_unused]] PlantedBug planted) {
#ifdef FILA_PLANTED_BUGS
  return bug == planted;
#else
  return false;
#endif
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_PLANTED_BUG_H_
