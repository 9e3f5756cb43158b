// `fila inspect`: shows the data on a stopped node's disk.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/private_output.h"
#include "client/cli/cluster/node_disk.h"
#include "common/cluster/ids.h"
#include "fila/storage/v1/command.pb.h"
#include "nlohmann/json.hpp"
#include "server/queue/machine/task_machine.h"
#include "server/queue/views/views.h"
#include "server/store/rocks/read_failure.h"
#include "server/store/tables/overlay_table.h"

namespace fila::cli {
namespace {

struct InspectSettings {
  std::string data_dir;
};

const char* KindName(EntryKind kind) {
  switch (kind) {
    case EntryKind::kBatch:
      return "batch";
    case EntryKind::kBarrier:
      return "barrier";
    case EntryKind::kConfig:
      return "config";
  }
  return "unknown";
}

using Json = nlohmann::ordered_json;

int WrongDirectory(Console& console, const absl::Status& status) {
  console.err << "fila: inspect: " << Escape({status.message().data(), status.message().size()}) << std::endl;
  return kExitWrongUse;
}

// Calls `each` for the log's entries from `from` to `to`.
template <typename Each>
absl::Status ForEntries(journal::Journal& journal, LogIndex from, LogIndex to, const Each& each) {
  while (from <= to) {
    const absl::StatusOr<std::vector<Entry>> entries = journal.Read(from, to, kReadBytesMax);
    if (!entries.ok()) return entries.status();
    if (entries->empty()) return absl::DataLossError(absl::StrCat("log entry ", from, " is damaged"));
    for (const Entry& entry : *entries) each(entry);
    from += entries->size();
  }
  return absl::OkStatus();
}

// Describes an entry that is on this disk, but may not be committed.
Json Prepared(const Entry& entry) {
  Json tasks = Json::array();
  storage::v1::Batch batch;
  if (entry.header.kind == EntryKind::kBatch && batch.ParseFromString(*entry.body)) {
    for (const std::string& bytes : batch.commands()) {
      storage::v1::Command command;
      if (!command.ParseFromString(bytes)) continue;
      for (const storage::v1::TaskToAdd& task : command.enqueue().tasks()) tasks.push_back(task.task_id());
    }
  }
  return {{"index", entry.header.index},
          {"epoch", ToString(entry.header.epoch)},
          {"kind", KindName(entry.header.kind)},
          {"tasks", std::move(tasks)}};
}

void PrintTasks(const queue::Table& table, std::ostream& out) {
  out << "{\"tasks\":[";
  bool first = true;
  queue::VisitTasks(table, [&](const queue::TaskView& task) {
    const bool ended = task.state == queue::TaskState::kEnded;
    Json json = {{"id", task.task_id}};
    PutBytes("payload", task.payload, json);
    json["owner"] = task.state == queue::TaskState::kLeased ? Json(task.worker_id) : Json(nullptr);
    json["acked"] = ended;
    json["queue"] = task.queue;
    out << (first ? "" : ",") << "\n" << Print(json);
    first = false;
    return true;
  });
  out << "]";
}

// Applies the part of the log that the store does not contain yet, and prints the result.
absl::Status PrintState(journal::Journal& journal, const RecoveredLog& log, store::Store* store, std::ostream& out) {
  const std::unique_ptr<queue::Table> rows = store == nullptr ? nullptr : store->RowsOnDisk();
  store::OverlayTable table(rows.get());
  queue::TaskMachine machine(&table);
  const LogIndex flushed = machine.applied().index;
  const LogIndex committed = std::max(log.commit, flushed);
  absl::Status replayed = ForEntries(journal, flushed + 1, committed,
                                     [&](const Entry& entry) { machine.Apply(entry, queue::Results::kNone); });
  if (!replayed.ok()) return replayed;
  Json prepared = Json::array();
  absl::Status read = ForEntries(journal, committed + 1, log.last_index,
                                 [&](const Entry& entry) { prepared.push_back(Prepared(entry)); });
  if (!read.ok()) return read;
  PrintTasks(table, out);
  out << ",\n\"prepared\":" << Print(prepared) << ",\n\"log_version\":" << log.last_index << "}" << std::endl;
  return absl::OkStatus();
}

int RunInspect(const Common&, const InspectSettings& settings, Console& console) {
  MakeOutputPrivate(console);
  const absl::StatusOr<NodeDisk> disk = NodeDisk::Open(settings.data_dir);
  if (!disk.ok()) return WrongDirectory(console, disk.status());
  absl::Status printed;
  const absl::Status read =
      store::TryReading([&] { printed = PrintState(*disk->journal, disk->log, disk->store.get(), console.out); });
  printed.Update(read);
  if (!printed.ok()) return Fail(console, "inspect", printed);
  return kExitDone;
}

}  // namespace

void DeclareInspect(Command fila) {
  auto& to = fila.New<InspectSettings>();
  const Command inspect = fila.Add("inspect", "show as JSON what is on the disk of a stopped node", to, RunInspect);
  inspect.Text("--data-dir", to.data_dir, "data directory of the node").Type("DIR").Required();
}

}  // namespace fila::cli
