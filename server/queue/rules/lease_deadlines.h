// Remembers where the earliest lease deadline is. Most leases end with an ack long before their deadline, and their
// deleted deadline rows would slow down a search that starts at the beginning of the table.
#ifndef FILA_SERVER_QUEUE_RULES_LEASE_DEADLINES_H_
#define FILA_SERVER_QUEUE_RULES_LEASE_DEADLINES_H_

#include <cstdint>
#include <map>

namespace fila::queue {

// Counts deadlines per second. Its memory depends on the longest lease (12 h: 43,200 seconds), not on the number of
// leases. It is rebuilt at start and may differ between nodes, so only use it to choose where to search.
class LeaseDeadlines {
 public:
  void Add(int64_t due_us);
  void Remove(int64_t due_us);  // must have been added

  // No deadline is earlier than this. It is exact unless deadlines in the same second were removed. kNever if there are
  // none.
  int64_t earliest_us() const;
  // Sets the exact value, after a search.
  void Correct(int64_t earliest_us);

 private:
  struct Second {
    uint64_t count = 0;
    int64_t earliest_us = 0;  // no deadline in this second is earlier
  };

  std::map<int64_t, Second> seconds_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_RULES_LEASE_DEADLINES_H_
