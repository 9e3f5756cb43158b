#include "server/security/certificate.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "server/security/names_of.h"
#include "server/security/openssl_types.h"

namespace fila::security {
namespace {

constexpr absl::string_view kNodeUri = "spiffe://fila/node/";

absl::string_view TextOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)), static_cast<size_t>(ASN1_STRING_length(text))};
}

}  // namespace

CertificateNames NamesOf(X509* certificate) {
  CertificateNames names;
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at >= 0) names.common_name = std::string(TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))));
  const NamesPtr others(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  const int count = others == nullptr ? 0 : sk_GENERAL_NAME_num(others.get());
  for (int i = 0; i < count; ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(others.get(), i);
    if (name->type == GEN_URI) names.uris.emplace_back(TextOf(name->d.uniformResourceIdentifier));
    if (name->type == GEN_DNS) names.dns.emplace_back(TextOf(name->d.dNSName));
  }
  return names;
}

std::optional<NodeId> NodeOf(const CertificateNames& names) {
  std::optional<NodeId> node;
  for (absl::string_view uri : names.uris) {
    if (!absl::ConsumePrefix(&uri, kNodeUri)) continue;
    uint32_t id = 0;
    // Accept only one spelling, so that comparing the text elsewhere always agrees with comparing the number here.
    const bool good = absl::SimpleAtoi(uri, &id) && id != 0 && id <= kNodeIdMax && uri == absl::StrCat(id);
    if (!good || node.has_value()) return std::nullopt;
    node = NodeId{id};
  }
  return node;
}

}  // namespace fila::security
