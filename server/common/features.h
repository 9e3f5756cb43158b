// Features that every member must have before a client can use them. Heartbeats carry each node's feature level and
// apply version. The node that receives a call compares them with the feature's own, in api::Require.
#ifndef FILA_SERVER_COMMON_FEATURES_H_
#define FILA_SERVER_COMMON_FEATURES_H_

#include <cstdint>
#include <string_view>

#include "common/cluster/ids.h"

namespace fila {

// Only a feature that the last release lacks needs one of these: older nodes can't be members.
struct Feature {
  uint32_t level = 0;
  std::string_view name;       // for people, in the plural
  std::string_view since;      // the first version with this level
  uint32_t apply_version = 0;  // the first with its rules (server/queue/apply_version.h); 0 if it needs none
};

// The level of this build. The first new feature after a release raises it.
inline constexpr uint32_t kFeatureLevel = 6;

inline constexpr Feature kWebhookIds = {.level = 6, .name = "Webhook ids", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kNoRetry = {.level = 6, .name = "Leases with no_retry", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kOwnReasons = {
    .level = 6, .name = "Reasons and stack traces for single leases", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kReusedIds = {
    .level = 6, .name = "New tasks with the ids of cancelled or dead ones", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kGroupWeights = {
    .level = 6, .name = "Weights of groups", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kFullGroups = {
    .level = 6, .name = "Limits on the tasks of groups", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kSetMembers = {
    .level = 6, .name = "Lists of members and the new options of sets", .since = "0.7.0", .apply_version = 10};
inline constexpr Feature kKeptLeases = {
    .level = 6, .name = "Streams with a concurrency", .since = "0.7.0", .apply_version = 10};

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
