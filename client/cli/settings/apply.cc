// `fila apply`: gives the cluster the settings of a file. It finds all changes before it makes the first.
#include <functional>
#include <ostream>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/settings/cluster_settings.h"
#include "client/cli/settings/settings_file.h"
#include "common/text_file.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr size_t kSettingsFileBytesMax = size_t{64} << 20;

struct ApplySettings {
  std::string path;
  bool dry_run = false;
  bool prune = false;
};

// One call, for one table of the file.
struct TableChange {
  struct Difference {
    const SettingKey* key;
    std::string from;  // as ValueOfKey
    std::string to;
  };

  std::string table;
  std::string action;  // "create", "change" or "delete"
  std::vector<Difference> differences;
  std::function<absl::Status()> make;
};

// Only for the settings that `counts` accepts.
std::vector<TableChange::Difference> DifferencesOf(const google::protobuf::Message& from,
                                                   const google::protobuf::Message& to,
                                                   const std::function<bool(const SettingKey&)>& counts) {
  std::vector<TableChange::Difference> differences;
  for (const SettingKey& key : KeysOf(to)) {
    TableChange::Difference one{.key = &key, .from = ValueOfKey(key, from), .to = ValueOfKey(key, to)};
    if (one.from != one.to && counts(key)) differences.push_back(std::move(one));
  }
  return differences;
}

template <typename Settings>
bool NamesSetting(const FileTable<Settings>& table, const SettingKey& key) {
  return std::ranges::any_of(table.keys, [&](const auto& named) { return named.first->setting() == key.setting(); });
}

google::protobuf::FieldMask MaskOf(const std::vector<TableChange::Difference>& differences) {
  std::set<std::string> paths;
  for (const TableChange::Difference& difference : differences) paths.insert(difference.key->setting());
  google::protobuf::FieldMask mask;
  mask.mutable_paths()->Add(paths.begin(), paths.end());
  return mask;
}

class ChangeFinder {
 public:
  ChangeFinder(client::Client& client, bool prune) : client_(client), prune_(prune) {}

  absl::Status Find(SettingsFile file) {
    if (prune_) {
      absl::StatusOr<ClusterQueues> all = ReadAllQueues(client_);
      if (!all.ok()) return all.status();
      now_ = *std::move(all);
      for (const auto& [name, settings] : now_.queues) file.queues.try_emplace(name);
    }
    for (const auto& [name, queue] : file.queues) {
      if (absl::Status status = prune_ ? absl::OkStatus() : ReadQueue(name); !status.ok()) return status;
      if (absl::Status status = CheckHistoryStays(name, queue); !status.ok()) return status;
      FindOfQueue(name, queue);
      if (absl::Status status = FindOfGroups(name, queue.groups); !status.ok()) return status;
    }
    return prune_ || !file.schedules.empty() ? FindOfSchedules(file) : absl::OkStatus();
  }

  const std::vector<TableChange>& changes() const { return changes_; }
  // Queues whose history the file would end, if it were pruned like other settings.
  const std::vector<std::string>& spared() const { return spared_; }

 private:
  // Needs only the permission for this queue.
  absl::Status ReadQueue(const std::string& name) {
    v1::GetQueueStatsRequest request;
    request.set_queue(name);
    const auto stats = client_.GetQueueStats(std::move(request));
    if (!stats.ok()) return absl::IsNotFound(stats.status()) ? absl::OkStatus() : stats.status();
    if (!stats->settings().has_keep_done()) return NodeTooOldForFiles();
    if (!stats->temporary()) now_.queues[name] = stats->settings();
    return absl::OkStatus();
  }

  // An old file must not undo a longer history that somebody has asked for since.
  absl::Status CheckHistoryStays(const std::string& name, const FileQueue& wanted) {
    const auto now = now_.queues.find(name);
    if (now == now_.queues.end()) return absl::OkStatus();
    const v1::QueueSettings stored = AsStored(wanted.settings, now_.defaults).value();
    const auto named = [&wanted](const SettingKey& key) { return NamesSetting(wanted, key); };
    for (const TableChange::Difference& difference : DifferencesOf(now->second, stored, named)) {
      absl::StatusOr<bool> removes = false;
      if (difference.key->name == "keep_done_bytes") removes = KeepsMoreThan(name, stored.keep_done_bytes());
      if (difference.key->name == "keep_done") removes = KeepsOlderThan(name, stored.keep_done());
      if (!removes.ok()) return removes.status();
      if (!*removes) continue;
      return absl::FailedPreconditionError(absl::StrCat("this ", std::string(difference.key->name),
                                                        " would remove tasks from the history of ", name,
                                                        "; if you want that, set it with `fila queue update` first"));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<bool> KeepsMoreThan(const std::string& queue, uint64_t bytes) {
    v1::GetQueueStatsRequest request;
    request.set_queue(queue);
    const auto stats = client_.GetQueueStats(std::move(request));
    if (!stats.ok()) return stats.status();
    return stats->kept_bytes() > bytes;
  }

  absl::StatusOr<bool> KeepsOlderThan(const std::string& queue, const google::protobuf::Duration& age) {
    v1::ListTasksRequest request;
    request.set_queue(queue);
    request.set_page_size(1);
    request.mutable_filter()->add_states(v1::TASK_STATE_ACKED);
    request.mutable_filter()->add_states(v1::TASK_STATE_CANCELLED);
    *request.mutable_filter()->mutable_min_age() = age;
    const auto page = client_.ListTasks(std::move(request));
    if (!page.ok()) return page.status();
    return !page->tasks().empty();
  }

  void FindOfQueue(const std::string& name, const FileQueue& wanted) {
    const v1::QueueSettings stored = AsStored(wanted.settings, now_.defaults).value();
    const auto named = [&wanted](const SettingKey& key) { return NamesSetting(wanted, key); };
    const auto now = now_.queues.find(name);
    if (now == now_.queues.end()) {
      v1::CreateQueueRequest request;
      request.set_queue(name);
      *request.mutable_settings() = wanted.settings;
      changes_.push_back(
          {TableOfQueue(name), "create", DifferencesOf(v1::QueueSettings(), stored, named), [this, request] {
             const auto created = client_.CreateQueue(request);
             return created.ok() && !created->settings().has_keep_done() ? NodeTooOldForFiles() : created.status();
           }});
      return;
    }
    // A file must name these two to change them, because they can remove the tasks of the history.
    auto differences = DifferencesOf(now->second, stored, [&](const SettingKey& key) {
      const bool spares = !named(key) && key.name.starts_with("keep_done");
      if (prune_ && spares && (spared_.empty() || spared_.back() != name)) spared_.push_back(name);
      return named(key) || (prune_ && !spares);
    });
    if (differences.empty()) return;
    v1::UpdateQueueRequest request;
    request.set_queue(name);
    *request.mutable_settings() = wanted.settings;
    *request.mutable_update_mask() = MaskOf(differences);
    changes_.push_back({TableOfQueue(name), "change", std::move(differences),
                        [this, request] { return client_.UpdateQueue(request).status(); }});
  }

  absl::Status FindOfGroups(const std::string& queue, std::map<std::string, FileTable<v1::GroupSettings>> groups) {
    if (groups.empty() && !prune_) return absl::OkStatus();
    auto now = ReadOwnGroupSettings(client_, queue);
    if (!now.ok()) return now.status();
    for (const auto& [name, settings] : *now) groups.try_emplace(name);
    for (const auto& group : groups) {
      const FileTable<v1::GroupSettings>& wanted = group.second;
      auto differences = DifferencesOf((*now)[group.first], AsStored(wanted.settings).value(),
                                       [&](const SettingKey& key) { return prune_ || NamesSetting(wanted, key); });
      if (differences.empty()) continue;
      v1::UpdateGroupRequest request;
      request.set_queue(queue);
      request.set_group(group.first);
      *request.mutable_settings() = wanted.settings;
      *request.mutable_update_mask() = MaskOf(differences);
      changes_.push_back({TableOfGroup(queue, group.first), "change", std::move(differences),
                          [this, request] { return client_.UpdateGroup(request).status(); }});
    }
    return absl::OkStatus();
  }

  absl::Status FindOfSchedules(const SettingsFile& file) {
    const auto now = ReadAllSchedules(client_);
    if (!now.ok()) return now.status();
    for (const auto& [name, wanted] : file.schedules) {
      const bool exists = now->contains(name);
      const v1::Schedule before = exists ? now->at(name) : v1::Schedule();
      v1::CreateScheduleRequest request;
      request.set_replace(exists);
      v1::Schedule& schedule = *request.mutable_schedule() = exists && !prune_ ? before : wanted.settings;
      if (wanted.settings.has_every()) schedule.clear_time_zone();
      for (const auto& [key, line] : wanted.keys) CopyKey(*key, wanted.settings, &schedule);
      const absl::StatusOr<v1::Schedule> stored = AsStored(schedule);
      if (!stored.ok()) {
        return absl::InvalidArgumentError(
            absl::StrCat("[", TableOfSchedule(name), "] in line ", wanted.line,
                         " does not fit what the schedule has now: ", stored.status().message()));
      }
      auto differences = DifferencesOf(before, *stored, [](const SettingKey&) { return true; });
      if (differences.empty()) continue;
      changes_.push_back({TableOfSchedule(name), exists ? "change" : "create", std::move(differences),
                          [this, request] { return client_.CreateSchedule(request).status(); }});
    }
    for (const auto& [name, schedule] : *now) {
      if (!prune_ || file.schedules.contains(name)) continue;
      v1::DeleteScheduleRequest request;
      request.set_name(name);
      changes_.push_back(
          {TableOfSchedule(name), "delete", {}, [this, request] { return client_.DeleteSchedule(request).status(); }});
    }
    return absl::OkStatus();
  }

  client::Client& client_;
  const bool prune_;
  ClusterQueues now_;
  std::vector<TableChange> changes_;
  std::vector<std::string> spared_;
};

void PrintChange(const TableChange& change, const Common& common, Console& console) {
  nlohmann::ordered_json json = {
      {"table", change.table}, {"action", change.action}, {"keys", nlohmann::ordered_json::array()}};
  std::string text = absl::StrCat(change.action, " [", change.table, "]\n");
  for (const auto& [key, from, to] : change.differences) {
    const std::string name(key->name);
    json["keys"].push_back({{"key", name}, {"from", from}, {"to", to}});
    if (!from.empty()) absl::StrAppend(&text, "  - ", name, " = ", from, "\n");
    if (!to.empty()) absl::StrAppend(&text, "  + ", name, " = ", to, "\n");
  }
  console.out << (common.format == Format::kJson ? Print(json) + "\n" : Escape(text, Text::kLines)) << std::flush;
}

absl::StatusOr<SettingsFile> ReadSettingsFile(const ApplySettings& settings, Console& console) {
  const std::string name = settings.path == "-" ? "stdin" : settings.path;
  const absl::StatusOr<std::string> bytes = settings.path == "-" ? ReadAtMost(console.in, kSettingsFileBytesMax)
                                                                 : ReadFileAtMost(settings.path, kSettingsFileBytesMax);
  if (!bytes.ok()) return absl::InvalidArgumentError(absl::StrCat(name, ": this file ", bytes.status().message()));
  absl::StatusOr<SettingsFile> file = ParseSettingsFile(name, *bytes);
  if (!file.ok() || !settings.prune || !file->queues.empty() || !file->schedules.empty()) return file;
  return absl::InvalidArgumentError(name + ": names no queue and no schedule, so --prune would remove everything");
}

int RunApply(const Common& common, const ApplySettings& settings, Console& console) {
  absl::StatusOr<SettingsFile> file = ReadSettingsFile(settings, console);
  if (!file.ok()) {
    console.err << Escape(std::string(file.status().message()), Text::kLines) << "\nfila: apply: nothing was changed"
                << std::endl;
    return kExitWrongUse;
  }
  client::Client client(OptionsOf(common));
  ChangeFinder finder(client, settings.prune);
  if (const absl::Status found = finder.Find(*std::move(file)); !found.ok())
    return Fail(console, "apply: nothing was changed", found);
  for (const TableChange& change : finder.changes()) {
    const absl::Status made = settings.dry_run ? absl::OkStatus() : change.make();
    if (!made.ok()) return Fail(console, absl::StrCat("apply: stopped at [", change.table, "]"), made, "run it again");
    PrintChange(change, common, console);
  }
  for (const std::string& queue : finder.spared()) {
    console.err << "fila: --prune leaves the history of " << queue
                << " alone; `fila queue update --keep-done 0` ends it" << std::endl;
  }
  if (common.format == Format::kJson) return kExitDone;
  if (finder.changes().empty()) console.out << "nothing to change" << std::endl;
  if (!finder.changes().empty() && settings.dry_run) console.out << "nothing was changed (--dry-run)" << std::endl;
  return kExitDone;
}

}  // namespace

void DeclareApply(Command fila) {
  auto& to = fila.New<ApplySettings>();
  const Command apply = fila.Add(
      "apply", "give queues, groups and schedules the settings in a file; never deletes a task or ends a pause", to,
      RunApply);
  apply.Text("file", to.path, "a TOML file as from fila export; - reads stdin", FileProblem).Type("FILE").Required();
  apply.Flag("--dry-run", to.dry_run, "change nothing, only show the difference");
  apply.Flag("--prune", to.prune, "also reset the settings and delete the schedules that the file does not name");
}

}  // namespace fila::cli
