#include "server/security/expiry.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <ctime>

#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/security/openssl_types.h"

namespace fila::security {
namespace {

constexpr absl::Duration kWarnAgain = absl::Hours(24);

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm utc{};
  if (time == nullptr || ASN1_TIME_to_tm(time, &utc) != 1) return absl::InfiniteFuture();
  return absl::FromTM(utc, absl::UTCTimeZone());
}

}  // namespace

absl::Time FirstExpiry(absl::string_view pem) {
  const InfosPtr infos(PEM_X509_INFO_read_bio(BioOf(pem).get(), nullptr, nullptr, nullptr));
  ERR_clear_error();
  absl::Time first = absl::InfiniteFuture();
  for (int i = 0; infos != nullptr && i < sk_X509_INFO_num(infos.get()); ++i) {
    const X509_INFO* info = sk_X509_INFO_value(infos.get(), i);
    if (info->x509 != nullptr) first = std::min(first, TimeOf(X509_get0_notAfter(info->x509)));
    if (info->crl != nullptr) first = std::min(first, TimeOf(X509_CRL_get0_nextUpdate(info->crl)));
  }
  return first;
}

void Expiry::Check(const LoadedFile& loaded, absl::Time now) {
  const std::lock_guard lock(mutex_);
  File& file = files_[loaded.setting];
  if (file.pem != loaded.pem) file = {.pem = loaded.pem, .expires = FirstExpiry(loaded.pem)};
  if (file.expires > now + kExpiryWarning || now < file.warned + kWarnAgain) return;
  file.warned = now;
  LOG(WARNING) << "certificate_expires at=" << absl::FormatTime(absl::RFC3339_sec, file.expires, absl::UTCTimeZone())
               << " setting=" << loaded.setting << " file=" << Quoted(loaded.path);
}

std::vector<std::pair<std::string, absl::Time>> Expiry::Read() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::pair<std::string, absl::Time>> read;
  for (const auto& [setting, file] : files_) {
    if (file.expires != absl::InfiniteFuture()) read.emplace_back(setting, file.expires);
  }
  return read;
}

}  // namespace fila::security
