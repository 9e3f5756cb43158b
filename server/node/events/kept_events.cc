#include "server/node/events/kept_events.h"

#include <algorithm>
#include <span>

namespace fila::node {

void KeptEvents::Add(api::EventPtr event) {
  std::deque<Numbered>& same = by_name_[event->name()];
  same.emplace_back(++added_, std::move(event));
  if (added_ <= api::kRecentEventsMax) return;
  // Of equally frequent kinds, the one with the oldest event.
  const auto most = std::max_element(by_name_.begin(), by_name_.end(), [](const auto& a, const auto& b) {
    return std::pair(a.second.size(), b.second.front().first) < std::pair(b.second.size(), a.second.front().first);
  });
  most->second.pop_front();
  if (most->second.empty()) by_name_.erase(most);
}

std::vector<api::EventPtr> KeptEvents::Newest(size_t events_max) const {
  std::vector<Numbered> all;
  for (const auto& [name, same] : by_name_) all.insert(all.end(), same.begin(), same.end());
  std::sort(all.begin(), all.end());
  std::vector<api::EventPtr> newest;
  for (Numbered& one : std::span(all).last(std::min(events_max, all.size()))) newest.push_back(std::move(one.second));
  return newest;
}

}  // namespace fila::node
