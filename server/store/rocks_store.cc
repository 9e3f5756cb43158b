#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "rocksdb/convenience.h"
#include "rocksdb/db.h"
#include "server/common/logged_view.h"
#include "server/common/other_format.h"
#include "server/queue/rows/rows.h"
#include "server/queue/views/ready_times_cache.h"
#include "server/queue/views/views.h"
#include "server/store/digest.h"
#include "server/store/format_version.h"
#include "server/store/raw_store.h"
#include "server/store/rocks/file_check.h"
#include "server/store/rocks/garbage.h"
#include "server/store/rocks/read_failure.h"
#include "server/store/rocks/reserve.h"
#include "server/store/rocks/rocks_errors.h"
#include "server/store/rocks/rocks_open.h"
#include "server/store/rocks/rocks_options.h"
#include "server/store/rocks/rocks_status.h"
#include "server/store/rocks/root_share.h"
#include "server/store/state_ahead.h"
#include "server/store/state_reader.h"
#include "server/store/store.h"
#include "server/store/tables/layered_table.h"
#include "server/store/tables/snapshot_table.h"
#include "server/store/tables/spill.h"

namespace fila::store {
namespace {

// Every read must check all files of level 0. At this many, the next buffer waits for compaction.
constexpr uint64_t kLevel0FilesMax = 20;
constexpr auto kCompactionPoll = std::chrono::milliseconds(10);
constexpr auto kCompactionPatience = std::chrono::minutes(1);
constexpr auto kSpacePoll = std::chrono::milliseconds(500);
// Less garbage than this is left to RocksDB.
constexpr uint64_t kGarbageBytesMin = uint64_t{4} << 20;
constexpr uint64_t kBusyGarbageBytesMin = uint64_t{64} << 20;
// After this time, FreeSpace begins no further compaction.
constexpr auto kFreeSpaceTime = std::chrono::seconds(3);
constexpr size_t kQueuesPerLock = 1000;
// A compaction that frees space usually rewrites one file at each end of its range.
constexpr uint64_t kCompactionBytes = uint64_t{64} << 20;
// The journal keeps what the store can't write, and has only one spare segment.
constexpr uint64_t kStalledLogBytesMax = uint64_t{8} << 20;

// Applies entries on one thread, writes to disk on its own thread, and reads on any. The lock is held while entries are
// applied, but never during a write to disk.
class RocksStore final : public Store {
 public:
  RocksStore(std::unique_ptr<rocksdb::DB> db, const StoreOptions& options, std::shared_ptr<RocksErrors> errors)
      : options_(options), errors_(std::move(errors)), db_(std::move(db)), table_(db_.get()), machine_(&table_) {
    table_.Rest();
    Publish();
    if (!options_.read_only) spiller_ = std::thread([this] { SpillLoop(); });
  }
  ~RocksStore() override;

  queue::AppliedState applied() const override {
    const std::lock_guard<std::mutex> lock(published_mutex_);
    return published_;
  }

  Configuration configuration() const override {
    const std::lock_guard<std::mutex> lock(published_mutex_);
    return configuration_;
  }

  absl::Status Apply(const std::vector<ToApply>& entries, std::vector<queue::EntryResult>* results,
                     queue::Hints* hints) override;
  absl::Status Flush() override;
  absl::Status WithLock(const std::function<absl::Status(LockedStore*)>& read) override {
    Locked locked(this);
    return read(&locked);
  }
  uint64_t task_count() const override { return task_count_.load(std::memory_order_relaxed); }
  uint32_t kept_version() const override { return kept_version_.load(std::memory_order_relaxed); }
  queue::RestoreState restore_state() const override { return restore_state_.load(std::memory_order_relaxed); }
  absl::Status VisitTasks(const queue::TaskVisitor& visit) override;
  absl::StatusOr<storage::v1::StateDigest> Digest(const std::atomic<bool>& stopping) override;
  absl::StatusOr<std::unique_ptr<StateReader>> CopyState() override {
    // Reads from disk, so write everything applied so far first.
    if (absl::Status status = Flush(); !status.ok()) return status;
    const std::lock_guard<std::mutex> between_spills(spilling_);
    return ReadState(db_.get(), &alarm_);
  }
  absl::StatusOr<std::unique_ptr<StateReader>> CopyStateAhead(const LogTail& tail) override {
    // On a full disk, the tail has what could not be written.
    if (absl::Status status = Flush(); !status.ok() && !absl::IsResourceExhausted(status)) return status;
    const std::lock_guard<std::mutex> between_spills(spilling_);
    return ReadStateAhead(db_.get(), tail);
  }
  std::string restored_id() override {
    std::string key, value;
    storage::v1::StoredRestore restore;
    // The row was read when the store was opened.
    Read({"restore"}, [&](const ViewedState& state) {
      if (state.table.Get(queue::KindKey(queue::RowKind::kRestore, &key), &value)) {
        std::ignore = restore.ParseFromString(value);
      }
    }).IgnoreError();
    return restore.snapshot_id();
  }
  std::unique_ptr<queue::Table> RowsOnDisk() override {
    const std::lock_guard<std::mutex> between_spills(spilling_);
    return std::make_unique<SnapshotTable>(db_.get());
  }
  Damage damage() const override { return alarm_.damage(); }
  void WatchDamage(DamageWatcher watcher) override { alarm_.Watch(std::move(watcher)); }
  void WatchLag(std::function<void(bool)> watcher) override {
    const std::unique_lock<std::mutex> lock = Lock();
    lag_watcher_ = std::move(watcher);
    if (lag_watcher_) lag_watcher_(behind_);
  }
  StoreSpace space() const override;
  CheckedFile CheckNextFile() override;
  absl::Status FreeSpace(Effort effort) override;
  void StopFreeingSpace() override { db_->DisableManualCompaction(); }

  // Call this for a new database.
  void WriteFormat();

 private:
  class Locked final : public LockedStore {
   public:
    explicit Locked(RocksStore* store) : store_(store), lock_(store->Lock()) {}

    absl::Status Read(const ViewName& name, const View& view) override;
    void GiveWay() override {
      lock_.unlock();
      lock_ = store_->Lock();
    }

   private:
    RocksStore* const store_;
    std::unique_lock<std::mutex> lock_;
  };

  // Makes threads take turns, so that a reader can get the lock between two applied batches.
  std::unique_lock<std::mutex> Lock() {
    const std::lock_guard<std::mutex> turn(turn_);
    return std::unique_lock<std::mutex>(mutex_);
  }
  // Nothing is applied, read or written after this. The caller holds the lock.
  void Fail(absl::Status failure);
  absl::StatusOr<std::vector<queue::QueueRow>> ReadQueueRows();
  absl::Status CollectGarbage(Effort effort);
  void Publish();
  // Hands the buffer to the spiller, unless that is busy. The caller holds the lock.
  void SpillIfFull();
  // The caller holds the lock.
  void ReportLag();
  void SpillLoop();
  // Lets the spiller keep the state as it is now, for Digest.
  void KeepForDigest(std::unique_lock<std::mutex>* lock);
  bool TooManyFiles() {
    std::string text;
    uint64_t files = 0;
    return !errors_->compaction_blocked() && db_->GetProperty("rocksdb.num-files-at-level0", &text) &&
           absl::SimpleAtoi(text, &files) && files >= kLevel0FilesMax;
  }

  const StoreOptions options_;
  const std::shared_ptr<RocksErrors> errors_;
  DamageAlarm& alarm_ = errors_->alarm();
  const std::unique_ptr<rocksdb::DB> db_;
  // Held while files are added. A snapshot that is taken meanwhile could later see some of them.
  std::mutex spilling_;

  // For the thread of CheckNextFile and FreeSpace.
  FileCheck check_{db_.get()};
  GarbageCollector collector_{db_.get()};
  std::tuple<LogIndex, uint64_t, Effort> without_garbage_;  // applied index and spills when none was found

  std::mutex turn_;
  std::mutex mutex_;  // guards the members up to changed_
  LayeredTable table_;
  queue::TaskMachine machine_;
  queue::ReadyTimesCache ready_times_;
  absl::Status failed_;             // the first failure; stays
  absl::Status no_space_;           // not OK: the disk was full at the last write, which is retried
  uint64_t stalled_log_bytes_ = 0;  // of the entries that were applied since then
  bool stopping_ = false;
  uint64_t frozen_ = 0;        // buffers frozen since the start
  uint64_t spilled_ = 0;       // buffers written to disk since the start
  uint64_t digest_after_ = 0;  // buffers after which `digest_` is read; 0: nobody wants a digest
  std::unique_ptr<StateReader> digest_;
  bool behind_ = false;
  std::function<void(bool)> lag_watcher_;
  std::condition_variable changed_;  // signals changes of stopping_, frozen_, spilled_, failed_ and no_space_

  mutable std::mutex published_mutex_;
  queue::AppliedState published_;
  Configuration configuration_;
  std::atomic<uint64_t> task_count_{0};
  // The free space that the buffers and FreeSpace need, while they fail for lack of it.
  std::atomic<uint64_t> spill_needs_{0};
  std::atomic<uint64_t> compaction_needs_{0};
  std::atomic<uint32_t> kept_version_{0};
  std::atomic<queue::RestoreState> restore_state_{queue::RestoreState::kNone};

  std::thread spiller_;
};

RocksStore::~RocksStore() {
  if (spiller_.joinable()) {
    {
      const std::unique_lock<std::mutex> lock = Lock();
      stopping_ = true;
    }
    changed_.notify_all();
    spiller_.join();
  }
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/true);
}

absl::Status RocksStore::Apply(const std::vector<ToApply>& entries, std::vector<queue::EntryResult>* results,
                               queue::Hints* hints) {
  if (options_.read_only) return absl::FailedPreconditionError("task state: opened read-only");
  std::unique_lock<std::mutex> lock = Lock();
  if (!failed_.ok()) return failed_;
  const absl::Status read = TryReading([&] {
    for (const ToApply& to_apply : entries) {
      // For each entry, because a short one can write much: a redrive copies its payloads.
      if (table_.active().bytes() > 2 * kBufferBytesMax) {
        changed_.wait(lock, [this] { return spilled_ == frozen_ || !failed_.ok(); });
        if (!failed_.ok()) return;
        SpillIfFull();
      }
      if (!no_space_.ok()) stalled_log_bytes_ += to_apply.entry.header.size;
      queue::EntryResult result = machine_.Apply(to_apply.entry, to_apply.results);
      if (to_apply.results == queue::Results::kWanted) results->push_back(std::move(result));
      if (machine_.DigestWanted()) KeepForDigest(&lock);
    }
    *hints = machine_.TakeHints();
    ready_times_.ForgetChanged(*hints);
  });
  table_.Rest();
  if (!read.ok()) Fail(read);  // the buffer has a part of an entry
  if (!failed_.ok()) return failed_;
  Publish();
  SpillIfFull();
  ReportLag();
  return absl::OkStatus();
}

void RocksStore::ReportLag() {
  const bool behind = failed_.ok() && spilled_ != frozen_ && table_.active().bytes() > kBufferBytesMax;
  if (std::exchange(behind_, behind) != behind && lag_watcher_) lag_watcher_(behind);
}

void RocksStore::SpillIfFull() {
  if (table_.active().bytes() <= SpillBytesOf(options_.node_id) || spilled_ != frozen_) return;
  table_.Freeze();
  ++frozen_;
  changed_.notify_all();
}

void RocksStore::Fail(absl::Status failure) {
  if (failed_.ok()) failed_ = alarm_.Note(std::move(failure), Damage::Extent::kUnusable);
  changed_.notify_all();
}

void RocksStore::Publish() {
  task_count_.store(machine_.task_count(), std::memory_order_relaxed);
  kept_version_.store(machine_.kept_version(), std::memory_order_relaxed);
  restore_state_.store(machine_.restore_state(), std::memory_order_relaxed);
  const std::lock_guard<std::mutex> lock(published_mutex_);
  published_ = machine_.applied();
  if (configuration_.index != machine_.configuration().index) configuration_ = machine_.configuration();
}

absl::Status RocksStore::Flush() {
  if (options_.read_only) return absl::OkStatus();
  std::unique_lock<std::mutex> lock = Lock();
  changed_.wait(lock, [this] { return spilled_ == frozen_ || !failed_.ok() || !no_space_.ok(); });
  if (!failed_.ok()) return failed_;
  if (!no_space_.ok()) return no_space_;
  if (table_.active().empty()) return absl::OkStatus();
  table_.Freeze();
  const uint64_t mine = ++frozen_;
  changed_.notify_all();
  changed_.wait(lock, [&] { return spilled_ >= mine || !failed_.ok() || !no_space_.ok(); });
  return failed_.ok() ? no_space_ : failed_;
}

// Only what is on disk can be read while entries are applied. If the disk can't keep up, there is no digest.
void RocksStore::KeepForDigest(std::unique_lock<std::mutex>* lock) {
  changed_.wait(*lock, [this] { return spilled_ == frozen_ || !failed_.ok() || !no_space_.ok(); });
  if (!failed_.ok() || !no_space_.ok()) return;
  digest_.reset();
  table_.Freeze();  // empty if a flush came first
  digest_after_ = ++frozen_;
  changed_.notify_all();
}

absl::StatusOr<storage::v1::StateDigest> RocksStore::Digest(const std::atomic<bool>& stopping) {
  std::unique_ptr<StateReader> state;
  {
    std::unique_lock<std::mutex> lock = Lock();
    changed_.wait(lock, [this] { return digest_after_ == 0 || stopping_ || !failed_.ok() || !no_space_.ok(); });
    state = std::move(digest_);
    if (state == nullptr) digest_after_ = 0;  // don't read it later, for nobody
  }
  // The rows alone would not show damage to a file that is cached, or to a part that they don't need.
  FileCheck files(db_.get());
  do {
    if (const Damage known = damage(); known.found()) return absl::DataLossError(known.reason);
    const absl::Status checked = alarm_.Note(files.Next().status());
    if (absl::IsDataLoss(checked)) return checked;
  } while (!files.round_over() && !stopping);
  if (state == nullptr) return absl::UnavailableError("the state could not be kept for a digest");
  return DigestOf(state.get(), stopping);
}

CheckedFile RocksStore::CheckNextFile() {
  if (damage().found()) return {};
  const absl::StatusOr<uint64_t> bytes = check_.Next();
  alarm_.Note(bytes.status()).IgnoreError();  // other failures say nothing about the file
  return {.bytes = bytes.value_or(0), .last = check_.round_over()};
}

absl::StatusOr<std::vector<queue::QueueRow>> RocksStore::ReadQueueRows() {
  std::vector<queue::QueueRow> queues;
  std::string from(1, static_cast<char>(queue::RowKind::kQueue));
  const std::string end(1, static_cast<char>(from.front() + 1));
  while (!from.empty()) {
    const size_t most = queues.size() + kQueuesPerLock;
    std::string next;
    const absl::Status status = Read({"space"}, [&](const ViewedState& state) {
      queues.resize(most - kQueuesPerLock);
      state.table.Scan(from, end, [&](std::string_view key, std::string_view row) {
        if (queues.size() == most) next = key;
        if (next.empty()) queues.push_back(queue::DecodeQueue(row));
        return next.empty();
      });
    });
    if (!status.ok()) return status;
    from = next;
  }
  return queues;
}

StoreSpace RocksStore::space() const {
  StoreSpace space{.needed = spill_needs_ + compaction_needs_};
  if (space.needed > 0) space.needed += OwedToRoot(options_.directory);
  db_->GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &space.bytes);
  return space;
}

absl::Status RocksStore::FreeSpace(Effort effort) {
  absl::Status status = CollectGarbage(effort);
  if (!absl::IsResourceExhausted(status)) {
    compaction_needs_ = 0;
    if (spill_needs_ == 0) FitReserve(options_.directory, std::min(options_.reserve_bytes, space().bytes));
    return status;
  }
  if (SpendReserve(options_.directory)) return absl::OkStatus();  // the next call has room
  // RocksDB does not say how much it would have written, only that what is free was too little.
  errors_->Resume(db_.get());
  compaction_needs_ = std::max(kCompactionBytes, 2 * AvailableBytes(options_.directory));
  return status;
}

absl::Status RocksStore::CollectGarbage(Effort effort) {
  errors_->Resume(db_.get());  // a compaction may have met a full disk, and left its files
  if (errors_->compaction_blocked()) {
    if (db_->GetOptions().disable_auto_compactions) return absl::OkStatus();
    return ToStatus(db_->SetOptions({{"disable_auto_compactions", "true"}}), "stop compacting");
  }
  const uint64_t bytes_min = effort == Effort::kFull ? kGarbageBytesMin : kBusyGarbageBytesMin;
  uint64_t readers = 0;  // compaction would keep what they can see
  if (!db_->GetIntProperty("rocksdb.num-snapshots", &readers) || readers != 0) return absl::OkStatus();
  // A restore brings the payloads before the queues that own them.
  if (restore_state() == queue::RestoreState::kIncomplete || !collector_.MayHave(bytes_min)) return absl::OkStatus();
  std::unique_lock<std::mutex> lock = Lock();
  const std::tuple now(machine_.applied().index, spilled_, effort);
  lock.unlock();
  if (now == without_garbage_) return absl::OkStatus();
  absl::StatusOr<std::vector<queue::QueueRow>> queues = ReadQueueRows();
  if (!queues.ok()) return queues.status();
  std::vector<Garbage> found = collector_.FindPayloads(*std::move(queues), bytes_min);
  // On a busy node, RocksDB's own compactions get to these soon.
  if (effort == Effort::kFull) collector_.FindOtherRows(bytes_min, &found);
  if (found.empty()) {
    without_garbage_ = now;
    return absl::OkStatus();
  }
  std::sort(found.begin(), found.end(), [](const Garbage& a, const Garbage& b) { return a.bytes > b.bytes; });
  absl::Status status = Flush();
  const auto until = std::chrono::steady_clock::now() + kFreeSpaceTime;
  for (size_t i = 0; status.ok() && i < found.size() && std::chrono::steady_clock::now() < until; ++i) {
    status = alarm_.Note(collector_.Collect(found[i]));
  }
  return status;
}

void RocksStore::SpillLoop() {
  std::unique_lock<std::mutex> lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopping_ || (failed_.ok() && spilled_ < frozen_); });
    // Go on in the end: if compaction has failed, only the next write to the disk tells.
    const auto until = std::chrono::steady_clock::now() + kCompactionPatience;
    while (!stopping_ && TooManyFiles() && std::chrono::steady_clock::now() < until) {
      changed_.wait_for(lock, kCompactionPoll);
    }
    if (stopping_) return;
    std::shared_ptr<const RowBuffer> rows = table_.frozen();
    lock.unlock();
    std::unique_lock<std::mutex> spilling(spilling_);
    absl::Status status = Spill(*rows, options_.directory, db_.get());
    spilling.unlock();
    lock = Lock();
    no_space_ = absl::IsResourceExhausted(status) ? status : absl::OkStatus();
    spill_needs_ = no_space_.ok() ? 0 : rows->bytes() + table_.active().bytes();
    // Soon this node could no longer log or apply a purge.
    const bool stuck =
        !no_space_.ok() && (table_.active().bytes() > kBufferBytesMax || stalled_log_bytes_ > kStalledLogBytesMax);
    if (status.ok()) {
      stalled_log_bytes_ = 0;
      table_.Thaw();
      if (++spilled_ == digest_after_) {
        absl::StatusOr<std::unique_ptr<StateReader>> state = ReadState(db_.get(), &alarm_);
        if (state.ok()) digest_ = *std::move(state);
        digest_after_ = 0;
      }
    } else if (!no_space_.ok()) {
      // Until there is space, the rows stay in memory and in the journal.
      changed_.notify_all();
      changed_.wait_for(lock, kSpacePoll, [this] { return stopping_; });
      errors_->Resume(db_.get());
    } else {
      Fail(std::move(status));
    }
    ReportLag();
    changed_.notify_all();
    lock.unlock();
    rows.reset();
    if (stuck) SpendReserve(options_.directory);
    lock = Lock();
  }
}

absl::Status RocksStore::Locked::Read(const ViewName& name, const View& view) {
  constexpr int kTriesMax = 1000;
  const LayeredTable& table = store_->table_;
  const auto run = [&] {
    view({.table = table, .lease_index = store_->machine_.lease_index(), .ready_times = &store_->ready_times_});
  };
  absl::Status status;
  for (int tries = 0;; ++tries) {
    if (!store_->failed_.ok()) return store_->failed_;
    bool done = true;
    const auto try_view = [&] { done = table.TryView(run); };
    const absl::Status ran =
        GuardView([&] { status = store_->alarm_.Note(tries < kTriesMax ? TryReading(try_view) : TryReading(run)); });
    table.Rest();
    status.Update(ran);
    if (done) break;
    GiveWay();
  }
  if (status.ok()) return status;
  const std::string queue(name.queue);
  LogFailedView(name.view, queue, status);
  if (!queue.empty()) status.SetPayload(kUnreadableQueue, absl::Cord(queue));
  return status;
}

absl::Status RocksStore::VisitTasks(const queue::TaskVisitor& visit) {
  // This takes long, so it reads from disk. Write everything applied so far first.
  if (absl::Status status = Flush(); !status.ok()) return status;
  const std::unique_ptr<queue::Table> rows = RowsOnDisk();
  return alarm_.Note(TryReading([&] { queue::VisitTasks(*rows, visit); }));
}

void RocksStore::WriteFormat() {
  std::string bytes;
  queue::RowWriter(&bytes).Varint(kFirstFormatVersion);
  const std::unique_lock<std::mutex> lock = Lock();
  table_.Put(kFormatKey, bytes);
}

// 0 for a new database.
absl::StatusOr<uint64_t> ReadFormat(rocksdb::DB* db, const std::string& directory) {
  const SnapshotTable rows(db);
  uint64_t version = 0;
  if (absl::Status read = TryReading([&] { version = FormatOf(rows); }); !read.ok()) return read;
  if (version == 0 || IsCurrentFormat(version)) return version;
  return OtherFormat(absl::StrCat("task state in ", directory, " has"), version, kFormatVersion);
}

absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenRocks(const StoreOptions& options,
                                                       std::shared_ptr<RocksErrors> errors) {
  if (options.read_only) return OpenToRead(options.directory);
  rocksdb::Options rocks = MakeRocksOptions();
  rocks.listeners.push_back(std::move(errors));
  return OpenToWrite(options.directory, rocks);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const StoreOptions& options) {
  const auto errors = std::make_shared<RocksErrors>();
  absl::StatusOr<std::unique_ptr<rocksdb::DB>> db = OpenRocks(options, errors);
  if (!db.ok()) return db.status();
  const absl::StatusOr<uint64_t> format = ReadFormat(db->get(), options.directory);
  if (!format.ok()) return format.status();
  std::unique_ptr<RocksStore> store;
  const absl::Status read = TryReading([&] { store = std::make_unique<RocksStore>(*std::move(db), options, errors); });
  if (!read.ok()) return read;
  if (*format == 0 && !options.read_only) store->WriteFormat();
  return store;
}

}  // namespace fila::store
