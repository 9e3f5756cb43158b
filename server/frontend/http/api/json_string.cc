#include "server/frontend/http/api/json_string.h"

#include <array>
#include <cstdint>
#include <cstring>

namespace fila::rest {
namespace {

// How a byte is written. Copying all of this, and then advancing by `size`, needs no branch.
struct Spelling {
  std::array<char, 7> text;
  uint8_t size;
};

constexpr std::array<Spelling, 256> kSpellings = [] {
  constexpr std::string_view kHex = "0123456789abcdef";
  constexpr std::string_view kWithLetter = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  std::array<Spelling, 256> all{};
  for (size_t byte = 0; byte < all.size(); ++byte) all[byte] = {{static_cast<char>(byte)}, 1};
  for (size_t byte = 0; byte < ' '; ++byte) all[byte] = {{'\\', 'u', '0', '0', kHex[byte / 16], kHex[byte % 16]}, 6};
  for (size_t i = 0; i < kLetters.size(); ++i) all[static_cast<uint8_t>(kWithLetter[i])] = {{'\\', kLetters[i]}, 2};
  return all;
}();

// Whether any of eight bytes is a control character, a quote or a backslash.
bool NeedsEscape(uint64_t word) {
  constexpr uint64_t kEach = 0x0101'0101'0101'0101;
  const auto below = [](uint64_t bytes, uint64_t limit) { return (bytes - kEach * limit) & ~bytes & (kEach * 0x80); };
  return (below(word, ' ') | below(word ^ (kEach * '"'), 1) | below(word ^ (kEach * '\\'), 1)) != 0;
}

char* Spell(std::string_view text, char* to) {
  for (const char byte : text) {
    const Spelling& spelling = kSpellings[static_cast<uint8_t>(byte)];
    std::memcpy(to, &spelling, sizeof spelling);
    to += spelling.size;
  }
  return to;
}

// `to` has room for a Spelling per byte. Returns the end of what was written.
char* Escape(std::string_view text, char* to) {
  for (uint64_t word = 0; text.size() >= sizeof word; text.remove_prefix(sizeof word)) {
    std::memcpy(&word, text.data(), sizeof word);
    std::memcpy(to, &word, sizeof word);
    to = NeedsEscape(word) ? Spell({text.data(), sizeof word}, to) : to + sizeof word;
  }
  return Spell(text, to);
}

}  // namespace

void AppendJsonString(std::string_view text, std::string* out) {
  constexpr size_t kPieceBytes = 256;
  std::array<char, kPieceBytes * sizeof(Spelling)> piece;
  out->push_back('"');
  for (size_t from = 0; from < text.size(); from += kPieceBytes) {
    const char* const end = Escape(text.substr(from, kPieceBytes), piece.data());
    out->append(piece.data(), static_cast<size_t>(end - piece.data()));
  }
  out->push_back('"');
}

}  // namespace fila::rest
