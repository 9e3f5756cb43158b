// Opens a node's data directory, journal and store, and checks them against each other. It checks before it writes, so
// data that is damaged or belongs to another node stays as it is.
#ifndef FILA_SERVER_NODE_STORAGE_STORAGE_H_
#define FILA_SERVER_NODE_STORAGE_STORAGE_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "server/journal/data_directory.h"
#include "server/journal/journal.h"
#include "server/replica/replica.h"
#include "server/store/live_store.h"

namespace fila::node {

struct StorageOptions {
  std::string data_dir;
  NodeId id = kNoNode;
  std::vector<NodeId> members;  // all configured nodes; sorted
  uint64_t journal_retain = 0;  // bytes of released journal to keep
  uint64_t reserve_bytes = 0;   // as in StoreOptions
};

// In the order of construction, so the directory's lock is released last.
struct Storage {
  std::unique_ptr<journal::DataDirectory> directory;
  std::unique_ptr<store::LiveStore> store;
  std::unique_ptr<journal::Journal> journal;  // not started
  replica::Recovered recovered;
};

// Every error is one line that says what is wrong and where. Logs `journal_entry_faulty index=… epoch=…` for every
// entry that must come from a peer; a sole voter gets DATA_LOSS instead. If the store can't be opened, any
// other node gets one that reports its damage. Closes the data to other users, or logs `data_not_private`.
absl::StatusOr<Storage> OpenStorage(const StorageOptions& options);

// The checks of OpenStorage that need no disk.
// FAILED_PRECONDITION: the node has no peers, but is not the only voter. Any other list is fine (rule 20).
absl::Status CheckMembers(const Metadata& metadata, const std::vector<NodeId>& configured);
// DATA_LOSS: the state reflects entries that the log doesn't hold, or different ones.
absl::Status CheckAppliedIsLogged(const queue::AppliedState& applied, const RecoveredLog& log);

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_STORAGE_STORAGE_H_
