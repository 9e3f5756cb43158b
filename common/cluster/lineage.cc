#include "common/cluster/lineage.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <tuple>

#include "google/protobuf/io/coded_stream.h"

namespace fila {
namespace {

constexpr size_t kVarintBytesMax = 10;

// Along one log, epochs only rise, and each has one BARRIER.
bool FitOneLog(const Reign& one, const Reign& other) {
  if (one.epoch == other.epoch) return one.mark == other.mark || one.mark == 0 || other.mark == 0;
  return one.epoch < other.epoch ? one.last < other.first : other.last < one.first;
}

// Whether `log` has the first `shared` entries of `other`.
Kinship CompareUpTo(LogIndex shared, const Lineage& log, const Lineage& other) {
  if (shared == 0) return Kinship::kOneHistory;
  if (shared > log.last_index) return Kinship::kTwoHistories;
  for (size_t i = other.reigns.size(); i-- > 0;) {
    Reign reign = other.reigns[i];
    if (reign.first > shared) continue;
    reign.last = std::min(reign.last, shared);
    const auto fits = [&reign](const Reign& theirs) { return FitOneLog(reign, theirs); };
    if (!std::ranges::all_of(log.reigns, fits)) return Kinship::kTwoHistories;
    const auto same = std::ranges::find(log.reigns, reign.epoch, &Reign::epoch);
    if (reign.last == shared && same != log.reigns.end() && same->last >= shared) return Kinship::kOneHistory;
  }
  return Kinship::kUnknown;
}

void AppendVarints(std::initializer_list<uint64_t> numbers, std::string* bytes) {
  std::array<uint8_t, kVarintBytesMax> buffer{};
  for (const uint64_t number : numbers) {
    const uint8_t* end = google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(number, buffer.data());
    for (const uint8_t* byte = buffer.data(); byte != end; ++byte) bytes->push_back(static_cast<char>(*byte));
  }
}

}  // namespace

void Lineage::Extend(Epoch epoch, LogIndex index, uint32_t mark) {
  if (reigns.empty() || reigns.back().epoch != epoch) {
    if (reigns.size() >= kReignsKept) reigns.erase(reigns.begin());
    reigns.push_back({.epoch = epoch, .first = index, .mark = mark});
  }
  last_index = reigns.back().last = index;
}

void Lineage::CutAfter(LogIndex index) {
  while (!reigns.empty() && reigns.back().first > index) reigns.pop_back();
  if (!reigns.empty()) reigns.back().last = std::min(reigns.back().last, index);
  last_index = index;
  commit = std::min(commit, index);
}

bool Lineage::LearnMarks(const Lineage& other) {
  bool learned = false;
  for (Reign& reign : reigns) {
    if (reign.mark != 0) continue;
    const auto same = std::ranges::find(other.reigns, reign.epoch, &Reign::epoch);
    if (same != other.reigns.end()) reign.mark = same->mark;
    learned = learned || reign.mark != 0;
  }
  return learned;
}

bool IsOlder(const Lineage& one, const Lineage& other) {
  return std::tie(one.accepted, one.last_index, one.commit) < std::tie(other.accepted, other.last_index, other.commit);
}

Kinship Compare(const Lineage& one, const Lineage& other) {
  const auto [older, newer] = std::minmax(one, other, IsOlder);
  // Logs that one leader wrote also share what is not committed.
  const LogIndex shared = older.accepted == newer.accepted ? older.last_index : older.commit;
  return CompareUpTo(shared, newer, older);
}

LogIndex LastMaybeConfirmed(const Lineage& log) {
  LogIndex end = log.last_index;
  for (auto reign = log.reigns.rbegin(); reign != log.reigns.rend() && end > log.commit; ++reign) {
    const bool only_barrier = reign->first == end && reign->mark != 0;
    if (!only_barrier) break;
    --end;
  }
  return end;
}

bool Covers(const Lineage& log, const Lineage& other) {
  return CompareUpTo(LastMaybeConfirmed(other), log, other) == Kinship::kOneHistory;
}

std::string EncodeLineage(const Lineage& lineage) {
  std::string bytes;
  AppendVarints({lineage.accepted.round, ToInt(lineage.accepted.node), lineage.commit, lineage.last_index,
                 static_cast<uint64_t>(lineage.last_write_us), lineage.reigns.size()},
                &bytes);
  LogIndex before = 0;
  for (const Reign& reign : lineage.reigns) {
    AppendVarints(
        {reign.epoch.round, ToInt(reign.epoch.node), reign.first - before, reign.last - reign.first, reign.mark},
        &bytes);
    before = reign.last;
  }
  return bytes;
}

std::optional<Lineage> DecodeLineage(const std::string& bytes) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()),
                                               static_cast<int>(bytes.size()));
  bool whole = true;
  const auto next = [&] {
    uint64_t number = 0;
    whole = whole && input.ReadVarint64(&number);
    return number;
  };
  const auto next_epoch = [&] { return Epoch{.round = next(), .node = NodeId{static_cast<uint32_t>(next())}}; };
  Lineage lineage{
      .accepted = next_epoch(), .commit = next(), .last_index = next(), .last_write_us = static_cast<int64_t>(next())};
  lineage.reigns.resize(std::min<uint64_t>(next(), bytes.size()));
  LogIndex before = 0;
  for (Reign& reign : lineage.reigns) {
    reign.epoch = next_epoch();
    reign.first = before + next();
    before = reign.last = reign.first + next();
    reign.mark = static_cast<uint32_t>(next());
  }
  if (!whole) return std::nullopt;
  return lineage;
}

}  // namespace fila
