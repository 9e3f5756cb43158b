#include "server/store/rocks/table_guard.h"

#include <cstdint>
#include <memory>
#include <string>

#include "google/protobuf/io/coded_stream.h"
#include "rocksdb/file_system.h"
#include "server/store/rocks/manifest_guard.h"
#include "server/store/rocks/rocks_version.h"

namespace fila::store {
namespace {

// A table of format 5 ends with: properties, their trailer, meta index, footer. The footer has a checksum type, then
// the offset of the meta index as a varint, and near its end the format.
constexpr size_t kFooterBytes = 53;
constexpr size_t kFooterFormatAt = 41;
constexpr char kGuardedFormat = 5;
constexpr uint64_t kTrailerBytes = 5;
constexpr uint8_t kHashIndexBit = 0x80;  // in a block's last byte

// RocksDB itself reports all other problems.
bool AnnouncesHashIndex(const rocksdb::FSRandomAccessFile& file, uint64_t size) {
  // Direct reads need whole, aligned blocks.
  const size_t block = file.use_direct_io() ? file.GetRequiredBufferAlignment() : 64;
  std::string memory(3 * block, '\0');
  char* const scratch = memory.data() + (block - reinterpret_cast<uintptr_t>(memory.data()) % block);
  rocksdb::Slice bytes;
  const auto read = [&](uint64_t at, size_t count) {
    const size_t skip = at % block;
    if (!file.Read(at - skip, 2 * block, {}, &bytes, scratch, nullptr).ok() || bytes.size() < skip + count)
      return false;
    bytes.remove_prefix(skip);
    return true;
  };
  if (size < kFooterBytes || !read(size - kFooterBytes, kFooterBytes)) return false;
  if (bytes[kFooterFormatAt] != kGuardedFormat) return false;
  google::protobuf::io::CodedInputStream footer(reinterpret_cast<const uint8_t*>(bytes.data()), kFooterBytes);
  uint64_t meta_index = 0;
  if (!footer.Skip(1) || !footer.ReadVarint64(&meta_index) || meta_index <= kTrailerBytes || meta_index > size) {
    return false;
  }
  return read(meta_index - kTrailerBytes - 1, 1) && (static_cast<uint8_t>(bytes[0]) & kHashIndexBit) != 0;
}

class TableGuard final : public rocksdb::FileSystemWrapper {
 public:
  TableGuard() : FileSystemWrapper(GuardManifests(rocksdb::FileSystem::Default(), kRocksVersion)) {}

  const char* Name() const override { return "fila.TableGuard"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus opened = target()->NewRandomAccessFile(path, options, file, debug);
    uint64_t size = 0;
    if (!opened.ok() || !path.ends_with(".sst") || !GetFileSize(path, {}, &size, debug).ok()) return opened;
    if (!AnnouncesHashIndex(**file, size)) return opened;
    file->reset();
    return rocksdb::IOStatus::Corruption("bad properties block in", path);
  }
};

}  // namespace

rocksdb::Env* GuardedEnv() {
  static rocksdb::Env* const env = rocksdb::NewCompositeEnv(std::make_shared<TableGuard>()).release();
  return env;
}

}  // namespace fila::store
