#include "server/security/tls_material.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/security/names_of.h"
#include "server/security/openssl_types.h"
#include "server/security/watched_file.h"

namespace fila::security {
namespace {

// Rejects keys with a password, because there is nobody to ask for it.
int NoPassword(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*user*/) { return -1; }

X509Ptr NextCertificate(const BioPtr& pem) {
  return X509Ptr(PEM_read_bio_X509_AUX(pem.get(), nullptr, &NoPassword, nullptr));
}

KeyPtr KeyIn(absl::string_view pem) {
  return KeyPtr(PEM_read_bio_PrivateKey(BioOf(pem).get(), nullptr, &NoPassword, nullptr));
}

InfosPtr BlocksIn(absl::string_view pem) {
  return InfosPtr(PEM_X509_INFO_read_bio(BioOf(pem).get(), nullptr, &NoPassword, nullptr));
}

bool HasExpired(const X509* certificate) { return X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0; }

bool CanServe(X509* certificate) { return X509_check_purpose(certificate, X509_PURPOSE_SSL_SERVER, 0) == 1; }

// OpenSSL notices a block without an end, but takes a part of a block's first line for a comment.
bool IsCutOff(absl::string_view pem) {
  const absl::string_view last_line = pem.substr(pem.rfind('\n') + 1);
  return BlocksIn(pem) == nullptr || (absl::StartsWith(last_line, "-") && !absl::StartsWith(last_line, "-----END"));
}

absl::Status WrongFile(const std::string& setting, const std::string& path, absl::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat("--", setting, " ", path, ": this file ", what));
}

absl::Status WrongKey(const TlsSource& source, absl::string_view what) {
  return WrongFile(source.prefix + "_key", source.files.key, what);
}

absl::Status CheckKeyPair(const TlsSource& source, const Identity& identity) {
  const X509Ptr certificate = NextCertificate(BioOf(identity.certificate));
  if (certificate == nullptr) return WrongCertificate(source, "contains no PEM certificate");
  const KeyPtr key = KeyIn(identity.key);
  if (key == nullptr) return WrongKey(source, "contains no PEM key without a password");
  if (X509_check_private_key(certificate.get(), key.get()) != 1) {
    return WrongKey(source, absl::StrCat("does not match the certificate ", source.files.certificate));
  }
  if (HasExpired(certificate.get())) return WrongCertificate(source, "contains an expired certificate");
  const std::optional<NodeId> node = NodeOf(NamesOf(certificate.get()));
  if (source.node == kNoNode || node == source.node) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("--", source.prefix, "_cert ", source.files.certificate, ": this certificate is ",
                   node.has_value() ? absl::StrCat("for node ", ToInt(*node)) : "for no node", ", but this is node ",
                   ToInt(source.node), ": it must contain the URI spiffe://fila/node/", ToInt(source.node)));
}

// Both have passed CheckKeyPair.
absl::Status CheckRenewal(const TlsSource& source, const Identity& identity, const Identity& in_use) {
  if (IsCutOff(identity.certificate)) return WrongCertificate(source, "is incomplete or damaged");
  const X509Ptr certificate = NextCertificate(BioOf(identity.certificate));
  if (X509_cmp_current_time(X509_get0_notBefore(certificate.get())) > 0) {
    return WrongCertificate(source, "contains a certificate that is not valid yet");
  }
  if (!CanServe(certificate.get()) && CanServe(NextCertificate(BioOf(in_use.certificate)).get())) {
    return WrongCertificate(source, "contains a certificate that is not for servers");
  }
  // OpenSSL has demands of its own, such as the length of the key.
  const std::unique_ptr<SSL_CTX, Freed<SSL_CTX_free>> trial(SSL_CTX_new(TLS_method()));
  const absl::Status used = UseInContext({.identity = identity}, trial.get());
  return used.ok() ? used : WrongCertificate(source, absl::StrCat("can't be used (", used.message(), ")"));
}

bool AllHaveExpired(absl::string_view pem) {
  const BioPtr text = BioOf(pem);
  while (const X509Ptr certificate = NextCertificate(text)) {
    if (!HasExpired(certificate.get())) return false;
  }
  return true;
}

absl::Status OpensslRefusal() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  return absl::InvalidArgumentError(reason != nullptr ? reason : "OpenSSL gives no reason");
}

}  // namespace

absl::Status WrongCertificate(const TlsSource& source, absl::string_view what) {
  return WrongFile(source.prefix + "_cert", source.files.certificate, what);
}

absl::Status WrongAuthorities(const TlsSource& source, absl::string_view what) {
  return WrongFile(source.prefix + "_ca", source.files.authorities, what);
}

absl::StatusOr<Identity> ReadIdentity(const TlsSource& source, const Identity* in_use) {
  const auto clear = absl::MakeCleanup(&ERR_clear_error);
  absl::StatusOr<std::string> certificate = ReadSmallFile(source.files.certificate, kPemFileBytesMax);
  if (!certificate.ok()) return WrongCertificate(source, certificate.status().message());
  absl::StatusOr<std::string> key = ReadSmallFile(source.files.key, kPemFileBytesMax);
  if (!key.ok()) return WrongKey(source, key.status().message());
  Identity identity{.certificate = *std::move(certificate), .key = *std::move(key)};
  if (in_use != nullptr && identity == *in_use) return identity;
  absl::Status status = CheckKeyPair(source, identity);
  if (status.ok() && in_use != nullptr) status = CheckRenewal(source, identity, *in_use);
  if (!status.ok()) return status;
  return identity;
}

absl::StatusOr<Authorities> ReadAuthorities(const TlsSource& source, const Authorities* in_use) {
  if (source.files.authorities.empty()) return Authorities{};
  const auto clear = absl::MakeCleanup(&ERR_clear_error);
  absl::StatusOr<std::string> pem = ReadSmallFile(source.files.authorities, kPemFileBytesMax);
  if (!pem.ok()) return WrongAuthorities(source, pem.status().message());
  if (in_use != nullptr && *pem == in_use->pem) return *in_use;
  if (in_use != nullptr && IsCutOff(*pem)) return WrongAuthorities(source, "is incomplete or damaged");
  absl::StatusOr<std::shared_ptr<const Trust>> trust = Trust::Parse(*pem);
  if (!trust.ok()) return WrongAuthorities(source, trust.status().message());
  if (in_use != nullptr && AllHaveExpired(*pem)) return WrongAuthorities(source, "contains only expired certificates");
  return Authorities{.pem = *std::move(pem), .trust = *std::move(trust)};
}

absl::Status UseInContext(const TlsMaterial& material, SSL_CTX* context) {
  const auto clear = absl::MakeCleanup(&ERR_clear_error);
  const BioPtr chain = BioOf(material.identity.certificate);
  if (context == nullptr || SSL_CTX_use_certificate(context, NextCertificate(chain).get()) != 1)
    return OpensslRefusal();
  while (const X509Ptr between = NextCertificate(chain)) {
    if (SSL_CTX_add1_chain_cert(context, between.get()) != 1) return OpensslRefusal();
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) return OpensslRefusal();
  if (SSL_CTX_use_PrivateKey(context, KeyIn(material.identity.key).get()) != 1) return OpensslRefusal();
  const BioPtr authorities = BioOf(material.authorities.pem);
  while (const X509Ptr authority = NextCertificate(authorities)) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) != 1) return OpensslRefusal();
  }
  return absl::OkStatus();
}

}  // namespace fila::security
