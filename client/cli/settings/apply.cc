// `fila apply`: gives the cluster the settings of a file. It finds all changes before it makes the first.
#include <algorithm>
#include <functional>
#include <optional>
#include <ostream>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/queues/leftovers.h"
#include "client/cli/queues/setting_notes.h"
#include "client/cli/settings/cluster_settings.h"
#include "client/cli/settings/read_ahead.h"
#include "client/cli/settings/settings_file.h"
#include "client/cli/settings/staying.h"
#include "common/proto/proto_time.h"
#include "common/text/text_file.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr size_t kSettingsFileBytesMax = size_t{64} << 20;

struct ApplySettings {
  std::string path;
  bool dry_run = false;
  bool reset = false;
  bool prune = false;
};

// One call, for one table of the file.
struct TableChange {
  std::string table;
  std::string action;  // "create", "change" or "delete"
  std::vector<KeyDifference> differences;
  std::function<absl::Status()> make;
  std::function<void(const Common&, Console&)> note = nullptr;  // says what the call leaves alone
};

// Only for the settings that `counts` accepts.
std::vector<KeyDifference> DifferencesOf(const google::protobuf::Message& from, const google::protobuf::Message& to,
                                         const std::function<bool(const SettingKey&)>& counts) {
  std::vector<KeyDifference> differences;
  for (const SettingKey& key : KeysOf(to)) {
    KeyDifference one{.key = &key, .from = ValueOfKey(key, from), .to = ValueOfKey(key, to)};
    if (one.from != one.to && counts(key)) differences.push_back(std::move(one));
  }
  return differences;
}

template <typename Settings>
bool NamesSetting(const FileTable<Settings>& table, const SettingKey& key) {
  return std::ranges::any_of(table.keys, [&](const auto& named) { return named.first->setting() == key.setting(); });
}

google::protobuf::FieldMask MaskOf(const std::vector<KeyDifference>& differences) {
  std::set<std::string> paths;
  for (const KeyDifference& difference : differences) paths.insert(difference.key->setting());
  google::protobuf::FieldMask mask;
  mask.mutable_paths()->Add(paths.begin(), paths.end());
  return mask;
}

// The notes of `fila queue update`, as if it had been given just the settings in the mask.
void NoteQueueChange(const Common& common, Console& console, v1::UpdateQueueRequest request,
                     const v1::QueueSettings& before, const v1::QueueSettings& stored) {
  v1::QueueSettings after = before;
  request.clear_settings();
  for (const SettingKey& key : KeysOf(stored)) {
    if (std::ranges::count(request.update_mask().paths(), key.setting()) == 0) continue;
    CopyKey(key, stored, request.mutable_settings());
    CopyKey(key, stored, &after);
  }
  client::Client client(OptionsForNotes(common));
  NoteUpdate(client, console, request, before, after);
}

// Needs only the permission for this queue.
absl::StatusOr<v1::GetQueueStatsResponse> ReadQueueStats(client::Client& client, const std::string& queue) {
  v1::GetQueueStatsRequest request;
  request.set_queue(queue);
  return client.GetQueueStats(std::move(request));
}

class ChangeFinder {
 public:
  ChangeFinder(client::Client& client, const ApplySettings& settings)
      : client_(client), prune_(settings.prune), reset_(settings.reset || settings.prune) {}

  absl::Status Find(SettingsFile file) {
    if (prune_) {
      absl::StatusOr<ClusterQueues> all = ReadAllQueues(client_);
      if (!all.ok()) return all.status();
      now_ = *std::move(all);
      for (const auto& [name, queue] : now_.queues) file.queues.try_emplace(name);
    }
    ReadAhead stats(client_, &ReadQueueStats, file.queues);
    ReadAhead groups(client_, &ReadOwnGroupSettings, file.queues);
    for (const auto& [name, queue] : file.queues) {
      if (absl::Status status = prune_ ? absl::OkStatus() : TakeQueue(name, stats.Next()); !status.ok()) return status;
      if (absl::Status status = FindOfQueue(name, queue); !status.ok()) return status;
      if (absl::Status status = FindOfGroups(name, queue.groups, groups.Next()); !status.ok()) return status;
    }
    return FindOfSchedules(file);
  }

  const std::vector<TableChange>& changes() const { return changes_; }
  const Staying& staying() const { return staying_; }

 private:
  absl::Status TakeQueue(const std::string& name, const absl::StatusOr<v1::GetQueueStatsResponse>& stats) {
    if (!stats.ok()) return absl::IsNotFound(stats.status()) ? absl::OkStatus() : stats.status();
    if (!stats->temporary()) now_.queues[name] = {stats->settings(), stats->kept_bytes()};
    return absl::OkStatus();
  }

  // Two defaults depend on the node, and only `monitor` can read them. Without that, the queue's values stand in.
  v1::QueueSettings DefaultsFor(const FileQueue& wanted, const v1::QueueSettings& now) {
    const bool has_window = FromProto(wanted.settings.dedup_window()) != absl::ZeroDuration();  // 0 means the default
    if (prune_ || (wanted.settings.has_max_attempts() && has_window)) return now_.defaults;
    if (!first_page_) {
      v1::ListQueuesRequest request;
      request.set_page_size(1);
      first_page_ = client_.ListQueues(std::move(request));
    }
    if (first_page_->ok()) return (*first_page_)->default_settings();
    staying_.Unchecked("values of max_attempts and dedup_window", first_page_->status());
    return now;
  }

  // An old file must not undo a longer history that somebody has asked for since.
  absl::Status CheckHistoryStays(const std::string& name, const std::vector<KeyDifference>& differences,
                                 const v1::QueueSettings& stored) {
    const uint64_t kept_bytes = now_.queues.at(name).kept_bytes;
    for (const KeyDifference& difference : differences) {
      absl::StatusOr<bool> removes = false;
      if (difference.key->name == "keep_done_bytes") removes = kept_bytes > stored.keep_done_bytes();
      if (difference.key->name == "keep_done") removes = KeepsOlderThan(name, stored.keep_done());
      if (!removes.ok()) return removes.status();
      if (!*removes) continue;
      return absl::FailedPreconditionError(absl::StrCat("this ", std::string(difference.key->name),
                                                        " would remove tasks from the history of ", name,
                                                        "; if you want that, set it with `fila queue update` first"));
    }
    return absl::OkStatus();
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

  absl::Status FindOfQueue(const std::string& name, const FileQueue& wanted) {
    const auto named = [&wanted](const SettingKey& key) { return NamesSetting(wanted, key); };
    const auto now = now_.queues.find(name);
    if (now == now_.queues.end()) {
      const v1::QueueSettings stored = AsStored(wanted.settings, now_.defaults).value();
      v1::CreateQueueRequest request;
      request.set_queue(name);
      *request.mutable_settings() = wanted.settings;
      changes_.push_back({TableOfQueue(name), "create", DifferencesOf(v1::QueueSettings(), stored, named),
                          [this, request] { return client_.CreateQueue(request).status(); }});
      return absl::OkStatus();
    }
    const v1::QueueSettings& before = now->second.settings;
    const v1::QueueSettings stored = AsStored(wanted.settings, DefaultsFor(wanted, before)).value();
    // A file must name these two to change them, because they can remove the tasks of the history.
    const auto spared = [&](const SettingKey& key) { return !named(key) && key.name.starts_with("keep_done"); };
    const auto changes = [&](const SettingKey& key) { return named(key) || (reset_ && !spared(key)); };
    const auto stays = [&](const SettingKey& key) { return !changes(key) && !spared(key); };
    staying_.History(name, DifferencesOf(before, stored, spared));
    staying_.Keys(TableOfQueue(name), DifferencesOf(before, stored, stays));
    auto differences = DifferencesOf(before, stored, changes);
    if (differences.empty()) return absl::OkStatus();
    if (absl::Status status = CheckHistoryStays(name, differences, stored); !status.ok()) return status;
    v1::UpdateQueueRequest request;
    request.set_queue(name);
    *request.mutable_settings() = wanted.settings;
    *request.mutable_update_mask() = MaskOf(differences);
    changes_.push_back({TableOfQueue(name), "change", std::move(differences),
                        [this, request] { return client_.UpdateQueue(request).status(); },
                        [request, before, stored](const Common& common, Console& console) {
                          NoteQueueChange(common, console, request, before, stored);
                        }});
    return absl::OkStatus();
  }

  absl::Status FindOfGroups(const std::string& queue, std::map<std::string, FileTable<v1::GroupSettings>> groups,
                            absl::StatusOr<std::map<std::string, v1::GroupSettings>> now) {
    if (!now.ok() && groups.empty() && !reset_) {
      staying_.Unchecked("groups", now.status());
      return absl::OkStatus();
    }
    if (!now.ok()) return now.status();
    for (const auto& [name, settings] : *now) groups.try_emplace(name);
    for (const auto& group : groups) {
      const FileTable<v1::GroupSettings>& wanted = group.second;
      const std::string table = TableOfGroup(queue, group.first);
      const v1::GroupSettings stored = AsStored(wanted.settings).value();
      const auto changes = [&](const SettingKey& key) { return reset_ || NamesSetting(wanted, key); };
      const auto stay = DifferencesOf((*now)[group.first], stored, std::not_fn(changes));
      wanted.line == 0 ? staying_.Group(table, stay) : staying_.Keys(table, stay);
      auto differences = DifferencesOf((*now)[group.first], stored, changes);
      if (differences.empty()) continue;
      v1::UpdateGroupRequest request;
      request.set_queue(queue);
      request.set_group(group.first);
      *request.mutable_settings() = wanted.settings;
      *request.mutable_update_mask() = MaskOf(differences);
      changes_.push_back(
          {table, "change", std::move(differences), [this, request] { return client_.UpdateGroup(request).status(); }});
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
      v1::Schedule& schedule = *request.mutable_schedule() = exists && !reset_ ? before : wanted.settings;
      if (wanted.settings.has_every()) schedule.clear_time_zone();
      for (const auto& [key, line] : wanted.keys) CopyKey(*key, wanted.settings, &schedule);
      const absl::StatusOr<v1::Schedule> stored = AsStored(schedule);
      if (!stored.ok()) {
        return absl::InvalidArgumentError(
            absl::StrCat("[", TableOfSchedule(name), "] in line ", wanted.line,
                         " does not fit what the schedule has now: ", stored.status().message()));
      }
      const auto all = [](const SettingKey&) { return true; };
      staying_.Keys(TableOfSchedule(name), DifferencesOf(*stored, AsStored(wanted.settings).value_or(*stored), all));
      auto differences = DifferencesOf(before, *stored, all);
      if (differences.empty()) continue;
      changes_.push_back({TableOfSchedule(name), exists ? "change" : "create", std::move(differences),
                          [this, request] { return client_.CreateSchedule(request).status(); }});
    }
    for (const auto& [name, schedule] : *now) {
      if (file.schedules.contains(name) || !(prune_ || file.queues.contains(schedule.queue()))) continue;
      if (!reset_) {
        staying_.Schedule(schedule);
        continue;
      }
      v1::DeleteScheduleRequest request;
      request.set_name(name);
      changes_.push_back({TableOfSchedule(name),
                          "delete",
                          {},
                          [this, request] { return client_.DeleteSchedule(request).status(); },
                          [request, queue = schedule.queue()](const Common& common, Console& console) {
                            Leftovers(common, console, queue).TasksOfSchedule(request.name());
                          }});
    }
    return absl::OkStatus();
  }

  client::Client& client_;
  const bool prune_;  // the file stands for all queues and schedules
  const bool reset_;  // a missing key stands for its default
  ClusterQueues now_;
  std::optional<absl::StatusOr<v1::ListQueuesResponse>> first_page_;
  std::vector<TableChange> changes_;
  Staying staying_;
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
  ChangeFinder finder(client, settings);
  if (const absl::Status found = finder.Find(*std::move(file)); !found.ok())
    return Fail(console, "apply: nothing was changed", found);
  for (const TableChange& change : finder.changes()) {
    const absl::Status made = settings.dry_run ? absl::OkStatus() : change.make();
    if (!made.ok()) return Fail(console, absl::StrCat("apply: stopped at [", change.table, "]"), made, "run it again");
    PrintChange(change, common, console);
    if (change.note) change.note(common, console);
  }
  if (common.format == Format::kPeople && (finder.changes().empty() || settings.dry_run)) {
    console.out << (finder.changes().empty() ? "nothing to change" : "nothing was changed (--dry-run)") << std::endl;
  }
  finder.staying().Write(console);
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
  apply.Flag("--reset", to.reset,
             "in the file's queues and schedules, also reset the settings that it does not name, and delete other "
             "schedules of these queues");
  apply.Flag("--prune", to.prune, "like --reset, but for all queues and schedules of the cluster");
}

}  // namespace fila::cli
