#include "server/store/rocks/manifest_guard.h"

#include <filesystem>
#include <string>
#include <utility>

#include "server/store/rocks/rocks_errors.h"

namespace fila::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class GuardedManifest final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  GuardedManifest(std::unique_ptr<rocksdb::FSWritableFile> file, RocksVersion version)
      : FSWritableFileOwnerWrapper(std::move(file)), version_(std::move(version)) {}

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
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = target()->Sync(options, debug);
    if (status.ok()) state_ = State::kSynced;
    return status;
  }

 private:
  // RocksDB makes a MANIFEST the current one only after its first sync.
  enum class State { kNew, kSynced, kUnsynced };

  IOStatus OrEnd(IOStatus status) {
    if (!status.ok() && (state_ == State::kUnsynced || LosesManifestOnFullDisk(version_))) EndForManifest(status);
    if (status.ok() && state_ == State::kSynced) state_ = State::kUnsynced;
    return status;
  }

  const RocksVersion version_;
  State state_ = State::kNew;
};

class ManifestGuard final : public rocksdb::FileSystemWrapper {
 public:
  ManifestGuard(const std::shared_ptr<rocksdb::FileSystem>& files, RocksVersion version)
      : FileSystemWrapper(files), version_(std::move(version)) {}

  const char* Name() const override { return "fila.ManifestGuard"; }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) override {
    IOStatus opened = target()->NewWritableFile(path, options, file, debug);
    if (opened.ok() && std::filesystem::path(path).filename().string().starts_with("MANIFEST-")) {
      *file = std::make_unique<GuardedManifest>(std::move(*file), version_);
    }
    return opened;
  }

 private:
  const RocksVersion version_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> GuardManifests(const std::shared_ptr<rocksdb::FileSystem>& files,
                                                    RocksVersion version) {
  return std::make_shared<ManifestGuard>(files, version);
}

}  // namespace fila::store
