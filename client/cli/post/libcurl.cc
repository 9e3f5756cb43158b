#include "client/cli/post/libcurl.h"

#include <dlfcn.h>

#include "absl/strings/str_cat.h"

namespace fila::cli {
namespace {

constexpr unsigned kLibcurlVersionMin = 0x075800;  // 7.88

absl::Status StartLibcurl() {
  const auto needed = [](const auto&... why) {
    return absl::FailedPreconditionError(
        absl::StrCat("--post needs libcurl 7.88 or later (on Debian, the package libcurl4): ", why...));
  };
  const auto version_info = FILA_LOADED(curl_version_info);
  if (version_info == nullptr) return needed(dlerror());
  const curl_version_info_data& found = *version_info(CURLVERSION_NOW);
  if (found.version_num < kLibcurlVersionMin) return needed("this system has ", found.version);
  const CURLcode started = FILA_LOADED(curl_global_init)(CURL_GLOBAL_DEFAULT);
  return started == CURLE_OK ? absl::OkStatus() : needed(FILA_LOADED(curl_easy_strerror)(started));
}

}  // namespace

absl::Status LoadLibcurl() {
  static const absl::Status status = StartLibcurl();
  return status;
}

}  // namespace fila::cli
