// The HTTP pages over TLS: certificates of both sides, and clients whose handshake fails.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "server/frontend/http/server/http_server.h"
#include "server/security/tls_loader.h"
#include "tests/support/certificates.h"
#include "tests/support/line_socket.h"

namespace fila::http {
namespace {

using test::CertificateAuthority;
using test::KeyPair;
using test::WriteFile;
using test::WriteKeyPair;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using testing::LineSocket;
using ::testing::StartsWith;

class HttpTls : public ::testing::Test {
 protected:
  HttpTls() : directory_(absl::StrCat("/tmp/fila_http_tls_", getpid())) {
    std::filesystem::create_directories(directory_);
    WriteFile(Path("ca.pem"), authority_.pem());
    WriteKeyPair(Path("server"), authority_.Issue({.common_name = "first", .names = {"IP:127.0.0.1"}}));
    WriteKeyPair(Path("client"), authority_.Issue({}));
  }
  ~HttpTls() override {
    SSL_SESSION_free(last_session_);
    server_.reset();
    std::filesystem::remove_all(directory_);
  }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }

  void Serve(const std::string& authorities = "") {
    loader_ = security::TlsLoader::Open({.clients = {Path("server.pem"), Path("server.key"), authorities}}).value();
    auto server = HttpServer::Listen({.host = "127.0.0.1", .tls = loader_->clients()});
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    server_->Start({{"/page", Page([](const Request& request) {
                       const std::vector<std::string> parts = absl::StrSplit(request.certificate, "-----BEGIN");
                       return Response{.body = absl::StrCat("authorization=", request.authorization,
                                                            " certificates=", parts.size() - 1, "\n")};
                     })}});
  }

  // Gets the page. Returns "" if the connection fails. `own` names the client's certificate and key. Like a browser, it
  // offers to resume the last session.
  std::string Get(const std::string& own = "", std::string* server_name = nullptr) {
    SSL_CTX* context = SSL_CTX_new(TLS_client_method());
    SSL_CTX_load_verify_locations(context, Path("ca.pem").c_str(), nullptr);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);  // send only the certificates of the file
    if (!own.empty()) {
      SSL_CTX_use_certificate_chain_file(context, Path(own + ".pem").c_str());
      SSL_CTX_use_PrivateKey_file(context, Path(own + ".key").c_str(), SSL_FILETYPE_PEM);
    }
    BIO* connection = BIO_new_ssl_connect(context);
    BIO_set_conn_hostname(connection, absl::StrCat("127.0.0.1:", server_->port()).c_str());
    SSL* ssl = nullptr;
    BIO_get_ssl(connection, &ssl);
    if (last_session_ != nullptr) SSL_set_session(ssl, last_session_);
    std::string text;
    if (BIO_do_connect(connection) == 1 && BIO_do_handshake(connection) == 1) {
      char name[64] = "";
      X509* shown = SSL_get1_peer_certificate(ssl);
      X509_NAME_get_text_by_NID(X509_get_subject_name(shown), NID_commonName, name, sizeof(name));
      X509_free(shown);
      if (server_name != nullptr) *server_name = name;
      BIO_puts(connection, "GET /page HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer x\r\nConnection: close\r\n\r\n");
      char some[1024];
      for (int got = 0; (got = BIO_read(connection, some, sizeof(some))) > 0;)
        text.append(some, static_cast<size_t>(got));
      SSL_SESSION_free(std::exchange(last_session_, SSL_get1_session(ssl)));
    }
    BIO_free_all(connection);
    SSL_CTX_free(context);
    ERR_clear_error();
    return text;
  }

  CertificateAuthority authority_{"http"};
  std::unique_ptr<security::TlsLoader> loader_;
  std::unique_ptr<HttpServer> server_;

 private:
  const std::string directory_;
  SSL_SESSION* last_session_ = nullptr;
};

TEST_F(HttpTls, ServesAPageAndPassesItTheCallersCredentials) {
  Serve();
  EXPECT_THAT(Get(), EndsWith("authorization=Bearer x certificates=0\n"));
}

TEST_F(HttpTls, AClientCertificateIsOptional) {
  Serve(Path("ca.pem"));
  EXPECT_THAT(Get(), EndsWith("certificates=0\n")) << "health checks need none";
  EXPECT_THAT(Get("client"), EndsWith("certificates=1\n"));
  CertificateAuthority strangers("http");
  WriteKeyPair(Path("stranger"), strangers.Issue({}));
  EXPECT_EQ(Get("stranger"), "");
}

TEST_F(HttpTls, APageAlsoGetsTheCallersIntermediateCertificates) {
  Serve(Path("ca.pem"));
  const KeyPair pair = authority_.Issue({});
  WriteKeyPair(Path("chained"), {.certificate = pair.certificate + authority_.pem(), .key = pair.key});
  EXPECT_THAT(Get("chained"), EndsWith("certificates=2\n"));
  EXPECT_THAT(Get("chained"), EndsWith("certificates=2\n")) << "although the client would resume its session";
}

TEST_F(HttpTls, PlainTextAndSilentConnectionsAreClosedWithoutDelayingOthers) {
  Serve();
  std::vector<LineSocket> others;
  for (int i = 0; i < 50; ++i) {
    others.push_back(LineSocket::ConnectTo(server_->port()));
    if (i % 2 == 0) {
      ASSERT_TRUE(others.back().Send("GET /page HTTP/1.1\r\nHost: a\r\n\r\n"));
    }
  }
  EXPECT_THAT(Get(), StartsWith("HTTP/1.1 200"));
  for (LineSocket& other : others) {
    while (other.ReadLine(absl::Seconds(20))) {
    }
  }
}

TEST_F(HttpTls, ANewCertificateIsUsedWithoutARestartAndABadOneIsIgnored) {
  Serve();
  std::string name;
  EXPECT_NE(Get("", &name), "");
  EXPECT_EQ(name, "first");
  WriteFile(Path("server.pem"), "no certificate");
  loader_->Reload();
  EXPECT_NE(Get("", &name), "") << "the old one is kept";
  EXPECT_EQ(name, "first");
  WriteKeyPair(Path("server"), authority_.Issue({.common_name = "second", .names = {"IP:127.0.0.1"}}));
  loader_->Reload();
  EXPECT_NE(Get("", &name), "");
  EXPECT_EQ(name, "second");
}

TEST_F(HttpTls, FilesThatDoNotMatchAreReportedBeforeAnythingListens) {
  WriteKeyPair(Path("other"), authority_.Issue({}));
  const auto loader = security::TlsLoader::Open({.clients = {Path("server.pem"), Path("other.key"), ""}});
  EXPECT_THAT(loader.status().message(), HasSubstr("--tls_key"));
}

}  // namespace
}  // namespace fila::http
