// The workers of the cluster at one moment, merged from the nodes' reports and the leases. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_WORKERS_ROSTER_H_
#define FILA_SERVER_FRONTEND_SHARED_WORKERS_ROSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fila/peer/v1/roll_call.pb.h"
#include "server/common/tasks/lease_pages.h"

namespace fila::api {

// The workers of one queue, on all nodes.
struct Attendance {
  // Those that ask for tasks, called a short time ago, or hold tasks and are not known to have left.
  uint32_t workers = 0;
  uint32_t waiting = 0;   // of those, the ones that ask for a task now
  int64_t silent_us = 0;  // since any of them was heard; 0 if that is not known

  friend bool operator==(const Attendance&, const Attendance&) = default;
};

// One worker of one queue.
struct Seat {
  peer::v1::Sighting seen;  // without a presence, only its leases are known
  uint64_t leased = 0;
};

// Call Add for each sighting, then Finish, and only then read it.
class Roster {
 public:
  using Seats = std::map<std::string, Seat>;  // by queue

  void Add(const peer::v1::Sighting& sighting);
  // Adds the leases, and drops the workers that are neither present nor hold any.
  void Finish(const std::vector<LeaseHolder>& holders);

  // Empty unless the roster is complete.
  std::optional<Attendance> AttendanceOf(std::string_view queue) const;
  std::optional<uint32_t> WorkersOf(std::string_view queue) const {
    const std::optional<Attendance> attendance = AttendanceOf(queue);
    return attendance.has_value() ? std::optional(attendance->workers) : std::nullopt;
  }
  // By WorkerKey.
  const std::map<std::string, Seats>& workers() const { return workers_; }
  // The key of the worker that has the leases of this id. Those without an id belong to the queue's only worker without
  // one or, if it has several or none, to a worker of which nothing is known.
  std::string KeyOfHolder(const std::string& queue, const std::string& worker_id) const;

  bool complete = true;  // no worker is missing
  std::vector<uint32_t> missing_nodes;

 private:
  // A queue's workers without an id.
  struct Unnamed {
    std::vector<std::string> keys;
    bool any_present = false;
  };

  void CountSeat(const std::string& queue, const Seat& seat);

  std::map<std::string, Seats> workers_;
  std::map<std::string, Unnamed> unnamed_;
  std::map<std::string, Attendance, std::less<>> queues_;
};

// Takes from `from` what `to` does not know of the worker, or knows from an earlier call.
void MergeSighting(const peer::v1::Sighting& from, peer::v1::Sighting* to);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_WORKERS_ROSTER_H_
