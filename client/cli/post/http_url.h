// Has libcurl read the URLs of --post, so that mistakes show at the start. Needs LoadLibcurl. Errors never quote the
// text, because it can contain secrets.
#ifndef FILA_CLIENT_CLI_POST_HTTP_URL_H_
#define FILA_CLIENT_CLI_POST_HTTP_URL_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace fila::cli {

struct HttpUrl {
  std::string text;  // all of it, in ASCII
  bool tls = false;
  std::string authority;  // the host and the port, which are safe to show
  std::string secrets;    // what is not safe to show, in the forms that the server gets, with spaces between them
};

// Takes only http:// and https://.
absl::StatusOr<HttpUrl> ReadEndpointUrl(absl::string_view text);

// Also takes SOCKS, and a bare HOST:PORT.
absl::StatusOr<HttpUrl> ReadProxyUrl(absl::string_view text);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_HTTP_URL_H_
