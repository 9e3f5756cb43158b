// Features that every member must have before a client can use them. Heartbeats carry each node's level, and the node
// that receives a call refuses it while it knows a member with a lower one.
//
// A member that was never heard does not count, so that a node that is down blocks nothing. A feature that changes what
// a command does therefore needs an apply version as well (server/queue/apply_version.h). If ignoring it would break a
// promise, it also waits for Upgrade::kComplete.
#ifndef FILA_COMMON_FEATURES_H_
#define FILA_COMMON_FEATURES_H_

#include <cstdint>
#include <string_view>

#include "common/ids.h"

namespace fila {

struct Feature {
  uint32_t level = 0;
  std::string_view name;   // for people, in the plural
  std::string_view since;  // the first version with this level
};

// Version 0.1.0 accepts such tasks, and then aborts.
inline constexpr Feature kPrioritiesAndGroups = {.level = 1, .name = "Priorities and groups", .since = "0.2.0"};
// Version 0.1.0 ignores them.
inline constexpr Feature kTimeLimits = {.level = 2, .name = "Time limits", .since = "0.2.0"};
// Version 0.2.0 would not pass them on.
inline constexpr Feature kBroadcasts = {.level = 3, .name = "Broadcasts", .since = "0.3.0"};
// Version 0.2.0 would go on counting the nodes in its `peers`.
inline constexpr Feature kMemberChanges = {.level = 3, .name = "Changes of the members", .since = "0.3.0"};

// The level of this build: that of the newest feature above.
inline constexpr uint32_t kFeatureLevel = 3;

// The member with the lowest level, as last reported.
struct OldestMember {
  NodeId node = kNoNode;  // none is below this build
  uint32_t level = kFeatureLevel;
};

// Whether commands are applied by this build's rules. Here, a member that was never heard does count, unless the task
// state shows that all have agreed before.
enum class Upgrade : uint8_t {
  kComplete,
  kIncomplete,
  kUnknown,  // this node must first find a leader and catch up
};

}  // namespace fila

#endif  // FILA_COMMON_FEATURES_H_
