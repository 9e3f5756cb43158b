// Reads the result of a dequeue: why it has no tasks, and how to give its tasks back.
#ifndef FILA_SERVER_COMMON_TASKS_LEASE_OUTCOME_H_
#define FILA_SERVER_COMMON_TASKS_LEASE_OUTCOME_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "fila/storage/v1/command.pb.h"

namespace fila {

// Why a dequeue got no task. Nodes of different releases exchange results, so these keep their fields for it.
enum class EmptyReason : uint8_t {
  kNoneReady,      // the queue had no task for this worker
  kPassedOver,     // the next task does not suit this worker (text_only, prefetch); others may get it
  kPutOff,         // the entry had no budget left, so the queue was not searched
  kLeasesGone,     // the request had leases before, and their tasks were purged; the queue was not searched
  kUndeliverable,  // tasks were found, but each had expired or waits for its key; more may be behind them
};

// Empty if the dequeue got tasks.
inline std::optional<EmptyReason> WhyEmpty(const storage::v1::LeaseOutcome& outcome) {
  if (outcome.tasks_size() > 0) return std::nullopt;
  if (outcome.passed_over()) return EmptyReason::kPassedOver;
  if (outcome.put_off()) return EmptyReason::kPutOff;
  if (outcome.delivery() > 0) return EmptyReason::kLeasesGone;
  return outcome.queue().empty() ? EmptyReason::kNoneReady : EmptyReason::kUndeliverable;
}

// A serialised command that takes back leases whose answer reaches nobody. Their attempts don't count. If a repeat of
// the request was given the same leases, they stay with it: the task state sees that from `delivery`.
inline std::string ReleaseOf(std::string_view queue, const storage::v1::LeaseOutcome& outcome) {
  storage::v1::Command command;
  storage::v1::ReleaseCommand& release = *command.mutable_release();
  release.set_queue(std::string(queue));
  release.set_delivery(outcome.delivery());
  for (const storage::v1::LeasedTaskOutcome& task : outcome.tasks()) {
    storage::v1::Lease& lease = *release.add_leases();
    lease.set_task_id(task.task_id());
    lease.set_token(task.token());
  }
  return command.SerializeAsString();
}

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_LEASE_OUTCOME_H_
