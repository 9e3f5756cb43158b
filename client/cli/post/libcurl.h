// The functions of libcurl, and of the decompressors that it loads. `fila` does not link libcurl, because loading its
// thirty libraries would slow the start of every command.
#ifndef FILA_CLIENT_CLI_POST_LIBCURL_H_
#define FILA_CLIENT_CLI_POST_LIBCURL_H_

#include <curl/curl.h>

#include <memory>

#include "absl/status/status.h"

// The function `name` of those libraries, as its header declares it; null if there is none. Needs LoadLibcurl.
#define FILA_LOADED(name)                                                                           \
  ([] {                                                                                             \
    static const auto function = reinterpret_cast<decltype(&(name))>(fila::cli::FindLoaded(#name)); \
    return function;                                                                                \
  }())

namespace fila::cli {

// FAILED_PRECONDITION if libcurl is missing or too old. It stays loaded. Thread-safe, and can be repeated.
absl::Status LoadLibcurl();

void* FindLoaded(const char* name);

struct CurlDeleter {
  void operator()(char* text) const { FILA_LOADED(curl_free)(text); }
  void operator()(CURLU* url) const { FILA_LOADED(curl_url_cleanup)(url); }
  void operator()(curl_slist* list) const { FILA_LOADED(curl_slist_free_all)(list); }
};

template <typename Object>
using CurlPtr = std::unique_ptr<Object, CurlDeleter>;

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_POST_LIBCURL_H_
