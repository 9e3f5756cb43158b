#include "server/store/reserve.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "server/common/log.h"

namespace fila::store {
namespace {

// If a spent reserve has room for a segment, the journal may take one. The rest must be enough for a start.
constexpr uint64_t kJournalSegmentBytes = uint64_t{64} << 20;
constexpr uint64_t kReserveBytesMax = kJournalSegmentBytes + (uint64_t{16} << 20);
// A store that is smaller than this has too little to give back.
constexpr uint64_t kReserveStepBytes = uint64_t{16} << 20;

std::string ReservePath(const std::string& directory) { return directory + "/RESERVE"; }

}  // namespace

void FitReserve(const std::string& directory, uint64_t bytes) {
  const uint64_t wanted = bytes < kJournalSegmentBytes ? bytes - bytes % kReserveStepBytes : kReserveBytesMax;
  const std::string path = ReservePath(directory);
  std::error_code error;
  const uint64_t size = ReserveBytes(directory);
  if (size == wanted) return;
  if (wanted == 0) {
    std::filesystem::remove(path, error);
  } else if (wanted < size) {
    std::filesystem::resize_file(path, wanted, error);
  } else if (AvailableBytes(directory) >= wanted - size + 3 * kJournalSegmentBytes) {
    const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) return;
    if (fallocate(file, 0, 0, static_cast<off_t>(wanted)) != 0 && size == 0) std::filesystem::remove(path, error);
    close(file);
  }
}

uint64_t ReserveBytes(const std::string& directory) {
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(ReservePath(directory), error);
  return error ? 0 : size;
}

bool SpendReserve(const std::string& directory) {
  std::error_code error;
  if (!std::filesystem::remove(ReservePath(directory), error)) return false;
  LOG(WARNING) << "disk_reserve_used free_bytes=" << AvailableBytes(directory);
  return true;
}

uint64_t AvailableBytes(const std::string& directory) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  return error ? 0 : space.available;
}

}  // namespace fila::store
