#include "fila/security.h"

#include <grpcpp/client_context.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/net/ip_address.h"
#include "common/text/escape.h"
#include "common/text/host_port.h"
#include "common/text/text_file.h"

namespace fila::client {
namespace {

using std::chrono::steady_clock;

constexpr size_t kFileBytesMax = size_t{4} << 20;
constexpr size_t kTokenBytesMax = 4096;
constexpr std::chrono::seconds kLookInterval{1};
// How long it can take somebody to replace a certificate and its key, one after the other.
constexpr std::chrono::seconds kReplacingMax{10};
constexpr char kAllowInsecureToken[] = "FILA_CLIENT_ALLOW_INSECURE_TOKEN";

absl::Status Wrong(const std::string& path, absl::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat(EscapeLine(path), ": ", what));
}

absl::Status Lacks(const std::string& path, const std::string& text, absl::string_view what) {
  const char* const advice = DecodeText(text).ok() ? "" : "; it is not text, so convert it to PEM, or save it as UTF-8";
  return Wrong(path, absl::StrCat("contains no PEM ", what, advice));
}

absl::StatusOr<std::string> Read(const std::string& path) {
  absl::StatusOr<std::string> text = ReadFileAtMost(path, kFileBytesMax);
  if (!text.ok()) return Wrong(path, text.status().message());
  return text;
}

// Returns the text without white space at its ends.
absl::StatusOr<std::string> TokenIn(const std::string& path) {
  const absl::StatusOr<std::string> bytes = Read(path);
  if (!bytes.ok()) return bytes.status();
  const absl::StatusOr<std::string> text = DecodeText(*bytes);
  if (!text.ok()) return Wrong(path, text.status().message());
  std::string token(absl::StripAsciiWhitespace(*text));
  const bool visible = std::all_of(token.begin(), token.end(), [](char c) { return absl::ascii_isgraph(c); });
  if (token.empty() || token.size() > kTokenBytesMax || !visible) {
    return Wrong(path, absl::StrCat("is not a token file: it must contain one line of 1 to ", kTokenBytesMax,
                                    " visible characters"));
  }
  return token;
}

// Rejects keys with a password, because nobody is there to type it.
int NoPassword(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*user*/) { return -1; }

// Returns the first such object in the text, or null.
template <typename Object>
auto ParsePem(const std::string& text, Object* (*parse)(BIO*, Object**, pem_password_cb*, void*),
              void (*release)(Object*)) {
  BIO* memory = BIO_new_mem_buf(text.data(), static_cast<int>(text.size()));
  std::unique_ptr<Object, decltype(release)> object(parse(memory, nullptr, &NoPassword, nullptr), release);
  BIO_free(memory);
  ERR_clear_error();
  return object;
}

absl::StatusOr<bool> AllowsInsecureToken() {
  const char* const value = std::getenv(kAllowInsecureToken);
  const absl::string_view word = value == nullptr ? "" : value;
  if (word == "true" || word == "1") return true;
  if (word.empty() || word == "false" || word == "0") return false;
  return absl::InvalidArgumentError(absl::StrCat(kAllowInsecureToken, " must be true, 1, false or 0"));
}

bool IsLoopbackServer(absl::string_view address) {
  const absl::StatusOr<HostPort> parts = ParseHostPort(address);
  return parts.ok() && IsLoopbackHost(absl::AsciiStrToLower(parts->host));
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Security>> Security::Open(const SecurityFiles& files) {
  const std::shared_ptr<Security> security(new Security(files));
  absl::Status status = security->ReadToken();
  status.Update(security->ReadAuthorities());
  status.Update(security->ReadKeyPair());
  if (!status.ok()) return status;
  if (files.token_file.empty()) return security;
  const absl::StatusOr<bool> allowed = AllowsInsecureToken();
  if (!allowed.ok()) return allowed.status();
  security->loopback_only_ = !security->tls() && !*allowed;
  return security;
}

absl::Status Security::CheckServer(std::string_view address) const {
  const absl::string_view text(address.data(), address.size());
  if (!loopback_only_ || IsLoopbackServer(text)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the token would go to ", EscapeLine(address),
                                                 " in plain text; use TLS (FILA_CLIENT_TLS_CA), or set ",
                                                 kAllowInsecureToken, "=true if the network is already encrypted"));
}

void Security::AddToken(grpc::ClientContext* context) const {
  if (files_.token_file.empty()) return;
  const std::lock_guard lock(mutex_);
  if (steady_clock::now() - looked_ >= kLookInterval) ReadToken().IgnoreError();
  context->AddMetadata("authorization", bearer_);
}

Security::Reading Security::Reread() const {
  const std::lock_guard lock(mutex_);
  ReadToken().IgnoreError();
  ReadAuthorities().IgnoreError();
  const absl::Status problem = ReadKeyPair();
  const auto now = steady_clock::now();
  unusable_since_ = problem.ok() ? std::nullopt : std::optional(unusable_since_.value_or(now));
  return {.tls = tls_, .problem = problem, .may_settle = !problem.ok() && now < *unusable_since_ + kReplacingMax};
}

absl::Status Security::ReadToken() const {
  if (files_.token_file.empty()) return absl::OkStatus();
  looked_ = steady_clock::now();
  const absl::StatusOr<std::string> token = TokenIn(files_.token_file);
  if (!token.ok()) return token.status();
  const std::string before = std::exchange(bearer_, absl::StrCat("Bearer ", *token));
  if (bearer_ != before) ++token_version_;
  return absl::OkStatus();
}

absl::Status Security::ReadAuthorities() const {
  if (files_.tls_ca.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> text = Read(files_.tls_ca);
  if (!text.ok()) return text.status();
  if (!text->empty() && *text == tls_.authorities) return absl::OkStatus();
  if (!ParsePem(*text, &PEM_read_bio_X509, &X509_free)) return Lacks(files_.tls_ca, *text, "certificate");
  tls_.authorities = *text;
  return absl::OkStatus();
}

absl::Status Security::ReadKeyPair() const {
  if (files_.tls_cert.empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> certificate_text = Read(files_.tls_cert);
  const absl::StatusOr<std::string> key_text = Read(files_.tls_key);
  if (!certificate_text.ok()) return certificate_text.status();
  if (!key_text.ok()) return key_text.status();
  if (!tls_.key.empty() && *certificate_text == tls_.certificate && *key_text == tls_.key) return absl::OkStatus();
  const auto certificate = ParsePem(*certificate_text, &PEM_read_bio_X509, &X509_free);
  const auto key = ParsePem(*key_text, &PEM_read_bio_PrivateKey, &EVP_PKEY_free);
  if (certificate == nullptr) return Lacks(files_.tls_cert, *certificate_text, "certificate");
  if (key == nullptr) return Lacks(files_.tls_key, *key_text, "key without a password");
  const bool match = X509_check_private_key(certificate.get(), key.get()) == 1;
  ERR_clear_error();
  if (!match) return Wrong(files_.tls_key, absl::StrCat("does not match the certificate ", files_.tls_cert));
  tls_.certificate = *certificate_text;
  tls_.key = *key_text;
  return absl::OkStatus();
}

}  // namespace fila::client
