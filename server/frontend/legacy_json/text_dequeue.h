// A legacy worker's dequeue. JSON can only carry text, so it passes over tasks with other payloads.
//
// It first asks for the queue's next task, if that is text. If it is not, it reads the ready tasks in this node's
// state, page by page, and asks for the text tasks by name. The others are never leased.
//
// Use it on the gateway's thread.
#ifndef FILA_SERVER_FRONTEND_LEGACY_JSON_TEXT_DEQUEUE_H_
#define FILA_SERVER_FRONTEND_LEGACY_JSON_TEXT_DEQUEUE_H_

#include <boost/asio.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/call.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/paced_dequeue.h"

namespace fila::gateway {

class TextDequeue : public std::enable_shared_from_this<TextDequeue> {
 public:
  struct Env {
    std::shared_ptr<boost::asio::io_context> io;
    boost::asio::thread_pool* reader = nullptr;  // for calls that block on the disk
    api::Backend* backend = nullptr;
    absl::Duration release_limit;
  };

  // `done` runs on the gateway's thread. Its outcome has one text task, no task, or a failure.
  TextDequeue(Env env, storage::v1::LeaseCommand lease, uint64_t lamport, api::PacedDequeue::Done done);

  void Start();
  // Drops `done` without calling it.
  void Cancel();

 private:
  using Clock = std::chrono::steady_clock;

  // The text tasks of one page.
  struct Page {
    std::vector<std::string> task_ids;  // higher priorities first
    uint64_t next = 0;                  // 0: this is the last page
  };

  static Page ReadPage(api::Backend* backend, uint64_t from);

  absl::Duration Elapsed() const { return absl::FromChrono(Clock::now() - started_); }
  void Lease(absl::Duration wait);
  void OnOutcome(CallOutcome&& outcome, connections::Share share);
  void Search();
  void OnPage(const Page& page);
  void NextPage();
  void Finish(CallOutcome&& outcome, connections::Share share = nullptr);

  const Env env_;
  const Clock::time_point started_ = Clock::now();
  storage::v1::LeaseCommand lease_;
  uint64_t lamport_;
  api::PacedDequeue::Done done_;  // empty once the dequeue has ended
  std::weak_ptr<api::PacedDequeue> leasing_;
  boost::asio::steady_timer pause_;
  uint64_t from_ = 0;  // where the next page begins
  Clock::time_point pass_started_;
};

}  // namespace fila::gateway

#endif  // FILA_SERVER_FRONTEND_LEGACY_JSON_TEXT_DEQUEUE_H_
