#include "server/replica/state/address_book.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "server/common/consensus/crc32c.h"

namespace fila::replica {
namespace {

uint32_t ChecksumOfSetting(const Addresses& setting, NodeId id) {
  const auto found = setting.find(id);
  return found == setting.end() ? 0 : Crc32c(found->second);
}

// All nodes order the entries in the same way, so they end up with the same ones.
bool IsOlderAddress(const KnownAddress& a, const KnownAddress& b) {
  return std::tie(a.version, a.id, a.address) < std::tie(b.version, b.id, b.address);
}

}  // namespace

bool IsOverruled(const KnownAddress& known, const Addresses& setting) {
  const auto found = setting.find(known.id);
  return !known.address.empty() && found != setting.end() && found->second != known.address &&
         Crc32c(found->second) != known.setting;
}

Addresses PeersOf(NodeId self, const Addresses& setting, const std::vector<KnownAddress>& book) {
  Addresses peers = setting;
  for (const KnownAddress& known : book) {
    if (known.id != self && !known.address.empty() && !IsOverruled(known, setting)) peers[known.id] = known.address;
  }
  return peers;
}

const KnownAddress* FindAddress(const std::vector<KnownAddress>& book, NodeId id) {
  const auto found = std::ranges::find(book, id, &KnownAddress::id);
  return found == book.end() ? nullptr : &*found;
}

bool LearnAddress(KnownAddress known, const Addresses& setting, std::vector<KnownAddress>* book) {
  const KnownAddress* old = FindAddress(*book, known.id);
  if (known.id == kNoNode || (old != nullptr && !IsOlderAddress(*old, known))) return false;
  known.setting = ChecksumOfSetting(setting, known.id);
  std::vector<KnownAddress> same_kind = {known};
  std::vector<KnownAddress> next;
  for (const KnownAddress& other : *book) {
    if (other.id != known.id) (other.address.empty() == known.address.empty() ? same_kind : next).push_back(other);
  }
  if (same_kind.size() > kAddressesMax) same_kind.erase(std::ranges::min_element(same_kind, IsOlderAddress));
  next.insert(next.end(), same_kind.begin(), same_kind.end());
  std::ranges::sort(next, {}, &KnownAddress::id);
  return std::exchange(*book, next) != next;
}

void NoteAgreement(const Addresses& setting, std::vector<KnownAddress>* book) {
  for (KnownAddress& known : *book) {
    const auto found = setting.find(known.id);
    if (found != setting.end() && found->second == known.address) known.setting = Crc32c(known.address);
  }
}

}  // namespace fila::replica
