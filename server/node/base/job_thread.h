// One thread that runs jobs in the order in which they were posted.
#ifndef FILA_SERVER_NODE_BASE_JOB_THREAD_H_
#define FILA_SERVER_NODE_BASE_JOB_THREAD_H_

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace fila::node {

using Job = std::function<void()>;

// Post and Stop from any thread. The owner limits how much it posts.
class JobThread {
 public:
  // `name` is the thread's name, at most 15 characters.
  explicit JobThread(const char* name);
  ~JobThread();
  JobThread(const JobThread&) = delete;
  JobThread& operator=(const JobThread&) = delete;

  // Never blocks. Ignored after Stop.
  void Post(Job job);
  // Runs the posted jobs and ends the thread. Can be repeated.
  void Stop();

 private:
  void Run();

  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopping_ = false;
  std::vector<Job> waiting_;
  std::thread thread_;  // last: it uses the members above
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_BASE_JOB_THREAD_H_
