#include "client/cpp/produce/enqueue_many.h"

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cpp/base/failure.h"

namespace fila::client {

ManyEnqueued EnqueueAll(EnqueuePipeline& pipeline, std::string_view queue, std::vector<v1::NewTask> tasks) {
  ManyEnqueued all{.results = std::vector<absl::StatusOr<Enqueued>>(tasks.size())};
  std::mutex mutex;
  std::condition_variable ended;
  size_t left = tasks.size();
  // After one task has timed out, we send no more. Otherwise a long list would wait out one timeout after another.
  absl::Status gave_up;
  std::map<std::string, absl::Status> full_groups;  // we give up on only these
  const auto finish = [&](size_t index, absl::StatusOr<Enqueued> result) {
    const std::lock_guard lock(mutex);
    if (const std::optional<std::string> group = FullGroupOf(result.status())) {
      full_groups.try_emplace(*group, result.status());
    } else if (gave_up.ok() && IsTemporary(result.status())) {
      gave_up = absl::Status(result.status().code(),
                             absl::StrCat("not sent, because an earlier task failed: ", result.status().message()));
    }
    all.results[index] = std::move(result);
    if (--left == 0) ended.notify_one();
  };
  for (size_t i = 0; i < tasks.size(); ++i) {
    std::unique_lock lock(mutex);
    const auto full = tasks[i].group().empty() ? full_groups.end() : full_groups.find(tasks[i].group());
    absl::Status status = full == full_groups.end() ? gave_up : full->second;
    lock.unlock();
    if (status.ok()) {
      status =
          pipeline.Submit(queue, std::move(tasks[i]), std::bind_front(finish, i), EnqueuePipeline::WhenFull::kWait);
    }
    if (!status.ok()) finish(i, std::move(status));
  }
  std::unique_lock lock(mutex);
  ended.wait(lock, [&left] { return left == 0; });
  for (const absl::StatusOr<Enqueued>& result : all.results) all.status.Update(result.status());
  return all;
}

}  // namespace fila::client
