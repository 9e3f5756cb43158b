#include "common/text/trace_context.h"

#include <algorithm>
#include <vector>

namespace fila {
namespace {

constexpr size_t kEntriesMax = 32;
constexpr size_t kKeyOrValueBytesMax = 256;
constexpr size_t kShortEntryBytesMax = 128;

bool IsHex(std::string_view text) { return text.find_first_not_of("0123456789abcdef") == std::string_view::npos; }
bool IsId(std::string_view text) { return IsHex(text) && text.find_first_not_of('0') != std::string_view::npos; }
bool IsPrintableAscii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

bool IsKey(std::string_view key) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789_-*/@";
  return !key.empty() && key.size() <= kKeyOrValueBytesMax && key.find_first_of("_-*/@") != 0 &&
         key.find_first_not_of(kAllowed) == std::string_view::npos;
}

bool IsEntry(std::string_view entry) {
  const size_t equals = entry.find('=');
  if (equals == std::string_view::npos || equals != entry.rfind('=')) return false;
  const std::string_view value = entry.substr(equals + 1);
  return IsKey(entry.substr(0, equals)) && !value.empty() && value.size() <= kKeyOrValueBytesMax &&
         IsPrintableAscii(value);
}

// The entries, without the blanks around them. Empty if one is invalid, or there are too many.
std::optional<std::vector<std::string_view>> EntriesOf(std::string_view text) {
  std::vector<std::string_view> entries;
  for (size_t from = text.find_first_not_of(", \t"); from != std::string_view::npos;) {
    const size_t comma = text.find(',', from);
    std::string_view entry = text.substr(from, comma - from);
    entry = entry.substr(0, entry.find_last_not_of(" \t") + 1);
    if (entries.size() == kEntriesMax || !IsEntry(entry)) return std::nullopt;
    entries.push_back(entry);
    from = text.find_first_not_of(", \t", comma);
  }
  return entries;
}

}  // namespace

bool IsTraceparent(std::string_view text) {
  constexpr size_t kKnownBytes = 55;
  if (text.size() < kKnownBytes || text.size() > kTraceparentBytesMax) return false;
  if (text[2] != '-' || text[35] != '-' || text[52] != '-') return false;
  const std::string_view version = text.substr(0, 2);
  if (!IsHex(version) || version == "ff" || !IsHex(text.substr(53, 2))) return false;
  if (!IsId(text.substr(3, 32)) || !IsId(text.substr(36, 16))) return false;
  const std::string_view added = text.substr(kKnownBytes);
  return added.empty() || (version != "00" && added.front() == '-' && IsPrintableAscii(added));
}

std::optional<std::string> FitTracestate(std::string_view text) {
  std::optional<std::vector<std::string_view>> entries = EntriesOf(text);
  if (!entries.has_value()) return std::nullopt;
  if (text.size() <= kTracestateBytesMax) return std::string(text);
  while (true) {
    std::string joined;
    for (const std::string_view entry : *entries) joined.append(joined.empty() ? "" : ",").append(entry);
    if (joined.size() <= kTracestateBytesMax) return joined;
    const auto last_long = std::find_if(entries->rbegin(), entries->rend(),
                                        [](std::string_view entry) { return entry.size() > kShortEntryBytesMax; });
    entries->erase((last_long == entries->rend() ? entries->end() : last_long.base()) - 1);
  }
}

}  // namespace fila
