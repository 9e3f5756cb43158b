// Keeps two attempts of one task from running at the same time. A worker can get the next attempt while it is still
// killing the command of the last one.
#ifndef FILA_CLIENT_CLI_WORK_TURNS_H_
#define FILA_CLIENT_CLI_WORK_TURNS_H_

#include <condition_variable>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

namespace fila::cli {

// Thread-safe.
class Turns {
 public:
  // Holds a task's turn while it lives.
  class Turn {
   public:
    // Waits until nobody else has the turn, or until `stop`.
    Turn(Turns& turns, std::string task_id, const std::stop_token& stop) : turns_(turns), task_id_(std::move(task_id)) {
      std::unique_lock lock(turns_.mutex_);
      held_ = turns_.freed_.wait(lock, stop, [this] { return turns_.taken_.insert(task_id_).second; });
    }
    ~Turn() {
      const std::lock_guard lock(turns_.mutex_);
      if (held_) turns_.taken_.erase(task_id_);
      turns_.freed_.notify_all();
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    bool held() const { return held_; }

   private:
    Turns& turns_;
    const std::string task_id_;
    bool held_ = false;
  };

  size_t taken() const {
    const std::lock_guard lock(mutex_);
    return taken_.size();
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable_any freed_;
  std::set<std::string> taken_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_WORK_TURNS_H_
