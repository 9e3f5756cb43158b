// Passes news from the apply thread to a part of the frontend, which starts later and stops earlier.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_FEED_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_FEED_H_

#include <functional>
#include <mutex>
#include <span>
#include <utility>

namespace fila::api {

// Thread-safe.
template <typename News>
class Feed {
 public:
  // Called on the apply thread, in the order of the log. Must not block.
  using Follower = std::function<void(std::span<const News>)>;

  // Replaces the last follower, which is not called after this. Null: none.
  void Follow(Follower follower) {
    const std::lock_guard lock(mutex_);
    follower_ = std::move(follower);
  }
  void Publish(std::span<const News> news) {
    if (news.empty()) return;
    const std::lock_guard lock(mutex_);
    if (follower_ != nullptr) follower_(news);
  }

 private:
  std::mutex mutex_;
  Follower follower_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_FEED_H_
