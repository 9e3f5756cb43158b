// Reads something about each of many queues. Thousands of calls in a row would take minutes, so several run at once.
#ifndef FILA_CLIENT_CLI_SETTINGS_READ_AHEAD_H_
#define FILA_CLIENT_CLI_SETTINGS_READ_AHEAD_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <string>

#include "fila/client.h"

namespace fila::cli {

inline constexpr size_t kReadsAheadMax = 32;

// For one thread. It reads nothing before the first Next, and its destructor waits for the reads that have begun.
template <typename Answer>
class ReadAhead {
 public:
  using Read = Answer (*)(client::Client&, const std::string& queue);

  template <typename Value>
  ReadAhead(client::Client& client, Read read, const std::map<std::string, Value>& queues)
      : client_(client), read_(read) {
    for (const auto& queue : queues) unread_.push_back(queue.first);
  }

  // The answer for the next queue, in the map's order. Call it at most once for each.
  Answer Next() {
    for (; !unread_.empty() && begun_.size() < kReadsAheadMax; unread_.pop_front()) {
      // Without a thread to spare, the read runs when its answer is needed.
      begun_.push_back(
          std::async(std::launch::async | std::launch::deferred, read_, std::ref(client_), unread_.front()));
    }
    Answer answer = begun_.front().get();
    begun_.pop_front();
    return answer;
  }

 private:
  client::Client& client_;
  const Read read_;
  std::deque<std::string> unread_;
  std::deque<std::future<Answer>> begun_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETTINGS_READ_AHEAD_H_
