#include "server/store/tables/gaps.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace fila::store {
namespace {

// Beyond this many gaps or samples, half of them are forgotten. Each takes about 100 bytes.
constexpr size_t kGapsKeptMax = 20'000;

}  // namespace

std::string_view Gaps::Skip(std::string_view key) const {
  const auto after = gaps_.upper_bound(key);
  return after == gaps_.begin() ? key : std::max<std::string_view>(key, std::prev(after)->second.to);
}

std::string_view Gaps::NextStart(std::string_view key, std::string_view limit) const {
  const auto after = gaps_.upper_bound(key);
  return after == gaps_.end() ? limit : std::min<std::string_view>(limit, after->first);
}

std::string_view Gaps::PreviousEnd(std::string_view key, std::string_view limit) const {
  const auto after = gaps_.upper_bound(key);
  return after == gaps_.begin() ? limit : std::max<std::string_view>(limit, std::prev(after)->second.to);
}

void Gaps::Add(std::string from, std::string to, uint64_t rows) {
  auto other = gaps_.upper_bound(from);
  if (other != gaps_.begin() && std::prev(other)->second.to >= from) --other;
  for (; other != gaps_.end() && other->first <= to; other = gaps_.erase(other)) {
    from = std::min(from, other->first);
    to = std::max(to, other->second.to);
    rows += other->second.rows;
  }
  gaps_.emplace_hint(other, std::move(from), Gap{.to = std::move(to), .rows = rows});
  ForgetSmallOnes();
}

void Gaps::AddSample(std::string_view key) {
  samples_.emplace(key);
  if (samples_.size() <= kGapsKeptMax) return;
  bool forget = false;
  std::erase_if(samples_, [&forget](const std::string&) { return forget = !forget; });
}

std::string_view Gaps::SampleAfter(std::string_view key, int samples, std::string_view limit) const {
  auto sample = samples_.upper_bound(key);
  for (; sample != samples_.end() && *sample < limit; ++sample) {
    if (--samples == 0) return *sample;
  }
  return limit;
}

void Gaps::Split(const RowBuffer::Ordered& rows) {
  ByStart parts;
  std::erase_if(gaps_, [&](const auto& one) {
    const auto row = rows.lower_bound(RowBuffer::ToOrdered(one.first));
    if (row == rows.end() || RowBuffer::FromOrdered(row->first) >= one.second.to) return false;
    SplitOne(one.first, one.second, rows, &parts);
    return true;
  });
  gaps_.merge(parts);
  ForgetSmallOnes();
}

// A gap at the end of a queue gets all its new rows. So only its first part, its last, and those with samples stay.
void Gaps::SplitOne(const std::string& from, const Gap& gap, const RowBuffer::Ordered& rows, ByStart* parts) const {
  std::vector<std::pair<std::string, std::string>> kept;
  const auto keep_part_before = [&](RowBuffer::Ordered::const_iterator row) {
    std::string start = row == rows.begin() ? from : KeyAfter(RowBuffer::FromOrdered(std::prev(row)->first));
    const std::string_view end = row == rows.end() ? gap.to : RowBuffer::FromOrdered(row->first);
    kept.emplace_back(std::max(start, from), std::min<std::string_view>(end, gap.to));
  };
  keep_part_before(rows.lower_bound(RowBuffer::ToOrdered(from)));
  for (auto sample = samples_.upper_bound(kept.back().second); sample != samples_.end() && *sample < gap.to;
       sample = samples_.upper_bound(kept.back().second)) {
    keep_part_before(rows.lower_bound(RowBuffer::ToOrdered(*sample)));
  }
  if (kept.back().second < gap.to) keep_part_before(rows.lower_bound(RowBuffer::ToOrdered(gap.to)));
  for (auto& [start, end] : kept) {
    if (start < end) parts->emplace(std::move(start), Gap{.to = std::move(end), .rows = gap.rows / kept.size()});
  }
}

void Gaps::ForgetSmallOnes() {
  if (gaps_.size() <= kGapsKeptMax) return;
  std::vector<ByStart::iterator> by_size;
  by_size.reserve(gaps_.size());
  for (auto gap = gaps_.begin(); gap != gaps_.end(); ++gap) by_size.push_back(gap);
  const auto kept = by_size.end() - kGapsKeptMax / 2;
  std::ranges::nth_element(by_size, kept, {}, [](ByStart::iterator gap) { return gap->second.rows; });
  std::for_each(by_size.begin(), kept, [this](ByStart::iterator gap) { gaps_.erase(gap); });
}

}  // namespace fila::store
