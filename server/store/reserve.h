// A file that only takes up disk space. To give space back, the store must first write its deletions, and rewrite the
// files around them. If something else has filled the disk, it deletes this file to do so.
//
// Thread-safe. Failures only leave the store without a reserve. `directory` is that of the store.
#ifndef FILA_SERVER_STORE_RESERVE_H_
#define FILA_SERVER_STORE_RESERVE_H_

#include <cstdint>
#include <string>

namespace fila::store {

// Gives the reserve about this size, up to 80 MiB. It only grows if that leaves the disk plenty of room.
void FitReserve(const std::string& directory, uint64_t bytes);

// 0 if there is none.
uint64_t ReserveBytes(const std::string& directory);

// Returns whether there was one.
bool SpendReserve(const std::string& directory);

// 0 if that can't be read.
uint64_t AvailableBytes(const std::string& directory);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_RESERVE_H_
