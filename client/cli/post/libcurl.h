// The functions of libcurl, and of the decompressors that it loads. `fila` does not link libcurl, because loading its
// thirty libraries would slow the start of every command.
#ifndef FILA_CLIENT_CLI_POST_LIBCURL_H_
#define FILA_CLIENT_CLI_POST_LIBCURL_H_

#include <curl/curl.h>

#include <memory>

#include "absl/status/status.h"
#include "client/cli/base/loaded_library.h"

// A function of those libraries. Needs LoadLibcurl.
#define FILA_LOADED(name) FILA_LOADED_FROM("libcurl.so.4", name)

namespace fila::cli {

// FAILED_PRECONDITION if libcurl is missing or too old. It stays loaded. Thread-safe, and can be repeated.
absl::Status LoadLibcurl();

struct CurlDeleter {
  void operator()(char* text) const { FILA_LOADED(curl_free)(text); }
  void operator()(CURLU* url) const { FILA_LOADED(curl_url_cleanup)(url); }
  void operator()(curl_slist* list) const { FILA_LOADED(curl_slist_free_all)(list); }
};

template <typename Object>
using CurlPtr = std::unique_ptr<Object, CurlDeleter>;

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_LIBCURL_H_
