#include "server/store/manifest_guard.h"

#include <filesystem>
#include <string>
#include <utility>

#include "server/store/rocks_errors.h"

namespace fila::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class GuardedManifest final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options, IODebugContext* debug) override {
    return OrEnd(target()->Append(data, options, debug));
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo& checksum,
                  IODebugContext* debug) override {
    return OrEnd(target()->Append(data, options, checksum, debug));
  }
  IOStatus RangeSync(uint64_t offset, uint64_t bytes, const IOOptions& options, IODebugContext* debug) override {
    return OrEnd(target()->RangeSync(offset, bytes, options, debug));
  }

 private:
  static IOStatus OrEnd(IOStatus status) {
    if (!status.ok()) EndForManifest(status);
    return status;
  }
};

class ManifestGuard final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "fila.ManifestGuard"; }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    IOStatus opened = target()->NewWritableFile(path, options, file, debug);
    if (opened.ok() && std::filesystem::path(path).filename().string().starts_with("MANIFEST-")) {
      *file = std::make_unique<GuardedManifest>(std::move(*file));
    }
    return opened;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> GuardManifests(const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<ManifestGuard>(files);
}

}  // namespace fila::store
