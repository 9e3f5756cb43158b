#include "server/transport/peer_link.h"

#include <optional>
#include <utility>

namespace fila::transport {

PeerLink::PeerLink(NodeId peer, PeerEvents* events) : peer_(peer), events_(events) {}

void PeerLink::Send(peer::v1::Envelope envelope) {
  std::shared_ptr<PeerStream> stream;
  {
    std::lock_guard lock(mutex_);
    stream = current_;
  }
  const std::optional<Queued> queued = stream ? stream->Send(std::move(envelope)) : std::nullopt;
  std::lock_guard lock(mutex_);
  if (!queued) {
    ++stats_.dropped_unconnected;
    return;
  }
  switch (*queued) {
    case Queued::kYes:
      ++stats_.queued;
      break;
    case Queued::kBulkFull:
      ++stats_.dropped_bulk;
      break;
    case Queued::kControlFull:
      ++stats_.dropped_control;
      break;
    case Queued::kTooLarge:
      ++stats_.dropped_too_large;
      break;
  }
}

MeshStats PeerLink::Stats() const {
  std::lock_guard lock(mutex_);
  return stats_;
}

bool PeerLink::IsOpen() const {
  std::lock_guard lock(mutex_);
  return current_ != nullptr;
}

std::string PeerLink::page_url() const {
  std::lock_guard lock(mutex_);
  return hello_.page_url();
}

bool PeerLink::Open(const std::shared_ptr<PeerStream>& stream, const peer::v1::Hello& hello) {
  std::lock_guard events_lock(events_mutex_);
  if (muted_ || (current_ && current_->number() > stream->number())) return false;
  const std::shared_ptr<PeerStream> old = current_;
  {
    std::lock_guard lock(mutex_);
    current_ = stream;
    hello_ = hello;
  }
  if (old) {
    old->Cut();
    events_->OnPeerDisconnected(peer_);
  }
  events_->OnPeerConnected(peer_, hello.advertised_address());
  return true;
}

void PeerLink::Cut() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<PeerStream> stream = current_;
  lock.unlock();
  if (stream != nullptr) stream->Cut();
}

std::optional<peer::v1::Hello> PeerLink::RivalOf(const peer::v1::Hello& hello,
                                                 std::chrono::steady_clock::time_point since) const {
  const std::lock_guard lock(mutex_);
  if (current_ == nullptr || hello.process() == hello_.process() || heard_at_.load() < since) return std::nullopt;
  return hello_;
}

void PeerLink::Deliver(const PeerStream& stream, Pacer::Arrival arrival) {
  std::lock_guard events_lock(events_mutex_);
  if (muted_ || current_.get() != &stream) return;
  heard_at_.store(std::chrono::steady_clock::now(), std::memory_order_relaxed);
  if (arrival.traffic) events_->OnPeerTraffic(*arrival.traffic);
  if (arrival.message) events_->OnPeerMessage(*std::move(arrival.message));
}

void PeerLink::Close(const PeerStream& stream) {
  std::lock_guard events_lock(events_mutex_);
  if (current_.get() != &stream) return;
  std::shared_ptr<PeerStream> old;
  {
    std::lock_guard lock(mutex_);
    old = std::move(current_);
    current_ = nullptr;
  }
  if (!muted_) events_->OnPeerDisconnected(peer_);
}

void PeerLink::ReportRefusedConnection() {
  std::lock_guard events_lock(events_mutex_);
  if (!muted_ && !current_) events_->OnPeerRefusedConnection(peer_);
}

void PeerLink::ReportTooOld(const std::string& advice) {
  const std::lock_guard events_lock(events_mutex_);
  if (!muted_) events_->OnPeerTooOld(peer_, advice);
}

void PeerLink::Mute() {
  std::lock_guard events_lock(events_mutex_);
  muted_ = true;
}

}  // namespace fila::transport
