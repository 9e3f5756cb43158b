#include "client/cli/post/post_settings.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/secrets.h"
#include "common/text/path_setting.h"
#include "common/text/text_file.h"

namespace fila::cli {
namespace {

constexpr char kSecretVariable[] = "FILA_WEBHOOK_SECRET";
constexpr char kOfEnvironment[] = "env";  // in place of a URL
constexpr size_t kPostFileBytesMax = 1 << 20;

// Like Store, but the problem does not quote the text.
template <typename Value>
std::string StoreUnquoted(const absl::StatusOr<Value>& read, Value& to) {
  if (read.ok()) to = *read;
  return std::string(read.status().message());
}

// The problem does not name the file, because people give the secret itself by mistake.
template <typename Value>
Take FromTextFile(absl::StatusOr<Value> (*parse)(absl::string_view), Value& to) {
  return [parse, &to](const std::string& path) {
    absl::StatusOr<std::string> text = ReadFileAtMost(path, kPostFileBytesMax);
    if (text.ok()) text = DecodeText(*text);
    return text.ok() ? StoreUnquoted(parse(*text), to) : absl::StrCat("the file ", text.status().message());
  };
}

absl::StatusOr<std::string> NonEmptyText(absl::string_view text) {
  if (text.empty()) return absl::InvalidArgumentError("the file is empty");
  return std::string(text);
}

std::string ContentTypeProblem(const std::string& text) {
  return IsFieldValue(text) && absl::StrContains(text, '/') ? "" : "give a media type, such as text/plain";
}

Take KeepText(std::optional<std::string>& to) {
  return [&to](const std::string& text) {
    to = text;
    return "";
  };
}

std::string FileNameProblem(const std::string& path) {
  return path.empty() ? "give the name of a file" : FilePathProblem(path);
}

absl::Status OfOption(const char* option, const absl::Status& problem) {
  return absl::InvalidArgumentError(absl::StrCat(option, ": ", problem.message()));
}

}  // namespace

Option DeclarePost(Command work, PostSettings& to) {
  const Option post =
      work.Value("--post",
                 "send each task's payload to this URL; 2xx acknowledges the task, 422 rejects it for good, 429 or 503 "
                 "with Retry-After snoozes it, any other answer returns it for a retry; env: take the URL from "
                 "FILA_POST_URL, which keeps a password off the command line",
                 KeepText(to.url));
  const auto file = [&](const char* name, const char* help, Take take) {
    work.Value(name, help, std::move(take)).Type("FILE").Needs(post);
  };
  file("--secret-file",
       "with --post: sign requests with each whsec_ secret in this file, as Standard Webhooks specifies; or set "
       "FILA_WEBHOOK_SECRET",
       FromTextFile(ParseWebhookSecrets, to.webhook.keys));
  file("--post-ca", "with --post: trust the authorities in this PEM file instead of the system's",
       FromTextFile(NonEmptyText, to.authorities));
  const Option certificate =
      work.Text("--post-cert", to.certificate_file,
                "with --post: show the client certificate in this PEM file to the endpoint", FileNameProblem)
          .Type("FILE")
          .Needs(post);
  work.Text("--post-key", to.key_file, "the key of --post-cert, without a password [the same file]", FileNameProblem)
      .Type("FILE")
      .Needs(certificate);
  work.Value("--post-proxy",
             "with --post: connect through this HTTP or SOCKS proxy; env: use http_proxy, https_proxy, all_proxy and "
             "no_proxy [no proxy]",
             KeepText(to.proxy))
      .Type("URL")
      .Needs(post);
  file("--post-headers-file", "with --post: also send the headers in this file, one \"Name: value\" per line",
       FromTextFile(ParseOperatorFields, to.webhook.fields));
  work.Text("--content-type", to.webhook.content_type,
            "with --post: the type of all payloads [application/json for a JSON object or array, otherwise "
            "application/octet-stream]",
            ContentTypeProblem)
      .Needs(post);
  work.Choice("--task-headers", to.webhook.task_headers,
              "with --post: how fila-headers has the task's own headers; utf8 is shorter for other alphabets [ascii]",
              {"ascii", "utf8", "off"})
      .Needs(post);
  work.Flag("--snooze-group", to.snooze_group, "with --post: Retry-After holds the task's whole group").Needs(post);
  return post.Type("URL");
}

absl::StatusOr<HttpOptions> HttpOptionsOf(const PostSettings& settings) {
  const bool of_environment = settings.url == kOfEnvironment;
  const std::string text = of_environment ? EnvironmentVariable(kPostUrlVariable) : *settings.url;
  if (of_environment && text.empty()) {
    return absl::InvalidArgumentError(absl::StrCat("--post: env needs the URL in ", kPostUrlVariable));
  }
  const absl::StatusOr<HttpUrl> url = ReadEndpointUrl(text);
  if (!url.ok()) return OfOption(of_environment ? kPostUrlVariable : "--post", url.status());
  HttpOptions http{.url = *url};
  const auto asks_to_close = [](const auto& field) { return field.first == "connection"; };  // it has no other value
  http.keep_alive = std::ranges::none_of(settings.webhook.fields, asks_to_close);
  if (settings.proxy == kOfEnvironment) {
    http.proxy.reset();
  } else if (settings.proxy) {
    const absl::StatusOr<HttpUrl> proxy = ReadProxyUrl(*settings.proxy);
    if (!proxy.ok()) return OfOption("--post-proxy", proxy.status());
    http.proxy = *proxy;
  }
  const bool tls = url->tls || (http.proxy && http.proxy->tls);
  const absl::Status plain = absl::InvalidArgumentError("needs a URL with https://");
  if (!tls && !settings.authorities.empty()) return OfOption("--post-ca", plain);
  if (tls) {
    const absl::StatusOr<Authorities> authorities = Authorities::Open(settings.authorities);
    if (!authorities.ok()) return authorities.status();
    http.authorities = *authorities;
  }
  if (settings.certificate_file.empty()) return http;
  if (!url->tls) return OfOption("--post-cert", plain);
  const std::string& key_file = settings.key_file.empty() ? settings.certificate_file : settings.key_file;
  const auto identity = client::Security::Open({.tls_cert = settings.certificate_file, .tls_key = key_file});
  if (!identity.ok()) {
    const bool of_key = !settings.key_file.empty() && absl::StartsWith(identity.status().message(), key_file + ": ");
    return OfOption(of_key ? "--post-key" : "--post-cert", identity.status());
  }
  http.identity = *identity;
  return http;
}

absl::Status AddSecretsOfEnvironment(WebhookOptions& webhook) {
  const char* const secrets = std::getenv(kSecretVariable);
  if (secrets == nullptr || !webhook.keys.empty()) return absl::OkStatus();
  // An empty variable is an error too: a secret that got lost must not turn signing off.
  const std::string problem = StoreUnquoted(ParseWebhookSecrets(secrets), webhook.keys);
  return problem.empty() ? absl::OkStatus() : absl::InvalidArgumentError(absl::StrCat(kSecretVariable, ": ", problem));
}

}  // namespace fila::cli
