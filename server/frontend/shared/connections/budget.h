// Shares out the file descriptors that the system allows, so that clients can't take those that the store, the journal
// and the peers need. Pure.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_BUDGET_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_BUDGET_H_

#include <cstddef>

namespace fila::connections {

// For the store (RocksDB has up to 512 open files), the journal and its readers, a copy of the task state, streams to
// peers, gRPC's own needs, and the log.
inline constexpr size_t kOwnDescriptors = 1'024;
// For a connection to gRPC: its descriptor, and ours to watch it.
inline constexpr size_t kDescriptorsPerConnection = 2;
// For a connection of a JSON client, and one for its replies.
inline constexpr size_t kDescriptorsPerJsonConnection = 2;

struct Wishes {
  size_t connections = 0;       // for gRPC's clients
  size_t json_connections = 0;  // 0: no gateway
  size_t http_descriptors = 0;
};

// The number of descriptors that grants all wishes.
size_t DescriptorsFor(const Wishes& wishes);

// Grants all wishes if the limit allows it. Otherwise it first reserves the node's own descriptors, but at most half of
// all, and divides the rest in proportion to the wishes. Each wish gets at least one.
Wishes ShareOut(const Wishes& wishes, size_t descriptors_max);

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_BUDGET_H_
