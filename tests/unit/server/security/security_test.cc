// Certificates and callers: whom a node trusts, and until when.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/common/log.h"
#include "server/security/access.h"
#include "server/security/certificate.h"
#include "server/security/credentials.h"
#include "server/security/expiry.h"
#include "server/security/trust.h"
#include "tests/support/certificates.h"
#include "tests/support/tokens.h"

namespace fila::security {
namespace {

using test::CertificateAuthority;
using test::HashOf;
using test::KeyPair;
using test::WriteFile;
using test::WriteKeyPair;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class SecurityTest : public ::testing::Test {
 protected:
  SecurityTest() : directory_(absl::StrCat("/tmp/fila_security_", getpid())) {
    std::filesystem::create_directories(directory_);
  }
  ~SecurityTest() override { std::filesystem::remove_all(directory_); }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }
  std::string File(const std::string& name, const std::string& text) const {
    WriteFile(Path(name), text);
    return Path(name);
  }

  absl::StatusOr<std::unique_ptr<TlsLoader>> OpenForClients() const {
    return TlsLoader::Open({.clients = {Path("own.pem"), Path("own.key"), Path("ca.pem")}});
  }
  const Trust* Trusting(const std::string& pem) {
    File("ca.pem", pem);
    WriteKeyPair(Path("own"), authority_.Issue({}));
    loader_ = OpenForClients().value();
    return loader_->clients();
  }

  std::unique_ptr<TlsLoader> loader_;
  CertificateAuthority authority_{"one"};

 private:
  const std::string directory_;
};

absl::Status Verdict(const Trust& trust, const KeyPair& pair, Role role = Role::kClient) {
  return trust.Verify({.leaf = pair.certificate, .chain = pair.certificate}, role).status();
}

TEST_F(SecurityTest, ACertificateIsValidIfATrustedAuthorityIssuedIt) {
  const Trust* trust = Trusting(authority_.pem());
  CertificateAuthority other("one");  // the same name, another key
  EXPECT_TRUE(Verdict(*trust, authority_.Issue({})).ok());
  EXPECT_TRUE(absl::IsUnauthenticated(Verdict(*trust, other.Issue({}))));
  EXPECT_THAT(Verdict(*trust, authority_.Issue({.seconds = -10})).message(), HasSubstr("expired"));
  EXPECT_THAT(trust->Verify({}, Role::kClient).status().message(), HasSubstr("no certificate"));
  EXPECT_FALSE(trust->Verify({.leaf = "-----BEGIN nonsense"}, Role::kClient).ok());
}

TEST_F(SecurityTest, AServerCertificateIsNotValidForAClient) {
  const Trust* trust = Trusting(authority_.pem());
  const KeyPair server = authority_.Issue({.for_clients = false});
  EXPECT_TRUE(Verdict(*trust, server, Role::kServer).ok());
  EXPECT_FALSE(Verdict(*trust, server, Role::kClient).ok());
}

TEST_F(SecurityTest, ARevokedCertificateIsNoLongerValid) {
  CertificateAuthority other("two");
  const KeyPair kept = authority_.Issue({});
  const KeyPair revoked = authority_.Issue({});
  const KeyPair others = other.Issue({});
  const Trust* trust = Trusting(authority_.pem() + other.pem());
  EXPECT_TRUE(Verdict(*trust, revoked).ok());
  File("ca.pem", authority_.pem() + other.pem() + authority_.Revoke(revoked));
  loader_->Reload();
  EXPECT_THAT(Verdict(*trust, revoked).message(), HasSubstr("revoked"));
  EXPECT_TRUE(Verdict(*trust, kept).ok());
  EXPECT_TRUE(Verdict(*trust, others).ok()) << "its authority has no list";
}

// Otherwise an attacker could undo later revocations by keeping the list from being renewed.
TEST_F(SecurityTest, AnAuthorityWithAnExpiredRevocationListIsNotTrusted) {
  const KeyPair kept = authority_.Issue({});
  const Trust* trust = Trusting(authority_.pem() + authority_.Revoke(authority_.Issue({}), -60));
  EXPECT_THAT(Verdict(*trust, kept).message(), HasSubstr("CRL has expired"));
  File("ca.pem", authority_.pem() + authority_.Revoke(authority_.Issue({})));
  loader_->Reload();
  EXPECT_TRUE(Verdict(*trust, kept).ok());
}

// Counts the warnings that are logged while it exists.
class Warnings : public google::LogSink {
 public:
  Warnings() { google::AddLogSink(this); }
  ~Warnings() override { google::RemoveLogSink(this); }
  void send(google::LogSeverity severity, const char* /*path*/, const char* /*file*/, int /*line*/,
            const google::LogMessageTime& /*time*/, const char* /*text*/, size_t /*size*/) override {
    if (severity == google::GLOG_WARNING) ++count;
  }

  int count = 0;
};

TEST_F(SecurityTest, TheFirstCertificateOrListToExpireCounts) {
  const auto left = [](const std::string& pem) {
    return absl::ToInt64Minutes(FirstExpiry(pem) - absl::Now() + absl::Seconds(30));
  };
  const std::string day = authority_.Issue({}).certificate;
  const std::string hour = authority_.Issue({.seconds = 3600}).certificate;
  EXPECT_EQ(left(day), 24 * 60);
  EXPECT_EQ(left(day + hour), 60);
  EXPECT_EQ(left(day + authority_.Revoke(authority_.Issue({}), 600)), 10);
  EXPECT_EQ(left(authority_.Issue({.seconds = -600}).certificate), -9);
  EXPECT_EQ(FirstExpiry("nonsense"), absl::InfiniteFuture());
}

TEST_F(SecurityTest, ANodeWarnsOnceADayBeforeItsCertificateExpires) {
  const absl::Time now = absl::Now();
  Expiry expiry;
  LoadedFile file{.setting = "tls_cert", .pem = authority_.Issue({.seconds = 3600}).certificate};
  Warnings warnings;
  expiry.Check(file, now - kExpiryWarning);
  EXPECT_EQ(warnings.count, 0);
  for (const int hours : {0, 1, 23, 24, 25}) expiry.Check(file, now + absl::Hours(hours));
  EXPECT_EQ(warnings.count, 2);
  ASSERT_EQ(expiry.Read().size(), 1U);
  const absl::Time before = expiry.Read().front().second;
  file.pem = authority_.Issue({}).certificate;
  expiry.Check(file, now + absl::Hours(26));
  EXPECT_EQ(warnings.count, 3);
  EXPECT_GT(expiry.Read().front().second, before);
}

TEST_F(SecurityTest, AnInvalidFileChangesNothing) {
  const Trust* trust = Trusting(authority_.pem());
  const KeyPair pair = authority_.Issue({});
  for (const char* wrong : {"", "nonsense", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"}) {
    File("ca.pem", wrong);
    loader_->Reload();
    EXPECT_TRUE(Verdict(*trust, pair).ok()) << wrong;
    EXPECT_THAT(OpenForClients().status().message(), AllOf(HasSubstr("--tls_ca"), HasSubstr("ca.pem")));
  }
}

TEST_F(SecurityTest, ACertificateNamesANodeByExactlyOneUri) {
  const auto node = [](std::vector<std::string> uris) { return NodeOf({.uris = std::move(uris)}); };
  EXPECT_EQ(node({"https://x", "spiffe://fila/node/7"}), NodeId{7});
  for (const char* none :
       {"spiffe://fila/node/07", "spiffe://fila/node/0", "spiffe://fila/node/+7", "spiffe://fila/node/",
        "spiffe://fila/node/7/8", "spiffe://fila/node/99999999", "spiffe://other/node/7", ""}) {
    EXPECT_EQ(node({none}), std::nullopt) << none;
  }
  EXPECT_EQ(node({"spiffe://fila/node/7", "spiffe://fila/node/8"}), std::nullopt);
}

TEST_F(SecurityTest, TheCertificateMustBelongToThisNode) {
  const KeyPair pair = authority_.IssueNode(7);
  WriteKeyPair(Path("node"), pair);
  TlsFiles files{
      .certificate = Path("node.pem"), .key = Path("node.key"), .authorities = File("ca.pem", authority_.pem())};
  EXPECT_TRUE(TlsLoader::Open({.self = NodeId{7}, .peers = files}).ok());
  EXPECT_THAT(TlsLoader::Open({.self = NodeId{8}, .peers = files}).status().message(),
              AllOf(HasSubstr("node 7"), HasSubstr("spiffe://fila/node/8")));
  files.key = File("other.key", authority_.IssueNode(7).key);
  EXPECT_THAT(TlsLoader::Open({.self = NodeId{7}, .peers = files}).status().message(), HasSubstr("--peer_tls_key"));
  files.key = Path("missing.key");
  EXPECT_THAT(TlsLoader::Open({.self = NodeId{7}, .peers = files}).status().message(), HasSubstr("missing.key"));
}

constexpr char kToken[] = "secret-of-billing";

std::string TwoCallers() {
  return absl::StrCat("[[caller]]\nname = \"billing\"\ntokens = [\"", HashOf(kToken), "\"]\n",
                      "enqueue = [\"invoices\", \"mail-*\"]\ndequeue = [\"invoices\"]\n",
                      "[[caller]]\nname = \"ops\"\ncertificates = [\"spiffe://fila/client/ops\", \"ops.example\"]\n",
                      "admin = [\"*\"]\nmonitor = true\n");
}

TEST_F(SecurityTest, ATokenNamesACallerWithItsRights) {
  const auto access = std::move(Access::Open({.auth_file = File("auth.toml", TwoCallers())})).value();
  const absl::StatusOr<Caller> caller = access->Authenticate({.authorization = absl::StrCat("bearer ", kToken)});
  ASSERT_TRUE(caller.ok()) << caller.status();
  EXPECT_EQ(caller->name(), "billing");
  EXPECT_TRUE(caller->May(Permission::kEnqueue, "invoices"));
  EXPECT_TRUE(caller->May(Permission::kEnqueue, "mail-urgent"));
  EXPECT_FALSE(caller->May(Permission::kEnqueue, "mail"));
  EXPECT_FALSE(caller->May(Permission::kEnqueue, "invoices-2"));
  EXPECT_TRUE(caller->May(Permission::kDequeue, "invoices"));
  EXPECT_FALSE(caller->May(Permission::kDequeue, "mail-urgent"));
  EXPECT_FALSE(caller->May(Permission::kAdmin, "invoices"));
  EXPECT_FALSE(caller->May(Permission::kMonitor, "invoices"));
  EXPECT_FALSE(caller->MayEverywhere(Permission::kEnqueue));
}

TEST_F(SecurityTest, WithoutAValidTokenACallerIsUnauthenticated) {
  const auto access = std::move(Access::Open({.auth_file = File("auth.toml", TwoCallers())})).value();
  for (const std::string wrong : {"", "Bearer ", "Bearer wrong", "Basic abc", "secret-of-billing",
                                  "Bearer  secret-of-billing", "Bearer secret-of-billing "}) {
    const absl::Status status = access->Authenticate({.authorization = wrong}).status();
    EXPECT_TRUE(absl::IsUnauthenticated(status)) << wrong;
    EXPECT_THAT(status.message(), Not(HasSubstr("secret"))) << "a token is not repeated";
  }
  EXPECT_TRUE(
      absl::IsUnauthenticated(access->Authenticate({.authorization = "Bearer " + std::string(1 << 20, 'x')}).status()));
}

TEST_F(SecurityTest, ACallerWithoutCredentialsIsAnonymous) {
  const std::string file = TwoCallers() + "[[caller]]\nname = \"anonymous\"\nenqueue = [\"inbox\"]\n";
  const auto access = std::move(Access::Open({.auth_file = File("auth.toml", file)})).value();
  const absl::StatusOr<Caller> caller = access->Authenticate({});
  ASSERT_TRUE(caller.ok());
  EXPECT_TRUE(caller->May(Permission::kEnqueue, "inbox"));
  EXPECT_FALSE(caller->May(Permission::kEnqueue, "invoices"));
  EXPECT_FALSE(access->Authenticate({.authorization = "Bearer wrong"}).ok()) << "a wrong token is not the same as none";
}

TEST_F(SecurityTest, ACertificateNamesACallerUnlessATokenDoes) {
  const Trust* trust = Trusting(authority_.pem());
  const auto access = std::move(Access::Open({.auth_file = File("auth.toml", TwoCallers()), .clients = trust})).value();
  const KeyPair ops = authority_.Issue({.names = {"URI:spiffe://fila/client/ops"}});
  const KeyPair unknown = authority_.Issue({});
  const auto proof = [](const KeyPair& pair, const char* authorization = "") {
    return Proof{.authorization = authorization, .certificate = {.leaf = pair.certificate, .chain = {}}};
  };
  EXPECT_EQ(access->Authenticate(proof(ops))->name(), "ops");
  EXPECT_TRUE(access->Authenticate(proof(ops))->MayEverywhere(Permission::kAdmin));
  EXPECT_EQ(access->Authenticate(proof(ops, "Bearer secret-of-billing"))->name(), "billing");
  EXPECT_FALSE(access->Authenticate(proof(unknown)).ok());
  EXPECT_FALSE(access->Authenticate({.authorization = "Bearer secret-of-billing"}).ok()) << "no certificate";
  CertificateAuthority other("one");
  EXPECT_FALSE(access->Authenticate(proof(other.Issue({.names = {"URI:spiffe://fila/client/ops"}}))).ok());
}

TEST_F(SecurityTest, WithoutAFileAValidCertificateAllowsEverything) {
  const Trust* trust = Trusting(authority_.pem());
  const auto access = std::move(Access::Open({.auth_file = "", .clients = trust})).value();
  const KeyPair pair = authority_.Issue({});
  absl::StatusOr<Caller> caller =
      access->Authenticate({.authorization = "", .certificate = {.leaf = pair.certificate}});
  ASSERT_TRUE(caller.ok());
  EXPECT_TRUE(caller->MayEverywhere(Permission::kAdmin));
  EXPECT_FALSE(access->Authenticate({}).ok());
  File("ca.pem", authority_.pem() + authority_.Revoke(pair));
  loader_->Reload();
  EXPECT_TRUE(absl::IsUnauthenticated(access->Recheck(&*caller)));
}

TEST_F(SecurityTest, AChangedFileAlsoAppliesToOpenCalls) {
  const auto access = std::move(Access::Open({.auth_file = File("auth.toml", TwoCallers())})).value();
  Caller caller = access->Authenticate({.authorization = absl::StrCat("Bearer ", kToken)}).value();
  access->Reload();
  EXPECT_TRUE(access->Recheck(&caller).ok());
  File("auth.toml", "[[caller]\n");
  access->Reload();
  EXPECT_TRUE(access->Recheck(&caller).ok()) << "a wrong file changes nothing";
  File("auth.toml", absl::StrCat("[[caller]]\nname = \"b\"\ntokens = [\"", HashOf(kToken), "\"]\ndequeue = [\"x\"]\n"));
  access->Reload();
  ASSERT_TRUE(access->Recheck(&caller).ok());
  EXPECT_FALSE(caller.May(Permission::kEnqueue, "invoices"));
  EXPECT_TRUE(caller.May(Permission::kDequeue, "x"));
  File("auth.toml", "[[caller]]\nname = \"b\"\ndequeue = [\"x\"]\n");
  access->Reload();
  EXPECT_TRUE(absl::IsUnauthenticated(access->Recheck(&caller)));
}

TEST(AuthFile, MistakesAreReportedWithTheirLineButWithoutTokens) {
  const std::string caller = "[[caller]]\nname = \"a\"\n";
  const std::string hash = HashOf("x");
  const struct {
    std::string text;
    const char* error;
  } kWrong[] = {
      {"", "contains no [[caller]]"},
      {"caller = 1", "contains no [[caller]]"},
      {"caller = [1]", "[[caller]]"},
      {"queue = 1\n" + caller, "\"queue\" is unknown"},
      {"[[caller]]\n", "\"name\""},
      {"[[caller]]\nname = \"\"\ntokens = []", "\"name\""},
      {"[[caller]]\nname = \"a b\"\ntokens = []", "\"name\""},
      {caller + "tokens = [\"secret-token\"]", "f:3: \"tokens\" must contain the SHA-256"},
      {caller + "tokens = [\"sha256:secret-token\"]", "f:3: \"tokens\" must contain the SHA-256"},
      {caller + "tokens = [7]", "list of strings"},
      {caller + "tokens = \"" + hash + "\"", "list of strings"},
      {caller + "tokens = [\"" + hash + "\", \"" + hash + "\"]", "appears twice"},
      {caller + "certificates = [\"a\", \"a\"]", "appears twice"},
      {caller + "certificates = [\"\"]", "empty name"},
      {caller + "tokens = []\nenqueue = [\"Invoices\"]", "f:4: \"Invoices\""},
      {caller + "tokens = []\nenqueue = [\"a*b\"]", "\"a*b\""},
      {caller + "tokens = []\nenqueue = [\"**\"]", "\"**\""},
      {caller + "tokens = []\nenqueue = [\"\"]", "f:4"},
      {caller + "tokens = []\nenqueue = \"a\"", "list of strings"},
      {caller + "tokens = []\nmonitor = \"yes\"", "true or false"},
      {caller + "tokens = []\nenqeue = [\"a\"]", "\"enqeue\" is unknown"},
      {caller + "tokens = []\n" + caller + "tokens = []", "two callers"},
      {"[[caller]]\nname = \"anonymous\"\ntokens = []", "stands for callers without"},
      {caller + "tokens = [\"secret-token", "not valid TOML"},
  };
  for (const auto& [text, error] : kWrong) {
    const absl::Status status = ParseAuthFile("f", text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    EXPECT_THAT(status.message(), AllOf(HasSubstr(error), Not(HasSubstr("secret-token")), Not(HasSubstr("\n"))))
        << text;
  }
}

}  // namespace
}  // namespace fila::security
