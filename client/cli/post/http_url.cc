#include "client/cli/post/http_url.h"

#include <algorithm>
#include <clocale>
#include <initializer_list>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/post/http_text.h"
#include "client/cli/post/libcurl.h"

namespace fila::cli {
namespace {

// Empty if the URL has no such part.
std::string UrlPart(const CurlPtr<CURLU>& url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  FILA_LOADED(curl_url_get)(url.get(), part, &text, flags);
  const CurlPtr<char> owner(text);
  return text == nullptr ? "" : text;
}

// libcurl reads a name such as bücher.example in the thread's encoding.
std::string AsciiHost(const CurlPtr<CURLU>& url) {
  const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const absl::Cleanup restore = [utf8, before = uselocale(utf8)] {
    uselocale(before);
    if (utf8 != nullptr) freelocale(utf8);
  };
  return UrlPart(url, CURLUPART_HOST, CURLU_PUNYCODE);
}

absl::StatusOr<HttpUrl> ReadUrl(const std::string& text, std::initializer_list<absl::string_view> schemes) {
  const auto is_scheme = [&](absl::string_view one) { return absl::StartsWithIgnoreCase(text, one); };
  if (std::none_of(schemes.begin(), schemes.end(), is_scheme)) {
    return absl::InvalidArgumentError(absl::StrCat("the URL must start with ",
                                                   absl::StrJoin(schemes.begin(), schemes.end() - 1, ", "), " or ",
                                                   *(schemes.end() - 1)));
  }
  if (std::any_of(text.begin(), text.end(), [](unsigned char c) { return c == ' ' || absl::ascii_iscntrl(c); })) {
    return absl::InvalidArgumentError("the URL must be without spaces; percent-encode them, as in %20");
  }
  const CurlPtr<CURLU> url(FILA_LOADED(curl_url)());
  const auto set = [&url](CURLUPart part, const std::string& value) {
    return FILA_LOADED(curl_url_set)(url.get(), part, value.c_str(), CURLU_NON_SUPPORT_SCHEME);
  };
  const CURLUcode read = set(CURLUPART_URL, text);
  const std::string port = UrlPart(url, CURLUPART_PORT);
  if (read == CURLUE_BAD_PORT_NUMBER || port == "0") {
    return absl::InvalidArgumentError("the URL must have a port from 1 to 65535, or none");
  }
  if (read != CURLUE_OK) {
    return absl::InvalidArgumentError(
        absl::StrCat("the URL is not valid: ", FILA_LOADED(curl_url_strerror)(read),
                     std::count(text.begin(), text.end(), '@') > 1 ? "; in a password, write %40 for @" : ""));
  }
  const std::string host = AsciiHost(url);
  if (host.empty() || (host != UrlPart(url, CURLUPART_HOST) && set(CURLUPART_HOST, host) != CURLUE_OK)) {
    return absl::InvalidArgumentError("the URL's host is not a valid name");
  }
  const std::string user = UrlPart(url, CURLUPART_USER, CURLU_URLDECODE);
  const std::string password = UrlPart(url, CURLUPART_PASSWORD, CURLU_URLDECODE);
  const std::string target = absl::StrCat(UrlPart(url, CURLUPART_PATH), "?", UrlPart(url, CURLUPART_QUERY));
  return HttpUrl{.text = PercentEncodedBeyondAscii(UrlPart(url, CURLUPART_URL)),
                 .tls = is_scheme("https://"),
                 .authority = absl::StrCat(host, port.empty() ? "" : ":", port),
                 .secrets = absl::StrJoin({target, PercentEncodedBeyondAscii(target), user, password,
                                           absl::Base64Escape(absl::StrCat(user, ":", password))},
                                          " ")};
}

}  // namespace

absl::StatusOr<HttpUrl> ReadEndpointUrl(absl::string_view text) {
  return ReadUrl(std::string(absl::StripAsciiWhitespace(text.substr(0, text.find('#')))), {"http://", "https://"});
}

absl::StatusOr<HttpUrl> ReadProxyUrl(absl::string_view text) {
  return ReadUrl(absl::StrCat(absl::StrContains(text, "://") ? "" : "http://", absl::StripAsciiWhitespace(text)),
                 {"http://", "https://", "socks4://", "socks4a://", "socks5://", "socks5h://"});
}

}  // namespace fila::cli
