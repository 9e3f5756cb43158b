#include "server/queue/rows/ledger.h"

#include "server/queue/rows/hash.h"

namespace fila::queue {
namespace {

// Makes a deletion differ from an empty value.
constexpr uint64_t kDeleted = 0x9e3779b97f4a7c15U;

}  // namespace

void Ledger::Put(std::string_view key, std::string_view value) {
  hash_ = Hash64(value, Hash64(key, hash_));
  meter_.Put(key, value);
}

void Ledger::Delete(std::string_view key) {
  hash_ = Hash64(key, hash_ ^ kDeleted);
  meter_.Delete(key);
}

}  // namespace fila::queue
