#include "server/metrics/catalog.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::metrics {
namespace {

using Samples = std::vector<Sample>;

template <typename Number>
Sample Of(Number value, std::vector<std::string> labels = {}) {
  return {.labels = std::move(labels), .value = static_cast<double>(value), .distribution = {}};
}
Sample Of(absl::Duration value, std::vector<std::string> labels = {}) {
  return Of(absl::ToDoubleSeconds(value), std::move(labels));
}

template <typename Value>
Samples SamplesOf(const Value& value) {
  return {Of(value)};
}
template <typename Value>
Samples SamplesOf(const std::optional<Value>& value) {
  return value.has_value() ? Samples{Of(*value)} : Samples{};
}
Samples SamplesOf(const Counter& counter) { return {Of(counter.value())}; }
Samples SamplesOf(const Histogram& histogram) { return {{.labels = {}, .value = 0, .distribution = histogram.Read()}}; }
Samples SamplesOf(const std::vector<std::pair<std::string, uint64_t>>& counts) {
  Samples samples;
  for (const auto& [label, count] : counts) samples.push_back(Of(count, {label}));
  return samples;
}

// Reads a metric that is a single field.
template <auto Reading::*field>
Samples Field(const Measured& node) {
  return SamplesOf(node.reading.*field);
}
template <auto Instruments::*field>
Samples Field(const Measured& node) {
  return SamplesOf(node.instruments.*field);
}
template <Stalls::Figures Stalls::*field>
Samples Field(const Measured& node) {
  Samples samples;
  for (const auto& [label, value] : node.reading.stalls.*field) samples.push_back(Of(value, {label}));
  return samples;
}

std::string Name(NodeId id) { return absl::StrCat(ToInt(id)); }

Samples Roles(const Measured& node) {
  const Role role = node.reading.role;
  return {
      Of(role == Role::kLeader, {"leader"}),
      Of(role == Role::kFollower, {"follower"}),
      Of(role == Role::kCandidate, {"candidate"}),
      Of(role == Role::kBlank, {"blank"}),
  };
}

// rate() misses the jump with which a series begins. So these exist from the start: all reasons except the many that
// name a malformed field.
Samples Rejections(const Measured& node) {
  std::map<std::string, uint64_t> counts(node.reading.rejections.begin(), node.reading.rejections.end());
  for (const char* reason :
       {"BATCH_ABORTED",      "COMMAND_UNREADABLE", "DEADLINE_TOO_SHORT", "DISK_LOW",        "JSON_LINE_REFUSED",
        "NODE_NOT_REACHABLE", "NODE_NOT_READY",     "NODE_STOPPING",      "NO_LEADER",       "OUTCOME_UNKNOWN",
        "OVERLOADED",         "PAYLOAD_TOO_LARGE",  "PERMISSION_DENIED",  "QUEUE_FULL",      "QUEUE_NOT_FOUND",
        "QUEUE_PAUSED",       "READ_FAILED",        "RESTORING",          "SET_ASIDE",       "TASK_ID_CONFLICT",
        "TASK_NOT_FOUND",     "UNAUTHENTICATED",    "UPGRADE_NEEDED",     "WATCHER_TOO_SLOW"}) {
    counts.try_emplace(reason, 0);
  }
  return SamplesOf(std::vector<std::pair<std::string, uint64_t>>(counts.begin(), counts.end()));
}

Samples Lags(const Measured& node) {
  Samples samples;
  if (node.reading.own_lag.has_value()) samples.push_back(Of(*node.reading.own_lag, {Name(node.reading.self)}));
  for (const PeerReading& peer : node.reading.peers) {
    if (peer.lag.has_value()) samples.push_back(Of(*peer.lag, {Name(peer.id)}));
  }
  return samples;
}

Samples StandbyLag(const Measured& node) {
  if (!node.reading.standby_lag.has_value()) return {};
  return {Of(*node.reading.standby_lag, {Name(node.reading.standby)})};
}

Samples Reachable(const Measured& node) {
  Samples samples;
  for (const PeerReading& peer : node.reading.peers) samples.push_back(Of(peer.reachable, {Name(peer.id)}));
  return samples;
}

Samples NonVoters(const Measured& node) {
  Samples samples;
  for (const auto& [id, state] : node.reading.non_voters) samples.push_back(Of(1, {Name(id), state}));
  return samples;
}

Samples QueueTasks(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) {
    samples.push_back(Of(queue.ready, {queue.queue, "ready"}));
    samples.push_back(Of(queue.leased, {queue.queue, "leased"}));
    samples.push_back(Of(queue.delayed, {queue.queue, "delayed"}));
    samples.push_back(Of(queue.dead, {queue.queue, "dead"}));
  }
  return samples;
}

template <auto QueueReading::*field>
Samples QueueNumbers(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) samples.push_back(Of(queue.*field, {queue.queue}));
  return samples;
}

Samples QueueRetries(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) {
    if (queue.retrying.has_value()) samples.push_back(Of(*queue.retrying, {queue.queue}));
  }
  return samples;
}

// Only for the queues that have histograms, whose series don't come and go.
template <auto TaskTotals::*field>
Samples QueueTotals(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) {
    if (queue.waited.has_value()) samples.push_back(Of(queue.totals.*field, {queue.queue}));
  }
  return samples;
}

Samples QueueProblems(const Measured& node) {
  Samples samples;
  for (const auto& [kind, problem] : node.reading.queues.problems) {
    for (const auto& [queue, tasks] : problem.worst) samples.push_back(Of(std::max<uint64_t>(tasks, 1), {queue, kind}));
  }
  return samples;
}

Samples ProblemQueues(const Measured& node) {
  Samples samples;
  for (const auto& [kind, problem] : node.reading.queues.problems) samples.push_back(Of(problem.queues, {kind}));
  return samples;
}

// Nobody is expected to work on a temporary queue all the time.
Samples QueueWorkers(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) {
    if (queue.workers.has_value() && !queue.temporary) samples.push_back(Of(uint64_t{*queue.workers}, {queue.queue}));
  }
  return samples;
}

Samples QueueAges(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) {
    samples.push_back(Of(queue.oldest_age.value_or(absl::ZeroDuration()), {queue.queue}));
  }
  return samples;
}

template <auto QueueReading::*field>
Samples QueueTimes(const Measured& node) {
  Samples samples;
  for (const QueueReading& queue : node.reading.queues.shown) {
    const std::optional<Distribution>& times = queue.*field;
    if (times.has_value()) samples.push_back({.labels = {queue.queue}, .value = 0, .distribution = *times});
  }
  return samples;
}

Samples Returns(const Measured& node) {
  const Instruments& counted = node.instruments;
  return {Of(counted.nacked.value(), {"nacked"}), Of(counted.expired.value(), {"expired"}),
          Of(counted.released.value(), {"released"})};
}

Samples Certificates(const Measured& node) {
  Samples samples;
  for (const auto& [setting, expires] : node.reading.certificates) {
    samples.push_back(Of(expires - absl::UnixEpoch(), {setting}));
  }
  return samples;
}

constexpr double kNanosecond = 1e-9;
constexpr double kMillisecond = 1e-3;

// The catalog, with one function per topic. tests/structure reads the names, types and labels of the metrics from here.

std::vector<Metric> ClusterMetrics() {
  return {
      Metric("fila_build_info", Type::kGauge, {"version", "node"},
             "Always 1. The labels name the version and id of this node.",
             [](const Measured& node) {
               return Samples{Of(1, {node.reading.version, Name(node.reading.self)})};
             }),
      Metric("fila_has_leader", Type::kGauge, {}, "1 if this node knows a leader or is the leader.",
             [](const Measured& node) { return Samples{Of(node.reading.leader != kNoNode)}; }),
      Metric("fila_leader_id", Type::kGauge, {}, "Id of the leader; 0 if this node knows none.",
             [](const Measured& node) { return Samples{Of(ToInt(node.reading.leader))}; }),
      Metric("fila_leader_changes_total", Type::kCounter, {},
             "How often this node found a new leader, or any leader after a time without one.",
             Field<&Instruments::leader_changes>),
      Metric("fila_role", Type::kGauge, {"role"}, "1 for the current role of this node.", Roles),
      Metric("fila_epoch_round", Type::kGauge, {}, "Round of the epoch of this node's log: the 4 in epoch 4.3.",
             [](const Measured& node) { return Samples{Of(node.reading.epoch.round)}; }),
      Metric("fila_peer_reachable", Type::kGauge, {"peer"},
             "1 if this node hears the peer over their direct link, else 0. Only for voters, and not on the standby.",
             Reachable),
      Metric("fila_voters", Type::kGauge, {}, "How many nodes vote, as far as this node knows.",
             Field<&Reading::voters>),
      Metric("fila_non_voter", Type::kGauge, {"node", "state"},
             "1 for each listed node that does not vote: it is joining, removed, absent or the standby.", NonVoters),
  };
}

std::vector<Metric> LogMetrics() {
  return {
      Metric("fila_prepared_index", Type::kGauge, {}, "Index of the last log entry on this node's disk.",
             Field<&Reading::prepared>),
      Metric("fila_committed_index", Type::kGauge, {},
             "Index of the last log entry that this node knows to be committed.", Field<&Reading::committed>),
      Metric("fila_applied_index", Type::kGauge, {}, "Index of the last log entry that this node has applied.",
             Field<&Reading::applied>),
      Metric("fila_follower_lag_entries", Type::kGauge, {"node"},
             "Log entries that the node's disk lacks, as of the last heartbeat. The leader reports this for each "
             "follower, a follower for itself.",
             Lags),
      Metric("fila_standby_lag_seconds", Type::kGauge, {"node"},
             "The standby has all that was committed until this long ago; +Inf if no such time is known. The leader "
             "and the standby report this.",
             StandbyLag),
      Metric("fila_prepare_duration_seconds", Type::kHistogram, {},
             "Time from appending an entry at the leader until a majority has it on disk.",
             Field<&Instruments::prepare>, kNanosecond),
      Metric("fila_fsync_duration_seconds", Type::kHistogram, {}, "Duration of a journal sync.",
             Field<&Instruments::fsync>, kNanosecond),
      Metric("fila_fsync_records", Type::kHistogram, {}, "Journal records per sync.",
             Field<&Instruments::fsync_records>),
      Metric("fila_batch_calls", Type::kHistogram, {}, "Calls per log entry, counted at the leader.",
             Field<&Instruments::batch_calls>),
      Metric("fila_batch_size_bytes", Type::kHistogram, {}, "Size of the log entries that this node appends.",
             Field<&Instruments::batch_bytes>),
      Metric("fila_disk_free_bytes", Type::kGauge, {}, "Free space on the disk that holds this node's data.",
             Field<&Reading::disk_free_bytes>),
      Metric("fila_disk_min_free_bytes", Type::kGauge, {}, "This node's setting min_free_disk.",
             Field<&Reading::min_free_disk>),
      Metric("fila_store_bytes", Type::kGauge, {}, "Size of this node's store on disk.", Field<&Reading::store_bytes>),
      Metric("fila_store_damaged", Type::kGauge, {}, "1 while a file of this node's store is known to be damaged.",
             Field<&Reading::store_damaged>),
      Metric("fila_store_repairs_total", Type::kCounter, {},
             "Times that a copy has replaced this node's damaged store.", Field<&Reading::store_repairs>),
  };
}

std::vector<Metric> TaskMetrics() {
  return {
      Metric("fila_tasks", Type::kGauge, {}, "Unacknowledged tasks in all queues.", Field<&Reading::tasks>),
      Metric("fila_queue_tasks", Type::kGauge, {"queue", "state"},
             "Tasks by queue and state, for the first 200 queues by name and up to 100 others that lack workers.",
             QueueTasks),
      Metric("fila_queue_demand", Type::kGauge, {"queue"},
             "Leased tasks, and ready ones that no pause or limit holds back, for the queues of fila_queue_tasks.",
             QueueNumbers<&QueueReading::demand>),
      Metric("fila_queue_bytes", Type::kGauge, {"queue"},
             "Size of a queue's payloads and headers, for the queues of fila_queue_tasks.",
             QueueNumbers<&QueueReading::bytes>),
      Metric("fila_queue_history_bytes", Type::kGauge, {"queue"},
             "Size of a queue's history, for the queues of fila_queue_tasks.", QueueNumbers<&QueueReading::kept_bytes>),
      Metric("fila_queue_workers", Type::kGauge, {"queue"},
             "Workers of a queue on all nodes, for the queues of fila_queue_tasks, except temporary ones.",
             QueueWorkers),
      Metric("fila_queue_oldest_task_age_seconds", Type::kGauge, {"queue"},
             "Longest time since a task became ready, for the queues of fila_queue_tasks; 0 if there is none.",
             QueueAges),
      Metric("fila_queue_task_wait_seconds", Type::kHistogram, {"queue"},
             "Time from a task becoming ready to its lease, for the first 200 queues by name, except temporary ones.",
             QueueTimes<&QueueReading::waited>, kMillisecond),
      Metric("fila_queue_task_run_seconds", Type::kHistogram, {"queue"},
             "Time from a lease to its ack, nack, expiry or time limit, for the same queues as the waits.",
             QueueTimes<&QueueReading::ran>, kMillisecond),
      Metric("fila_oldest_task_age_seconds", Type::kGauge, {},
             "Longest time since a task became ready, in the first 10,000 queues that are not temporary; 0 if there is "
             "none.",
             [](const Measured& node) {
               return Samples{Of(node.reading.queues.oldest_age.value_or(absl::ZeroDuration()))};
             }),
      Metric("fila_queues_hidden", Type::kGauge, {}, "Queues without their own series, as far as they are counted.",
             [](const Measured& node) { return Samples{Of(node.reading.queues.hidden)}; }),
      Metric("fila_tasks_enqueued_total", Type::kCounter, {}, "Tasks added, without duplicates.",
             Field<&Instruments::enqueued>),
      Metric("fila_tasks_leased_total", Type::kCounter, {},
             "Leases granted. Each is one attempt, unless it is snoozed or released.", Field<&Instruments::leased>),
      Metric("fila_tasks_acked_total", Type::kCounter, {}, "Tasks acknowledged.", Field<&Instruments::acked>),
      Metric("fila_tasks_requeued_total", Type::kCounter, {"cause"},
             "Leases that ended without an ack: nacked, expired, or released before the work began.", Returns),
      Metric("fila_tasks_snoozed_total", Type::kCounter, {},
             "Leases that ended with a snooze. They don't count as requeued.", Field<&Instruments::snoozed>),
      Metric("fila_tasks_dead_total", Type::kCounter, {}, "Tasks that became dead letters.", Field<&Instruments::dead>),
      Metric("fila_tasks_redriven_total", Type::kCounter, {}, "Dead letters returned to their queues.",
             Field<&Instruments::redriven>),
      Metric("fila_tasks_cancelled_total", Type::kCounter, {}, "Tasks cancelled by operators, also by a purge.",
             Field<&Instruments::cancelled>),
      Metric("fila_tasks_replaced_total", Type::kCounter, {},
             "Waiting tasks replaced by a newer one with the same key.", Field<&Instruments::replaced>),
      Metric("fila_tasks_too_late_total", Type::kCounter, {},
             "Tasks that were not delivered before their ttl ended, and dead letters dropped for their age.",
             Field<&Instruments::too_late>),
      Metric("fila_tasks_refused_total", Type::kCounter, {}, "Tasks not added because their queue was paused or full.",
             Field<&Instruments::refused>),
      Metric("fila_tasks_scheduled_total", Type::kCounter, {}, "Tasks added by schedules.",
             Field<&Instruments::scheduled>),
  };
}

std::vector<Metric> HealthMetrics() {
  return {
      Metric("fila_queue_problem", Type::kGauge, {"queue", "kind"},
             "Tasks that a problem affects, at least 1, for the worst 100 queues that have it.", QueueProblems),
      Metric("fila_problem_queues", Type::kGauge, {"kind"}, "Queues that have a problem.", ProblemQueues),
      Metric("fila_health_incomplete", Type::kGauge, {},
             "1 if some queues or schedules are not judged, because they are too many or unreadable.",
             [](const Measured& node) { return Samples{Of(node.reading.queues.judged_in_part)}; }),
      Metric("fila_queue_retrying_tasks", Type::kGauge, {"queue"},
             "Tasks that have failed and are being retried. They also count in fila_queue_tasks.", QueueRetries),
      Metric("fila_queue_tasks_acked_total", Type::kCounter, {"queue"},
             "Tasks acknowledged, for the first 200 queues by name.", QueueTotals<&TaskTotals::acked>),
      Metric("fila_queue_attempts_failed_total", Type::kCounter, {"queue"},
             "Nacks, expired leases and exceeded time limits, for the first 200 queues by name.",
             QueueTotals<&TaskTotals::failed>),
      Metric("fila_queue_tasks_dead_total", Type::kCounter, {"queue"},
             "New dead letters, for the first 200 queues by name.", QueueTotals<&TaskTotals::dead>),
      Metric("fila_queue_tasks_expired_total", Type::kCounter, {"queue"},
             "Tasks past their ttl, dead or dropped, for the first 200 queues by name.",
             QueueTotals<&TaskTotals::expired>),
      Metric("fila_queue_tasks_refused_total", Type::kCounter, {"queue"},
             "Tasks refused by a pause or a limit, for the first 200 queues by name.",
             QueueTotals<&TaskTotals::refused>),
  };
}

std::vector<Metric> StallMetrics() {
  return {
      Metric("fila_queue_longest_lease_seconds", Type::kGauge, {"queue"},
             "Longest running attempt without a time limit.", Field<&Stalls::leased_seconds>),
      Metric("fila_queue_longest_snoozing_seconds", Type::kGauge, {"queue"},
             "Age of the oldest task without a ttl that was snoozed ten times or more.",
             Field<&Stalls::snoozed_seconds>),
      Metric("fila_queue_longest_debounce_seconds", Type::kGauge, {"queue"},
             "Age of the oldest task without a max_delay that has been replaced for ten times its delay.",
             Field<&Stalls::debounced_seconds>),
      Metric("fila_queue_set_idle_ratio", Type::kGauge, {"queue"},
             "Highest share of its abandon_after for which an open set has been idle, by the queue of its follow-up.",
             Field<&Stalls::set_idle_ratio>),
      Metric("fila_queue_failed_sets", Type::kGauge, {"queue"},
             "Sets that require success and have only failed members left, by the queue of their follow-up.",
             Field<&Stalls::failed_sets>),
      Metric("fila_queue_paused_schedules", Type::kGauge, {"queue"}, "Paused schedules.",
             Field<&Stalls::paused_schedules>),
      Metric("fila_search_incomplete", Type::kGauge, {"of"},
             "1 if the search for work that stands still saw only some of the leases, delays, sets or schedules.",
             Field<&Stalls::partial>),
  };
}

std::vector<Metric> CallMetrics() {
  return {
      Metric("fila_calls_open", Type::kGauge, {}, "Calls of this node's clients that wait for an answer.",
             Field<&Reading::calls_open>),
      Metric("fila_mailbox_calls", Type::kGauge, {}, "Calls at this node that wait for a leader.",
             Field<&Reading::calls_waiting>),
      Metric("fila_mailbox_messages", Type::kGauge, {}, "Messages that this node keeps for unreachable nodes.",
             Field<&Reading::mail_kept>),
      Metric("fila_rejections_total", Type::kCounter, {"reason"},
             "Errors returned to clients, per call or per task of a batch, by the reason in their ErrorInfo.",
             Rejections),
      Metric("fila_open_streams", Type::kGauge, {}, "Open streams of tasks, events or broadcasts.",
             Field<&Reading::streams_open>),
      Metric("fila_connections", Type::kGauge, {"kind"},
             "gRPC connections by kind: client, peer (other nodes, if they use TLS), and silent, which have not sent "
             "anything yet.",
             Field<&Reading::connections>),
      Metric("fila_connections_refused_total", Type::kCounter, {"reason"},
             "gRPC connections refused or closed by the node, by reason.", Field<&Reading::connections_refused>),
      Metric("fila_event_watchers_dropped_total", Type::kCounter, {},
             "Event watchers disconnected because they read too slowly.", Field<&Reading::watchers_dropped>),
      Metric("fila_peer_messages_dropped_total", Type::kCounter, {},
             "Messages from other nodes dropped because the inbox was full.",
             Field<&Instruments::peer_messages_dropped>),
      Metric("fila_certificate_expiry_timestamp_seconds", Type::kGauge, {"setting"},
             "Unix time at which the first certificate or revocation list in use for this setting expires.",
             Certificates),
      Metric("fila_reload_failed", Type::kGauge, {"setting"},
             "1 if the node can't use the changed file of this setting, and still uses the old content.",
             Field<&Reading::reloads_failed>),
  };
}

std::vector<Metric> SectionMetrics() {
  return {
      Metric("fila_mutex_wait_seconds", Type::kHistogram, {},
             "Time to enter the write section. In cached mode the leader does not wait.",
             Field<&Instruments::section_wait>, kNanosecond),
      Metric("fila_mutex_wanted", Type::kGauge, {}, "1 while this node waits for the write section, else 0.",
             Field<&Reading::section_wanted>),
      Metric("fila_mutex_held", Type::kGauge, {}, "1 while this node is in the write section, else 0.",
             Field<&Reading::section_held>),
  };
}

std::vector<Metric> ClockMetrics() {
  return {
      Metric("fila_clock_offset_seconds", Type::kGauge, {},
             "Cluster time minus this machine's clock. No value until a leader's time is known.",
             Field<&Reading::clock_offset>),
      Metric("fila_clock_error_seconds", Type::kGauge, {}, "Maximum error of the clock offset; 0 at the leader.",
             Field<&Reading::clock_error>),
      Metric("fila_cluster_time_lag_seconds", Type::kGauge, {},
             "How far cluster time is behind the clocks of a majority of the voters; negative if it is ahead.",
             Field<&Reading::cluster_time_lag>),
  };
}

}  // namespace

std::span<const Metric> Catalog() {
  static const auto* all = [] {
    auto* metrics = new std::vector<Metric>;
    for (const std::vector<Metric>& topic : {ClusterMetrics(), LogMetrics(), TaskMetrics(), HealthMetrics(),
                                             StallMetrics(), CallMetrics(), SectionMetrics(), ClockMetrics()}) {
      metrics->insert(metrics->end(), topic.begin(), topic.end());
    }
    return metrics;
  }();
  return *all;
}

}  // namespace fila::metrics
