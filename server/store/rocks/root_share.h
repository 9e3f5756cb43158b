// ext4 keeps a share of each volume for root, 5% by default. If root has filled the disk, all space that is freed goes
// to that share until it is whole again, and other users get none.
//
// Thread-safe. `directory` is that of the store. On other file systems, every size here is 0.
#ifndef FILA_SERVER_STORE_ROCKS_ROOT_SHARE_H_
#define FILA_SERVER_STORE_ROCKS_ROOT_SHARE_H_

#include <cstdint>
#include <string>

namespace fila::store {

// Returns the share's size, or 0 on a full disk, which hides it. So this also notes it in an attribute of `directory`.
uint64_t MeasureRootShare(const std::string& directory);

// How much must be freed before other users get any of it, going by the last measurement. 0 if there was none.
uint64_t OwedToRoot(const std::string& directory);

// Whether this process can take that much on ext4 now, also from root's share. Only an attempt tells who may use it.
bool CanAllocateOnExt4(const std::string& directory, uint64_t bytes);

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_ROOT_SHARE_H_
