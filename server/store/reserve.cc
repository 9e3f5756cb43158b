#include "server/store/reserve.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "common/log.h"

namespace fila::store {
namespace {

// Enough for a full buffer, and most of one rewritten file.
constexpr uint64_t kReserveBytesMax = uint64_t{64} << 20;
// A store that is smaller than this has too little to give back.
constexpr uint64_t kReserveStepBytes = uint64_t{16} << 20;

std::string ReservePath(const std::string& directory) { return directory + "/RESERVE"; }

}  // namespace

void FitReserve(const std::string& directory, uint64_t bytes) {
  const uint64_t wanted = std::min(bytes - bytes % kReserveStepBytes, kReserveBytesMax);
  const std::string path = ReservePath(directory);
  std::error_code error;
  uint64_t size = std::filesystem::file_size(path, error);
  if (error) size = 0;
  if (size == wanted) return;
  if (wanted == 0) {
    std::filesystem::remove(path, error);
  } else if (wanted < size) {
    std::filesystem::resize_file(path, wanted, error);
  } else if (AvailableBytes(directory) >= wanted - size + 3 * kReserveBytesMax) {
    const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) return;
    if (fallocate(file, 0, 0, static_cast<off_t>(wanted)) != 0 && size == 0) std::filesystem::remove(path, error);
    close(file);
  }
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
