// Which changes of its TLS files a node takes, and what it reports about the others.
#include "server/security/tls_loader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/security/reload_report.h"
#include "server/security/watched_file.h"
#include "tests/support/certificates.h"

namespace fila::security {
namespace {

using test::KeyPair;
using ::testing::HasSubstr;

// Both sides use the same three files.
class TlsLoaderTest : public ::testing::Test {
 protected:
  TlsLoaderTest() {
    std::filesystem::create_directories(directory_);
    test::WriteKeyPair(directory_ + "/node", first_);
    test::WriteFile(files_.authorities, ours_.pem());
    Start();
  }
  ~TlsLoaderTest() override { std::filesystem::remove_all(directory_); }

  void Start() { loader_ = TlsLoader::Open({.self = NodeId{1}, .clients = files_, .peers = files_}).value(); }
  // These three return the problems.
  std::string Reload() {
    loader_->Reload();
    std::string problems;
    for (const LoadedFile& file : loader_->files()) absl::StrAppend(&problems, file.problem.message());
    return problems;
  }
  std::string Install(const KeyPair& pair) {
    test::WriteKeyPair(directory_ + "/node", pair);
    return Reload();
  }
  std::string InstallCa(const std::string& pem) {
    test::WriteFile(files_.authorities, pem);
    return Reload();
  }
  void ExpectInUse(const KeyPair& pair, const std::string& authorities) const {
    for (const TlsInUse* side : {loader_->clients(), loader_->peers()}) {
      const TlsFiles& copies = side->files_for_grpc();
      EXPECT_THAT(ReadSmallFile(copies.certificate, kPemFileBytesMax).value(), HasSubstr(pair.certificate));
      EXPECT_THAT(ReadSmallFile(copies.key, kPemFileBytesMax).value(), HasSubstr(pair.key));
      EXPECT_EQ(ReadSmallFile(copies.authorities, kPemFileBytesMax).value(), authorities);
    }
    for (const LoadedFile& file : loader_->files()) {
      EXPECT_EQ(file.pem, file.setting.ends_with("_ca") ? authorities : pair.certificate) << file.setting;
    }
  }

  const std::string directory_ = absl::StrCat("/tmp/fila_tls_loader_", getpid());
  const TlsFiles files_{directory_ + "/node.pem", directory_ + "/node.key", directory_ + "/ca.pem"};
  test::CertificateAuthority ours_{"ours"};
  test::CertificateAuthority other_{"other"};
  const KeyPair first_ = ours_.IssueNode(1);
  std::unique_ptr<TlsLoader> loader_;
};

TEST_F(TlsLoaderTest, ABadPairChangesNeitherSide) {
  const KeyPair next = ours_.IssueNode(1);
  const std::vector<std::string> names = {"URI:spiffe://fila/node/1"};
  const std::vector<std::pair<KeyPair, std::string>> mistakes = {
      {{next.certificate, ""}, "is empty"},
      {{next.certificate, first_.key}, "does not match"},
      {{next.certificate, next.key.substr(0, 100)}, "no PEM key"},
      {{next.certificate.substr(0, 200), next.key}, "no PEM certificate"},
      {{next.certificate + ours_.pem().substr(0, 200), next.key}, "incomplete"},
      {{next.certificate + "-----BEG", next.key}, "incomplete"},
      {ours_.Issue({.names = names, .seconds = -10}), "expired"},
      {ours_.Issue({.names = names, .starts_in_seconds = 600}), "not valid yet"},
      {ours_.Issue({.names = names, .for_servers = false}), "not for servers"},
      {ours_.Issue({.names = names, .for_clients = false}), "rejected by --peer_tls_ca"},
      {ours_.IssueNode(2), "for node 2"},
      {other_.IssueNode(1), "rejected by --peer_tls_ca"}};
  for (const auto& [pair, problem] : mistakes) {
    SCOPED_TRACE(problem);
    EXPECT_THAT(Install(pair), HasSubstr(problem));
    ExpectInUse(first_, ours_.pem());
  }
  std::filesystem::remove(files_.key);
  EXPECT_THAT(Reload(), HasSubstr("can't be read"));
  EXPECT_EQ(Install(first_), "");
  EXPECT_EQ(Install(next), "");
  ExpectInUse(next, ours_.pem());
}

TEST_F(TlsLoaderTest, BadAuthoritiesChangeNeitherSideAndHoldUpNoRenewal) {
  for (const std::string& pem : {std::string("nonsense"), ours_.pem() + other_.pem().substr(0, 200), other_.pem(),
                                 ours_.pem() + ours_.Revoke(ours_.Issue({}), -60)}) {
    EXPECT_THAT(InstallCa(pem), HasSubstr("ca.pem")) << pem;
    const KeyPair next = ours_.IssueNode(1);
    Install(next);
    ExpectInUse(next, ours_.pem());
  }
}

TEST_F(TlsLoaderTest, ACaIsReplacedInThreeStepsWithoutAProblem) {
  const KeyPair next = other_.IssueNode(1);
  EXPECT_EQ(InstallCa(ours_.pem() + other_.pem()), "");
  EXPECT_EQ(Install(next), "");
  EXPECT_EQ(InstallCa(other_.pem()), "");
  ExpectInUse(next, other_.pem());
}

TEST_F(TlsLoaderTest, ANewCaAndItsCertificateCanComeInEitherOrder) {
  const KeyPair next = other_.IssueNode(1);
  Install(next);
  EXPECT_EQ(InstallCa(other_.pem()), "");
  ExpectInUse(next, other_.pem());
  InstallCa(ours_.pem());
  EXPECT_EQ(Install(first_), "");
  ExpectInUse(first_, ours_.pem());
}

TEST_F(TlsLoaderTest, ARevocationCountsDespiteAFailedRenewalAndEvenForTheNodeItself) {
  Install({first_.certificate, "nonsense"});
  for (const KeyPair& revoked : {ours_.Issue({}), first_}) {
    const std::string pem = ours_.pem() + ours_.Revoke(revoked);
    InstallCa(pem);
    ExpectInUse(first_, pem);
  }
}

TEST_F(TlsLoaderTest, ANodeThatTrustsOnlyTheOthersStartsAndRenews) {
  InstallCa(other_.pem());
  Start();
  const KeyPair next = ours_.IssueNode(1);
  EXPECT_EQ(Install(next), "");
  ExpectInUse(next, other_.pem());
}

TEST_F(TlsLoaderTest, ANodeStartsWithACertificateThatIsNotValidYet) {
  Install(ours_.Issue({.names = {"URI:spiffe://fila/node/1"}, .starts_in_seconds = 600}));
  Start();
  EXPECT_EQ(Reload(), "");
}

TEST_F(TlsLoaderTest, ACertificateOnlyForClientsCanComeFromAnyCa) {
  const std::string path = directory_ + "/public";
  test::WriteKeyPair(path, first_);
  loader_ = TlsLoader::Open(
                {.self = NodeId{1}, .clients = {path + ".pem", path + ".key", files_.authorities}, .peers = files_})
                .value();
  const KeyPair next = other_.Issue({});
  test::WriteKeyPair(path, next);
  EXPECT_THAT(Install(ours_.IssueNode(2)), HasSubstr("for node 2"));
  EXPECT_EQ(loader_->clients()->material()->identity.certificate, next.certificate);
}

// gRPC's thread goes on reading them, and ends the process if it finds an empty file there.
TEST_F(TlsLoaderTest, TheCopiesOutliveTheLoader) {
  const TlsFiles copies = loader_->peers()->files_for_grpc();
  loader_.reset();
  EXPECT_THAT(ReadSmallFile(copies.key, kPemFileBytesMax).value_or(""), HasSubstr(first_.key));
  EXPECT_EQ(ReadSmallFile(copies.authorities, kPemFileBytesMax).value_or(""), ours_.pem());
}

TEST(ReloadReport, ReportsOnlyAFailureThatLasts) {
  ReloadReport report;
  for (const char* problem : {"bad", "bad", "", "bad", "bad"}) {
    report.Note("tls_cert", problem);
    EXPECT_TRUE(report.problems().empty());
  }
  report.Note("tls_cert", "bad \xff");
  EXPECT_THAT(report.problems(), ::testing::ElementsAre("bad ?"));
  EXPECT_EQ(report.failed().front().second, 1U);
  report.Note("tls_cert", "");
  EXPECT_EQ(report.failed().front().second, 0U);
}

}  // namespace
}  // namespace fila::security
