#include "client/cli/settings/settings_file.h"

#include <toml++/toml.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "client/cli/base/arguments.h"
#include "common/proto/proto_time.h"
#include "common/text/text_file.h"
#include "server/frontend/shared/requests/queue_changes.h"
#include "server/frontend/shared/requests/schedule_plan.h"

namespace fila::cli {
namespace {

constexpr size_t kMistakesShownMax = 20;

absl::Status ToStatus(const api::Error& error) {
  absl::string_view message = error.message;
  std::ignore = absl::ConsumePrefix(&message, "settings.") || absl::ConsumePrefix(&message, "schedule.");
  return absl::InvalidArgumentError(message);
}

template <typename Request>
absl::StatusOr<storage::v1::Command> CommandOf(const Request& request, const api::ApiSettings& node) {
  std::string bytes;
  if (const api::Refusal refusal = api::PlanQueueChange(request, node, &bytes)) return ToStatus(*refusal);
  storage::v1::Command command;
  std::ignore = command.ParseFromString(bytes);
  return command;
}

// A number or a switch stands for its text.
std::optional<std::string> TextOf(const toml::node& value) {
  if (const auto* text = value.as_string()) return **text;
  if (const auto* number = value.as_integer()) return absl::StrCat(**number);
  if (const auto* number = value.as_floating_point()) return absl::StrFormat("%.15g", **number);
  if (const auto* on = value.as_boolean()) return **on ? "true" : "false";
  return std::nullopt;
}

class FileReader {
 public:
  SettingsFile Read(const toml::table& top) {
    SettingsFile file;
    for (const auto& [key, value] : top) {
      if (key.str() == "queues") {
        ForEachTable(value, "queues", QueueProblem,
                     [&](const std::string& name, const toml::table& table) { ReadQueue(table, &file.queues[name]); });
      } else if (key.str() == "schedules") {
        ForEachTable(value, "schedules", SetProblem, [&](const std::string& name, const toml::table& table) {
          ReadSchedule(name, table, &file.schedules[name]);
        });
      } else {
        Note(value, Quoted(std::string(key.str())) +
                        " is unknown: the file has tables such as [queues.mail] and [schedules.report]");
      }
    }
    return file;
  }

  // By line.
  const std::multimap<uint32_t, std::string>& mistakes() const { return mistakes_; }

 private:
  void Note(const toml::node& at, std::string what) { mistakes_.emplace(at.source().begin.line, std::move(what)); }

  template <typename Visit>
  void ForEachTable(const toml::node& tables, const std::string& kind, std::string (*problem_of)(const std::string&),
                    const Visit& visit) {
    const std::string form = absl::StrCat(kind, " must be tables with names, as in [",
                                          kind == "groups" ? "queues.mail." : "", kind, ".NAME]");
    if (!tables.is_table()) return Note(tables, form);
    for (const auto& [key, value] : *tables.as_table()) {
      const std::string name(key.str());
      if (!value.is_table()) {
        Note(value, form);
      } else if (const std::string problem = name.empty() ? "is empty" : problem_of(name); !problem.empty()) {
        Note(value, absl::StrCat("the name ", Quoted(name), " ", problem));
      } else {
        visit(name, *value.as_table());
      }
    }
  }

  void ReadQueue(const toml::table& table, FileQueue* queue) {
    if (ReadKeys(table, queue)) NoteRefusal(*queue, AsStored(queue->settings, {}).status());
    if (!table.contains("groups")) return;
    ForEachTable(*table.get("groups"), "groups", NameProblem, [&](const std::string& name, const toml::table& keys) {
      FileTable<v1::GroupSettings>& group = queue->groups[name];
      if (ReadKeys(keys, &group)) NoteRefusal(group, AsStored(group.settings).status());
    });
  }

  void ReadSchedule(const std::string& name, const toml::table& table, FileTable<v1::Schedule>* schedule) {
    schedule->settings.set_name(name);
    if (!ReadKeys(table, schedule)) return;
    if (table.contains("cron") == table.contains("every")) return Note(table, "a schedule needs either cron or every");
    NoteRefusal(*schedule, AsStored(schedule->settings).status());
  }

  // Returns false if there was a mistake.
  template <typename Settings>
  bool ReadKeys(const toml::table& table, FileTable<Settings>* to) {
    const size_t before = mistakes_.size();
    const std::span<const SettingKey> keys = KeysOf(to->settings);
    to->line = table.source().begin.line;
    for (const auto& [written, value] : table) {
      const std::string name = absl::StrReplaceAll(std::string(written.str()), {{"-", "_"}});
      if (name == "groups" && std::is_same_v<Settings, v1::QueueSettings>) continue;
      const auto key = std::ranges::find(keys, name, &SettingKey::name);
      if (key == keys.end()) {
        Note(value, WhyUnknown(name, value, keys));
        continue;
      }
      const auto same = std::ranges::find(to->keys, key->field, [](const auto& other) { return other.first->field; });
      const std::string problem = same != to->keys.end()
                                      ? absl::StrCat("can't be used with ", std::string(same->first->name))
                                      : ReadValue(*key, value, &to->settings);
      if (!problem.empty()) Note(value, absl::StrCat(name, ": ", problem));
      to->keys.emplace(&*key, value.source().begin.line);
    }
    // A rate is replaced as a whole, so a burst alone would lift it.
    for (const auto& [key, line] : to->keys) {
      const SettingKey* const rate = key - (key->type == SettingKey::Type::kBurst ? 1 : 0);
      if (!to->keys.contains(rate))
        mistakes_.emplace(line, absl::StrCat(std::string(key->name), ": needs ", std::string(rate->name)));
    }
    return mistakes_.size() == before;
  }

  static std::string WhyUnknown(const std::string& name, const toml::node& value, std::span<const SettingKey> keys) {
    if (name == "paused") return "paused: a file leaves pauses alone; use the command pause or resume";
    if (value.is_table())
      return Quoted(name) + " is unknown; a name with a dot needs quotes, as in [queues.\"mail.eu\"]";
    const auto append = [](std::string* to, const SettingKey& key) { to->append(key.name); };
    return absl::StrCat(Quoted(name), " is unknown; this table can have ", absl::StrJoin(keys, ", ", append));
  }

  static std::string ReadValue(const SettingKey& key, const toml::node& value, google::protobuf::Message* to) {
    if (key.type != SettingKey::Type::kHeaders) {
      const std::optional<std::string> text = TextOf(value);
      const bool is_text = key.type == SettingKey::Type::kPayload || key.type == SettingKey::Type::kText;
      if (!text.has_value() || (is_text && !value.is_string())) return "must be a text in quotes";
      return SetKey(key, *text, to);
    }
    if (!value.is_table()) return "must be a table, as in { kind = \"report\" }";
    for (const auto& [name, text] : *value.as_table()) {
      if (!text.is_string()) return "the value of " + Quoted(std::string(name.str())) + " must be a text in quotes";
      (*static_cast<v1::Schedule*>(to)->mutable_task()->mutable_headers())[std::string(name.str())] =
          **text.as_string();
    }
    return "";
  }

  // At the line of the key whose field the node would name.
  template <typename Settings>
  void NoteRefusal(const FileTable<Settings>& table, const absl::Status& status) {
    if (status.ok()) return;
    for (const auto& [key, line] : table.keys) {
      absl::string_view rule = status.message();
      if (!absl::ConsumePrefix(&rule, std::string(key->field) + ":")) continue;
      mistakes_.emplace(line, absl::StrCat(std::string(key->name), ":", rule));
      return;
    }
    mistakes_.emplace(table.line, std::string(status.message()));
  }

  std::multimap<uint32_t, std::string> mistakes_;
};

}  // namespace

absl::StatusOr<SettingsFile> ParseSettingsFile(const std::string& path, std::string_view bytes) {
  const absl::StatusOr<std::string> text = DecodeToml(path, bytes);
  if (!text.ok()) return text.status();
  toml::table top;
  try {
    top = toml::parse(*text);
  } catch (const toml::parse_error& error) {
    return absl::InvalidArgumentError(absl::StrCat(path, ":", error.source().begin.line,
                                                   ": this is not valid TOML: ", std::string(error.description())));
  }
  FileReader reader;
  SettingsFile file = reader.Read(top);
  if (reader.mistakes().empty()) return file;
  std::vector<std::string> lines;
  for (const auto& [line, what] : reader.mistakes()) {
    if (lines.size() < kMistakesShownMax) lines.push_back(absl::StrCat(path, ":", line, ": ", what));
  }
  return absl::InvalidArgumentError(absl::StrJoin(lines, "\n"));
}

absl::StatusOr<v1::QueueSettings> AsStored(const v1::QueueSettings& settings, const v1::QueueSettings& defaults) {
  v1::CreateQueueRequest request;
  request.set_queue("any");
  *request.mutable_settings() = settings;
  const auto command =
      CommandOf(request, {.dedup_window = FromProto(defaults.dedup_window()), .max_attempts = defaults.max_attempts()});
  if (!command.ok()) return command.status();
  v1::QueueSettings stored;
  api::FillSettings(command->configure_queue().settings(), &stored);
  return stored;
}

absl::StatusOr<v1::GroupSettings> AsStored(const v1::GroupSettings& settings) {
  v1::UpdateGroupRequest request;
  request.set_group("any");
  *request.mutable_settings() = settings;
  request.mutable_settings()->set_paused(false);  // or the request could be empty
  const auto command = CommandOf(request, {});
  if (!command.ok()) return command.status();
  v1::GroupSettings stored;
  api::FillSettings(command->configure_group().settings(), &stored);
  return stored;
}

absl::StatusOr<v1::Schedule> AsStored(const v1::Schedule& schedule) {
  v1::CreateScheduleRequest request;
  *request.mutable_schedule() = schedule;
  storage::v1::ChangeScheduleCommand command;
  if (const api::Refusal refusal = api::PlanSchedule(request, {}, absl::Now(), &command)) return ToStatus(*refusal);
  storage::v1::ScheduleState state;
  state.set_name(schedule.name());
  *state.mutable_schedule() = command.create();
  v1::ListedSchedule stored;
  api::FillSchedule(state, &stored);
  return stored.schedule();
}

}  // namespace fila::cli
