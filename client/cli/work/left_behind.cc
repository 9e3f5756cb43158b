#include "client/cli/work/left_behind.h"

#include <ostream>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace fila::cli {

void NoteLeftBehind(const Common& common, const std::string& queue, Console& console) {
  client::Client client(OptionsForNotes(common));
  v1::GetQueueStatsRequest request;
  request.set_queue(queue);
  const auto stats = client.GetQueueStats(std::move(request));
  if (!stats.ok()) return;
  std::vector<std::string> counts;
  for (const auto& [count, state] : {std::pair(stats->ready(), "ready"), std::pair(stats->leased(), "leased"),
                                     std::pair(stats->delayed(), "delayed"), std::pair(stats->dead(), "dead")}) {
    if (count > 0) counts.push_back(absl::StrCat(count, " ", state));
  }
  if (counts.empty()) return;
  console.err << "fila: work: queue " << queue << " still has tasks (" << absl::StrJoin(counts, ", ")
              << "); to print them: fila task list --queue " << queue << " --json --payload" << std::endl;
}

}  // namespace fila::cli
