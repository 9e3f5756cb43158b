#include "server/queue/views/cause.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "common/text/number.h"
#include "server/queue/rows/hash.h"

namespace fila::queue {
namespace {

using Words = std::initializer_list<std::string_view>;

// A reason this long may have been cut, at a place that depends on its ids. Then only its first words count, and all
// its statuses. Nodes keep 256 bytes, in whole characters. `fila work` quotes less of a command or an endpoint.
constexpr size_t kCutReasonBytes = 253;
constexpr size_t kCutQuoteBytes = 200;
constexpr size_t kCutReasonWords = 24;

constexpr std::string_view kTokenEnds = " \t\r\n\"'`()[]{}<>,;=|";
constexpr std::string_view kUrlEnds = " \t\r\n\"'`<>";
constexpr std::string_view kVaries = "#";  // libraries also write it for an id or address that does not fit

bool IsDigit(char c) { return absl::ascii_isdigit(static_cast<unsigned char>(c)); }
bool IsUpper(char c) { return absl::ascii_isupper(static_cast<unsigned char>(c)); }
bool IsLower(char c) { return absl::ascii_islower(static_cast<unsigned char>(c)); }
bool IsInWord(char c) { return IsDigit(c) || IsUpper(c) || IsLower(c) || c == '_' || c == '-' || (c & 0x80) != 0; }
bool Has(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }
bool IsOneOf(std::string_view word, Words words) { return std::ranges::count(words, word) != 0; }
bool EndsWithOneOf(std::string_view word, Words ends) {
  return std::ranges::any_of(ends, [word](std::string_view end) { return word.ends_with(end); });
}
std::string Lower(std::string_view text) { return absl::AsciiStrToLower({text.data(), text.size()}); }

bool MayBeCut(std::string_view reason) {
  const bool quotes =
      reason.starts_with("the command ") || reason.starts_with("the endpoint ") || reason.starts_with("the proxy ");
  return reason.size() >= (quotes ? kCutQuoteBytes : kCutReasonBytes);
}

// Those of HTTP, with Cloudflare's, and of SMTP.
bool IsKnownStatus(uint64_t n) {
  return (n >= 400 && n <= 431) || (n >= 450 && n <= 455) || n == 499 || (n >= 500 && n <= 511) ||
         (n >= 520 && n <= 535) || (n >= 550 && n <= 556);
}

bool NamesStatus(std::string_view word) {
  return word == "rc" ||
         EndsWithOneOf(word, {"status", "errno", "signal", "exit", "exited", "sqlstate", "statuscode", "status_code",
                              "exitcode", "exit_code", "returncode", "return_code", "errorcode", "error_code"});
}

bool IsDayOrMonth(std::string_view word) {
  return IsOneOf(word, {"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "Jan", "Feb", "Mar", "Apr", "May", "Jun",
                        "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"});
}

// Such as "TS2304" or "ORA-00001".
bool LooksLikeCode(std::string_view word) {
  const size_t digits = word.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ-");
  return IsUpper(word.front()) && digits <= 5 && word.size() - digits >= 3 && word.size() - digits <= 5 &&
         std::ranges::all_of(word.substr(digits), IsDigit);
}

// Chinese and Japanese have no spaces, so a token also ends where their characters begin or end.
std::string_view InOneScript(std::string_view token) {
  const auto is_wide = [](char first) { return static_cast<unsigned char>(first) >= 0xE3; };
  for (size_t at = 1; at < token.size(); ++at) {
    if ((token[at] & 0xC0) != 0x80 && is_wide(token[at]) != is_wide(token[0])) return token.substr(0, at);
  }
  return token;
}

// Anything with a digit; also hexadecimal ones without, those like "cus_NffrFeUfNVHib", and the words of a date.
bool IsId(std::string_view word) {
  if (word == kVaries || std::ranges::any_of(word, IsDigit) || IsDayOrMonth(word)) return true;
  if (word.size() >= 8 && word.find_first_not_of("abcdefABCDEF-") == std::string_view::npos) return true;
  const std::string_view tail = word.substr(word.rfind('_') + 1);
  return tail.size() < word.size() && tail.size() >= 10 && IsLower(word.front()) &&
         std::ranges::any_of(tail, IsUpper) && std::ranges::any_of(tail, IsLower);
}

// A URL, a path, a mail address, a host or file with a dot, or a host with a port.
bool IsAddress(std::string_view token) {
  if (token.find_first_of("@\\") != std::string_view::npos) return true;
  const auto slashes = std::ranges::count(token, '/');
  if (slashes > 1 || token.starts_with('/')) return true;
  if (slashes == 1) return Has(token, ".") && !token.starts_with("HTTP/");
  if (const size_t colon = token.rfind(':'); colon != std::string_view::npos && IsDigit(token.back())) {
    const std::string host = Lower(token.substr(0, colon));
    return !NamesStatus(host) && !IsOneOf(host, {"code", "error", "http"});
  }
  if (std::ranges::count(token, ':') > 1 && token.find_first_not_of("0123456789abcdef:") == std::string_view::npos) {
    return true;
  }
  return Has(token, ".") && std::ranges::none_of(token, IsUpper);
}

class CauseReader {
 public:
  explicit CauseReader(std::string_view reason) : reason_(reason) {
    for (size_t at = 0; at < reason.size();) at = ReadToken(at);
  }

  const std::string& pattern() const { return pattern_; }

  uint64_t Hash(uint64_t hash) const {
    const bool cut = MayBeCut(reason_) && !items_.empty();
    const size_t words = cut ? std::min(items_.size() - 1, kCutReasonWords) : items_.size();
    for (size_t i = 0; i < items_.size(); ++i) {
      if (i < words || items_[i].status) hash = Hash64(items_[i].text, hash);
    }
    return hash;
  }

 private:
  struct Item {
    std::string_view text;
    bool status = false;
  };

  // Returns where it ends.
  size_t ReadToken(size_t at) {
    const std::string_view rest = reason_.substr(at);
    std::string_view token = InOneScript(rest.substr(0, rest.find_first_of(kTokenEnds)));
    if (Has(token, "://") || token.starts_with('/')) token = rest.substr(0, rest.find_first_of(kUrlEnds));
    token = token.substr(0, token.find_last_not_of(".:!?,;)]") + 1);
    if (token.empty() || (token.starts_with(':') && !token.starts_with("::"))) {
      AddMark(rest.front());
      return at + 1;
    }
    // Python starts with the type of the exception, such as "socket.timeout:".
    const bool is_type = at == 0 && rest.substr(token.size()).starts_with(':') &&
                         std::ranges::all_of(token, [](char c) { return IsLower(c) || c == '.' || c == '_'; });
    if ((IsAddress(token) && !is_type) || token == kVaries) {
      AddVarying();
      before_ = "/";
      return at + token.size();
    }
    for (size_t from = 0; from < token.size();) {
      size_t end = from;
      while (end < token.size() && IsInWord(token[end])) ++end;
      if (token[from] == '#' && (from + 1 == token.size() || !IsInWord(token[from + 1]))) ++end;
      if (end == from) {
        AddMark(token[from++]);
        continue;
      }
      AddWord(token.substr(from, end - from), rest.substr(end));
      from = end;
    }
    return at + token.size();
  }

  void AddMark(char mark) {
    const bool space = absl::ascii_isspace(static_cast<unsigned char>(mark));
    if (!space || !pattern_.ends_with(' ')) pattern_ += space ? ' ' : mark;
    if (!space) marks_ += mark;
  }

  void AddVarying() {
    const bool joins = !items_.empty() && items_.back().text == kVaries;
    if (!joins) items_.push_back({.text = kVaries});
    if (joins && pattern_.find_last_not_of(".:") + 1 == pattern_.rfind('#') + 1) pattern_.erase(pattern_.rfind('#'));
    if (pattern_.ends_with('#')) pattern_.pop_back();
    pattern_ += kVaries;
    marks_.clear();
  }

  void AddWord(std::string_view word, std::string_view rest) {
    const bool status = IsStatus(word, rest);
    if (!status && IsId(word)) {
      AddVarying();
      if (before_ != "http" || word.size() > 1) before_ = kVaries;  // as in "HTTP/1.1 503"
      return;
    }
    items_.push_back({.text = word, .status = status});
    pattern_ += word;
    marks_.clear();
    const std::string lower = Lower(word);
    // "exited with 1" and "status code 503" name a status as their first word does.
    if (!(NamesStatus(before_) && IsOneOf(lower, {"with", "code", "of", "was"})) && lower != "-") {
      before_ = lower == "code" && before_ == "error" ? "errorcode" : lower;
    }
  }

  // `rest` follows the word.
  bool IsStatus(std::string_view word, std::string_view rest) const {
    if (before_ == "sqlstate" && word.size() == 5) return true;
    if (word.size() == 7 && Lower(word).starts_with("http") && IsDigit(word.back())) return true;
    if (LooksLikeCode(word)) {
      return word.starts_with("ORA-") || NamesStatus(before_) || (before_ == "error" && marks_.empty());
    }
    if (word.starts_with('-')) word.remove_prefix(1);
    const std::optional<uint64_t> number = ParseNumber({word.data(), word.size()}, 99'999);
    if (!number.has_value() || (rest.size() > 1 && rest[0] == '.' && IsDigit(rest[1]))) return false;
    if (NamesStatus(before_)) return true;
    if (before_ == "code") return word.size() <= 3;
    if (before_ == "error" && marks_.empty()) return word.size() <= 4;
    if (word.size() != 3 || marks_ == ".") return false;
    if (Has(before_, "http") || IsOneOf(before_, {"answered", "responded", "replied", "response"})) return true;
    if (!IsKnownStatus(*number) || EndsWithOneOf(before_, {"_id", "keyerror"}) || IsOneOf(before_, {"id", "port"})) {
      return false;
    }
    const bool has_phrase = rest.size() > 1 && rest[0] == ' ' && IsUpper(rest[1]);  // as in "503 Service Unavailable"
    return has_phrase || Has(marks_, ":") || pattern_.ends_with(" (") || pattern_.ends_with(" [") ||
           IsOneOf(before_, {"", "/", "-", "got", "received", "returned", "with", "failed", "error"});
  }

  const std::string_view reason_;
  std::vector<Item> items_;
  std::string pattern_;
  std::string before_;  // the last word, in lower case; "/" for an address
  std::string marks_;   // the punctuation since then
};

}  // namespace

storage::v1::CauseDetails CauseOf(const storage::v1::TaskDetails& task) {
  const auto& last =
      task.attempts().empty() ? storage::v1::AttemptDetails::default_instance() : *task.attempts().rbegin();
  const CauseReader reader(last.reason());
  storage::v1::CauseDetails cause;
  cause.set_kind(reader.Hash(Hash64("", static_cast<uint64_t>(last.end()))) >> 16);
  cause.set_pattern(reader.pattern());
  return cause;
}

}  // namespace fila::queue
