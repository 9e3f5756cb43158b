// Security::credentials, for a channel that the user opens, and where a token may go without TLS.
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "fila/event_reader.h"
#include "fila/security.h"
#include "fila/snapshot.h"
#include "fila/v1/cluster.grpc.pb.h"
#include "tests/support/certificates.h"

namespace fila::client {
namespace {

// A server that requires a certificate of `ours_`, and a client whose files all come from `other_`.
class OwnChannel : public ::testing::Test {
 protected:
  OwnChannel() {
    const test::KeyPair pair = ours_.IssueNode(1);
    grpc::SslServerCredentialsOptions options(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
    options.pem_root_certs = ours_.pem();
    options.pem_key_cert_pairs.push_back({pair.key, pair.certificate});
    server_ = grpc::ServerBuilder()
                  .AddListeningPort("127.0.0.1:0", grpc::SslServerCredentials(options), &port_)
                  .RegisterCallbackGenericService(&service_)
                  .BuildAndStart();
    std::filesystem::create_directories(directory_);
    test::WriteFile(files_.tls_ca, other_.pem());
    test::WriteKeyPair(directory_ + "/client", other_.Issue({}));
  }
  ~OwnChannel() override { std::filesystem::remove_all(directory_); }

  // The Security ends before the channel does.
  std::shared_ptr<grpc::Channel> Open() const {
    auto channel =
        grpc::CreateChannel(absl::StrCat("127.0.0.1:", port_), Security::Open(files_).value()->credentials());
    channel->GetState(/*try_to_connect=*/true);
    return channel;
  }
  static bool Connects(grpc::Channel& channel) {
    return channel.WaitForConnected(std::chrono::system_clock::now() + std::chrono::minutes(1));
  }

  const std::string directory_ = absl::StrCat("/tmp/fila_own_channel_", getpid());
  const SecurityFiles files_{directory_ + "/ca.pem", directory_ + "/client.pem", directory_ + "/client.key"};
  test::CertificateAuthority ours_{"ours"};
  test::CertificateAuthority other_{"other"};
  grpc::CallbackGenericService service_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(OwnChannel, FollowsItsFiles) {
  const auto channel = Open();
  test::WriteKeyPair(directory_ + "/client", ours_.Issue({}));
  test::WriteFile(files_.tls_ca, ours_.pem());
  EXPECT_TRUE(Connects(*channel));
}

// A shell empties the file before the command that is to fill it has started.
TEST_F(OwnChannel, KeepsItsKeyWhileTheFileIsEmpty) {
  test::WriteKeyPair(directory_ + "/client", ours_.Issue({}));
  const auto channel = Open();
  test::WriteFile(files_.tls_key, "");
  test::WriteFile(files_.tls_ca, ours_.pem());  // so a connection shows that the files were read again
  EXPECT_TRUE(Connects(*channel));
}

// They have a thread of their own.
TEST_F(OwnChannel, CredentialsEndWithTheirLastOwner) {
  const std::weak_ptr<grpc::ChannelCredentials> credentials = Security::Open(files_).value()->credentials();
  EXPECT_TRUE(credentials.expired());
}

// A client with a token and without TLS.
class PlainToken : public ::testing::Test {
 protected:
  PlainToken() {
    test::WriteFile(path_, "secret");
    security_ = Security::Open({.token_file = path_}).value();
  }
  ~PlainToken() override { std::filesystem::remove(path_); }

  const std::string path_ = absl::StrCat("/tmp/fila_plain_token_", getpid());
  std::shared_ptr<const Security> security_;
};

TEST_F(PlainToken, GoesOnlyToLoopback) {
  for (const char* address : {"LocalHost:1", "127.9.8.7:1", "[::1]:1", "[::ffff:127.0.0.1]:1"}) {
    EXPECT_TRUE(security_->CheckServer(address).ok()) << address;
  }
  for (const char* address : {"node.test:1", "128.0.0.1:1", "[::]:1", "[::ffff:10.0.0.1]:1", "localhost.test:1",
                              "127.0.0.1.test:1", "::1:80", "ipv4:10.0.0.1:1,127.0.0.1:1"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(security_->CheckServer(address))) << address;
  }
}

TEST_F(PlainToken, StartsNoStreamToAnotherHost) {
  const absl::Status refusal = security_->CheckServer("0.0.0.0:1");
  EXPECT_EQ(ReadSnapshot("0.0.0.0:1", security_, absl::Minutes(1), nullptr), refusal);
  EventReader reader("0.0.0.0:1", security_, {});
  v1::WatchEventsResponse response;
  EXPECT_FALSE(reader.Read(&response));
  EXPECT_EQ(reader.Finish(), refusal);
}

// A socket in the file system is the one address beside loopback that every machine has.
TEST_F(PlainToken, LetsAnOwnChannelConnectOnlyToLoopback) {
  const std::string other = absl::StrCat("unix:", path_, ".socket");
  grpc::CallbackGenericService service;
  int port = 0;
  const auto server = grpc::ServerBuilder()
                          .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port)
                          .AddListeningPort(other, grpc::InsecureServerCredentials())
                          .RegisterCallbackGenericService(&service)
                          .BuildAndStart();
  const auto call = [this](const std::string& address) {
    grpc::ClientContext context;
    v1::GetClusterStatusResponse response;
    const auto stub = v1::ClusterService::NewStub(grpc::CreateChannel(address, security_->credentials()));
    return stub->GetClusterStatus(&context, {}, &response).error_code();
  };
  EXPECT_EQ(call(absl::StrCat("127.0.0.1:", port)), grpc::StatusCode::UNIMPLEMENTED);
  EXPECT_EQ(call(other), grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace fila::client
