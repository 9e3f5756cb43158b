// `fila export`: writes the cluster's settings as a file for `fila apply`.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "client/cli/base/options.h"
#include "client/cli/settings/cluster_settings.h"
#include "client/cli/settings/keys.h"
#include "client/cli/settings/read_ahead.h"

namespace fila::cli {
namespace {

void AppendTable(const std::string& name, const google::protobuf::Message& settings, std::string* file) {
  absl::StrAppend(file, "\n[", name, "]\n");
  for (const SettingKey& key : KeysOf(settings)) {
    const std::string value = ValueOfKey(key, settings);
    if (!value.empty()) absl::StrAppend(file, std::string(key.name), " = ", value, "\n");
  }
}

absl::StatusOr<std::string> ExportedFile(client::Client& client) {
  std::string file = "# Queues, groups and schedules of Fila, for `fila apply`.\n";
  const auto queues = ReadAllQueues(client);
  if (!queues.ok()) return queues.status();
  ReadAhead own_settings(client, &ReadOwnGroupSettings, queues->queues);
  for (const auto& [queue, now] : queues->queues) {
    AppendTable(TableOfQueue(queue), now.settings, &file);
    const auto groups = own_settings.Next();
    if (!groups.ok()) return groups.status();
    for (const auto& [group, own] : *groups) AppendTable(TableOfGroup(queue, group), own, &file);
  }
  const auto schedules = ReadAllSchedules(client);
  if (!schedules.ok()) return schedules.status();
  for (const auto& [name, schedule] : *schedules) AppendTable(TableOfSchedule(name), schedule, &file);
  return file;
}

// Writes all or nothing: with --prune, a part of the file would remove the rest.
int RunExport(const Common& common, Console& console) {
  client::Client client(OptionsOf(common));
  const absl::StatusOr<std::string> file = ExportedFile(client);
  if (!file.ok()) return Fail(console, "export", file.status());
  console.out << *file << std::flush;
  return kExitDone;
}

}  // namespace

void DeclareExport(Command fila) {
  fila.Add("export", "print the settings of all queues, groups and schedules as TOML, for fila apply", RunExport);
}

}  // namespace fila::cli
