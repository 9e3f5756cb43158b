// Says where a changed setting does not take effect as asked, and what to do about it. Each note is one line.
#ifndef FILA_CLIENT_CLI_QUEUES_SETTING_NOTES_H_
#define FILA_CLIENT_CLI_QUEUES_SETTING_NOTES_H_

#include <optional>
#include <string>

#include "client/cli/base/command.h"

namespace fila::cli {

// The options that set a rate.
struct RateOptions {
  std::string rate = "--rate";
  std::string burst = "--burst";
};

// Writes notes to stderr about settings that work otherwise than they were asked for.
void NoteAdjusted(Console& console, const v1::QueueSettings& asked, const v1::QueueSettings& applied);

// Writes a note to stderr if a new rate has dropped the burst that was chosen before.
void NoteResetBurst(Console& console, const RateOptions& options, const v1::Rate& asked, const v1::Rate& before);

// Writes a note to stderr if the group already has more tasks than its new max_tasks.
void NoteGroupSize(const Common& common, Console& console, const std::string& queue, const std::string& group,
                   uint64_t max_tasks);

// The longest pause of the queue's backoff, without its jitter.
absl::Duration LongestRetryDelay(const v1::QueueSettings& settings);

// Writes a note to stderr if a schedule will bring this deleted queue back, without its settings.
void NoteSchedules(const Common& common, Console& console, const std::string& queue);
// The same for the first page of sets.
void NoteSets(const Common& common, Console& console, const std::string& queue);

// Writes notes on the tasks and groups that an update leaves alone. `before` and `after` are all settings of the queue.
// The update need not have been made.
void NoteUpdate(client::Client& client, Console& console, const v1::UpdateQueueRequest& request,
                const std::optional<v1::QueueSettings>& before, const v1::QueueSettings& after);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_SETTING_NOTES_H_
