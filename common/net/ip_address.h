// Numeric IP addresses and ranges. Plain values. Does not resolve names.
#ifndef FILA_COMMON_NET_IP_ADDRESS_H_
#define FILA_COMMON_NET_IP_ADDRESS_H_

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace fila {

// An IPv4 or IPv6 address. An IPv4 address equals its IPv4-mapped form (::ffff:192.0.2.1), so the other spelling can't
// get around a rule.
class IpAddress {
 public:
  // Parses "192.0.2.1" or "2001:db8::1". Empty for names, brackets, ports, zones ("%eth0"), and short forms like
  // "127.1".
  static std::optional<IpAddress> Parse(std::string_view text);

  bool is_v4() const;
  // 127.0.0.0/8 or ::1.
  bool is_loopback() const;
  // True if this is the address of a single host. False for 0.0.0.0/8 and ::, which mean this machine, and for
  // multicast and broadcast.
  bool is_one_host() const;

  // The part that identifies a subscriber: all of an IPv4 address, but only the first 64 bits of an IPv6 address,
  // because subscribers choose the rest themselves (RFC 4291, section 2.5.1).
  IpAddress Subscriber() const;

  // An IPv4-mapped address is shown as "192.0.2.1".
  std::string ToString() const;

  template <typename Hash>
  friend Hash AbslHashValue(Hash state, const IpAddress& address) {
    return Hash::combine(std::move(state), address.bytes_);
  }
  friend auto operator<=>(const IpAddress&, const IpAddress&) = default;

 private:
  friend class IpRange;
  std::array<uint8_t, 16> bytes_ = {};  // an IPv6 address, or an IPv4-mapped one
};

// Whether `host` is a loopback address, or "localhost" in lower case. Any other name can resolve to any address, and to
// another one each time, so none is looked up.
bool IsLoopbackHost(std::string_view host);

// A range of addresses that begin with the same bits.
class IpRange {
 public:
  // Parses "10.0.0.0/8", "fd00::/8", or a single address. The error doesn't name the setting; the caller adds that.
  static absl::StatusOr<IpRange> Parse(absl::string_view text);

  bool Contains(const IpAddress& address) const;

  // In the format that Parse reads: "10.0.0.0/8", or a single address without a length.
  std::string ToString() const;

  friend bool operator==(const IpRange&, const IpRange&) = default;

 private:
  IpAddress first_;
  unsigned bits_ = 128;  // length of the prefix, out of 128 bits
};

// Parses a comma-separated list, which can be empty.
absl::StatusOr<std::vector<IpRange>> ParseIpRanges(absl::string_view text);

}  // namespace fila

#endif  // FILA_COMMON_NET_IP_ADDRESS_H_
