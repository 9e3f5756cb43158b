// A note is one line on stderr about a command that did less than people take it to do. It changes neither stdout nor
// the exit code. Calls that serve a note only read, and give up soon: if one fails, there are fewer notes.
#ifndef FILA_CLIENT_CLI_QUEUES_NOTES_H_
#define FILA_CLIENT_CLI_QUEUES_NOTES_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/cli/base/command.h"
#include "client/cli/base/output.h"
#include "common/text/plural.h"

namespace fila::cli {

template <typename... Words>
void Note(const Console& console, const Words&... words) {
  console.err << absl::StrCat("fila: ", Escape(absl::StrCat(words...)), "\n") << std::flush;
}

// For a task that is not in the default queue, if the user has named no queue.
void NoteTaskFind(const Console& console, const std::string& task_id);

std::optional<v1::GetQueueStatsResponse> StatsForNotes(client::Client& client, const std::string& queue);
// The first one that matches.
std::optional<v1::Schedule> ScheduleForNotes(const Common& common,
                                             const std::function<bool(const v1::ListedSchedule&)>& matches);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_NOTES_H_
