#include "client/cli/post/http_tls.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/cli/post/libcurl.h"

namespace fila::cli {
namespace {

// Of Debian, Fedora, openSUSE and Alpine. The archive's OpenSSL knows only Debian's place.
constexpr std::array kAuthorityFiles = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                        "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};

void AddSystemAuthorities(X509_STORE* store) {
  X509_STORE_set_default_paths(store);
  const bool chosen = std::getenv(X509_get_default_cert_file_env()) != nullptr ||
                      std::getenv(X509_get_default_cert_dir_env()) != nullptr;
  if (chosen || access(X509_get_default_cert_file(), R_OK) == 0) return;
  for (const char* file : kAuthorityFiles) {
    if (X509_STORE_load_file(store, file) == 1) return;
  }
}

// False if there are none.
bool AddAuthorities(X509_STORE* store, const std::string& pem) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())),
                                                       &BIO_free);
  bool added = false;
  while (X509* const certificate = PEM_read_bio_X509_AUX(text.get(), nullptr, nullptr, nullptr)) {
    added |= X509_STORE_add_cert(store, certificate) == 1;
    X509_free(certificate);
  }
  return added;
}

void NoteAlert(const SSL* ssl, int where, int level_and_alert) {
  if (where != SSL_CB_READ_ALERT) return;
  auto& refusal = *static_cast<TlsRefusal*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  const int alert = level_and_alert & 0xff;
  if (alert == SSL_AD_NO_APPLICATION_PROTOCOL) refusal = TlsRefusal::kOurProtocols;
  // All alerts in this range are about certificates, except "illegal parameter".
  if (alert == SSL_AD_CERTIFICATE_REQUIRED ||
      (alert >= SSL_AD_BAD_CERTIFICATE && alert <= SSL_AD_ACCESS_DENIED && alert != SSL_AD_ILLEGAL_PARAMETER)) {
    refusal = TlsRefusal::kOurCertificate;
  }
}

}  // namespace

void WatchForRefusal(void* ssl_context, TlsRefusal& refusal) {
  auto* const context = static_cast<SSL_CTX*>(ssl_context);
  SSL_CTX_set_app_data(context, &refusal);
  SSL_CTX_set_info_callback(context, &NoteAlert);
}

absl::StatusOr<Authorities> Authorities::Open(const std::string& pem) {
  const std::string ours = absl::StrCat("OpenSSL/", OPENSSL_VERSION_MAJOR);
  const char* const theirs = FILA_LOADED(curl_version_info)(CURLVERSION_NOW)->ssl_version;
  if (theirs == nullptr || !absl::StartsWith(theirs, ours)) {
    return absl::FailedPreconditionError(absl::StrCat("--post needs libcurl with ", ours, " for HTTPS"));
  }
  Authorities authorities;
  authorities.store_ = {X509_STORE_new(), &X509_STORE_free};
  X509_STORE* const store = authorities.store_.get();
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);  // as curl does: an intermediate authority is enough
  if (pem.empty()) AddSystemAuthorities(store);
  const bool usable = pem.empty() || AddAuthorities(store, pem);
  ERR_clear_error();
  if (!usable) return absl::InvalidArgumentError("--post-ca: the file does not contain certificates in PEM format");
  return authorities;
}

void Authorities::Apply(void* ssl_context) const {
  auto* const context = static_cast<SSL_CTX*>(ssl_context);
  SSL_CTX_set1_verify_cert_store(context, store_.get());
  // Many servers end a body of unknown length without TLS's close_notify.
  SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
}

std::string WhyUntrusted(long verify_result) {
  switch (verify_result) {
    case X509_V_OK:
    case X509_V_ERR_UNSPECIFIED:  // libcurl checks the name itself, and then records no verdict
      return "hostname mismatch";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return absl::StrCat(X509_verify_cert_error_string(verify_result), " (give its authority with --post-ca)");
    default:
      return X509_verify_cert_error_string(verify_result);
  }
}

bool HasAgreedProtocol(const void* ssl) {
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(static_cast<const SSL*>(ssl), &name, &size);
  return size > 0;
}

}  // namespace fila::cli
