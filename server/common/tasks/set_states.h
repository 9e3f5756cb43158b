// Facts about sets and their members that the queue and the services both need.
#ifndef FILA_SERVER_COMMON_TASKS_SET_STATES_H_
#define FILA_SERVER_COMMON_TASKS_SET_STATES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "fila/storage/v1/set.pb.h"

namespace fila {

// How many levels of inner sets a cancel or redrive reaches. It bounds the token of a page.
inline constexpr int kInnerSetLevelsMax = 32;
// The most members that one command cancels or redrives.
inline constexpr int kChangedMembersMax = 1000;

// An outbox can open its set in each transaction. If that set is deleted or abandoned halfway, the next open would
// begin a set without the earlier members. So a tombstone refuses it: a finished set under this name, without members.
// These names sort after all others.
inline std::string TombstoneName(std::string_view set) { return std::string("~").append(set); }
inline bool IsTombstone(const storage::v1::SetState& set) { return set.name().starts_with('~'); }

// Whether only its failed members keep the set from finishing.
inline bool HasFailed(const storage::v1::SetState& set) {
  return set.closed() && !set.finished() && set.pending() == 0 && set.require_success() && set.failed() > 0;
}

inline bool EndsWaits(const storage::v1::SetState& set) { return set.finished() || HasFailed(set); }

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_SET_STATES_H_
