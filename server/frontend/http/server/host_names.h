// The names under which a node takes requests without a token.
//
// A page elsewhere can point its own name at the node (DNS rebinding). The browser then treats the node as part of that
// site, but still sends the site's name in Host.
#ifndef FILA_SERVER_FRONTEND_HTTP_SERVER_HOST_NAMES_H_
#define FILA_SERVER_FRONTEND_HTTP_SERVER_HOST_NAMES_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace fila::http {

// "Node.Example.:8080" becomes "node.example", and "[::1]:8080" becomes "::1".
std::string HostName(absl::string_view host);

// Whether `host` is an address, a name that no site on the internet can have, this machine's name, or one of `names`.
// Of a pod's name in Kubernetes, the short forms with the namespace count too. Ports don't count.
bool IsOwnHost(absl::string_view host, const std::vector<std::string>& names);

}  // namespace fila::http

#endif  // FILA_SERVER_FRONTEND_HTTP_SERVER_HOST_NAMES_H_
