#include "client/cli/queues/notes.h"

#include <utility>

namespace fila::cli {

std::string NumberOf(uint64_t number, const char* noun) {
  return absl::StrCat(number, " ", noun, number == 1 ? "" : "s");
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
  v1::ListSchedulesRequest ask;
  ask.set_page_size(kPageSize);
  do {
    const auto page = client.ListSchedules(ask);
    if (!page.ok()) break;
    for (const v1::ListedSchedule& listed : page->schedules()) {
      if (matches(listed)) return listed.schedule();
    }
    ask.set_page_token(page->next_page_token());
  } while (!ask.page_token().empty());
  return std::nullopt;
}

}  // namespace fila::cli
