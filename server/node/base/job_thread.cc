#include "server/node/base/job_thread.h"

#include <utility>

#include "server/node/base/thread_name.h"

namespace fila::node {

JobThread::JobThread(const char* name)
    : thread_([this, name] {
        NameThisThread(name);
        Run();
      }) {}

JobThread::~JobThread() { Stop(); }

void JobThread::Post(Job job) {
  {
    std::lock_guard lock(mutex_);
    if (stopping_) return;
    waiting_.push_back(std::move(job));
  }
  changed_.notify_one();
}

void JobThread::Stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void JobThread::Run() {
  std::vector<Job> jobs;
  while (true) {
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
      if (waiting_.empty()) return;
      jobs.swap(waiting_);
    }
    for (const Job& job : jobs) job();
    jobs.clear();
  }
}

}  // namespace fila::node
