// The rules for names in the API. Nodes reject names that break them, and `fila` checks them before it sends anything.
#ifndef FILA_COMMON_TEXT_NAMES_H_
#define FILA_COMMON_TEXT_NAMES_H_

#include <cstddef>
#include <string_view>

namespace fila {

inline constexpr size_t kTaskIdBytesMax = 128;
inline constexpr size_t kWorkerIdBytesMax = 128;
// Of a nack's stack trace; the rest is cut. Part of the rules for applying: a change needs a new apply version.
inline constexpr size_t kStackTraceBytesMax = 4096;

// True if `text` is valid UTF-8 (RFC 3629), as protobuf strings must be.
bool IsUtf8(std::string_view text);

// True if `text`, which must be UTF-8, has no control characters: neither ASCII ones nor U+0080 to U+009F.
bool IsPrintable(std::string_view text);

// [a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?
bool IsQueueName(std::string_view name);

// The server name in the ClientHello (RFC 6066) of a connection between nodes. It tells the server to use the
// certificate of --peer_tls_cert, although clients use the same port. Claiming this name grants nothing.
inline constexpr char kPeerServerName[] = "fila-peer";

}  // namespace fila

#endif  // FILA_COMMON_TEXT_NAMES_H_
