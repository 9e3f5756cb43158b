#include "server/store/digest.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "server/common/consensus/crc32c.h"
#include "server/queue/rows/row_kinds.h"
#include "server/queue/rows/rows.h"

namespace fila::store {
namespace {

using storage::v1::DigestGroup;
using storage::v1::StateDigest;

// With more groups, those of one kind are taken together, so that a digest fits into a log entry.
constexpr int kGroupsMax = 10'000;

std::string_view PrefixOf(std::string_view key) {
  constexpr size_t kWithNumber = 1 + sizeof(uint32_t);
  const bool has_number = key.size() >= kWithNumber && queue::TraitsOf(key.front()).key == queue::KeyStart::kNumber;
  return key.substr(0, has_number ? kWithNumber : 1);
}

StateDigest ByKind(const StateDigest& digest) {
  StateDigest short_one;
  short_one.set_index(digest.index());
  for (const DigestGroup& group : digest.groups()) {
    const std::string kind = group.prefix().substr(0, 1);
    const int last = short_one.groups_size() - 1;
    DigestGroup* of_kind =
        last >= 0 && short_one.groups(last).prefix() == kind ? short_one.mutable_groups(last) : short_one.add_groups();
    of_kind->set_prefix(kind);
    const uint32_t crc = group.crc();
    of_kind->set_crc(Crc32c({reinterpret_cast<const char*>(&crc), sizeof(crc)}, of_kind->crc()));
  }
  return short_one;
}

}  // namespace

absl::StatusOr<StateDigest> DigestOf(StateReader* state, const std::atomic<bool>& stopping) {
  StateDigest digest;
  digest.set_index(state->applied().index);
  DigestGroup* group = nullptr;
  while (true) {
    if (stopping.load(std::memory_order_relaxed)) return absl::CancelledError("the node is stopping");
    const absl::StatusOr<std::string> rows = state->Next();
    if (!rows.ok()) return rows.status();
    if (rows->empty()) break;
    for (queue::RowReader reader(*rows); !reader.empty();) {
      const std::string_view key = reader.String();
      const std::string_view value = reader.String();
      if (group == nullptr || group->prefix() != PrefixOf(key)) {
        group = digest.add_groups();
        group->set_prefix(std::string(PrefixOf(key)));
      }
      group->set_crc(Crc32c(value, Crc32c(key, group->crc())));
    }
  }
  return digest.groups_size() > kGroupsMax ? ByKind(digest) : digest;
}

std::string FirstDifference(const StateDigest& a, const StateDigest& b) {
  const auto [in_a, in_b] = std::mismatch(a.groups().begin(), a.groups().end(), b.groups().begin(), b.groups().end(),
                                          [](const DigestGroup& one, const DigestGroup& other) {
                                            return one.prefix() == other.prefix() && one.crc() == other.crc();
                                          });
  if (in_a == a.groups().end()) return in_b == b.groups().end() ? "" : in_b->prefix();
  return in_b == b.groups().end() ? in_a->prefix() : std::min(in_a->prefix(), in_b->prefix());
}

std::string_view MeaningOf(std::string_view prefix) { return queue::TraitsOf(prefix.front()).meaning; }

uint32_t QueueOf(std::string_view prefix) {
  queue::RowReader reader(prefix);
  reader.Byte();
  return reader.empty() ? 0 : reader.BigEndian32();
}

}  // namespace fila::store
