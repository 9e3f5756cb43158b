// Pages of leases and of the workers that hold them, read from the task state. Plain values.
#ifndef FILA_SERVER_COMMON_TASKS_LEASE_PAGES_H_
#define FILA_SERVER_COMMON_TASKS_LEASE_PAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "fila/storage/v1/command.pb.h"

namespace fila {

struct LeaseHolder {
  std::string queue;
  std::string worker_id;  // empty: all workers without an id
  uint64_t leased = 0;
};

struct HolderPage {
  std::vector<LeaseHolder> holders;
  std::string next;  // where the next page starts; empty on the last page
};

struct HeldLease {
  std::string queue;
  std::string worker_id;
  std::string task_id;
  uint32_t attempt = 0;
  int64_t leased_us = 0;  // in cluster time
  std::optional<storage::v1::Progress> progress;
};

struct LeasePage {
  std::vector<HeldLease> leases;
  std::string next;  // as in HolderPage
  // The store sets the time of its last entry. The node replaces it with the current one.
  int64_t cluster_time_us = 0;
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_LEASE_PAGES_H_
