#include "server/store/rocks/reserve.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <random>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "server/common/log.h"
#include "server/store/rocks/root_share.h"

namespace fila::store {
namespace {

// If a spent reserve has room for a segment, the journal may take one. The rest must be enough for a start.
constexpr uint64_t kJournalSegmentBytes = uint64_t{64} << 20;
constexpr uint64_t kReserveBytesMax = kJournalSegmentBytes + (uint64_t{16} << 20);
// A store that is smaller than this has too little to give back.
constexpr uint64_t kReserveStepBytes = uint64_t{16} << 20;
// RocksDB writes when it opens. On a full disk, an assertion in it would end the process.
constexpr uint64_t kOpenSpaceMin = uint64_t{8} << 20;
// The part of the reserve that is given up to see who gets it.
constexpr uint64_t kSampleBytes = uint64_t{1} << 20;
constexpr absl::Duration kFreedPoll = absl::Milliseconds(50);
constexpr int kFreedPollsMax = 20;

std::string ReservePath(const std::string& directory) { return directory + "/RESERVE"; }

uint64_t ReserveLength(const std::string& directory) {
  std::error_code error;
  const uint64_t length = std::filesystem::file_size(ReservePath(directory), error);
  return error ? 0 : length;
}

// Some file systems count new blocks late, or never. Without this check, the noise would be written again and again.
bool EndsWithNoise(int file, uint64_t length) {
  uint64_t last = 0;
  return length >= sizeof(last) && pread(file, &last, sizeof(last), static_cast<off_t>(length - sizeof(last))) > 0 &&
         last != 0;
}

// Zeros would take no space on a file system that compresses.
bool WriteNoise(int file, uint64_t offset, uint64_t bytes) {
  std::vector<uint64_t> noise(bytes / sizeof(uint64_t));
  std::ranges::generate(noise, std::mt19937_64(std::random_device()()));
  return pwrite(file, noise.data(), bytes, static_cast<off_t>(offset)) == static_cast<ssize_t>(bytes);
}

// ext3 and NFS 3 have no fallocate, and on ZFS it makes a sparse file. There, each call writes one step.
void GrowReserve(const std::string& directory, uint64_t wanted) {
  const int file = open(ReservePath(directory).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return;
  const uint64_t length = ReserveLength(directory);
  const bool solid = ReserveBytes(directory) == length || EndsWithNoise(file, length);
  const uint64_t held = solid ? length - length % kReserveStepBytes : 0;
  if (held < wanted) {
    const bool has_room = fallocate(file, 0, 0, static_cast<off_t>(wanted)) == 0 || errno == EOPNOTSUPP;
    if (ReserveBytes(directory) < wanted) {
      const bool wrote = has_room && WriteNoise(file, held, kReserveStepBytes);
      std::error_code error;
      std::filesystem::resize_file(ReservePath(directory), held + (wrote ? kReserveStepBytes : 0), error);
    }
  }
  close(file);
}

// Whether this process would get enough of the reserve's space to open the store.
bool IsWorthSpending(const std::string& directory) {
  const uint64_t owed = OwedToRoot(directory);
  if (owed == 0 || owed + kOpenSpaceMin <= ReserveBytes(directory)) return true;
  // The share may have been removed since it was measured, or this process may be allowed to use it. Only a whole
  // reserve gives a sample, or a node that restarts again and again would lose all of it.
  if (const uint64_t length = ReserveLength(directory); length > 0 && length % kReserveStepBytes == 0) {
    std::error_code error;
    std::filesystem::resize_file(ReservePath(directory), length - kSampleBytes, error);
  }
  return CanAllocateOnExt4(directory, kSampleBytes / 2);
}

// XFS frees a deleted file's blocks in the background, and btrfs when it commits a transaction.
void AwaitAvailable(const std::string& directory, uint64_t bytes) {
  const int folder = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return;
  if (AvailableBytes(directory) < bytes) syncfs(folder);
  close(folder);
  for (int polls = 0; polls < kFreedPollsMax && AvailableBytes(directory) < bytes; ++polls) absl::SleepFor(kFreedPoll);
}

std::string DataDirectoryOf(const std::string& directory) { return std::filesystem::path(directory).parent_path(); }

bool HasRoomToOpen(const std::string& directory) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(DataDirectoryOf(directory), error);
  return error || space.available >= kOpenSpaceMin || CanAllocateOnExt4(directory, kOpenSpaceMin);
}

}  // namespace

void FitReserve(const std::string& directory, uint64_t bytes) {
  const uint64_t wanted = bytes < kJournalSegmentBytes ? bytes - bytes % kReserveStepBytes : kReserveBytesMax;
  const uint64_t share = MeasureRootShare(directory);
  if (wanted > 0 && share + kOpenSpaceMin > kReserveBytesMax && geteuid() != 0) {
    LOG_FIRST_N(WARNING, 1) << "disk_reserve_at_risk root_share_bytes=" << share
                            << " reason=\"ext4 keeps this much for root. If root fills the disk, this node can't start "
                               "or purge until that much is freed. If the volume is only for Fila, run tune2fs -m 0 on "
                               "its device\"";
  }
  std::error_code error;
  const uint64_t held = ReserveBytes(directory);
  if (wanted == 0) {
    std::filesystem::remove(ReservePath(directory), error);
  } else if (wanted < ReserveLength(directory)) {
    std::filesystem::resize_file(ReservePath(directory), wanted, error);
  } else if (held < wanted && AvailableBytes(directory) >= wanted - held + 3 * kJournalSegmentBytes) {
    GrowReserve(directory, wanted);
  }
}

uint64_t ReserveBytes(const std::string& directory) {
  struct stat file = {};
  if (stat(ReservePath(directory).c_str(), &file) != 0) return 0;
  return static_cast<uint64_t>(std::min<off_t>(file.st_size, file.st_blocks * S_BLKSIZE));
}

bool SpendReserve(const std::string& directory) {
  if (ReserveLength(directory) == 0 || !IsWorthSpending(directory)) return false;
  const uint64_t expected = std::min(ReserveBytes(directory), kOpenSpaceMin);
  std::error_code error;
  if (!std::filesystem::remove(ReservePath(directory), error)) return false;
  AwaitAvailable(directory, expected);
  LOG(WARNING) << "disk_reserve_used free_bytes=" << AvailableBytes(directory);
  return true;
}

absl::Status MakeRoomToOpen(const std::string& directory) {
  if (HasRoomToOpen(directory) || (SpendReserve(directory) && HasRoomToOpen(directory))) return absl::OkStatus();
  const std::string lack =
      absl::StrCat("the disk of ", directory, " has only ", AvailableBytes(DataDirectoryOf(directory)),
                   " free bytes, and a start needs ", kOpenSpaceMin);
  const uint64_t owed = OwedToRoot(directory);
  if (owed == 0) return absl::ResourceExhaustedError(lack + ": free some space");
  const uint64_t missing_mebibytes = ((owed + kOpenSpaceMin) >> 20U) + 1;
  const char* const cure =
      ReserveBytes(directory) > 0 ? ", or run `tune2fs -m 0` on its device. The node has kept its reserve" : "";
  return absl::ResourceExhaustedError(
      absl::StrCat(lack, ". ext4 keeps blocks for root, and space that is freed refills those first: free ",
                   missing_mebibytes, " MiB", cure));
}

uint64_t AvailableBytes(const std::string& directory) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  return error ? 0 : space.available;
}

}  // namespace fila::store
