// The lines of the legacy JSON protocol. Each line is one object with exactly five keys.
//
//   {"type":"task_ack","source":9001,"target":null,"lamport_ts":22,"payload":{"task_id":"9a450d7c-…"}}
//
// Pure. Reading is as strict as the clients are. A line is invalid if a key is unknown, missing or repeated, if a value
// has the wrong type, or if text is not UTF-8. Error messages never repeat text from the line.
#ifndef FILA_SERVER_FRONTEND_LEGACY_JSON_LEGACY_MESSAGE_H_
#define FILA_SERVER_FRONTEND_LEGACY_JSON_LEGACY_MESSAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace fila::gateway {

// The requests that clients can send. Everything else is refused, such as replies and the old messages between nodes.
enum class RequestType : uint8_t { kEnqueue, kDequeue, kTaskAck };

// Where a client waits for its reply.
struct ReplyTo {
  std::string host;  // as in the request
  uint16_t port = 0;
};

struct Request {
  RequestType type = RequestType::kEnqueue;
  int64_t source = 0;
  uint64_t lamport = 0;             // at most the largest int64
  std::string payload;              // of an enqueue
  std::string task_id;              // of a task_ack, or of an enqueue that has one
  std::string token;                // identifies the caller; can be empty
  std::optional<ReplyTo> reply_to;  // empty: reply on the same connection
};

// Why a line is invalid, and the fields that were read before the error.
struct Fault {
  std::optional<int64_t> source;
  uint64_t lamport = 0;
  std::string message;
};

// `line` is without its newline.
std::variant<Request, Fault> ReadRequest(std::string_view line);

// The fields that all lines from this node have.
struct Sender {
  int64_t source = 0;             // this node's id
  std::optional<int64_t> target;  // the client; null in the line if unknown
  uint64_t lamport = 0;
};

// These return a complete line, including the newline.
std::string EnqueueAckLine(const Sender& sender, std::string_view task_id);
// Empty if the payload or the id is not UTF-8, because JSON can't carry it.
std::optional<std::string> TaskLine(const Sender& sender, std::string_view task_id, std::string_view payload);
// `code` is a name like "INVALID_ARGUMENT".
std::string ErrorLine(const Sender& sender, std::string_view code, std::string_view message);

}  // namespace fila::gateway

#endif  // FILA_SERVER_FRONTEND_LEGACY_JSON_LEGACY_MESSAGE_H_
