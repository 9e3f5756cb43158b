// `fila cluster snapshot`: saves the cluster's data, or what one node has of it.
#include "fila/snapshot.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/private_output.h"
#include "client/cli/cluster/node_disk.h"
#include "client/cli/cluster/older_backup.h"
#include "client/cli/cluster/saved_file.h"
#include "client/cli/cluster/snapshot_sources.h"
#include "common/proto/proto_time.h"
#include "common/text/plural.h"
#include "nlohmann/json.hpp"
#include "server/store/snapshot_file.h"

namespace fila::cli {
namespace {

struct SnapshotSettings {
  std::string file;
  bool local = false;
  std::string data_dir;  // empty: ask a running node
};

// What was saved, and from where.
struct Saved {
  v1::CreateSnapshotResponse first;  // without data
  std::string source;
  std::string kept = {};  // the new name of the backup that the file had before; empty if it was not kept
};

absl::StatusOr<Saved> SaveFromNodes(const Common& common, const SnapshotSettings& settings, SavedFile& file) {
  v1::CreateSnapshotRequest request;
  request.set_local(settings.local);
  const absl::StatusOr<SnapshotSources> sources = SnapshotSources::Find(common, request);
  if (!sources.ok()) return sources.status();
  absl::Status status;
  for (const std::string& server : sources->addresses()) {
    if (!sources->Confirm(server)) continue;
    Saved saved = {.source = server};
    const auto take = [&](const v1::CreateSnapshotResponse& part) {
      if (file.bytes() == 0) {
        if (part.index() == 0) return HasNoLog(server);
        saved.first = part;
        saved.first.clear_data();
      }
      return file.Add(part.data());
    };
    status = client::ReadSnapshot(server, common.security, common.timeout, take, request);
    if (status.ok()) return saved;
    // Another node may have a leader, a log, or an undamaged disk.
    const bool of_this_node = absl::IsUnavailable(status) || absl::IsFailedPrecondition(status) ||
                              absl::IsInternal(status) || absl::IsDataLoss(status);
    if (!of_this_node || !file.Rewind()) break;
  }
  return status;
}

absl::StatusOr<Saved> SaveFromDisk(const std::string& data_dir, SavedFile& file) {
  const absl::StatusOr<NodeDisk> disk = NodeDisk::Open(data_dir);
  if (!disk.ok()) return absl::FailedPreconditionError(disk.status().message());
  if (disk->store == nullptr) return absl::FailedPreconditionError(absl::StrCat(data_dir, " has no task state"));
  const auto read = [&](LogIndex from, LogIndex to) { return disk->journal->Read(from, to, kReadBytesMax); };
  auto state = disk->store->CopyStateAhead({.last = disk->log.last_index, .read = read});
  if (!state.ok()) return state.status();
  const queue::AppliedState applied = (*state)->applied();
  if (applied.index == 0) return HasNoLog(data_dir);
  Saved saved = {.source = data_dir};
  saved.first.set_index(applied.index);
  saved.first.set_tasks((*state)->task_count());
  saved.first.set_committed_index(std::min(applied.index, std::max(disk->log.commit, disk->store->applied().index)));
  *saved.first.mutable_last_time() = ToProto(absl::FromUnixMicros(applied.cluster_time_us));
  saved.first.set_cluster_id(disk->log.metadata.cluster_id);
  storage::v1::SnapshotHeader header = store::NewHeader(**state, disk->log.metadata.clock);
  header.set_cluster_id(disk->log.metadata.cluster_id);
  store::SnapshotWriter writer(*std::move(state), header);
  while (true) {
    const absl::StatusOr<std::string> bytes = writer.Next();
    if (!bytes.ok()) return bytes.status();
    if (bytes->empty()) return saved;
    if (absl::Status added = file.Add(*bytes); !added.ok()) return added;
  }
}

// Gives the file its name, unless that would cost a better backup.
absl::Status FinishSafely(SavedFile& file, Saved& saved, Console& console) {
  if (file.path().empty()) return file.Finish();
  const auto old = store::SnapshotFile::Open(file.path());
  const OlderBackup verdict = old.ok() ? JudgeOlderBackup((*old)->header(), saved.first) : OlderBackup::kReplace;
  if (verdict == OlderBackup::kReplace) return file.Finish();
  const std::string has = absl::StrCat(file.path(), " has ", NumberOf((*old)->header().tasks(), "task"),
                                       " at log index ", (*old)->header().index());
  if (verdict == OlderBackup::kIsBetter) {
    return absl::FailedPreconditionError(absl::StrCat(has, ", but the log of ", saved.source, " is older and ends at ",
                                                      saved.first.index(),
                                                      ", so nothing was saved. To save it anyway, name another file"));
  }
  absl::StatusOr<std::string> kept = file.KeepOld();
  if (!kept.ok()) return kept.status();
  saved.kept = *std::move(kept);
  console.err << Escape(absl::StrCat(
                     "fila: warning: ", has,
                     ", and the new backup may be of another cluster or an older copy. The old file is kept as ",
                     saved.kept))
              << std::endl;
  return file.Finish();
}

std::string DescribeSaved(const Saved& saved, const std::string& file, Format format) {
  const v1::CreateSnapshotResponse& first = saved.first;
  const absl::Time last = FromProto(first.last_wall_time());
  const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", last, absl::UTCTimeZone());
  if (format == Format::kJson) {
    nlohmann::ordered_json json = {{"file", file}, {"index", first.index()}, {"tasks", first.tasks()}};
    if (first.has_last_time()) {
      json.update({{"source", saved.source}, {"committed_index", first.committed_index()}, {"last_time", time}});
    }
    if (!saved.kept.empty()) json["kept"] = saved.kept;
    return Print(json) + "\n";
  }
  std::string text = absl::StrCat("saved ", NumberOf(first.tasks(), "task, as it was", "tasks, as they were"),
                                  " at log index ", first.index(), "\n");
  if (!first.has_last_time()) return text;
  absl::StrAppend(&text, "This is all that ", saved.source, " has. Its last entry is from ", time,
                  ". If the other nodes confirmed calls after that, those are missing: tasks that they added are lost, "
                  "and tasks that they finished will run again.\n");
  if (first.committed_index() == first.index()) return text;
  return absl::StrCat(text, "The entries after index ", first.committed_index(),
                      " are included, but their calls may never have been confirmed.\n");
}

int RunSnapshot(const Common& common, const SnapshotSettings& settings, Console& console) {
  const bool to_stdout = IsStdout(settings.file);
  if (to_stdout && console.out_is_terminal) {
    console.err << "fila: cluster snapshot: stdout is a terminal; name a file, or use a pipe" << std::endl;
    return kExitWrongUse;
  }
  if (to_stdout) MakeOutputPrivate(console);
  IgnoreSigpipe();
  SavedFile file(settings.file);
  if (!file.opened().ok()) return Fail(console, "cluster snapshot", file.opened());
  absl::StatusOr<Saved> saved =
      settings.data_dir.empty() ? SaveFromNodes(common, settings, file) : SaveFromDisk(settings.data_dir, file);
  const absl::Status status = saved.ok() ? FinishSafely(file, *saved, console) : saved.status();
  if (!status.ok()) return Fail(console, "cluster snapshot", status);
  (to_stdout ? console.err : console.out) << DescribeSaved(*saved, settings.file, common.format) << std::flush;
  return kExitDone;
}

}  // namespace

void DeclareSnapshot(Command cluster) {
  auto& to = cluster.New<SnapshotSettings>();
  const char* help = "save queues, tasks, sets and schedules to a file; filad --restore starts a cluster from it";
  const Command snapshot = cluster.Add("snapshot", help, to, RunSnapshot);
  snapshot.Text("file", to.file, "the file or pipe to write; - for stdout").Type("FILE").Required();
  snapshot.Flag("--local", to.local, "if the majority is lost: save what the node of --server with the newest log has");
  const auto named = [](const std::string& path) { return path.empty() ? "must not be empty" : ""; };
  snapshot.Text("--data-dir", to.data_dir, "like --local, from the data directory of a stopped node", named)
      .Type("DIR");
}

}  // namespace fila::cli
