#include "server/node/storage/storage.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/cluster/save_first.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/journal/private_data.h"
#include "server/migration/directory.h"
#include "server/replica/damaged_state.h"
#include "server/replica/state/address_book.h"
#include "server/store/lost_store.h"
#include "server/store/rocks/reserve.h"

namespace fila::node {
namespace {

const std::vector<Member>& StoredVoters(const Metadata& metadata) {
  return metadata.voters.members.empty() ? metadata.members : metadata.voters.members;
}

bool HasNoPeers(const Metadata& metadata, const std::vector<NodeId>& configured) {
  return configured.size() == 1 && replica::PeersOf(metadata.id, {}, metadata.addresses).empty();
}

// A sole voter commits alone, so it can't rely on the copies of nodes that are joining.
bool HasOnlyCopy(const Metadata& metadata, const StorageOptions& options) {
  const std::vector<Member> self = {{.id = metadata.id, .incarnation = metadata.incarnation}};
  return HasNoPeers(metadata, options.members) || StoredVoters(metadata) == self;
}

absl::Status At(const std::string& path, const absl::Status& status) {
  return absl::Status(status.code(), absl::StrCat(path, ": ", status.message()));
}

// The state that the store last flushed. Writes nothing: the journal must be checked before the store is changed.
absl::StatusOr<queue::AppliedState> PeekApplied(const std::string& store_path) {
  absl::StatusOr<std::unique_ptr<store::Store>> store =
      store::Store::Open({.directory = store_path, .read_only = true});
  if (absl::IsNotFound(store.status())) return queue::AppliedState();
  if (!store.ok()) return store.status();
  return (*store)->applied();
}

// Reports the damaged entries. A sole voter can't replace them.
absl::Status CheckFaultyEntries(const RecoveredLog& log, const StorageOptions& options) {
  std::vector<EntryHeader> faulty = log.faulty_below;
  for (const RecoveredEntry& entry : log.entries) {
    if (entry.faulty) faulty.push_back(entry.header);
  }
  if (!faulty.empty() && HasOnlyCopy(log.metadata, options)) {
    return absl::DataLossError(absl::StrCat(options.data_dir, "/journal/: log entry ", faulty.front().index,
                                            " of epoch ", ToString(faulty.front().epoch), " is damaged (",
                                            faulty.size(), " in total), and a single node has no peer to get it ",
                                            "from: restore the directory from a backup"));
  }
  for (const EntryHeader& header : faulty) {
    LOG(WARNING) << "journal_entry_faulty index=" << header.index << " epoch=" << ToString(header.epoch);
  }
  return absl::OkStatus();
}

// Reads the configurations that are newer than the state. Damaged ones come from a peer.
absl::Status ReadConfigs(const queue::AppliedState& applied, Storage* storage) {
  for (const RecoveredEntry& entry : storage->recovered.log.entries) {
    const EntryHeader& header = entry.header;
    if (header.kind != EntryKind::kConfig || header.index <= applied.index || entry.faulty) continue;
    absl::StatusOr<std::vector<Entry>> read = storage->journal->Read(header.index, header.index, header.size);
    if (!read.ok()) return read.status();
    storage->recovered.configs.insert(storage->recovered.configs.end(), read->begin(), read->end());
  }
  return absl::OkStatus();
}

// The task states on the disk: the node's own, and a newer copy of another node's, if there is one. The log shows which
// of them it continues from.
struct States {
  std::string path;
  absl::Status damage;  // not OK: `own` can't be opened
  queue::AppliedState own;
  std::optional<queue::AppliedState> copy;
};

absl::StatusOr<States> PeekStates(const std::string& store_path) {
  if (absl::Status status = store::UndoPromotion(store_path); !status.ok()) return status;
  const absl::StatusOr<queue::AppliedState> own = PeekApplied(store_path);
  if (!own.ok() && !absl::IsDataLoss(own.status())) return own.status();
  States states{.path = store_path, .damage = own.status(), .own = own.value_or(queue::AppliedState()), .copy = {}};
  // An incomplete copy either can't be opened, or is not the one that the log continues from.
  const absl::StatusOr<queue::AppliedState> copy = PeekApplied(store::CopyDirectory(store_path));
  if (copy.ok() && copy->index > states.own.index) states.copy = *copy;
  return states;
}

// The state that the log continues from: the copy if the log begins after the node's own state. Null: neither.
const queue::AppliedState* StateOf(const RecoveredLog& log, const States& states) {
  if (states.damage.ok() && log.first_index <= states.own.index + 1) return &states.own;
  if (!states.copy.has_value() || log.first_index > states.copy->index + 1) return nullptr;
  return states.damage.ok() || log.first_index == states.copy->index + 1 ? &*states.copy : nullptr;
}

// Why StateOf found none. A store that has lost the end of its MANIFEST opens, but as it was earlier.
absl::Status WhyLost(const RecoveredLog& log, const States& states) {
  if (!states.damage.ok()) return states.damage;
  return absl::DataLossError(absl::StrCat("the task state in ", states.path, " ends at log index ", states.own.index,
                                          ", but the journal begins at ", log.first_index,
                                          ": files of it are missing"));
}

absl::Status CheckState(const RecoveredLog& log, const StorageOptions& options, const States& states) {
  if (const queue::AppliedState* state = StateOf(log, states); state != nullptr) {
    return At(options.data_dir, CheckAppliedIsLogged(*state, log));
  }
  if (!HasOnlyCopy(log.metadata, options)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      WhyLost(log, states).message(), ". The store is damaged, and a single node has no peer to copy it from. ",
      "Nothing was changed. ",
      log.first_index == 1
          ? absl::StrCat("The journal is complete: to rebuild the store, move ", states.path,
                         " elsewhere and start again")
          : "Keep this directory, which may hold newer tasks, and restore a backup into another --data_dir"));
}

// `options` and `states` must outlive the call of Journal::Open.
journal::JournalOptions JournalOptionsFor(const std::string& directory, const StorageOptions& options,
                                          const States& states) {
  journal::JournalOptions journal_options;
  journal_options.directory = directory;
  journal_options.retain_bytes = options.journal_retain;
  journal_options.identities_from = std::max<LogIndex>(1, states.own.index);
  journal_options.state_index = states.copy.value_or(states.own).index;
  journal_options.accept = [&options, &states](const RecoveredLog& log) {
    const absl::Status checked = CheckState(log, options, states);
    return checked.ok() ? CheckFaultyEntries(log, options) : checked;
  };
  return journal_options;
}

// Migrates only this node's data, and keeps the old data unless the node can start with the new.
absl::Status Migrate(const StorageOptions& options) {
  const auto before = [&options](const Metadata& metadata) {
    const absl::Status owned = journal::CheckOwner(options.data_dir, metadata, options.id);
    return owned.ok() ? At(options.data_dir, CheckMembers(metadata, options.members)) : owned;
  };
  const auto after = [&options](const migration::Migrated& migrated) {
    const absl::StatusOr<States> states = PeekStates(migrated.store_path);
    if (!states.ok()) return states.status();
    if (!states->damage.ok()) return states->damage;
    journal::JournalOptions journal_options = JournalOptionsFor(migrated.directory, options, *states);
    journal_options.read_only = true;
    RecoveredLog log;
    return journal::Journal::Open(journal_options, &log).status();
  };
  return migration::MigrateDirectory(options.data_dir, {.before = before, .after = after});
}

absl::Status OpenJournal(const StorageOptions& options, const States& states, Storage* storage) {
  journal::JournalOptions journal_options = JournalOptionsFor(storage->directory->path(), options, states);
  journal_options.state_index = std::numeric_limits<LogIndex>::max() - 1;  // CheckState decides about a gap
  absl::StatusOr<std::unique_ptr<journal::Journal>> journal =
      journal::Journal::Open(journal_options, &storage->recovered.log);
  if (!journal.ok()) return journal.status();
  storage->journal = *std::move(journal);
  return absl::OkStatus();
}

// The damaged store stays on disk until a copy replaces it.
absl::Status GoOnWithoutStore(const States& states, const store::StoreOptions& options, Storage* storage) {
  replica::AssumeStateBeforeLog(&storage->recovered);
  storage->store = std::make_unique<store::LiveStore>(
      options, std::make_unique<store::LostStore>(WhyLost(storage->recovered.log, states), storage->recovered.applied));
  return absl::OkStatus();
}

absl::Status OpenStore(const States& states, const StorageOptions& node, Storage* storage) {
  const std::string& path = states.path;
  const store::StoreOptions options{.directory = path, .node_id = ToInt(node.id), .reserve_bytes = node.reserve_bytes};
  const queue::AppliedState* state = StateOf(storage->recovered.log, states);
  if (state == nullptr) return GoOnWithoutStore(states, options, storage);
  const bool copied = state != &states.own;
  const absl::Status settled = copied ? store::PromoteCopy(path) : store::RemoveCopy(path);
  if (!settled.ok()) return settled;
  absl::StatusOr<std::unique_ptr<store::LiveStore>> store = store::LiveStore::Open(options);
  if (!store.ok()) return store.status();
  // The journal will forget what a new store has.
  if (absl::Status synced = store::SyncCopy(path); !synced.ok()) return synced;
  storage->store = *std::move(store);
  storage->recovered.applied = storage->store->applied();
  storage->recovered.kept_version = storage->store->kept_version();
  storage->recovered.configuration = storage->store->configuration();
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckMembers(const Metadata& metadata, const std::vector<NodeId>& configured) {
  if (metadata.cluster_id.empty()) return absl::OkStatus();  // blank: not a member yet
  const std::vector<NodeId> voters = IdsOf(StoredVoters(metadata));
  if (!HasNoPeers(metadata, configured) || voters == configured) return absl::OkStatus();
  const std::string advice = metadata.removed
                                 ? absl::StrCat("It was removed: to use it as a new cluster, ", kSaveThenEmpty,
                                                ", and start it again. ", kPutBack)
                                 : "List them in --peers. To shrink a cluster, run `fila cluster remove-member` first";
  return absl::FailedPreconditionError(absl::StrCat("this node belongs to a cluster of members ", JoinIds(voters),
                                                    ", but --peers names no other node. ", advice));
}

absl::Status CheckAppliedIsLogged(const queue::AppliedState& applied, const RecoveredLog& log) {
  if (applied.index > log.last_index) {
    return absl::DataLossError(absl::StrCat("the store reflects log index ", applied.index,
                                            ", but the journal ends at ", log.last_index,
                                            ": the end of the journal is lost"));
  }
  if (applied.index == 0) return absl::OkStatus();
  uint64_t hash = log.last_hash;
  if (log.entries.empty()) {
    if (log.last_index != applied.index) return absl::OkStatus();
  } else {
    const EntryHeader& first = log.entries.front().header;
    if (first.index != applied.index && first.index != applied.index + 1) return absl::OkStatus();
    hash = first.index == applied.index ? first.Hash() : first.previous_hash;
  }
  if (hash == applied.hash) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the store and the journal have different log entries ", applied.index,
                                          ": they are not from the same node"));
}

absl::StatusOr<Storage> OpenStorage(const StorageOptions& options) {
  if (absl::Status status = Migrate(options); !status.ok()) return status;
  Storage storage;
  absl::StatusOr<journal::DataDirectory> directory = journal::DataDirectory::Open(
      {.path = options.data_dir, .id = options.id, .fresh_incarnation = Incarnation{RandomNumber()}});
  if (!directory.ok()) return directory.status();
  storage.directory = std::make_unique<journal::DataDirectory>(*std::move(directory));
  const absl::StatusOr<States> states = PeekStates(storage.directory->store_path());
  if (!states.ok()) return states.status();
  // On btrfs, the journal needs free space even to overwrite its files.
  const absl::Status room = store::MakeRoomToOpen(states->path);
  if (absl::Status status = OpenJournal(options, *states, &storage); !status.ok()) {
    return absl::IsResourceExhausted(status) && !room.ok() ? room : status;
  }
  if (absl::Status status = OpenStore(*states, options, &storage); !status.ok()) return status;
  if (absl::Status status = ReadConfigs(storage.recovered.applied, &storage); !status.ok()) return status;
  if (const absl::Status closed = journal::MakeDataPrivate(options.data_dir); !closed.ok()) {
    LOG(WARNING) << "data_not_private reason=" << Quoted(closed.message());
  }
  return storage;
}

}  // namespace fila::node
