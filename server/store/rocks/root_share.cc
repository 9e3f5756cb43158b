#include "server/store/rocks/root_share.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace fila::store {
namespace {

constexpr char kShareAttribute[] = "user.fila.root_share";

struct Ext4Space {
  uint64_t free = 0;
  uint64_t available = 0;  // the part of `free` that is beyond root's share
};

// Empty on other file systems. btrfs also reports two different numbers, but keeps nothing for root.
std::optional<Ext4Space> Ext4SpaceOf(const std::string& directory) {
  struct statfs disk = {};
  if (statfs(directory.c_str(), &disk) != 0 || disk.f_type != EXT4_SUPER_MAGIC) return std::nullopt;
  const auto block_bytes = static_cast<uint64_t>(disk.f_frsize);
  return Ext4Space{.free = disk.f_bfree * block_bytes, .available = disk.f_bavail * block_bytes};
}

uint64_t NotedShare(const std::string& directory) {
  std::array<char, 24> digits{};
  uint64_t share = 0;
  const bool noted = getxattr(directory.c_str(), kShareAttribute, digits.data(), digits.size() - 1) > 0;
  return noted && absl::SimpleAtoi(digits.data(), &share) ? share : 0;
}

}  // namespace

uint64_t MeasureRootShare(const std::string& directory) {
  const std::optional<Ext4Space> space = Ext4SpaceOf(directory);
  if (!space || space->available == 0) return 0;
  const uint64_t share = space->free - space->available;
  if (share != NotedShare(directory)) {
    const std::string digits = absl::StrCat(share);
    setxattr(directory.c_str(), kShareAttribute, digits.data(), digits.size(), 0);
  }
  return share;
}

uint64_t OwedToRoot(const std::string& directory) {
  const std::optional<Ext4Space> space = Ext4SpaceOf(directory);
  if (!space || space->available > 0) return 0;
  const uint64_t share = NotedShare(directory);
  return share - std::min(share, space->free);
}

bool CanAllocateOnExt4(const std::string& directory, uint64_t bytes) {
  if (!Ext4SpaceOf(directory)) return false;
  const int file = open(directory.c_str(), O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
  if (file < 0) return false;
  const bool allocated = fallocate(file, 0, 0, static_cast<off_t>(bytes)) == 0;
  close(file);
  return allocated;
}

}  // namespace fila::store
