// Lets a request arrive whole although its answer comes first.
//
// libcurl stops sending once a server has answered and wants to close, even if that server goes on to read. And if the
// server does close, libcurl can fail to send before it has read the answer. No option changes either. So this class
// stands between libcurl and its socket: it takes all that libcurl has to send, and only then passes the answer on. It
// never looks at the bytes, so TLS, proxies and HTTP/2 work through it.
#ifndef FILA_CLIENT_CLI_POST_SEND_BUFFER_H_
#define FILA_CLIENT_CLI_POST_SEND_BUFFER_H_

#include <curl/curl.h>

#include <cstddef>
#include <memory>
#include <stop_token>
#include <string>

#include "absl/time/time.h"

namespace fila::cli {

// The ways to decline the rest of a request.
inline constexpr char kHungUp[] = "hung up";
inline constexpr char kStoppedReading[] = "stopped reading";

// Not thread-safe. Only Finish blocks.
class SendBuffer {
 public:
  // How long Finish waits for a server that takes nothing.
  struct Patience {
    absl::Duration unsent;
    absl::Duration queued;  // once the kernel has the rest, which it goes on sending after we close
  };

  // Takes over the connection of `socket`, which then leads to the buffer. Null if too many files are open.
  static std::unique_ptr<SendBuffer> Insert(int socket);
  ~SendBuffer();  // closes the connection
  SendBuffer(const SendBuffer&) = delete;
  SendBuffer& operator=(const SendBuffer&) = delete;

  // Call this after each step of libcurl, and then wait for Awaited as well as for libcurl.
  void Pump();
  curl_waitfd Awaited() const;

  // Bytes that the server's host has not confirmed.
  size_t Undelivered() const;
  // Sends them, and discards what the server says meanwhile. If the server can't get them all, returns what it did.
  std::string Finish(Patience patience, const std::stop_token& stop);

  int socket() const { return server_; }
  // libcurl sees an orderly end even if this is true.
  bool broken() const { return broken_; }

 private:
  SendBuffer(int libcurl, int server) : libcurl_(libcurl), server_(server) {}

  void Send();
  void PassAnswer();

  const int libcurl_;
  const int server_;
  std::string unsent_;
  bool sending_ = true;
  bool receiving_ = true;
  bool broken_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_SEND_BUFFER_H_
