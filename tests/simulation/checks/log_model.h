// The log that a sequence of journal records describes. This code is independent of journal/log_map, and every restart
// compares the two.
#ifndef FILA_TESTS_SIMULATION_CHECKS_LOG_MODEL_H_
#define FILA_TESTS_SIMULATION_CHECKS_LOG_MODEL_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/common/consensus/configuration.h"
#include "server/common/consensus/log_entry.h"
#include "server/common/consensus/record.h"

namespace fila::sim {

// A value, copied at a crash. Throws Violation("journal order") for a record that doesn't fit the ones before it.
class LogModel {
 public:
  LogModel() = default;
  explicit LogModel(Metadata metadata) : metadata_(std::move(metadata)) {}

  // The entries, from 1 on, that a copied task state stands for. Shared and immutable.
  using Prefix = std::shared_ptr<const std::vector<Entry>>;

  // `number` identifies the record. `prefix` is only for an AdoptLog that starts the log with a copied state.
  void Apply(const Record& record, uint64_t number, const Prefix& prefix = nullptr);
  // The entries up to `index`, for a node that copies this one's state.
  Prefix PrefixThrough(LogIndex index) const;

  const Metadata& metadata() const { return metadata_; }
  Epoch accepted() const { return accepted_; }
  // An AdoptLog is a promise too.
  Epoch promised() const { return std::max(metadata_.promised, accepted_); }
  LogIndex commit() const { return commit_; }
  LogIndex last_index() const { return entries_.size(); }
  // No record contains the entries below it: a copied state stands for them.
  LogIndex first_index() const { return first_index_; }
  // The hash of the log up to `index`; 0 for index 0 and above the end.
  uint64_t HashAt(LogIndex index) const { return index == 0 || index > hashes_.size() ? 0 : hashes_[index - 1]; }
  // index in [1, last_index].
  const Entry& EntryAt(LogIndex index) const { return entries_[index - 1].entry; }
  // The configurations in the log, by index. The first one is the formation.
  std::vector<Configuration> Configurations() const;
  // The last CONFIG entry; null if there is none.
  const Configuration* last_config() const { return configs_.empty() ? nullptr : &configs_.back(); }
  // Of the newest epoch that has staged entries; 0 if none has.
  LogIndex last_staged() const { return staged_.empty() ? 0 : staged_.rbegin()->first.second; }
  // The numbers of the records that contain the body of entry `index`. There are several if it was repaired, staged
  // twice, or was in the old log as well as in the adopted one.
  const std::vector<uint64_t>& CopiesOf(LogIndex index) const { return entries_[index - 1].records; }

 private:
  struct Slot {
    Entry entry;
    std::vector<uint64_t> records;
  };

  void Append(Slot slot);
  void Adopt(const AdoptLog& adopt, const Prefix& prefix);
  void Repair(const EntryHeader& header, uint64_t number);

  Metadata metadata_;
  Epoch accepted_;
  LogIndex commit_ = 0;
  LogIndex first_index_ = 1;
  std::vector<Slot> entries_;
  std::vector<uint64_t> hashes_;
  std::vector<Configuration> configs_;  // without the formation
  std::map<std::pair<Epoch, LogIndex>, Slot> staged_;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_CHECKS_LOG_MODEL_H_
