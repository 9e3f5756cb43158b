#include "server/frontend/legacy_json/text_dequeue.h"

#include <algorithm>
#include <utility>

#include "common/text/names.h"
#include "server/common/tasks/lease_outcome.h"
#include "server/frontend/legacy_json/legacy_call.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::gateway {
namespace {

// The first page is small, because it usually has a text task, and all that it has are named in the log.
constexpr uint32_t kFirstPageTasks = 100;
constexpr uint32_t kLaterPageTasks = 1000;
// Between two passes over the ready tasks. After a long pass the pause is longer, because reads hold up the store.
constexpr auto kPassPause = std::chrono::milliseconds(100);
constexpr int kPausePerPassTime = 4;

}  // namespace

TextDequeue::TextDequeue(Env env, storage::v1::LeaseCommand lease, uint64_t lamport, api::PacedDequeue::Done done)
    : env_(std::move(env)), lease_(std::move(lease)), lamport_(lamport), done_(std::move(done)), pause_(*env_.io) {
  lease_.set_text_only(true);
}

void TextDequeue::Start() { Lease(kDequeueWait); }

void TextDequeue::Cancel() {
  done_ = nullptr;
  api::PacedDequeue::Cancel(std::exchange(leasing_, {}));
}

// The node can keep the callback longer than the gateway lives, so it must not own the dequeue.
void TextDequeue::Lease(absl::Duration wait) {
  const auto done = [io = env_.io, weak = weak_from_this()](CallOutcome&& outcome, connections::Share share) {
    boost::asio::post(*io, [weak, outcome = std::move(outcome), share = std::move(share)]() mutable {
      if (const auto self = weak.lock(); self != nullptr && self->done_)
        self->OnOutcome(std::move(outcome), std::move(share));
    });
  };
  leasing_ = api::PacedDequeue::Start(env_.backend, env_.release_limit, lease_,
                                      {.wait = wait, .remaining = kDequeueLimit - Elapsed()}, lamport_, done);
}

void TextDequeue::OnOutcome(CallOutcome&& outcome, connections::Share share) {
  leasing_.reset();
  lamport_ = std::max(lamport_, outcome.lamport);
  // The turn for a large task did not come in time. Without a reply, the worker simply asks again.
  if (outcome.end == CallEnd::kOverloaded && Elapsed() >= kDequeueWait) return Search();
  if (outcome.end != CallEnd::kDone) return Finish(std::move(outcome));
  if (const std::optional<EmptyReason> reason = WhyEmpty(outcome.result.lease())) {
    if (!lease_.task_ids().empty()) return NextPage();
    return reason == EmptyReason::kPassedOver ? Search() : Finish(std::move(outcome));
  }
  Finish(std::move(outcome), std::move(share));
}

void TextDequeue::Search() {
  if (Elapsed() >= kDequeueWait) {
    CallOutcome nothing;
    nothing.result.mutable_lease();
    return Finish(std::move(nothing));
  }
  if (from_ == 0) pass_started_ = Clock::now();
  boost::asio::post(*env_.reader, [io = env_.io, backend = env_.backend, from = from_, weak = weak_from_this()] {
    boost::asio::post(*io, [weak, page = ReadPage(backend, from)] {
      if (const auto self = weak.lock(); self != nullptr && self->done_) self->OnPage(page);
    });
  });
}

TextDequeue::Page TextDequeue::ReadPage(api::Backend* backend, uint64_t from) {
  storage::v1::TaskQuery query;
  query.set_queue(std::string(api::kDefaultQueue));
  query.add_states(storage::v1::TASK_STATE_READY);
  query.set_with_content(true);
  query.set_from(from);
  query.set_max_tasks(from == 0 ? kFirstPageTasks : kLaterPageTasks);
  const absl::StatusOr<storage::v1::TaskPage> read = backend->reads().ListTasks(std::move(query));
  if (!read.ok()) return {};  // this node may be behind; the next pass tries again
  std::vector<const storage::v1::TaskDetails*> texts;
  for (const storage::v1::TaskDetails& task : read->tasks()) {
    if (IsUtf8(task.payload())) texts.push_back(&task);
  }
  std::stable_sort(texts.begin(), texts.end(),
                   [](const auto* a, const auto* b) { return a->priority() > b->priority(); });
  Page page{.task_ids = {}, .next = read->next()};
  for (const storage::v1::TaskDetails* task : texts) page.task_ids.push_back(task->task_id());
  return page;
}

void TextDequeue::OnPage(const Page& page) {
  from_ = page.next;
  if (Elapsed() >= kDequeueWait) return Search();  // which ends the dequeue
  if (page.task_ids.empty()) return NextPage();
  lease_.mutable_task_ids()->Assign(page.task_ids.begin(), page.task_ids.end());
  Lease(absl::ZeroDuration());
}

void TextDequeue::NextPage() {
  if (from_ != 0) return Search();
  const Clock::time_point now = Clock::now();
  const Clock::duration pause = std::max<Clock::duration>(kPassPause, (now - pass_started_) * kPausePerPassTime);
  pause_.expires_at(std::min(now + pause, started_ + absl::ToChronoMilliseconds(kDequeueWait)));
  pause_.async_wait([weak = weak_from_this()](const boost::system::error_code& /*cancelled*/) {
    if (const auto self = weak.lock(); self != nullptr && self->done_) self->Search();
  });
}

void TextDequeue::Finish(CallOutcome&& outcome, connections::Share share) {
  std::exchange(done_, nullptr)(std::move(outcome), std::move(share));
}

}  // namespace fila::gateway
