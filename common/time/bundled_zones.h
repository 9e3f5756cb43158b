// The time zones that the release archive carries, for systems without the package tzdata. Only for filad and fila.
#ifndef FILA_COMMON_TIME_BUNDLED_ZONES_H_
#define FILA_COMMON_TIME_BUNDLED_ZONES_H_

#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace fila {

// Points TZDIR, which Abseil reads, at the zones beside this program, if there are any. The user's TZDIR comes first,
// and so do the system's zones, because they get updates. Call it before any thread starts.
inline void FallBackOnBundledZones() {
  namespace fs = std::filesystem;
  const char* const chosen = std::getenv("TZDIR");
  std::error_code error;
  if ((chosen != nullptr && *chosen != '\0') || fs::exists("/usr/share/zoneinfo/UTC", error)) return;
  const fs::path program = fs::read_symlink("/proc/self/exe", error);
  if (error) return;
  const fs::path zones = program.parent_path().parent_path() / "share/fila/zoneinfo";
  if (fs::is_directory(zones, error)) setenv("TZDIR", zones.c_str(), 1);
}

}  // namespace fila

#endif  // FILA_COMMON_TIME_BUNDLED_ZONES_H_
