#include "server/frontend/grpc/cluster/events_call.h"

#include <utility>

#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace fila::api {
namespace {

void Put(const std::vector<EventPtr>& events, v1::WatchEventsResponse* response) {
  response->Clear();
  for (const EventPtr& event : events) *response->add_events() = *event;
}

// The steps of tasks show the ids of all tasks, so they need the permission to list those.
bool IsHiddenFrom(const security::Caller& caller, const v1::Event& event) {
  if (event.name() != "task_step") return false;
  const absl::string_view rest = absl::StripPrefix(event.detail(), "queue=");
  return !caller.May(security::Permission::kAdmin, rest.substr(0, rest.find(' ')));
}

}  // namespace

EventsCall* EventsCall::Start(const Arrival& arrival, const v1::WatchEventsRequest& request) {
  const auto call = std::make_shared<EventsCall>(arrival.env, arrival.context);
  call->self_ = call;
  call->permit_ = arrival.permit;
  call->Begin(request);
  return call.get();
}

void EventsCall::Begin(const v1::WatchEventsRequest& request) {
  env_->streams.Add(this);
  std::lock_guard lock(mutex_);
  if (request.recent() > kRecentEventsMax) {
    end_ = ToGrpcStatus(BadField("recent", "RECENT_OUT_OF_RANGE", "must be 0-1,000"));
  } else if (!end_) {
    StartWatch(request);
    StartSendInitialMetadata();  // after the watch has started, so a client that has the metadata misses no later event
  }
  Advance();
}

void EventsCall::StartWatch(const v1::WatchEventsRequest& request) {
  std::vector<EventPtr> recent;
  if (request.recent_only()) {
    recent = env_->backend->RecentEvents(request.recent());
    end_ = grpc::Status::OK;
  } else {
    const EventScope scope = request.logged_only() ? EventScope::kLogged : EventScope::kAll;
    // Post this to the replier, so that the node's threads don't spend time on encoding and writing.
    WatchBegun begun = env_->backend->WatchEvents(scope, request.recent(), [env = env_, weak = weak_from_this()] {
      env->replier.Post([weak] {
        const std::shared_ptr<EventsCall> call = weak.lock();
        if (call == nullptr) return;
        std::lock_guard lock(call->mutex_);
        call->Advance();
      });
    });
    recent = std::move(begun.recent);
    watch_ = std::move(begun.watch);
    if (watch_ == nullptr) {
      end_ = ToGrpcStatus(Overloaded("Too many clients watch this node's events. Close some, or watch another node."));
      return;
    }
  }
  first_ready_ = request.recent() > 0;
  Put(recent, &response_);
}

void EventsCall::Advance() {
  if (writing_ || finished_) return;
  WriteNext();
  if (writing_ || !end_) return;
  finished_ = true;
  Finish(*end_);
}

void EventsCall::WriteNext() {
  if (std::exchange(first_ready_, false)) {
    writing_ = true;
  } else if (watch_ != nullptr && !end_) {
    TakenEvents taken;
    const auto hidden = [this](const EventPtr& event) { return IsHiddenFrom(permit_.caller, *event); };
    // The watch wakes this call again only after it had nothing to give.
    do {
      taken = watch_->Take(kEventsPerResponse);
    } while (std::erase_if(taken.events, hidden) > 0 && taken.events.empty());
    if (taken.missed > 0) end_ = ToGrpcStatus(WatcherTooSlow(taken.missed));
    writing_ = !taken.events.empty();
    Put(taken.events, &response_);
  }
  if (writing_) StartWrite(&response_);
}

void EventsCall::OnWriteDone(bool ok) {
  std::lock_guard lock(mutex_);
  writing_ = false;
  if (!ok && !end_) end_ = grpc::Status::CANCELLED;
  Advance();
}

void EventsCall::OnCancel() {
  std::lock_guard lock(mutex_);
  first_ready_ = false;
  if (!end_) end_ = grpc::Status::CANCELLED;
  Advance();
}

void EventsCall::Drain(CallEnd why) {
  std::lock_guard lock(mutex_);
  if (!end_) end_ = ToGrpcStatus(FromCallEnd(why));
  // A client that doesn't read must not stop the node from shutting down.
  if (writing_) context_->TryCancel();
  Advance();
}

void EventsCall::Recheck() {
  std::lock_guard lock(mutex_);
  // The caller was notified at an earlier check, but a write is still pending. A client that doesn't read could keep
  // the stream open forever.
  if (revoked_ && writing_) return context_->TryCancel();
  if (end_) return;
  const Refusal refusal = permit_.Renew(env_->access, std::nullopt);
  if (!refusal) return;
  revoked_ = true;
  end_ = ToGrpcStatus(*refusal);
  Advance();
}

void EventsCall::OnDone() {
  env_->streams.Remove(this);
  std::unique_ptr<EventWatch> ended;
  {
    std::lock_guard lock(mutex_);
    ended = std::move(watch_);
  }
  ended.reset();
  const std::shared_ptr<EventsCall> last = std::move(self_);
}

}  // namespace fila::api
