// How a node recognises another node's connection without TLS. With TLS, it is by kPeerServerName (names.h).
#ifndef FILA_SERVER_COMMON_NET_PEER_MARK_H_
#define FILA_SERVER_COMMON_NET_PEER_MARK_H_

namespace fila {

// Nodes announce this odd SETTINGS_HEADER_TABLE_SIZE in their first HTTP/2 frame.
// Claiming it grants nothing: such a connection has a client's limits, and reaches only the services between nodes.
inline constexpr int kPeerHeaderTableBytes = 4177;

}  // namespace fila

#endif  // FILA_SERVER_COMMON_NET_PEER_MARK_H_
