// `fila cluster snapshot`: saves the cluster's data, or what one node has of it.
#include "client/snapshot.h"

#include <algorithm>
#include <map>
#include <ostream>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/cluster/node_disk.h"
#include "client/cli/cluster/nodes.h"
#include "client/cli/cluster/saved_file.h"
#include "common/proto_time.h"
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
};

// How new a node's log is: its epoch's round, then its last index. Zeros if it does not answer.
std::pair<uint64_t, uint64_t> NewnessOf(const Common& common, const std::string& server) {
  const auto status = client::Client({.servers = {server}, .security = common.security}).GetClusterStatus();
  if (!status.ok()) return {};
  for (const v1::Member& member : AllNodes(*status)) {
    if (member.node_id() != status->node_id() || member.prepared_index() == 0) continue;
    uint64_t round = 0;
    std::ignore = absl::SimpleAtoi(status->epoch().substr(0, status->epoch().find('.')), &round);
    return {round, member.prepared_index()};
  }
  return {};
}

std::vector<std::string> NewestFirst(const Common& common) {
  std::map<std::string, std::pair<uint64_t, uint64_t>> newness;
  for (const std::string& server : common.servers) newness[server] = NewnessOf(common, server);
  std::vector<std::string> servers = common.servers;
  std::ranges::stable_sort(servers, [&](const auto& a, const auto& b) { return newness[a] > newness[b]; });
  return servers;
}

absl::StatusOr<Saved> SaveFromNodes(const Common& common, const SnapshotSettings& settings, SavedFile& file) {
  v1::CreateSnapshotRequest request;
  request.set_local(settings.local);
  absl::Status status;
  for (const std::string& server : settings.local ? NewestFirst(common) : common.servers) {
    Saved saved = {.source = server};
    const auto take = [&](const v1::CreateSnapshotResponse& part) {
      if (file.bytes() == 0) {
        saved.first = part;
        saved.first.clear_data();
      }
      return file.Add(part.data());
    };
    status = client::ReadSnapshot(server, common.security, common.timeout, take, request);
    if (status.ok()) return saved;
    // Another node may have a leader, or an undamaged disk.
    if (!(absl::IsUnavailable(status) || absl::IsInternal(status) || absl::IsDataLoss(status)) || !file.Rewind()) break;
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
  Saved saved = {.source = data_dir};
  saved.first.set_index(applied.index);
  saved.first.set_tasks((*state)->task_count());
  saved.first.set_committed_index(std::min(applied.index, std::max(disk->log.commit, disk->store->applied().index)));
  *saved.first.mutable_last_time() = ToProto(absl::FromUnixMicros(applied.cluster_time_us));
  const storage::v1::SnapshotHeader header = store::NewHeader(**state, disk->log.metadata.clock);
  store::SnapshotWriter writer(*std::move(state), header);
  while (true) {
    const absl::StatusOr<std::string> bytes = writer.Next();
    if (!bytes.ok()) return bytes.status();
    if (bytes->empty()) return saved;
    if (absl::Status added = file.Add(*bytes); !added.ok()) return added;
  }
}

std::string DescribeSaved(const Saved& saved, const std::string& file, Format format) {
  const v1::CreateSnapshotResponse& first = saved.first;
  const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", FromProto(first.last_time()), absl::UTCTimeZone());
  if (format == Format::kJson) {
    nlohmann::ordered_json json = {{"file", file}, {"index", first.index()}, {"tasks", first.tasks()}};
    if (first.has_last_time()) {
      json.update({{"source", saved.source}, {"committed_index", first.committed_index()}, {"last_time", time}});
    }
    return Print(json) + "\n";
  }
  std::string text = absl::StrCat("saved ", first.tasks(), " tasks, as they were at log index ", first.index(), "\n");
  if (!first.has_last_time()) return text;
  if (first.index() == 0) return absl::StrCat(text, saved.source, " has no log, so all tasks are missing\n");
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
  IgnoreSigpipe();
  SavedFile file(settings.file);
  if (!file.opened().ok()) return Fail(console, "cluster snapshot", file.opened());
  const absl::StatusOr<Saved> saved =
      settings.data_dir.empty() ? SaveFromNodes(common, settings, file) : SaveFromDisk(settings.data_dir, file);
  const absl::Status status = saved.ok() ? file.Finish() : saved.status();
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
