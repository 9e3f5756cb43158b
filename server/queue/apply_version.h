// Versions of the rules for applying commands. During an upgrade, nodes with two builds apply the same entries and must
// reach the same state. So each batch names the newest version that all members know (rule 17).
//
// If you add a rule that depends on the version:
// - Batches that name an older version must keep the old behaviour, for good: stored journals have such batches.
// - The version can fall again. A leader that was restarted names kApplyVersionOldest until it has heard from every
//   member. But from kApplyVersionKept on, it never falls below one that a batch has named.
#ifndef FILA_SERVER_QUEUE_APPLY_VERSION_H_
#define FILA_SERVER_QUEUE_APPLY_VERSION_H_

#include <cstdint>
#include <string_view>

namespace fila::queue {

// The newest version that this build knows.
// 2: attempts are remembered and limited; tasks can die and be redriven.
// 3: a queue remembers each call that it has refused a task, not only the newest; a purge names the queue's number.
// 4: a queue's lanes together have a queue's number, as those of lanes are used again; a slow redrive holds up no
//    ordered group; groups go on sooner after ordered_groups is switched off; a repeated redrive gets the place of its
//    next page; old queues are swept in larger steps, and empty ones at once; the clock of a restored cluster does not
//    hold up new leases; a task remembers which leases were released.
// 5: attempts have time limits; tasks whose lease expired are delivered apart; retry delays vary; a task
//    remembers a problem with its result; a lease can be limited to text; tasks can be in sets; schedules can skip
//    ticks; leases have a progress; queues count the tasks that were added; groups can be limited; the row of a
//    ready task in a lane has a copy of its first state; the payloads that an entry leases or moves are bounded.
// 6: an entry has a budget, and puts off the commands beyond it; queues take turns to be swept; lanes that are blocked
//    because their queue became ordered are parked; suspects behind many blocked ones are found; a task waits after a
//    timeout; a failed attempt keeps its progress; a task knows when it became ready, and that it was dropped; ticks
//    don't overlap the tasks of RunSchedule; queues can be temporary; tasks have a trace context; tasks can be
//    snoozed and replaced; groups have rates and settings; sets nest, and can count redriven members.
// 7: tasks that keep coming back take turns with the others; a snooze clears a suspect; rates are exact, refund what
//    was not begun, and leave a group its turn; a key's newer task ends the older one; a series keeps its max_delay,
//    and schedules follow it; inner sets keep their parent; switching ordered groups off frees all groups; a new ttl
//    or retention can reach existing tasks; one command can add tasks to several queues; queues can keep their ended
//    tasks; attempts have stack traces; a sweep searches fewer places at a time.
// 8: a nack can ask for the queue's backoff, and a timeout gets it; a last attempt is not prefetched; an atomic
//    command knows its repeats across its parts; a set refuses a duplicate that it would not wait for; a redrive
//    forgets how often a task came back; a task knows that it was purged, or dropped as a dead letter.
// 9: a retry delay without a maximum does not stop the backoff from growing; a set takes any duplicate; the distance
//    to the wall clock is recorded, and cluster time can catch up;
//    a low disk limits what workers, schedules and purges add; retries are counted and have an index; tasks have
//    checkpoints; a refusal says if the task is larger than its whole queue can be.
// 10: a new call can use the id of a cancelled task or a dead letter again; a late ack counts; a queue's ttl counts
//    from the first due time; one task of a key is leased at a time, and a newer one replaces its dead letter; a batch
//    can spare leases; tasks have a webhook id; a lease can forbid a retry; dead letters don't count towards max_tasks;
//    each lease of a nack can have its own reason and stack trace; groups share the workers by their weights, count
//    their failed tasks, and can be full; a task that has saved a new checkpoint resumes; new sets list their members,
//    keep their results, share tasks, and can require success.
inline constexpr uint32_t kApplyVersion = 10;
inline constexpr uint32_t kApplyVersionOfRefusals = 3;
inline constexpr uint32_t kApplyVersionOfNumberedPurges = 3;
inline constexpr uint32_t kApplyVersionOfReusedLanes = 4;
inline constexpr uint32_t kApplyVersionOfSlowRedrives = 4;
inline constexpr uint32_t kApplyVersionOfFreedGroups = 4;
inline constexpr uint32_t kApplyVersionOfRedrivePages = 4;
inline constexpr uint32_t kApplyVersionOfLargeSweeps = 4;
inline constexpr uint32_t kApplyVersionOfOwnLeaseFloor = 4;
inline constexpr uint32_t kApplyVersionOfKeptReleases = 4;
inline constexpr uint32_t kApplyVersionOfTextLeases = 5;
inline constexpr uint32_t kApplyVersionOfTimeLimits = 5;
inline constexpr uint32_t kApplyVersionOfSuspects = 5;
inline constexpr uint32_t kApplyVersionOfVariedDelays = 5;
inline constexpr uint32_t kApplyVersionOfResultProblems = 5;
inline constexpr uint32_t kApplyVersionOfShiftedRestores = 5;
inline constexpr uint32_t kApplyVersionOfBoundedPayloads = 5;
inline constexpr uint32_t kApplyVersionOfSets = 5;
inline constexpr uint32_t kApplyVersionOfSkippedTicks = 5;
inline constexpr uint32_t kApplyVersionOfProgress = 5;
inline constexpr uint32_t kApplyVersionOfAddedCounts = 5;
inline constexpr uint32_t kApplyVersionOfGroupLimits = 5;
inline constexpr uint32_t kApplyVersionOfCopiedStates = 5;
inline constexpr uint32_t kApplyVersionOfBudgets = 6;
inline constexpr uint32_t kApplyVersionOfSweepTurns = 6;
inline constexpr uint32_t kApplyVersionOfParkedOrder = 6;
inline constexpr uint32_t kApplyVersionOfSuspectSearch = 6;
inline constexpr uint32_t kApplyVersionOfTimeoutDelays = 6;
inline constexpr uint32_t kApplyVersionOfKeptProgress = 6;
inline constexpr uint32_t kApplyVersionOfReadyTimes = 6;
inline constexpr uint32_t kApplyVersionOfNotedDrops = 6;
inline constexpr uint32_t kApplyVersionOfCountedRuns = 6;
inline constexpr uint32_t kApplyVersionOfTemporaryQueues = 6;
inline constexpr uint32_t kApplyVersionOfTraces = 6;
inline constexpr uint32_t kApplyVersionOfSnoozes = 6;
inline constexpr uint32_t kApplyVersionOfGroupGates = 6;
inline constexpr uint32_t kApplyVersionOfReplaceKeys = 6;
inline constexpr uint32_t kApplyVersionOfComposedSets = 6;
inline constexpr uint32_t kApplyVersionOfRotations = 7;
inline constexpr uint32_t kApplyVersionOfHarmlessSnoozes = 7;
inline constexpr uint32_t kApplyVersionOfRefunds = 7;
inline constexpr uint32_t kApplyVersionOfKeptTurns = 7;
inline constexpr uint32_t kApplyVersionOfOutrunKeys = 7;
inline constexpr uint32_t kApplyVersionOfHeldParents = 7;
inline constexpr uint32_t kApplyVersionOfFreedLanes = 7;
inline constexpr uint32_t kApplyVersionOfExpiryReviews = 7;
inline constexpr uint32_t kApplyVersionOfSeveralQueues = 7;
inline constexpr uint32_t kApplyVersionOfHistory = 7;
inline constexpr uint32_t kApplyVersionOfRevocations = 7;
inline constexpr uint32_t kApplyVersionOfStackTraces = 7;
inline constexpr uint32_t kApplyVersionOfShortSweeps = 7;
inline constexpr uint32_t kApplyVersionOfBackoffs = 8;
inline constexpr uint32_t kApplyVersionOfPrefetches = 8;
inline constexpr uint32_t kApplyVersionOfRepeatsAcrossParts = 8;
inline constexpr uint32_t kApplyVersionOfOutsiders = 8;
inline constexpr uint32_t kApplyVersionOfFreshRedrives = 8;
inline constexpr uint32_t kApplyVersionOfNotedRemovals = 8;
inline constexpr uint32_t kApplyVersionOfDiskLevels = 9;
inline constexpr uint32_t kApplyVersionOfLeastDelays = 9;
inline constexpr uint32_t kApplyVersionOfRetryIndex = 9;
inline constexpr uint32_t kApplyVersionOfAcceptedOutsiders = 9;
inline constexpr uint32_t kApplyVersionOfOversizedTasks = 9;
inline constexpr uint32_t kApplyVersionOfClockChanges = 9;
inline constexpr uint32_t kApplyVersionOfCheckpoints = 9;
inline constexpr uint32_t kApplyVersionOfReusedIds = 10;
inline constexpr uint32_t kApplyVersionOfLateAcks = 10;
inline constexpr uint32_t kApplyVersionOfTtlFromDue = 10;
inline constexpr uint32_t kApplyVersionOfHeldKeys = 10;
inline constexpr uint32_t kApplyVersionOfOutrunDead = 10;
inline constexpr uint32_t kApplyVersionOfSparedLeases = 10;
inline constexpr uint32_t kApplyVersionOfWebhookIds = 10;
inline constexpr uint32_t kApplyVersionOfNoRetry = 10;
inline constexpr uint32_t kApplyVersionOfUncountedDead = 10;
inline constexpr uint32_t kApplyVersionOfOwnReasons = 10;
inline constexpr uint32_t kApplyVersionOfShares = 10;
inline constexpr uint32_t kApplyVersionOfGroupFailures = 10;
inline constexpr uint32_t kApplyVersionOfFullGroups = 10;
inline constexpr uint32_t kApplyVersionOfResuming = 10;
inline constexpr uint32_t kApplyVersionOfSetMembers = 10;
// No older build can apply a batch of this version or a later one, or read the rows after it. So they get a new format.
inline constexpr uint32_t kApplyVersionKept = 5;
constexpr uint8_t FormatOfKeptVersion(uint32_t version) { return static_cast<uint8_t>(version + 1); }
// The last release and its version. A node refuses peers with an older one, so no new batch names one.
inline constexpr std::string_view kLastRelease = "0.6.0";
inline constexpr uint32_t kApplyVersionOldest = 9;

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_APPLY_VERSION_H_
