// The past events that a node keeps for people who come later.
#ifndef FILA_SERVER_NODE_EVENTS_KEPT_EVENTS_H_
#define FILA_SERVER_NODE_EVENTS_KEPT_EVENTS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/frontend/shared/requests/backend.h"

namespace fila::node {

// Holds at most api::kRecentEventsMax. When it is full, the most frequent kind loses its oldest event. So a flood of
// one kind, such as dead letters, displaces no rare ones, such as elections. Not thread-safe.
class KeptEvents {
 public:
  void Add(api::EventPtr event);
  // Oldest first.
  std::vector<api::EventPtr> Newest(size_t events_max) const;

 private:
  using Numbered = std::pair<uint64_t, api::EventPtr>;

  std::map<std::string, std::deque<Numbered>> by_name_;  // no list is empty
  uint64_t added_ = 0;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_EVENTS_KEPT_EVENTS_H_
