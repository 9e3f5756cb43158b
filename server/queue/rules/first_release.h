// The rules for batches of the first release, whose rows (format 1) remember less than today's.
//
// Each node migrates its rows at the index that it last flushed, and applies the rest of the log with today's code. A
// new node may apply all of it. They must all reach the same rows, so these batches write nothing that the migration
// (server/migration/store_1.cc) can't derive from rows of format 1:
// - A task remembers a nack only until its next lease, and doesn't remember who acked it by name.
// - A request lists only its live leases.
// - A queue's `oldest` stays 0.
// - A redrive changes its queue only if it finds a task.
// - The state's hash is 0, until a batch of another version follows.
#ifndef FILA_SERVER_QUEUE_RULES_FIRST_RELEASE_H_
#define FILA_SERVER_QUEUE_RULES_FIRST_RELEASE_H_

#include <cstdint>

namespace fila::queue {

// That release names version 2 in every batch. Later leaders name 1 or a version that all members have, so never 2.
constexpr bool IsOfFirstRelease(uint32_t apply_version) { return apply_version == 2; }

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_FIRST_RELEASE_H_
