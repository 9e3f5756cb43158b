// Decides which addresses a node connects to at a client's request.
//
// A `reply_host` makes the node open a connection for the client. By default, only the address that the request came
// from is allowed, or any loopback address if the request came from loopback. The sender could connect there without
// the node, and therefore any port is allowed too. Names are never resolved, because that could block, and the name
// server would choose the address. The only exception is "localhost", which means 127.0.0.1.
//
// Pure.
#ifndef FILA_SERVER_FRONTEND_LEGACY_JSON_REPLY_ADDRESS_H_
#define FILA_SERVER_FRONTEND_LEGACY_JSON_REPLY_ADDRESS_H_

#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/net/ip_address.h"

namespace fila::gateway {

// Returns the address for a reply to `reply_host`, for a client at `from`. The setting `widened` allows more ranges,
// but never loopback for other machines, and never an address that does not belong to a single host. The error message
// is for the client.
absl::StatusOr<IpAddress> ReplyAddress(std::string_view reply_host, const IpAddress& from,
                                       const std::vector<IpRange>& widened);

}  // namespace fila::gateway

#endif  // FILA_SERVER_FRONTEND_LEGACY_JSON_REPLY_ADDRESS_H_
