// Ranges of keys in which a scan would find only deleted rows. RocksDB keeps a deleted row until it is compacted, and
// passes each one in every scan. A drained backlog leaves millions.
//
// A gap says nothing about the newest rows, those of the active buffer, so writes don't look at it. A missing gap costs
// time, but never changes an answer.
#ifndef FILA_SERVER_STORE_TABLES_GAPS_H_
#define FILA_SERVER_STORE_TABLES_GAPS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "server/store/tables/row_buffer.h"

namespace fila::store {

// The smallest key after this one.
inline std::string KeyAfter(std::string_view key) { return std::string(key) + '\0'; }

// Ranges include their start, but not their end. Views are valid until the next change. Not thread-safe.
class Gaps {
 public:
  // The end of the gap that `key` is in; `key` if there is none.
  std::string_view Skip(std::string_view key) const;
  // For a key that is in no gap: where the next gap starts, and where the one before ends, but no further than `limit`.
  std::string_view NextStart(std::string_view key, std::string_view limit) const;
  std::string_view PreviousEnd(std::string_view key, std::string_view limit) const;

  // Joins it with the gaps that it touches. `rows`: about how many deleted rows it adds to them.
  void Add(std::string from, std::string to, uint64_t rows);
  // Remembers one of many deleted rows. Such samples tell Split which parts of a gap are worth keeping.
  void AddSample(std::string_view key);
  // The sample that comes `samples` after `key`, but no further than `limit`.
  std::string_view SampleAfter(std::string_view key, int samples, std::string_view limit) const;
  // Call this when these rows are no longer the newest. No gap contains one afterwards.
  void Split(const RowBuffer::Ordered& rows);

 private:
  struct Gap {
    std::string to;
    uint64_t rows = 0;
  };
  using ByStart = std::map<std::string, Gap, std::less<>>;

  void SplitOne(const std::string& from, const Gap& gap, const RowBuffer::Ordered& rows, ByStart* parts) const;
  void ForgetSmallOnes();

  ByStart gaps_;
  std::set<std::string, std::less<>> samples_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_TABLES_GAPS_H_
