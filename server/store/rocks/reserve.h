// A file that only takes up disk space. To give space back, the store must first write its deletions, and rewrite the
// files around them. If something else has filled the disk, it deletes this file to do so.
//
// Thread-safe. Failures only leave the store without a reserve. `directory` is that of the store.
#ifndef FILA_SERVER_STORE_ROCKS_RESERVE_H_
#define FILA_SERVER_STORE_ROCKS_RESERVE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace fila::store {

// Gives the reserve about this size, up to 80 MiB. It only grows if that leaves the disk plenty of room, and can need
// several calls for it. Warns once if root's share of the disk (root_share.h) could make it useless.
void FitReserve(const std::string& directory, uint64_t bytes);

// The space that it really holds, which is less than its size if it is sparse. 0 if there is none.
uint64_t ReserveBytes(const std::string& directory);

// Deletes the reserve, and waits briefly for its space. Returns false if there is none, or if it keeps the reserve
// because the space would only go to root.
bool SpendReserve(const std::string& directory);

// Spends the reserve if the disk is too full to open the store. RESOURCE_EXHAUSTED says what is still missing.
absl::Status MakeRoomToOpen(const std::string& directory);

// 0 if that can't be read.
uint64_t AvailableBytes(const std::string& directory);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_RESERVE_H_
