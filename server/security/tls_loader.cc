#include "server/security/tls_loader.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/common/log.h"
#include "server/security/watched_file.h"

namespace fila::security {
namespace {

// All nodes normally trust the same authorities, so this node's own tell it what its peers will say. Where they don't
// accept what is in use either, they tell nothing: each node may list only the others.
absl::Status VerdictOfPeers(const TlsMaterial& in_use, const Identity& identity, const Authorities& authorities) {
  for (const Role role : {Role::kServer, Role::kClient}) {
    const auto verify = [role](const Identity& own, const Authorities& by) {
      return by.trust->Verify({.leaf = own.certificate, .chain = own.certificate}, role).status();
    };
    absl::Status verdict = verify(identity, authorities);
    if (!verdict.ok() && verify(in_use.identity, in_use.authorities).ok()) return verdict;
  }
  return absl::OkStatus();
}

// The paths can be equal, or name links or copies.
bool HaveSameContent(const std::string& one, const std::string& other) {
  return one == other || ReadSmallFile(one, kPemFileBytesMax) == ReadSmallFile(other, kPemFileBytesMax);
}

// Remembers `problem`, and returns whether it is one that was not there before.
bool IsNewProblem(const absl::Status& problem, absl::Status* last) {
  return std::exchange(*last, problem) != problem && !problem.ok();
}

}  // namespace

// What a side's files hold, or why it is refused.
struct TlsLoader::Offer {
  absl::StatusOr<Identity> identity = Identity{};
  absl::StatusOr<Authorities> authorities = Authorities{};
};

absl::StatusOr<std::unique_ptr<TlsLoader>> TlsLoader::Open(const Options& options) {
  std::unique_ptr<TlsLoader> loader(new TlsLoader());
  loader->clients_.source = {.files = options.clients, .prefix = "tls"};
  loader->peers_.source = {.files = options.peers, .prefix = "peer_tls", .node = options.self};
  for (Side* side : {&loader->clients_, &loader->peers_}) {
    if (side->source.files.certificate.empty()) continue;
    const absl::StatusOr<Identity> identity = ReadIdentity(side->source, nullptr);
    if (!identity.ok()) return identity.status();
    const absl::StatusOr<Authorities> authorities = ReadAuthorities(side->source, nullptr);
    if (!authorities.ok()) return authorities.status();
    side->in_use = std::make_unique<TlsInUse>(side->source.files, TlsMaterial{*identity, *authorities});
  }
  return loader;
}

void TlsLoader::Reload() {
  // In this order, the check for peers has seen whatever change is offered to clients.
  Offer for_clients = clients_.Read();
  Offer for_peers = peers_.Read();
  if (peers() != nullptr) KeepPeers(&for_peers);
  if (clients() != nullptr) {
    // A node can't know whom its clients trust. But a file that serves both sides is wrong for both.
    const TlsFiles& own = clients_.source.files;
    const TlsFiles& others = peers_.source.files;
    if (!for_peers.identity.ok() && HaveSameContent(own.certificate, others.certificate)) {
      for_clients.identity = for_peers.identity.status();
    }
    if (!for_peers.authorities.ok() && !own.authorities.empty() &&
        HaveSameContent(own.authorities, others.authorities)) {
      for_clients.authorities = for_peers.authorities.status();
    }
    clients_.Take(std::move(for_clients));
  }
  if (peers() != nullptr) peers_.Take(std::move(for_peers));
}

void TlsLoader::KeepPeers(Offer* offer) const {
  const std::shared_ptr<const TlsMaterial> old = peers()->material();
  const Identity identity = offer->identity.value_or(old->identity);
  const Authorities authorities = offer->authorities.value_or(old->authorities);
  if (VerdictOfPeers(*old, identity, authorities).ok()) return;
  // A revocation is never a slip, even if it hits this node.
  if (const absl::Status verdict = VerdictOfPeers(*old, old->identity, authorities);
      !verdict.ok() && !IsRevocation(verdict)) {
    offer->authorities =
        WrongAuthorities(peers_.source, absl::StrCat("rejects the node's own certificate (", verdict.message(), ")"));
  }
  if (identity == old->identity) return;
  if (const absl::Status verdict = VerdictOfPeers(*old, identity, offer->authorities.value_or(old->authorities));
      !verdict.ok()) {
    offer->identity =
        WrongCertificate(peers_.source, absl::StrCat("is rejected by --peer_tls_ca (", verdict.message(), ")"));
  }
}

TlsLoader::Offer TlsLoader::Side::Read() const {
  if (in_use == nullptr) return {};
  const std::shared_ptr<const TlsMaterial> old = in_use->material();
  return {.identity = ReadIdentity(source, &old->identity), .authorities = ReadAuthorities(source, &old->authorities)};
}

void TlsLoader::Side::Take(Offer offer) {
  const std::shared_ptr<const TlsMaterial> old = in_use->material();
  TlsMaterial next{offer.identity.value_or(old->identity), offer.authorities.value_or(old->authorities)};
  const bool new_identity = next.identity != old->identity;
  const bool new_authorities = next.authorities.pem != old->authorities.pem;
  if (new_identity || new_authorities) {
    if (const absl::Status status = in_use->Replace(std::move(next)); !status.ok()) {
      const std::string what = absl::StrCat("can't be copied (", status.message(), ")");
      if (new_identity) offer.identity = WrongCertificate(source, what);
      if (new_authorities) offer.authorities = WrongAuthorities(source, what);
    }
  }
  const std::string certificate = absl::StrCat(Quoted(source.files.certificate), " setting=", source.prefix, "_cert");
  if (offer.identity.ok() && (new_identity || !identity_problem.ok()))
    LOG(INFO) << "certificate_read file=" << certificate;
  if (IsNewProblem(offer.identity.status(), &identity_problem)) {
    LOG(ERROR) << "certificate_unchanged file=" << certificate << " reason=" << Quoted(identity_problem.message());
  }
  const std::string authorities = Quoted(source.files.authorities);
  if (offer.authorities.ok() && (new_authorities || !authorities_problem.ok())) {
    LOG(INFO) << "authorities_read file=" << authorities;
  }
  if (IsNewProblem(offer.authorities.status(), &authorities_problem)) {
    LOG(ERROR) << "authorities_unchanged file=" << authorities << " reason=" << Quoted(authorities_problem.message());
  }
}

std::vector<LoadedFile> TlsLoader::files() const {
  std::vector<LoadedFile> files;
  for (const Side* side : {&clients_, &peers_}) {
    if (side->in_use == nullptr) continue;
    const std::shared_ptr<const TlsMaterial> material = side->in_use->material();
    const TlsSource& source = side->source;
    files.push_back(
        {source.prefix + "_cert", source.files.certificate, material->identity.certificate, side->identity_problem});
    if (source.files.authorities.empty()) continue;
    files.push_back(
        {source.prefix + "_ca", source.files.authorities, material->authorities.pem, side->authorities_problem});
  }
  return files;
}

}  // namespace fila::security
