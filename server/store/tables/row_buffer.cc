#include "server/store/tables/row_buffer.h"

#include <endian.h>

#include <algorithm>
#include <array>
#include <compare>
#include <cstring>

#include "server/queue/rows/row_kinds.h"

namespace fila::store {
namespace {

constexpr size_t kBlockBytes = size_t{256} << 10;
// Finished tasks with larger payloads don't fill the buffer.
constexpr size_t kSharedBytesMax = 8 << 10;
// For a key and its row in either container.
constexpr size_t kRowOverheadBytes = 48;

// Keys are spread over the arena, so each comparison of two would miss the cache. Most differ in their first bytes.
struct RowToSort {
  explicit RowToSort(const std::pair<const std::string_view, BufferedRow>& of) : row(&of) {
    of.first.copy(reinterpret_cast<char*>(start.data()), sizeof(start));
    for (uint64_t& word : start) word = be64toh(word);
  }
  bool operator<(const RowToSort& other) const {
    const auto order = start <=> other.start;
    return order != 0 ? order < 0 : row->first < other.row->first;
  }

  std::array<uint64_t, 3> start = {};
  const std::pair<const std::string_view, BufferedRow>* row;
};

}  // namespace

char* ByteArena::Allocate(size_t bytes) {
  if (bytes > kSharedBytesMax) {
    allocated_ += bytes;
    char* const start = new char[bytes];
    large_[start].reset(start);
    return start;
  }
  if (blocks_.empty() || kBlockBytes - used_ < bytes) {
    blocks_.emplace_back(new char[kBlockBytes]);
    allocated_ += kBlockBytes;
    used_ = 0;
  }
  char* start = blocks_.back().get() + used_;
  used_ += bytes;
  return start;
}

void ByteArena::Release(const char* start, size_t bytes) {
  if (bytes > kSharedBytesMax && large_.erase(start) > 0) allocated_ -= bytes;
}

const BufferedRow* RowBuffer::Find(std::string_view key) const {
  if (queue::IsScanned(key.front())) {
    for (const Ordered* rows : {&ordered_, &deleted_}) {
      if (const auto found = rows->find(ToOrdered(key)); found != rows->end()) return &found->second;
    }
    return nullptr;
  }
  const auto found = looked_up_.find(key);
  return found == looked_up_.end() ? nullptr : &found->second;
}

std::string_view RowBuffer::Keep(std::string_view key) {
  char* bytes = arena_.Allocate(key.size());
  std::memcpy(bytes, key.data(), key.size());
  return {bytes, key.size()};
}

BufferedRow* RowBuffer::FindOrAdd(std::string_view key, bool* added) {
  if (queue::IsScanned(key.front())) {
    const auto at = ordered_.lower_bound(ToOrdered(key));
    *added = at == ordered_.end() || at->first != ToOrdered(key);
    if (!*added) return &at->second;
    const auto deletion = deleted_.extract(ToOrdered(key));
    *added = deletion.empty();
    if (!*added) return &ordered_.emplace_hint(at, deletion.key(), deletion.mapped())->second;
    return &ordered_.emplace_hint(at, ToOrdered(Keep(key)), BufferedRow())->second;
  }
  *added = false;
  const auto at = looked_up_.lazy_emplace(key, [&](const auto& construct) {
    *added = true;
    construct(Keep(key), BufferedRow());
  });
  return &at->second;
}

BufferedRow* RowBuffer::Put(std::string_view key, std::string_view value) {
  bool added = false;
  BufferedRow* row = FindOrAdd(key, &added);
  if (added) row->fresh = queue::IsPutOnce(key.front());
  if (row->data == nullptr || value.size() > row->capacity) {
    row->data = arena_.Allocate(value.size());
    row->capacity = static_cast<uint32_t>(value.size());
  }
  value.copy(row->data, value.size());  // std::ranges::copy would go byte by byte
  row->size = static_cast<uint32_t>(value.size());
  row->deleted = false;
  return added ? row : nullptr;
}

bool RowBuffer::Delete(std::string_view key) {
  if (queue::IsScanned(key.front())) {
    auto row = ordered_.extract(ToOrdered(key));
    if (row.empty()) {
      deleted_.try_emplace(ToOrdered(Keep(key)), BufferedRow{.deleted = true});
      return true;
    }
    if (row.mapped().fresh) return false;
    row.mapped().deleted = true;
    deleted_.insert(std::move(row));
    return true;
  }
  const auto found = looked_up_.find(key);
  if (found != looked_up_.end() && found->second.fresh) {
    arena_.Release(found->second.data, found->second.capacity);
    looked_up_.erase(found);
    return false;
  }
  bool added = false;
  FindOrAdd(key, &added)->deleted = true;
  return true;
}

std::vector<std::pair<std::string_view, BufferedRow>> RowBuffer::Sorted() const {
  std::vector<RowToSort> unsorted(looked_up_.begin(), looked_up_.end());
  std::sort(unsorted.begin(), unsorted.end());
  std::vector<std::pair<std::string_view, BufferedRow>> rows;
  rows.reserve(unsorted.size() + ordered_.size() + deleted_.size());
  for (const RowToSort& next : unsorted) rows.emplace_back(*next.row);
  const auto by_key = [](const auto& a, const auto& b) { return a.first < b.first; };
  for (const Ordered* sorted : {&ordered_, &deleted_}) {
    const auto middle = static_cast<ptrdiff_t>(rows.size());
    for (const auto& [key, row] : *sorted) rows.emplace_back(FromOrdered(key), row);
    std::inplace_merge(rows.begin(), rows.begin() + middle, rows.end(), by_key);
  }
  return rows;
}

size_t RowBuffer::bytes() const {
  return arena_.allocated() + (looked_up_.size() + ordered_.size() + deleted_.size()) * kRowOverheadBytes;
}

}  // namespace fila::store
