#include "client/cli/post/send_buffer.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <limits>
#include <utility>

namespace fila::cli {
namespace {

using SocketChunk = std::array<char, 64 << 10>;

constexpr int kDeliveryPollMillis = 5;  // no event says that bytes were confirmed

}  // namespace

std::unique_ptr<SendBuffer> SendBuffer::Insert(int socket) {
  std::array<int, 2> pair{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair.data()) != 0) return nullptr;
  std::unique_ptr<SendBuffer> buffer(new SendBuffer(pair[0], fcntl(socket, F_DUPFD_CLOEXEC, 0)));
  if (buffer->server_ < 0 || dup3(pair[1], socket, O_CLOEXEC) < 0) buffer.reset();
  close(pair[1]);
  return buffer;
}

SendBuffer::~SendBuffer() {
  if (Undelivered() == 0) Pump();  // TLS's goodbye
  close(libcurl_);
  close(server_);
}

void SendBuffer::Pump() {
  const size_t before = unsent_.size();
  SocketChunk chunk;
  for (ssize_t size = 0; (size = recv(libcurl_, chunk.data(), chunk.size(), 0)) > 0;) {
    unsent_.append(chunk.data(), static_cast<size_t>(size));
  }
  if (unsent_.size() == before) PassAnswer();  // libcurl had room, so it has nothing to send
  Send();
}

void SendBuffer::Send() {
  if (!sending_ || unsent_.empty()) return;
  const ssize_t size = send(server_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  if (size >= 0) {
    unsent_.erase(0, static_cast<size_t>(size));
  } else if (errno != EAGAIN) {
    sending_ = false;
    broken_ |= errno != EPIPE;  // which follows an orderly end
  }
}

void SendBuffer::PassAnswer() {
  SocketChunk chunk;
  const ssize_t size = recv(server_, chunk.data(), chunk.size(), MSG_PEEK);
  if (size > 0) {
    const ssize_t passed = send(libcurl_, chunk.data(), static_cast<size_t>(size), MSG_NOSIGNAL);
    if (passed > 0) recv(server_, chunk.data(), static_cast<size_t>(passed), 0);
  } else if (size == 0 || errno != EAGAIN) {
    receiving_ = false;
    broken_ |= size < 0;
    shutdown(libcurl_, SHUT_WR);
  }
}

curl_waitfd SendBuffer::Awaited() const {
  const int events = (receiving_ ? CURL_WAIT_POLLIN : 0) | (sending_ && !unsent_.empty() ? CURL_WAIT_POLLOUT : 0);
  return {.fd = events == 0 ? CURL_SOCKET_BAD : server_, .events = static_cast<short>(events)};
}

size_t SendBuffer::Undelivered() const {
  int queued = 0;
  ioctl(server_, SIOCOUTQ, &queued);
  return unsent_.size() + static_cast<size_t>(queued);
}

std::string SendBuffer::Finish(Patience patience, const std::stop_token& stop) {
  const int room = std::numeric_limits<int>::max();  // the kernel lowers it to its limit
  setsockopt(server_, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room));
  auto progress = std::chrono::steady_clock::now();
  for (size_t left = Undelivered(); left > 0 && !stop.stop_requested();) {
    Send();
    pollfd file{.fd = server_, .events = static_cast<short>(unsent_.empty() ? 0 : POLLOUT)};
    poll(&file, 1, kDeliveryPollMillis);
    SocketChunk unwanted;  // closing a socket with unread bytes would discard the queued ones
    recv(server_, unwanted.data(), unwanted.size(), 0);
    const auto now = std::chrono::steady_clock::now();
    const size_t before = std::exchange(left, Undelivered());
    if (left < before) {
      progress = now;
    } else if ((file.revents & POLLHUP) != 0) {
      return kHungUp;
    } else if (absl::FromChrono(now - progress) > (unsent_.empty() ? patience.queued : patience.unsent)) {
      return unsent_.empty() ? "" : kStoppedReading;
    }
  }
  return "";
}

}  // namespace fila::cli
