// Reads a store's queues for its pages.
#ifndef FILA_SERVER_STORE_QUEUE_VIEW_H_
#define FILA_SERVER_STORE_QUEUE_VIEW_H_

#include <optional>
#include <string>
#include <utility>

#include "server/queue/views/demand.h"
#include "server/queue/views/views.h"
#include "server/store/store.h"

namespace fila::store {

// A page has the index of the state it was read from.
inline QueuePage StartPage(const queue::Table& view) {
  const queue::AppliedState applied = queue::ReadApplied(view);
  QueuePage page;
  page.index = applied.index;
  page.cluster_time_us = applied.cluster_time_us;
  return page;
}

inline std::optional<QueueView> ReadQueueView(const queue::Table& view, const queue::Holdings& holdings,
                                              const std::string& queue, WithDemand with_demand,
                                              queue::ReadyTimesCache* times) {
  std::optional<queue::QueueCounts> counts = queue::ReadQueue(view, queue, times);
  if (!counts.has_value()) return std::nullopt;
  queue::Demand demand{.leased = counts->leased};
  if (counts->ready > 0 && with_demand == WithDemand::kRead) demand = queue::ReadDemand(view, holdings, queue);
  return QueueView{.queue = queue, .counts = *std::move(counts), .demand = demand};
}

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_QUEUE_VIEW_H_
