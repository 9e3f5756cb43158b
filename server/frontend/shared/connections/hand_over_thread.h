// Gives connections to a server, on a thread of its own.
//
// gRPC starts to read a connection on the thread that brings it, and can stay there for as long as more bytes arrive.
// The acceptor must never be that thread: it alone can cut a connection that floods the node.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_HAND_OVER_THREAD_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_HAND_OVER_THREAD_H_

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "server/frontend/shared/connections/connection_ledger.h"
#include "server/frontend/shared/connections/descriptor.h"

namespace fila::connections {

// Takes ownership of a connected, nonblocking socket. It may block until that connection ends.
using HandOver = std::function<void(int fd)>;

// Thread-safe. What waits here is bounded by the ledger, if each connection that ends is withdrawn.
class HandOverThread {
 public:
  explicit HandOverThread(HandOver hand_over);
  HandOverThread(const HandOverThread&) = delete;
  HandOverThread& operator=(const HandOverThread&) = delete;
  ~HandOverThread() { Stop(); }

  // Never blocks. The lowest id goes first.
  void Add(ConnectionId id, Descriptor socket);
  // Closes the connection's descriptor, unless it has been handed over.
  void Withdraw(ConnectionId id);
  // Waits for the hand-over in progress. Closes the descriptors that wait, and those that come later. Can be repeated.
  void Stop();

 private:
  void Run();

  const HandOver hand_over_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<ConnectionId, Descriptor> waiting_;
  bool stopping_ = false;
  std::thread thread_;  // last: it uses the members above
};

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_HAND_OVER_THREAD_H_
