#include "server/frontend/grpc/core/broadcast_hub.h"

#include <algorithm>
#include <utility>

namespace fila::api {
namespace {

// What a kept message costs besides its bytes.
constexpr size_t kBytesBesideMessage = 128;

}  // namespace

bool BroadcastHub::Listener::Wants(const std::string& key) const {
  const auto& prefixes = request_.key_prefixes();
  return prefixes.empty() ||
         std::any_of(prefixes.begin(), prefixes.end(), [&key](const std::string& one) { return key.starts_with(one); });
}

bool BroadcastHub::Join(const std::shared_ptr<Listener>& listener, const v1::ListenRequest& request) {
  const std::lock_guard lock(mutex_);
  if (listeners_.size() >= limits_.listeners) return false;
  listener->request_ = request;
  listeners_.emplace(request.channel(), listener);
  return true;
}

void BroadcastHub::Leave(const std::shared_ptr<Listener>& listener) {
  const std::lock_guard lock(mutex_);
  const auto [first, end] = listeners_.equal_range(listener->request_.channel());
  const auto found = std::find_if(first, end, [&listener](const auto& one) { return one.second == listener; });
  if (found != end) listeners_.erase(found);
  while (!listener->waiting_.empty()) PopFront(listener.get());
}

v1::PublishResponse BroadcastHub::Publish(const v1::PublishRequest& request) {
  v1::PublishResponse response;
  std::vector<std::shared_ptr<Listener>> to_wake;
  std::unique_lock lock(mutex_);
  const auto [first, end] = listeners_.equal_range(request.channel());
  for (const v1::Broadcast& message : request.messages()) {
    const uint64_t number = ++last_number_;
    uint32_t listeners = 0;
    for (auto each = first; each != end; ++each) {
      Listener& listener = *each->second;
      if (!listener.Wants(message.key())) continue;
      ++listeners;
      if (request.dry_run()) continue;
      if (listener.waiting_.empty()) to_wake.push_back(each->second);
      listener.waiting_.push_back(number);
      if (listener.waiting_.size() <= limits_.messages_per_listener) continue;
      PopFront(&listener);
      ++listener.missed_;
    }
    if (listeners > 0 && !request.dry_run()) Keep(number, message, listeners);
    response.add_listeners(listeners);
  }
  lock.unlock();
  for (const std::shared_ptr<Listener>& listener : to_wake) listener->Wake();
  return response;
}

std::vector<grpc::Slice> BroadcastHub::Take(Listener* listener) {
  std::vector<grpc::Slice> parts;
  size_t bytes = 0;
  const std::lock_guard lock(mutex_);
  for (; !listener->waiting_.empty(); PopFront(listener)) {
    const auto message = kept_.find(listener->waiting_.front());
    if (message == kept_.end()) {
      ++listener->missed_;
      continue;
    }
    bytes += message->second.bytes.size();
    if (bytes > limits_.response_bytes && !parts.empty()) break;
    parts.push_back(message->second.bytes);
  }
  if (listener->missed_ > 0) {
    v1::ListenResponse count;
    count.set_missed(std::exchange(listener->missed_, 0));
    parts.emplace_back(count.SerializeAsString());
  }
  return parts;
}

void BroadcastHub::Keep(uint64_t number, const v1::Broadcast& message, uint32_t listeners) {
  v1::ListenResponse alone;
  *alone.add_messages() = message;
  Kept kept{.bytes = grpc::Slice(alone.SerializeAsString()), .listeners = listeners};
  kept_bytes_ += kept.bytes.size() + kBytesBesideMessage;
  kept_.emplace_hint(kept_.end(), number, std::move(kept));
  while (kept_bytes_ > limits_.bytes) Forget(kept_.begin());
}

void BroadcastHub::PopFront(Listener* listener) {
  const auto message = kept_.find(listener->waiting_.front());
  listener->waiting_.pop_front();
  if (message != kept_.end() && --message->second.listeners == 0) Forget(message);
}

void BroadcastHub::Forget(KeptMessages::iterator message) {
  kept_bytes_ -= message->second.bytes.size() + kBytesBesideMessage;
  kept_.erase(message);
}

}  // namespace fila::api
