// Collects what is wrong with the queues, and ranks it. Pure.
#ifndef FILA_SERVER_HEALTH_FINDINGS_H_
#define FILA_SERVER_HEALTH_FINDINGS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "fila/v1/cluster.pb.h"
#include "server/health/queue_rules.h"

namespace fila::health {

// The `kind` of each Trouble.
std::vector<std::string> QueueProblemKinds();

// Whether the caller may learn the names of this queue's groups. Without this function, it may.
using ShowsGroups = std::function<bool(std::string_view queue)>;

class Findings {
 public:
  void Judge(const QueueFacts& queue);
  void Add(const std::string& queue, Finding finding);
  // One for each kind that some queue has, the worst first. Each names the queues with the most affected tasks.
  std::vector<v1::HealthProblem> Problems(size_t queues_max, const ShowsGroups& shows_groups = nullptr) const;

  uint32_t queues = 0;      // that were judged
  uint32_t schedules = 0;   // the same
  bool cut_short = false;   // there are more
  bool unreadable = false;  // some can't be read
  bool uncounted = false;   // some may have retries that an upgrade has yet to count

 private:
  std::map<Trouble, std::vector<v1::AffectedQueue>> found_;
};

}  // namespace fila::health

#endif  // FILA_SERVER_HEALTH_FINDINGS_H_
