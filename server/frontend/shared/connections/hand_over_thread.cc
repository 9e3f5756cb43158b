#include "server/frontend/shared/connections/hand_over_thread.h"

#include <pthread.h>
#include <sys/socket.h>

#include <utility>

namespace fila::connections {
namespace {

// Newer versions of gRPC never close the descriptor of a connection that was reset before they got it.
bool IsConnected(const Descriptor& socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  return getpeername(socket.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0;
}

}  // namespace

HandOverThread::HandOverThread(HandOver hand_over) : hand_over_(std::move(hand_over)), thread_([this] { Run(); }) {}

void HandOverThread::Add(ConnectionId id, Descriptor socket) {
  {
    const std::lock_guard lock(mutex_);
    if (!stopping_) waiting_.emplace(id, std::move(socket));
  }
  changed_.notify_one();
}

void HandOverThread::Withdraw(ConnectionId id) {
  const std::lock_guard lock(mutex_);
  waiting_.erase(id);
}

void HandOverThread::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    waiting_.clear();
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void HandOverThread::Run() {
  pthread_setname_np(pthread_self(), "hand_over");
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    Descriptor socket = std::move(waiting_.extract(waiting_.begin()).mapped());
    lock.unlock();
    if (IsConnected(socket)) hand_over_(socket.Release());
    lock.lock();
  }
}

}  // namespace fila::connections
