#include "server/metrics/queue_choice.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

namespace fila::metrics {
namespace {

// As the alert FilaQueueHasNoWorker sees it.
bool IsUnattended(const QueueReading& queue) { return queue.workers == 0U && queue.demand > queue.leased; }

void MoveFirst(size_t count, std::vector<QueueReading>* from, std::vector<QueueReading>* to) {
  from->resize(std::min(count, from->size()));
  std::ranges::move(*from, std::back_inserter(*to));
}

}  // namespace

void QueueChoice::Add(QueueReading queue) {
  if (queue.temporary) {
    if (++temporary_seen_ <= kQueuesShownMax) temporary_.push_back(std::move(queue));
    return;
  }
  ++lasting_seen_;
  oldest_age_ = std::max(oldest_age_, queue.oldest_age);
  if (first_.size() < kQueuesShownMax) {
    first_.push_back(std::move(queue));
  } else if (IsUnattended(queue)) {
    unattended_.push_back(std::move(queue));
  }
}

// Those that have waited longest keep their places, so their series last until the alert fires.
QueuesReading QueueChoice::Finish() && {
  QueuesReading reading{.shown = std::move(first_), .oldest_age = oldest_age_};
  MoveFirst(kQueuesShownMax - reading.shown.size(), &temporary_, &reading.shown);
  std::ranges::stable_sort(unattended_, std::greater(), &QueueReading::oldest_age);
  MoveFirst(kUnattendedShownMax, &unattended_, &reading.shown);
  reading.hidden = lasting_seen_ + temporary_seen_ - reading.shown.size();
  return reading;
}

}  // namespace fila::metrics
