// Counts dead letters and retries by their cause, for ListCauses and ListFailures.
#ifndef FILA_SERVER_FRONTEND_GRPC_ADMIN_CAUSE_TALLY_H_
#define FILA_SERVER_FRONTEND_GRPC_ADMIN_CAUSE_TALLY_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/proto/proto_time.h"
#include "fila/storage/v1/task.pb.h"
#include "server/frontend/shared/requests/task_filter.h"

namespace fila::api {

inline constexpr uint32_t kCountedTasksDefault = 100'000;

struct FailedCounts {
  uint64_t tasks() const { return dead + retrying; }

  uint64_t dead = 0;
  uint64_t retrying = 0;
};

struct CountedCause {
  // Fills in what v1::Cause and v1::Failure share.
  template <typename Message>
  void Describe(Message* message) const {
    message->set_kind(CauseId(kind));
    message->set_pattern(pattern);
    *message->mutable_first_time() = ToProto(absl::FromUnixMicros(first_us));
    *message->mutable_last_time() = ToProto(absl::FromUnixMicros(last_us));
    message->set_example_task_id(task_id);
    message->set_example_reason(reason);
    for (const auto& [name, part] : LargestGroups()) {
      auto* group = message->add_groups();
      group->set_group(name);
      group->set_dead(part.dead);
      group->set_retrying(part.retrying);
    }
  }
  std::vector<std::pair<std::string, FailedCounts>> LargestGroups() const;

  uint64_t kind = 0;
  FailedCounts counts;
  std::map<uint32_t, FailedCounts> queues;
  std::map<std::string, FailedCounts> groups;  // of very many, the small ones are dropped or counted too low
  int64_t first_us = 0;
  int64_t last_us = 0;
  // Of the task that failed last.
  std::string pattern;
  uint32_t queue = 0;
  std::string task_id;
  std::string reason;
};

// Not thread-safe.
class CauseTally {
 public:
  // The task comes from a query `with_causes`. The caller numbers the queues.
  void Add(uint32_t queue, const storage::v1::TaskDetails& task);

  // With the tasks whose causes are not listed.
  const FailedCounts& total() const { return total_; }
  // The one with the most tasks first. `causes_max` is as in the requests.
  std::vector<const CountedCause*> Largest(uint32_t causes_max) const;

 private:
  // Drops at least half of the causes' groups: the smallest.
  void DropSmallGroups();

  FailedCounts total_;
  std::map<uint64_t, CountedCause> causes_;
  size_t groups_ = 0;  // of all causes
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_ADMIN_CAUSE_TALLY_H_
