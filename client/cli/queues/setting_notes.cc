#include "client/cli/queues/setting_notes.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/base/output.h"
#include "client/cli/queues/notes.h"
#include "common/proto/proto_time.h"

namespace fila::cli {
namespace {

uint64_t UnfinishedIn(const v1::GetQueueStatsResponse& stats) {
  return stats.ready() + stats.leased() + stats.delayed();
}

// Also for a value that stays the same, because the tasks can be older than the call that first set it.
void NoteExpiry(Console& console, const v1::QueueSettings& asked, const std::optional<v1::QueueSettings>& before,
                const v1::GetQueueStatsResponse& stats) {
  const auto note = [&](const char* option, const google::protobuf::Duration& value,
                        const google::protobuf::Duration& old, uint64_t number, const char* noun, const char* which) {
    const absl::Duration time = FromProto(value);
    if (number == 0 || (before && time == absl::ZeroDuration() && FromProto(old) == time)) return;
    Note(console, option, " does not change the ", NumberOf(number, noun), " already in the queue; to change ", which,
         ": fila queue update ", stats.queue(), " ", option, " ", absl::FormatDuration(time), " --existing");
  };
  const v1::QueueSettings old = before.value_or(v1::QueueSettings());
  if (asked.has_default_ttl()) {
    note("--ttl", asked.default_ttl(), old.default_ttl(), UnfinishedIn(stats), "task", "those without their own ttl");
  }
  if (asked.has_dead_letter_retention()) {
    note("--dead-retention", asked.dead_letter_retention(), old.dead_letter_retention(), stats.dead(), "dead letter",
         "them");
  }
}

void NoteSize(Console& console, const v1::QueueSettings& asked, const v1::GetQueueStatsResponse& stats) {
  const auto note = [&](const char* option, uint64_t most, uint64_t size, const char* noun) {
    if (most == 0 || size <= most) return;
    Note(console, option, " removes nothing: the queue has ", NumberOf(size, noun),
         ", and refuses new tasks until enough have ended; to remove some, see fila task cancel --help");
  };
  note("--max-tasks", asked.max_tasks(), UnfinishedIn(stats), "task");
  note("--max-bytes", asked.max_bytes(), stats.bytes(), "byte");
}

uint64_t UnfinishedIn(const v1::GroupSummary& group) { return group.tasks() - group.dead(); }

void NoteSizeOfGroups(client::Client& client, Console& console, const std::string& queue, uint64_t most) {
  v1::ListGroupsRequest ask;
  ask.set_queue(queue);
  ask.set_max_groups(kPageSize);
  const auto listed = client.ListGroups(std::move(ask));
  if (!listed.ok()) return;
  const auto is_over = [most](const v1::GroupSummary& group) {
    return !group.settings().has_max_tasks() && UnfinishedIn(group) > most;
  };
  const auto number = static_cast<uint64_t>(std::count_if(listed->groups().begin(), listed->groups().end(), is_over));
  if (number == 0) return;
  const bool may_be_more = listed->total_groups() > kPageSize && listed->groups().rbegin()->tasks() > most;
  Note(console, "--max-tasks-per-group removes nothing: new tasks are refused for ", may_be_more ? "at least " : "",
       NumberOf(number, "group"), " with more, until enough have ended; to see which: fila group list ", queue);
}

// For delays and attempts that have begun, and for tasks that have ended.
void NotePast(Console& console, const v1::QueueSettings& before, const v1::GetQueueStatsResponse& stats) {
  const v1::QueueSettings& now = stats.settings();
  const std::string& queue = stats.queue();
  if (stats.delayed() > 0 && (FromProto(now.retry_delay()) < FromProto(before.retry_delay()) ||
                              LongestRetryDelay(now) < LongestRetryDelay(before))) {
    Note(console, "retry delays that have begun stay as they are; to end some, name their tasks instead of --all; ",
         "to end every delay, even a snooze or one that a producer chose (", NumberOf(stats.delayed(), "task"),
         "): fila task run --queue ", queue, " --all");
  }
  if (stats.leased() > 0 && FromProto(now.time_limit()) != FromProto(before.time_limit())) {
    Note(console, "--time-limit may not reach attempts that have begun; to start the ",
         NumberOf(stats.leased(), "leased task"), " again: fila task release --queue ", queue, " --all");
  }
  if (stats.dead() > 0 && before.max_attempts() != 0 &&
      (now.max_attempts() == 0 || now.max_attempts() > before.max_attempts())) {
    Note(console, "--max-attempts revives no task; to retry the ", NumberOf(stats.dead(), "dead letter"),
         ": fila dlq redrive ", queue);
  }
  if (stats.dead() > 0 && now.expired_tasks() == v1::EXPIRED_TASKS_DROP &&
      before.expired_tasks() != v1::EXPIRED_TASKS_DROP) {
    Note(console, "--expired drop leaves dead letters alone; to drop all of them, even those that failed (",
         NumberOf(stats.dead(), "task"), "): fila task cancel --queue ", queue, " --state dead");
  }
  if (stats.added() > UnfinishedIn(stats) + stats.dead() &&
      FromProto(now.dedup_window()) != FromProto(before.dedup_window())) {
    Note(console, "--dedup-window applies to tasks that end from now on; the ids of earlier ones keep their window");
  }
}

void NoteRate(Console& console, const RateOptions& options, const v1::Rate& asked, const v1::Rate& before,
              const v1::GetQueueStatsResponse& stats) {
  if (asked.per_second() == 0) return;
  NoteResetBurst(console, options, asked, before);
  const bool is_lower = before.per_second() == 0 || asked.per_second() < before.per_second();
  if (is_lower && stats.leased() > 0) {
    Note(console, options.rate, " does not slow the ", NumberOf(stats.leased(), "leased task"),
         "; to take them back, running or not: fila task release --queue ", stats.queue(), " --all");
  }
}

void NoteOwnSettings(client::Client& client, Console& console, const std::string& queue,
                     const v1::QueueSettings& before, const v1::QueueSettings& now) {
  const bool new_rate = now.rate_per_group().per_second() != before.rate_per_group().per_second() ||
                        now.rate_per_group().burst() != before.rate_per_group().burst();
  const bool new_limit = now.max_leased_per_group() != before.max_leased_per_group();
  const bool new_size = now.max_tasks_per_group() != before.max_tasks_per_group();
  if (!new_rate && !new_limit && !new_size) return;
  v1::ListGroupsRequest ask;
  ask.set_queue(queue);
  ask.set_max_groups(kPageSize);
  ask.set_only_restricted(true);
  const auto listed = client.ListGroups(ask);
  if (!listed.ok()) return;
  const auto note = [&](const char* option, bool (v1::GroupSettings::*has_own)() const) {
    const auto own = [has_own](const v1::GroupSummary& group) { return (group.settings().*has_own)(); };
    const auto number = static_cast<uint64_t>(std::count_if(listed->groups().begin(), listed->groups().end(), own));
    if (number == 0) return;
    Note(console, option, "-per-group does not apply to ", listed->total_groups() > kPageSize ? "at least " : "",
         NumberOf(number, "group"), " with another ", option, " (fila group list ", queue,
         " --restricted); to apply it: fila group reset ", queue, " GROUP ", option);
  };
  if (new_rate) note("--rate", &v1::GroupSettings::has_rate);
  if (new_limit) note("--max-leased", &v1::GroupSettings::has_max_leased);
  if (new_size) note("--max-tasks", &v1::GroupSettings::has_max_tasks);
}

}  // namespace

void NoteAdjusted(Console& console, const v1::QueueSettings& asked, const v1::QueueSettings& applied) {
  const absl::Duration least = FromProto(applied.retry_delay());
  const absl::Duration most = FromProto(applied.retry_delay_max());
  if ((asked.has_retry_delay() || asked.has_retry_delay_max()) && absl::ZeroDuration() < most && most < least) {
    Note(console, "--retry-delay-max (", absl::FormatDuration(most), ") is below --retry-delay, so every retry waits ",
         absl::FormatDuration(least));
  }
}

void NoteResetBurst(Console& console, const RateOptions& options, const v1::Rate& asked, const v1::Rate& before) {
  const bool had_own_burst = before.burst() > std::max(1.0, before.per_second() / 10);
  if (asked.burst() == 0 && had_own_burst) {
    Note(console, options.rate, " also resets the burst, which was ", before.burst(), "; to keep it, add ",
         options.burst, " ", before.burst());
  }
}

void NoteGroupSize(const Common& common, Console& console, const std::string& queue, const std::string& group,
                   uint64_t max_tasks) {
  if (max_tasks == 0) return;
  v1::ListGroupsRequest ask;
  ask.set_queue(queue);
  ask.set_group(group);
  const auto listed = client::Client(OptionsForNotes(common)).ListGroups(std::move(ask));
  if (!listed.ok() || listed->groups().empty() || UnfinishedIn(listed->groups(0)) <= max_tasks) return;
  Note(console, "--max-tasks removes nothing: the group has ", NumberOf(UnfinishedIn(listed->groups(0)), "task"),
       ", and refuses new tasks until enough have ended; to remove some, see fila task cancel --help");
}

absl::Duration LongestRetryDelay(const v1::QueueSettings& settings) {
  const absl::Duration most = FromProto(settings.retry_delay_max());
  return std::max(FromProto(settings.retry_delay()), most == absl::ZeroDuration() ? absl::Minutes(7) : most);
}

void NoteSchedules(const Common& common, Console& console, const std::string& queue) {
  const auto schedule = ScheduleForNotes(common, [&](const v1::ListedSchedule& listed) {
    return !listed.paused() && (listed.schedule().queue().empty() ? "default" : listed.schedule().queue()) == queue;
  });
  if (!schedule) return;
  Note(console, "schedule ", schedule->name(), " will create queue ", queue,
       " again, with the default settings; to see all schedules: fila schedule list");
}

void NoteSets(const Common& common, Console& console, const std::string& queue) {
  client::Client client(OptionsForNotes(common));
  v1::ListSetsRequest ask;
  ask.set_page_size(kPageSize);
  const auto page = client.ListSets(std::move(ask));
  if (!page.ok()) return;
  for (const v1::TaskSet& set : page->sets()) {
    if (set.queue() != queue || set.state() == v1::SET_STATE_FINISHED) continue;
    return Note(console, "set ", set.name(), " will create queue ", queue,
                " again, for its follow-up task; to see all sets: fila set list");
  }
}

void NoteUpdate(client::Client& client, Console& console, const v1::UpdateQueueRequest& request,
                const std::optional<v1::QueueSettings>& before, const v1::QueueSettings& after) {
  const v1::QueueSettings& asked = request.settings();
  NoteAdjusted(console, asked, after);
  std::optional<v1::GetQueueStatsResponse> stats = StatsForNotes(client, request.queue());
  if (!stats) {
    if (request.apply_to_existing() || !(asked.has_default_ttl() || asked.has_dead_letter_retention())) return;
    return Note(console, "--ttl and --dead-retention reach the tasks already in the queue only with --existing");
  }
  *stats->mutable_settings() = after;
  if (!request.apply_to_existing()) NoteExpiry(console, asked, before, *stats);
  NoteSize(console, asked, *stats);
  if (const uint64_t most = asked.max_tasks_per_group(); most != 0 && UnfinishedIn(*stats) > most) {
    NoteSizeOfGroups(client, console, request.queue(), most);
  }
  if (!before) return;
  NotePast(console, *before, *stats);
  NoteRate(console, {}, asked.rate(), before->rate(), *stats);
  NoteRate(console, {.rate = "--rate-per-group", .burst = "--burst-per-group"}, asked.rate_per_group(),
           before->rate_per_group(), *stats);
  if (UnfinishedIn(*stats) > 0) NoteOwnSettings(client, console, request.queue(), *before, after);
}

}  // namespace fila::cli
