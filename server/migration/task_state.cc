#include "server/migration/task_state.h"

#include <chrono>
#include <filesystem>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/common/log.h"
#include "server/migration/files.h"
#include "server/queue/rows/row_bytes.h"
#include "server/store/format_version.h"
#include "server/store/raw_store.h"
#include "server/store/rocks/read_failure.h"

namespace fila::migration {
namespace {

constexpr uint64_t kCheckEveryBytes = uint64_t{4} << 20;
constexpr auto kLogEvery = std::chrono::seconds(2);

// Counts the rows that a step writes, and logs that now and then.
class Progress {
 public:
  Progress(const StoreStep& step, uint64_t rows_estimated) : step_(step), rows_estimated_(rows_estimated) {}

  // Returns true every kCheckEveryBytes.
  bool Count(size_t bytes) {
    ++rows_;
    unchecked_bytes_ += bytes;
    if (unchecked_bytes_ < kCheckEveryBytes) return false;
    unchecked_bytes_ = 0;
    if (std::chrono::steady_clock::now() - logged_ >= kLogEvery) Log();
    return true;
  }

  void Log() {
    logged_ = std::chrono::steady_clock::now();
    LOG(INFO) << "migration_progress part=store from=" << step_.from << " to=" << step_.to << " rows=" << rows_
              << " rows_estimated=" << rows_estimated_;
  }

 private:
  const StoreStep step_;
  const uint64_t rows_estimated_;
  uint64_t rows_ = 0;
  uint64_t unchecked_bytes_ = 0;
  std::chrono::steady_clock::time_point logged_ = std::chrono::steady_clock::now();
};

absl::Status TakeStep(const std::string& from, const std::string& to, const StoreStep& step,
                      const MayContinue& may_continue) {
  const absl::StatusOr<std::unique_ptr<store::RawReader>> reader = store::RawReader::Open(from);
  if (!reader.ok()) return reader.status();
  const absl::StatusOr<std::unique_ptr<store::RawWriter>> writer = store::RawWriter::Create(to);
  if (!writer.ok()) return writer.status();
  Progress progress(step, (*reader)->rows_estimated());
  std::string format;
  queue::RowWriter(&format).Varint(step.to);
  absl::Status written = (*writer)->Put(store::kFormatKey, format);
  absl::Status converted;
  const absl::Status read = store::TryReading([&] {
    converted = step.convert((*reader)->rows(), [&](std::string_view key, std::string_view row) {
      written.Update((*writer)->Put(key, row));
      if (progress.Count(key.size() + row.size())) written.Update(may_continue());
      return written.ok();
    });
  });
  for (const absl::Status& status : {read, written, converted}) {
    if (!status.ok()) return status;
  }
  progress.Log();
  return (*writer)->Finish();
}

absl::StatusOr<uint64_t> FormatOfCopy(const std::string& copy) {
  const absl::StatusOr<std::unique_ptr<store::RawReader>> reader = store::RawReader::Open(copy);
  if (!reader.ok()) return reader.status();
  return (*reader)->format() == 0 ? store::kFormatVersion : (*reader)->format();
}

}  // namespace

absl::Status MigrateStore(const std::string& from, const std::string& to, std::span<const StoreStep> steps,
                          const MayContinue& may_continue) {
  std::string source = from;
  for (const StoreStep& step : steps) {
    const std::string target = &step == &steps.back() ? to : absl::StrCat(to, ".format", step.to);
    absl::Status done = TakeStep(source, target, step, may_continue);
    if (done.ok() && source != from) done = RemoveFolder(source);
    if (!done.ok()) return done;
    source = target;
  }
  return absl::OkStatus();
}

absl::Status MigrateStateCopy(const std::string& copy, const MayContinue& may_continue) {
  const absl::StatusOr<uint64_t> format = FormatOfCopy(copy);
  if (!format.ok()) return format.status();
  const absl::StatusOr<std::vector<StoreStep>> steps = StoreSteps(*format, "the other node's task state");
  if (!steps.ok() || steps->empty()) return steps.status();
  LOG(INFO) << "migration_started of=state_copy store_format=" << *format;
  const std::string work = WorkFolder(std::filesystem::path(copy).parent_path().string());
  const std::string migrated = work + "/state_copy";
  absl::Status done = MigrateStore(copy, migrated, *steps, may_continue);
  if (done.ok()) done = RemoveFolder(copy);
  if (done.ok()) done = Move(journal::Disk::Real(), migrated, copy);
  done.Update(RemoveFolder(work));
  if (done.ok()) LOG(INFO) << "migration_done of=state_copy";
  return done;
}

}  // namespace fila::migration
