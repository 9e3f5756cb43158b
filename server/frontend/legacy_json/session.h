// One connection of a legacy client. It reads a line, passes it to the node, replies, and reads the next line.
//
//     line ──> call ──> reply ──> line …        an error at any point: error line ──> linger ──> closed
//
// A client that is gone, or reads nothing, gets no more replies or errors here. All its lines are still handled.
//
// Everything runs on the gateway's thread. Pending operations keep the session alive.
#ifndef FILA_SERVER_FRONTEND_LEGACY_JSON_SESSION_H_
#define FILA_SERVER_FRONTEND_LEGACY_JSON_SESSION_H_

#include <array>
#include <boost/asio.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "common/cluster/ids.h"
#include "common/net/ip_address.h"
#include "server/common/tasks/call.h"
#include "server/frontend/legacy_json/legacy_call.h"
#include "server/frontend/legacy_json/legacy_message.h"
#include "server/frontend/legacy_json/text_dequeue.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/frontend/shared/workers/worker_registry.h"
#include "server/security/access.h"

namespace fila::gateway {

namespace asio = boost::asio;

// Without the newline.
inline constexpr size_t kLineBytesMax = size_t{1} << 20;
// Long lines on all connections, from their arrival to their answer. Each counts as kLineBytesMax, and the rest of a
// further one is read when there is room.
inline constexpr size_t kLongLinesBytesMax = size_t{24} << 20;
// Bytes that are read before their turn: on one connection, and on all together.
inline constexpr size_t kAheadBytesMax = size_t{16} << 20;
inline constexpr size_t kAllAheadBytesMax = size_t{64} << 20;
// For a whole line: from the start of the connection, or from the first byte of a later line, to the newline.
inline constexpr absl::Duration kLineLimit = absl::Seconds(5);
// Between two lines.
inline constexpr absl::Duration kIdleLimit = absl::Seconds(60);
// To write a line to the client on its own connection.
inline constexpr absl::Duration kWriteLimit = absl::Seconds(5);
// To connect for a reply, and again to write it.
inline constexpr absl::Duration kDeliveryLimit = absl::Seconds(2);
// After an error line, the gateway discards what the client sends for this long. If it closed the connection with
// unread bytes, the system would reset it, and the client might never read the error.
inline constexpr absl::Duration kLingerLimit = absl::Seconds(1);

class Session;

// Shared by all sessions. Used on the gateway's thread; outlives the sessions.
struct SessionEnv {
  std::shared_ptr<asio::io_context> io;
  asio::thread_pool* reader = nullptr;  // for calls that block on the disk
  api::Backend* backend = nullptr;
  std::shared_ptr<api::WorkerRegistry> workers;
  NodeId self = kNoNode;
  api::ApiSettings settings;
  std::vector<IpRange> reply_hosts;
  const security::Access* access = nullptr;  // null: everybody has all permissions
  size_t ahead_bytes = 0;                    // read before their turn
  bool draining = false;                     // read no more lines
  std::function<void(Session*)> closed;      // called once per session
  connections::Quota long_lines{"gateway_lines", {.bytes = kLongLinesBytesMax}};
  connections::Quota turns{"gateway_turns", {.bytes = api::kRunningEnqueueBytesMax}};
};

class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(SessionEnv* env, asio::ip::tcp::socket socket, const IpAddress& from);

  const IpAddress& from() const { return from_; }

  void Start() { AwaitLine(kLineLimit); }
  // Reads no more lines. Closes at once if no line is being handled.
  void Drain();
  // Closes at once and cancels the current call.
  void Abort() { Close(); }

 private:
  using Error = boost::system::error_code;
  using Then = void (Session::*)();

  enum class Stage : uint8_t { kLine, kCall, kReply, kLinger, kClosed };

  // Starts a new step. Callbacks of the previous step's operations are ignored from now on.
  void Enter(Stage stage);
  // Wraps `act` so that it does nothing if the session has entered another step by then.
  template <typename Act>
  auto InThisStep(Act act);
  void Within(absl::Duration limit, std::function<void()> too_late);

  void AwaitLine(absl::Duration limit);
  void Read();
  void OnRead(const Error& error, size_t bytes);
  void OnBytes(std::string_view bytes);
  void ReadAhead();
  void OnLineLate();
  std::string TakeLine(size_t end);
  // Reads on when `*share` has its part of the quota. Refuses the line if that takes too long.
  void AwaitShare(connections::Quota* quota, size_t bytes, connections::Share* share);
  void DropInput();

  void Handle(std::string_view line);
  // Checks whether the client has permission for the request.
  api::Refusal CheckPermission(const Request& request) const;
  void Ask(NodeCall call);
  void NoteWorker();
  api::Done PostOutcome();
  void OnOutcome(CallOutcome&& outcome);
  void UndoLease();

  // Writes a line on the client's connection. Goes on with `then`, or with StopReplying if the client can't have it.
  void Write(std::string line, Then then);
  void AwaitReceipt(absl::Time until, Then then);
  void StopReplying();
  void ReplyThere(std::string line);
  void OnConnected(const Error& error);
  void DropOutput();
  void NextLine();

  // These send the reason on the client's connection and close it.
  void Refuse(std::string_view code, std::string_view message);  // for an invalid request
  void Refuse(const api::Error& error);
  void RefuseRest(std::string_view code, std::string_view message);  // where the next line begins is unknown
  void EndWith(std::string_view code, std::string_view message);
  void Linger();
  void Close();
  Sender ToClient(uint64_t lamport) const;

  SessionEnv* const env_;
  const IpAddress from_;
  asio::ip::tcp::socket socket_;
  asio::steady_timer timer_;
  Stage stage_ = Stage::kLine;
  uint64_t step_ = 0;

  std::array<char, 16 << 10> chunk_;
  std::string buffer_;       // received bytes that are not handled yet
  size_t searched_ = 0;      // leading bytes of buffer_ that have no newline
  connections::Share room_;  // of a long line
  connections::Share turn_;  // of a large one
  bool first_line_ = true;
  std::deque<std::string> ahead_;  // received after buffer_, in pieces
  size_t ahead_bytes_ = 0;
  bool rest_refused_ = false;
  bool replies_ = true;  // on this connection

  // State of the line being handled.
  std::optional<int64_t> source_;
  uint64_t observed_ = 0;
  NodeCall call_;
  Ticket ticket_ = 0;                     // unless it is a dequeue
  std::shared_ptr<TextDequeue> dequeue_;  // null unless it is one
  api::WorkerRegistry::Visit visit_;      // of that dequeue
  std::string undo_;                      // gives the task back if its reply can't be delivered; empty: none
  bool reply_there_ = false;
  asio::ip::tcp::endpoint reply_endpoint_;
  asio::ip::tcp::socket reply_socket_;
  std::string out_;
  connections::Share out_share_;  // of the budget for answers
};

}  // namespace fila::gateway

#endif  // FILA_SERVER_FRONTEND_LEGACY_JSON_SESSION_H_
