// Passes the news about leases from the apply thread to the frontend, which starts later and stops earlier.
#ifndef FILA_SERVER_NODE_BASE_LEASE_FEED_H_
#define FILA_SERVER_NODE_BASE_LEASE_FEED_H_

#include <mutex>
#include <span>
#include <utility>

#include "server/frontend/shared/requests/backend.h"

namespace fila::node {

// Thread-safe.
class LeaseFeed {
 public:
  // As Backend::FollowLeases.
  void Follow(api::LeaseFollower follower) {
    const std::lock_guard lock(mutex_);
    follower_ = std::move(follower);
  }
  void Tell(std::span<const LeaseNews> news) {
    const std::lock_guard lock(mutex_);
    if (follower_ != nullptr && !news.empty()) follower_(news);
  }

 private:
  std::mutex mutex_;
  api::LeaseFollower follower_;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_LEASE_FEED_H_
