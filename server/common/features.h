// Features that every member must have before a client can use them. Heartbeats carry each node's feature level and
// apply version. The node that receives a call compares them with the feature's own, in api::Require.
#ifndef FILA_SERVER_COMMON_FEATURES_H_
#define FILA_SERVER_COMMON_FEATURES_H_

#include <array>
#include <cstdint>
#include <string_view>

#include "common/cluster/ids.h"

namespace fila {

// What a member of unknown version means for a feature.
enum class Unheard : uint8_t {
  kAllows,  // a node that is down blocks nothing, but the feature may then have no effect
  kBlocks,  // refused until the cluster has agreed on the feature's apply version
};

struct Feature {
  uint32_t level = 0;
  std::string_view name;       // for people, in the plural
  std::string_view since;      // the first version with this level
  uint32_t apply_version = 0;  // the first with its rules (server/queue/apply_version.h); 0 if it needs none
  Unheard unheard = Unheard::kAllows;
};

// Version 0.1.0 accepts such tasks, and then aborts.
inline constexpr Feature kPrioritiesAndGroups = {1, "Priorities and groups", "0.2.0", 0, Unheard::kAllows};
// Version 0.1.0 can't read these, so such a schedule would stand still while one of its nodes leads.
inline constexpr Feature kCronLetters = {1, "Schedules with ? or L", "0.2.0", 0, Unheard::kAllows};
// Version 0.1.0 ignores these.
inline constexpr Feature kTimeLimits = {2, "Time limits", "0.2.0", 5, Unheard::kAllows};
inline constexpr Feature kSets = {2, "Sets", "0.2.0", 5, Unheard::kAllows};
inline constexpr Feature kGroupLimits = {2, "Limits per group", "0.2.0", 5, Unheard::kAllows};
inline constexpr Feature kSkippedTicks = {2, "Schedules that skip", "0.2.0", 5, Unheard::kAllows};

// Version 0.2.0 would not pass them on.
inline constexpr Feature kBroadcasts = {3, "Broadcasts", "0.3.0", 0, Unheard::kAllows};
// Version 0.2.0 does not report its workers.
inline constexpr Feature kWorkerLists = {3, "Lists of workers", "0.3.0", 0, Unheard::kAllows};
// Version 0.2.0 would create an ordinary queue.
inline constexpr Feature kTemporaryQueues = {3, "Temporary queues", "0.3.0", 6, Unheard::kAllows};
// Version 0.2.0 would drop them.
inline constexpr Feature kTraces = {3, "Trace contexts", "0.3.0", 6, Unheard::kAllows};
// Version 0.2.0 would ignore these, and so break their promises.
inline constexpr Feature kSnoozes = {3, "Snoozes", "0.3.0", 6, Unheard::kBlocks};
inline constexpr Feature kGroupRates = {3, "Rates per group", "0.3.0", 6, Unheard::kBlocks};
inline constexpr Feature kGroupSettings = {3, "Settings of a group", "0.3.0", 6, Unheard::kBlocks};
inline constexpr Feature kReplaceKeys = {3, "Replace keys", "0.3.0", 6, Unheard::kBlocks};
inline constexpr Feature kNestedSets = {3, "Sets with a parent", "0.3.0", 6, Unheard::kBlocks};
inline constexpr Feature kRedrivenMembers = {3, "Sets that count redriven tasks", "0.3.0", 6, Unheard::kBlocks};
// Version 0.2.0 would go on counting the nodes in its `peers`. Here the leader decides instead of Require, because the
// last old node can be removed while it is down (rule 20).
inline constexpr Feature kMemberChanges = {3, "Changes of the members", "0.3.0", 6, Unheard::kBlocks};

// Version 0.3.0 only talks to the nodes in its `peers`. The leader also refuses while it has not heard a voter,
// except the one that moves.
inline constexpr Feature kIntroductions = {4, "Introductions of nodes", "0.4.0", 0, Unheard::kAllows};
// Version 0.3.0 would ignore these. Until then, rates that it accepts are rounded as it does.
inline constexpr Feature kExactRates = {4, "Rates below 0.001 per second", "0.4.0", 7, Unheard::kBlocks};
inline constexpr Feature kExistingTasks = {4, "Changes that reach existing tasks", "0.4.0", 7, Unheard::kBlocks};
// Version 0.3.0 can't read the command.
inline constexpr Feature kSeveralQueues = {4, "Batches for several queues", "0.4.0", 7, Unheard::kBlocks};
// Version 0.3.0 would keep nothing.
inline constexpr Feature kHistory = {4, "Histories of ended tasks", "0.4.0", 7, Unheard::kBlocks};
// Version 0.3.0 can't read the command.
inline constexpr Feature kRevocations = {4, "Revokes by key", "0.4.0", 7, Unheard::kBlocks};

// Version 0.5.0 can't read the command.
inline constexpr Feature kClockChanges = {5, "Catch-ups of cluster time", "0.6.0", 9, Unheard::kBlocks};
// Version 0.5.0 would drop them.
inline constexpr Feature kCheckpoints = {5, "Checkpoints", "0.6.0", 9, Unheard::kBlocks};

// Every feature above.
inline constexpr std::array kFeatures = {kPrioritiesAndGroups, kCronLetters,   kTimeLimits,  kSets,
                                         kGroupLimits,         kSkippedTicks,  kBroadcasts,  kWorkerLists,
                                         kTemporaryQueues,     kTraces,        kSnoozes,     kGroupRates,
                                         kGroupSettings,       kReplaceKeys,   kNestedSets,  kRedrivenMembers,
                                         kMemberChanges,       kIntroductions, kExactRates,  kExistingTasks,
                                         kSeveralQueues,       kHistory,       kRevocations, kClockChanges,
                                         kCheckpoints};

// The level of this build: that of the newest feature above.
inline constexpr uint32_t kFeatureLevel = 5;

// The member with the lowest level, as last reported.
struct OldestMember {
  NodeId node = kNoNode;  // none is below this build
  uint32_t level = kFeatureLevel;
};

// Whether the cluster has agreed on a feature's apply version.
enum class Upgrade : uint8_t {
  kComplete,
  kIncomplete,
  kUnknown,  // this node must first find a leader and catch up
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_FEATURES_H_
