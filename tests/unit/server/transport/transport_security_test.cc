// Peer streams with TLS: which certificates a node accepts, and until when.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/security/tls_loader.h"
#include "tests/support/certificates.h"
#include "tests/unit/server/transport/transport_fixture.h"

namespace fila::transport {
namespace {

using security::PeerSecurity;
using security::TlsLoader;
using test::CertificateAuthority;
using test::KeyPair;
using ::testing::HasSubstr;

class MeshSecurity : public ::testing::Test {
 protected:
  MeshSecurity() : directory_(absl::StrCat("/tmp/fila_mesh_", getpid())) {
    std::filesystem::create_directories(directory_);
    test::WriteFile(Path("ca.pem"), authority_.pem());
  }
  ~MeshSecurity() override { std::filesystem::remove_all(directory_); }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }

  // The security files of a node that uses `pair`, and trusts ca.pem.
  std::unique_ptr<PeerSecurity> Showing(uint32_t id, const KeyPair& pair) {
    const std::string name = absl::StrCat("node", ++made_);
    test::WriteKeyPair(Path(name), pair);
    loaders_.push_back(
        TlsLoader::Open({.self = NodeId{id}, .peers = {Path(name + ".pem"), Path(name + ".key"), Path("ca.pem")}})
            .value());
    return std::make_unique<PeerSecurity>(loaders_.back()->peers());
  }

  // Credentials for a HandDialer that uses `pair`, which is for the node `id`.
  std::shared_ptr<grpc::ChannelCredentials> Dialing(uint32_t id, const KeyPair& pair, uint32_t target) {
    dialers_.push_back(Showing(id, pair));
    return dialers_.back()->ChannelCredentialsFor(NodeId{target});
  }

  std::vector<std::unique_ptr<TlsLoader>> loaders_;  // one for each call of Showing
  CertificateAuthority authority_{"peers"};

 private:
  const std::string directory_;
  int made_ = 0;
  std::vector<std::unique_ptr<PeerSecurity>> dialers_;
};

TEST_F(MeshSecurity, NodesWithValidCertificatesConnect) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  const auto one = Showing(1, authority_.IssueNode(1));
  const auto two = Showing(2, authority_.IssueNode(2));
  TestNode node1(1, addresses, "c1", one.get()), node2(2, addresses, "c1", two.get());
  EXPECT_TRUE(node1.events.Await("connected 2"));
  EXPECT_TRUE(node2.events.Await("connected 1"));
  node2.SendControl(1, 7);
  EXPECT_TRUE(node1.events.AwaitMessages(1));
  node1.mesh->Recheck();
  node2.mesh->Recheck();
  node2.SendControl(1, 8);
  EXPECT_TRUE(node1.events.AwaitMessages(2));
}

// The certificate is valid, but belongs to node 3 of the same cluster, not to node 1.
TEST_F(MeshSecurity, APeerThatClaimsAnotherIdIsRefused) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress(), FreeAddress()};
  const auto two = Showing(2, authority_.IssueNode(2));
  TestNode node2(2, addresses, "c1", two.get());
  HandDialer dialer(addresses[1], Dialing(3, authority_.IssueNode(3), 2));
  EXPECT_TRUE(dialer.Write(HelloOf(1, 2, 3)));
  const grpc::Status end = dialer.Finish();
  EXPECT_EQ(end.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(end.error_message(), HasSubstr("it is 1 and shows the certificate of node 3"));
  EXPECT_TRUE(node2.events.Await("rejected 1"));
  EXPECT_EQ(node2.events.Count("connected 1"), 0u);
}

TEST_F(MeshSecurity, ADialerStopsAtAWrongCertificate) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  const auto one = Showing(1, authority_.IssueNode(1));
  const auto three = Showing(3, authority_.IssueNode(3));  // behind the address of node 2
  TestNode node2(2, addresses, "c1", three.get());
  TestNode node1(1, addresses, "c1", one.get());
  EXPECT_TRUE(node1.events.Await("rejected 2"));
  EXPECT_THAT(node1.events.last_reason(), HasSubstr("certificate is that of node 3"));
  EXPECT_EQ(node2.events.Count("connected 1"), 0u);
}

TEST_F(MeshSecurity, WithoutATrustedCertificateThereIsNoStream) {
  CertificateAuthority strangers("peers");
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  const auto two = Showing(2, authority_.IssueNode(2));
  TestNode node2(2, addresses, "c1", two.get());
  for (const auto& credentials : {Dialing(1, strangers.IssueNode(1), 2), grpc::InsecureChannelCredentials(),
                                  grpc::experimental::TlsCredentials({})}) {
    const auto stub = PeerService::NewStub(grpc::CreateChannel(addresses[1], credentials));
    grpc::ClientContext context;
    const auto stream = stub->Exchange(&context);
    EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  }
  EXPECT_EQ(node2.events.Count("connected 1"), 0u);
}

TEST_F(MeshSecurity, ARevokedCertificateEndsTheStreamAndGetsNoNewOne) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  const KeyPair stolen = authority_.IssueNode(1);
  const auto one = Showing(1, stolen);
  const auto two = Showing(2, authority_.IssueNode(2));
  TestNode node1(1, addresses, "c1", one.get()), node2(2, addresses, "c1", two.get());
  ASSERT_TRUE(node2.events.Await("connected 1"));
  test::WriteFile(Path("ca.pem"), authority_.pem() + authority_.Revoke(stolen));
  loaders_[1]->Reload();
  node2.mesh->Recheck();
  EXPECT_TRUE(node2.events.Await("disconnected 1"));
  EXPECT_THAT(node2.events.last_reason(), HasSubstr("revoked"));
  EXPECT_TRUE(node1.events.Await("refused 2", 2)) << "it tries again, in vain";
  EXPECT_EQ(node2.events.Count("connected 1"), 1u);
}

TEST_F(MeshSecurity, ADialerEndsItsStreamIfThePeersCertificateIsRevoked) {
  const std::vector<std::string> addresses{FreeAddress(), FreeAddress()};
  const KeyPair stolen = authority_.IssueNode(2);
  const auto one = Showing(1, authority_.IssueNode(1));
  const auto two = Showing(2, stolen);
  TestNode node1(1, addresses, "c1", one.get()), node2(2, addresses, "c1", two.get());
  ASSERT_TRUE(node1.events.Await("connected 2"));
  test::WriteFile(Path("ca.pem"), authority_.pem() + authority_.Revoke(stolen));
  loaders_[0]->Reload();
  node1.mesh->Recheck();
  EXPECT_TRUE(node1.events.Await("disconnected 2"));
  EXPECT_TRUE(node1.events.Await("rejected 2"));
  EXPECT_THAT(node1.events.last_reason(), HasSubstr("revoked"));
}

}  // namespace
}  // namespace fila::transport
