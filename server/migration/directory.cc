#include "server/migration/directory.h"

#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "server/common/log.h"
#include "server/common/other_format.h"
#include "server/journal/data_directory.h"
#include "server/journal/journal.h"
#include "server/journal/metadata_file.h"
#include "server/journal/segment.h"
#include "server/migration/exchange.h"
#include "server/migration/files.h"
#include "server/migration/task_state.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/views.h"
#include "server/store/live_store.h"
#include "server/store/raw_store.h"
#include "server/store/rocks/read_failure.h"

namespace fila::migration {
namespace {

// Beyond a second copy of the data: RocksDB rewrites some files while it builds a store.
constexpr uint64_t kSpareMiB = 64;

// What a directory needs.
struct Plan {
  Metadata metadata;
  journal::JournalBase base;
  std::vector<JournalStep> journal;
  std::vector<StoreStep> store;
  std::vector<StoreStep> copy;  // for another node's state, which the log may already continue from
};

std::string StoreIn(const std::string& directory) { return absl::StrCat(directory, "/", journal::kStoreFolder); }

absl::StatusOr<std::vector<StoreStep>> PlanStore(const std::string& path) {
  const absl::StatusOr<std::unique_ptr<store::RawReader>> reader = store::RawReader::Open(path);
  if (!reader.ok() && !absl::IsNotFound(reader.status())) return reader.status();
  if (!reader.ok() || (*reader)->format() == 0) return std::vector<StoreStep>();
  return StoreSteps((*reader)->format(), absl::StrCat("task state in ", path));
}

// The journal itself reports all other problems of its segments.
absl::Status RefuseNewerSegments(journal::Disk& disk, const std::string& directory) {
  const absl::StatusOr<std::vector<uint32_t>> ids = journal::ListSegments(directory);
  if (!ids.ok()) return ids.status();
  for (const uint32_t id : *ids) {
    auto segment = journal::SegmentReader::Open(disk, journal::SegmentPath(directory, id), {}, 0);
    if (!segment.ok()) return segment.status();
    const absl::StatusOr<std::string_view> bytes = segment->View(0, journal::kSegmentHeaderBytes);
    if (!bytes.ok()) return bytes.status();
    const std::optional<journal::SegmentHeader> header = journal::DecodeSegmentHeader(*bytes);
    if (!header || header->format_version <= journal::kFormatVersion) continue;
    return OtherFormat(absl::StrCat(segment->path(), " has journal"), header->format_version, journal::kFormatVersion);
  }
  return absl::OkStatus();
}

// Writes nothing. `checks` may be null.
absl::StatusOr<Plan> MakePlan(journal::Disk& disk, const std::string& path, const DirectoryChecks* checks) {
  const auto file = journal::MetadataFile::Open(disk, path, journal::MetadataFile::Access::kReadOlderToo);
  if (!file.ok()) return file.status();
  absl::Status checked = checks == nullptr ? absl::OkStatus() : checks->before(file->metadata());
  if (checked.ok()) checked = RefuseNewerSegments(disk, path);
  if (!checked.ok()) return checked;
  auto journal = JournalSteps(file->format(), absl::StrCat(path, "/", journal::kMetadataName));
  if (!journal.ok()) return journal.status();
  auto store = PlanStore(store::FindStore(StoreIn(path)));
  // In a directory of today's format, the node itself deals with a damaged store.
  if (absl::IsDataLoss(store.status()) && journal->empty()) store = std::vector<StoreStep>();
  if (!store.ok()) return store.status();
  // A copy that can't be used is incomplete, and the start removes it.
  auto copy = PlanStore(store::CopyDirectory(StoreIn(path))).value_or(std::vector<StoreStep>());
  return Plan{.metadata = file->metadata(),
              .base = file->base(),
              .journal = *std::move(journal),
              .store = *std::move(store),
              .copy = std::move(copy)};
}

absl::Status MigrateJournal(journal::Disk& disk, const std::string& path, const Plan& plan) {
  const absl::StatusOr<std::vector<uint32_t>> ids = journal::ListSegments(path);
  if (!ids.ok()) return ids.status();
  SegmentJob job{.from = path, .to = {}, .id = 0, .metadata = plan.metadata};
  for (const JournalStep& step : plan.journal) {
    job.to = &step == &plan.journal.back() ? NewFolder(path) : absl::StrCat(WorkFolder(path), "/format", step.to);
    absl::Status done = MakeFolder(journal::JournalFolder(job.to));
    for (size_t i = 0; done.ok() && i < ids->size(); ++i) {
      job.id = (*ids)[i];
      LOG(INFO) << "migration_progress part=journal from=" << step.from << " to=" << step.to << " segment=" << i + 1
                << " segments=" << ids->size();
      done = step.convert(disk, job);
    }
    if (done.ok()) done = disk.SyncDirectory(journal::JournalFolder(job.to));
    if (done.ok() && job.from != path) done = RemoveFolder(job.from);
    if (!done.ok()) return done;
    job.from = job.to;
  }
  return absl::OkStatus();
}

absl::Status WriteMetadata(journal::Disk& disk, const std::string& directory, const Plan& plan) {
  if (absl::Status made = journal::MetadataFile::Create(disk, directory, plan.metadata); !made.ok()) return made;
  auto file = journal::MetadataFile::Open(disk, directory, journal::MetadataFile::Access::kReadWrite);
  return file.ok() ? file->StoreBase(plan.base) : file.status();
}

// A state from format 1 has a hash of 0. A node that applies the whole log only gets there with the first batch
// (server/queue/rules/first_release.h). A state without queues may be from before that, so it is rebuilt from the log.
// If the log's beginning is gone, there were batches.
absl::Status DropStateWithoutQueues(const Migrated& migrated) {
  {
    const auto reader = store::RawReader::Open(migrated.store_path);
    if (!reader.ok()) return reader.status();
    const queue::Table& rows = (*reader)->rows();
    bool needed = false;
    absl::Status read = store::TryReading(
        [&] { needed = !queue::FindQueueNames(rows, "", 1).empty() || queue::ReadApplied(rows).state_hash != 0; });
    if (needed || !read.ok()) return read;
  }
  journal::JournalOptions from_start;
  from_start.directory = migrated.directory;
  from_start.read_only = true;
  RecoveredLog log;
  if (!journal::Journal::Open(from_start, &log).ok()) return absl::OkStatus();
  const absl::Status removed = RemoveFolder(migrated.store_path);
  return removed.ok() ? MakeFolder(migrated.store_path) : removed;
}

// Writes and checks the new parts, and changes nothing else.
absl::Status Prepare(journal::Disk& disk, const std::string& path, const Plan& plan, const DirectoryChecks& checks) {
  const std::string fresh = NewFolder(path);
  const Migrated migrated{.directory = plan.journal.empty() ? path : fresh,
                          .store_path = StoreIn(plan.store.empty() && plan.copy.empty() ? path : fresh)};
  absl::Status done = MakeFolder(fresh);
  if (done.ok()) done = MigrateStore(store::FindStore(StoreIn(path)), StoreIn(fresh), plan.store);
  if (done.ok()) {
    done = MigrateStore(store::CopyDirectory(StoreIn(path)), store::CopyDirectory(StoreIn(fresh)), plan.copy);
  }
  if (done.ok()) done = MigrateJournal(disk, path, plan);
  if (done.ok()) done = WriteMetadata(disk, fresh, plan);
  if (!done.ok()) return done;
  done = checks.after(migrated);
  // Damage is at the same place in the old files, and those are the ones that the operator will find.
  if (!done.ok()) return {done.code(), absl::StrReplaceAll(done.message(), {{fresh, path}})};
  return plan.store.empty() ? done : DropStateWithoutQueues(migrated);
}

// Removes what a failed migration wrote, if that is still possible, and says what to do.
absl::Status Failed(const std::string& path, const absl::Status& failure) {
  std::string advice = "The new data is complete. Fix the cause and start this version again, which finishes the job";
  if (!HasExchangeBegun(path)) {
    RemoveFolder(WorkFolder(path)).IgnoreError();  // the next start tries again
    advice = "The old data is unchanged";
    if (absl::IsResourceExhausted(failure)) {
      absl::StrAppend(&advice, ": go back to the version that wrote it, or start again with about ",
                      (FolderBytes(path) >> 20U) + kSpareMiB, " MiB of free disk space");
    } else if (!absl::IsDataLoss(failure)) {  // filad says what to do about damage
      advice += ": go back to the version that wrote it, or fix the cause and start again";
    }
  }
  return {failure.code(), absl::StrCat("can't migrate ", path, ": ", failure.message(), ". ", advice)};
}

// The interrupted migration may be that of a newer version.
absl::Status FinishExchange(journal::Disk& disk, const std::string& path) {
  absl::Status readable = MakePlan(disk, NewFolder(path), nullptr).status();
  if (readable.ok()) readable = PlanStore(StoreIn(path)).status();
  if (!readable.ok()) return readable;
  LOG(INFO) << "migration_resumed of=directory";
  if (absl::Status exchanged = Exchange(disk, path); !exchanged.ok()) return Failed(path, exchanged);
  LOG(INFO) << "migration_done of=directory";
  return absl::OkStatus();
}

}  // namespace

absl::Status MigrateDirectory(const std::string& path, const DirectoryChecks& checks, journal::Disk& disk) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) return absl::OkStatus();
  if (!Exists(absl::StrCat(path, "/", journal::kMetadataName)) && !IsExchanging(path)) return absl::OkStatus();
  const absl::StatusOr<journal::File> lock = journal::LockDirectory(path);
  if (!lock.ok()) return lock.status();
  if (IsExchanging(path)) {
    if (absl::Status finished = FinishExchange(disk, path); !finished.ok()) return finished;
  }
  const absl::StatusOr<Plan> plan = MakePlan(disk, path, &checks);
  if (!plan.ok()) return plan.status();
  absl::Status done;
  if (Exists(WorkFolder(path))) {
    done = disk.SyncDirectory(path);  // the last move of an exchange may not be synced yet
    if (done.ok()) done = RemoveFolder(WorkFolder(path));
    if (!done.ok()) return done;
  }
  if (plan->journal.empty() && plan->store.empty()) return absl::OkStatus();
  LOG(INFO) << "migration_started of=directory bytes=" << FolderBytes(path);
  done = Prepare(disk, path, *plan, checks);
  if (done.ok()) done = Exchange(disk, path);
  if (!done.ok()) return Failed(path, done);
  LOG(INFO) << "migration_done of=directory";
  return RemoveFolder(WorkFolder(path));
}

}  // namespace fila::migration
