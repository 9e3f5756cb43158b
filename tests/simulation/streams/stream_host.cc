#include "tests/simulation/streams/stream_host.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/support/short_text.h"

namespace fila::sim {
namespace {

using api::KeptLeases;

constexpr absl::Duration kRequestTimeout = absl::Seconds(30);
constexpr absl::Duration kStreamWait = absl::Seconds(20);
constexpr Micros kPauseAfterFailedLease = 250 * kMillisecond;
// Longer than any lease of a silent worker may last, so that closing the stream can't hide one that lasts too long.
constexpr Micros kConnectionSilenceMax = 20 * kSecond;
// From one thread of a node to another. Lease news can overtake an answer meanwhile.
constexpr Span kThreadHop{0, 2 * kMillisecond};
constexpr Micros kPausePoll = 10 * kMillisecond;

storage::v1::LeaseCommand LeaseCommandOf(const StreamTerms& terms) {
  storage::v1::LeaseCommand lease;
  lease.set_queue(kStreamQueue);
  lease.set_worker_id(terms.worker_id);
  lease.set_lease_duration_us(terms.lease);
  lease.set_default_duration(terms.default_duration);
  return lease;
}

}  // namespace

StreamHost::Stream* StreamHost::Open(const StreamTerms& terms, const std::vector<TaskRef>& held) {
  const KeptLeases::StreamId id = leases_.Open(LeaseCommandOf(terms));
  Stream* stream = &(streams_[id] = {.number = checks_->OnOpened(terms, held), .id = id, .terms = terms});
  world_->Note(node_->id(), [&] {
    return absl::StrCat(terms.worker_id, " opens stream ", stream->number, " with ", held.size(), " tasks");
  });
  for (const TaskRef& task : held) leases_.TakeOver(id, task.task_id, task.token, node_->Monotonic());
  WakeIfNeeded();
  Advance(stream);
  return stream;
}

void StreamHost::Close(Stream* stream) {
  if (!std::exchange(stream->open, false)) return;
  world_->Note(node_->id(), [&] { return absl::StrCat("stream ", stream->number, " closes"); });
  checks_->OnClosed(stream->number);
  leases_.Close(stream->id);
  if (calls_.erase(stream->dequeue) > 0 && !down_) node_->Deliver(replica::CancelCall{stream->dequeue});
}

void StreamHost::Free(Stream* stream, const TaskRef& task) {
  checks_->OnHeard(stream->number);
  checks_->OnSettledOnStream(stream->number, task.token);
  leases_.Settle(stream->id, task.task_id, task.token);
  Advance(stream);
}

void StreamHost::Submit(std::string command, absl::Duration timeout, Done done) {
  if (down_) return Finish(std::move(done), {.end = CallEnd::kUnknown});
  const Ticket ticket = next_ticket_++;
  calls_[ticket] = std::move(done);
  node_->Deliver(
      replica::SubmitCommand{ticket, CommandClass::kFollowUp, std::move(command), node_->Monotonic() + timeout, 0});
}

// Never at once, because the Replica may be in the middle of a step.
void StreamHost::Finish(Done done, CallOutcome outcome) {
  world_->scheduler().After(kThreadHop.Draw(&world_->random()),
                            [done = std::move(done), outcome = std::move(outcome)] { done(outcome); });
}

void StreamHost::OnReply(const replica::Reply& reply) {
  auto call = calls_.extract(reply.ticket);
  if (!call.empty()) Finish(std::move(call.mapped()), reply.outcome);
}

void StreamHost::OnNews(std::span<const LeaseNews> news) {
  for (const auto& [id, stream] : streams_) {
    if (stream.open && news.front().kind == LeaseNews::kGap) checks_->OnGap(stream.number);
  }
  leases_.OnNews(news, node_->Monotonic());
  WakeIfNeeded();
}

void StreamHost::OnProcessDown() {
  down_ = true;
  for (auto& [id, stream] : streams_) Close(&stream);
  for (auto& [ticket, done] : std::exchange(calls_, {})) Finish(std::move(done), {.end = CallEnd::kUnknown});
}

void StreamHost::WakeIfNeeded() {
  if (down_ || (!leases_.has_changed() && leases_.next_due() == absl::InfiniteFuture())) return;
  const Micros soonest = world_->now() + (node_->paused() ? kPausePoll : 1);
  const Micros at = leases_.has_changed() ? soonest : std::max(soonest, node_->AtMonotonic(leases_.next_due()));
  if (wakes_at_ >= 0 && wakes_at_ <= at) return;
  wakes_at_ = at;
  world_->scheduler().At(at, [this, at] {
    if (wakes_at_ == at && !down_) Wake();
  });
}

void StreamHost::Wake() {
  wakes_at_ = -1;
  if (node_->paused()) {
    for (const auto& [id, stream] : streams_) checks_->OnPaused(stream.number);
    return WakeIfNeeded();
  }
  const auto silence = [this](KeptLeases::StreamId id) {
    return api::Pulse{.silence = absl::Microseconds(checks_->Silence(streams_.at(id).number))};
  };
  for (const KeptLeases::Renewal& renewal : leases_.Renew(node_->Monotonic(), silence)) {
    if (!down_) Renew(renewal);  // any step can end the process
  }
  for (const KeptLeases::StreamId id : leases_.TakeChanged()) Advance(&streams_.at(id));
  WakeIfNeeded();
}

void StreamHost::Renew(const KeptLeases::Renewal& renewal) {
  for (const KeptLeases::Key key : renewal.leases) {
    const StreamNumber number = streams_.at(key.stream).number;
    world_->Note(node_->id(), [&] { return absl::StrCat("stream ", number, " renews token ", key.token); });
    checks_->OnRenewing(number, key.token);
  }
  Submit(renewal.command, kRequestTimeout, [this, renewal, since = world_->now()](const CallOutcome& outcome) {
    if (down_) return;
    int position = 0;
    for (const KeptLeases::Key key : renewal.leases) {
      const bool extended = outcome.end == CallEnd::kDone &&
                            outcome.result.update().updates(position++).status() == storage::v1::LEASE_STATUS_OK;
      checks_->OnRenewed(streams_.at(key.stream).number, key.token, since, extended);
    }
    leases_.OnRenewed(renewal, outcome, node_->Monotonic());
    WakeIfNeeded();
  });
}

void StreamHost::Advance(Stream* stream) {
  if (!stream->open) return;
  for (v1::EndedLease& ended : leases_.TakeEnded(stream->id)) {
    world_->Note(node_->id(), [&] { return absl::StrCat("stream ", stream->number, " says ", ShortText(ended)); });
    checks_->OnTold(stream->number, ended);
    *stream->unread.add_ended() = std::move(ended);
  }
  const size_t taken = leases_.SlotsTaken(stream->id);
  if (stream->leasing || taken >= stream->terms.concurrency) return;
  stream->leasing = true;
  stream->dequeue = next_ticket_++;
  calls_[stream->dequeue] = [this, stream](const CallOutcome& outcome) { OnLeased(stream, outcome); };
  replica::SubmitDequeue dequeue{.ticket = stream->dequeue,
                                 .lease = LeaseCommandOf(stream->terms),
                                 .wait_until = node_->Monotonic() + kStreamWait,
                                 .deadline = node_->Monotonic() + kStreamWait + kRequestTimeout};
  dequeue.lease.set_max_tasks(stream->terms.concurrency - static_cast<uint32_t>(taken));
  node_->Deliver(std::move(dequeue));
}

void StreamHost::OnLeased(Stream* stream, const CallOutcome& outcome) {
  if (!stream->open) return;  // a real node releases the tasks; here they wait until their leases end
  if (outcome.end == CallEnd::kOverloaded || outcome.end == CallEnd::kUnknown) {
    return world_->scheduler().After(kPauseAfterFailedLease, [this, stream] { OnLeased(stream, {}); });
  }
  if (outcome.end != CallEnd::kDone) return Close(stream);
  stream->leasing = false;
  for (const storage::v1::LeasedTaskOutcome& task : outcome.result.lease().tasks()) {
    world_->Note(node_->id(), [&] { return absl::StrCat("stream ", stream->number, " gets token ", task.token()); });
    leases_.Keep(stream->id, task, node_->Monotonic());
    checks_->OnDelivered(stream->number, task.token());
    v1::LeasedTask* sent = stream->unread.add_tasks();
    sent->set_task_id(task.task_id());
    sent->set_lease_token(task.token());
  }
  WakeIfNeeded();
  Advance(stream);
}

void StreamHost::Inspect() {
  for (auto& [id, stream] : streams_) {
    if (responds() && checks_->Silence(stream.number) > kConnectionSilenceMax) Close(&stream);
    if (!stream.open) continue;
    // To its worker, a stream that asks for no tasks is full.
    const size_t taken = std::max<size_t>(leases_.SlotsTaken(id), stream.leasing ? 0 : stream.terms.concurrency);
    checks_->CheckStream(stream.number, taken);
  }
}

}  // namespace fila::sim
