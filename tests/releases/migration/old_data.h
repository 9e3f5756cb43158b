// The data of the first release in format1.tar.xz (see make_data.py), and what the tests do with it.
#ifndef FILA_TESTS_RELEASES_MIGRATION_OLD_DATA_H_
#define FILA_TESTS_RELEASES_MIGRATION_OLD_DATA_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"

namespace fila::testing {

using Rows = std::map<std::string, std::string>;

// A temporary directory that is removed with this object.
class TempFolder {
 public:
  TempFolder();
  ~TempFolder();
  TempFolder(const TempFolder&) = delete;
  TempFolder& operator=(const TempFolder&) = delete;

  std::string operator/(const std::string& name) const { return path_ + "/" + name; }

 private:
  const std::string path_;
};

// The path of a folder of the archive, such as "busy/1". Don't change what is in it.
std::string OldData(const std::string& name);
// Replaces `to` with a copy of such a folder.
void CopyOldData(const std::string& name, const std::string& to);
// Unpacks the nodes of a release in tests/releases/data to the folders 1, 2 and 3.
void UnpackRelease(const std::string& release, const TempFolder& to);

// All rows of a store, in any format.
Rows RowsOf(const std::string& store);
// Rewrites a store so that it claims another format.
void SetStoreFormat(const std::string& store, char format);
// Rows as they are in a backup or a state copy.
std::string ChunkOf(const Rows& rows);
// Writes a backup of a store that claims `format`.
void WriteBackup(const std::string& store, uint64_t format, const std::string& path);

// Opens and closes the directory of a node of the archive, as filad does.
absl::Status OpenAsNode(const std::string& data_dir, uint32_t id);

// Sizes and checksums of all files below a directory.
Rows Fingerprint(const std::string& directory);

}  // namespace fila::testing

#endif  // FILA_TESTS_RELEASES_MIGRATION_OLD_DATA_H_
