// Opens the data directory of a stopped node, to read it. With inspect.cc and snapshot.cc, the only part of the client
// that uses code of the server.
#ifndef FILA_CLIENT_CLI_CLUSTER_NODE_DISK_H_
#define FILA_CLIENT_CLI_CLUSTER_NODE_DISK_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/journal/data_directory.h"
#include "server/journal/journal.h"
#include "server/store/store.h"

namespace fila::cli {

// How much of the journal to read at a time.
inline constexpr uint64_t kReadBytesMax = uint64_t{8} << 20;

struct NodeDisk {
  // Errors say what to do, for people.
  static absl::StatusOr<NodeDisk> Open(const std::string& path);

  journal::DataDirectory directory;     // keeps a node from starting
  std::unique_ptr<store::Store> store;  // the one that the log continues from; null: there is none yet
  std::unique_ptr<journal::Journal> journal;
  RecoveredLog log;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_NODE_DISK_H_
