#include "client/cli/queues/notes.h"

#include <utility>

#include "fila/pages.h"

namespace fila::cli {

void NoteTaskFind(const Console& console, const std::string& task_id) {
  Note(console, "to look in all queues: fila task find ", task_id.starts_with('-') ? "-- " : "", ShellWord(task_id));
}

std::optional<v1::GetQueueStatsResponse> StatsForNotes(client::Client& client, const std::string& queue) {
  v1::GetQueueStatsRequest ask;
  ask.set_queue(queue);
  auto stats = client.GetQueueStats(std::move(ask));
  if (!stats.ok()) return std::nullopt;
  return *std::move(stats);
}

std::optional<v1::Schedule> ScheduleForNotes(const Common& common,
                                             const std::function<bool(const v1::ListedSchedule&)>& matches) {
  client::Client client(OptionsForNotes(common));
  for (const auto& page : client::Pages(client, &client::Client::ListSchedules)) {
    if (!page.ok()) break;
    for (const v1::ListedSchedule& listed : page->schedules()) {
      if (matches(listed)) return listed.schedule();
    }
  }
  return std::nullopt;
}

}  // namespace fila::cli
