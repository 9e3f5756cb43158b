// Finds out which protocol a client uses from the first bytes of its connection: plain HTTP/2, or TLS with the server
// name in its ClientHello (RFC 8446, section 4.1.2; RFC 6066, section 3). Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_CLIENT_HELLO_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_CLIENT_HELLO_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace fila::connections {

// No client needs more for a ClientHello: real ones have 200 to 2,000 bytes.
inline constexpr size_t kFirstBytesMax = size_t{8} << 10;

struct FirstBytes {
  enum class Kind : uint8_t {
    kMore,   // too few bytes to decide
    kPlain,  // no TLS
    kTls,
  };

  Kind kind = Kind::kMore;
  std::string server_name;  // for kTls; empty if the ClientHello has none or can't be parsed

  friend bool operator==(const FirstBytes&, const FirstBytes&) = default;
};

// `bytes`: everything received so far. The result is never kMore for kFirstBytesMax or more.
FirstBytes ReadFirstBytes(std::string_view bytes);

// Whether the bytes begin plain HTTP/2 with the mark of a node (peer_mark.h). gRPC sends it in its first packet.
bool HasPeerMark(std::string_view bytes);

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_CLIENT_HELLO_H_
