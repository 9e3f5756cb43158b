// The server for the HTTP pages: its answers, and how it copes with bad clients.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <semaphore>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/frontend/http/server/http_server.h"
#include "tests/support/http_get.h"

namespace fila::http {
namespace {

using ::testing::AllOf;
using testing::Exchange;
using ::testing::HasSubstr;
using testing::HttpGet;
using testing::HttpResult;
using testing::kHttpBound;
using testing::LineSocket;
using ::testing::Not;
using testing::ReadResponse;
using ::testing::StartsWith;

Handlers OnePage() {
  return {{"/page", Page([](const Request&) { return Response{.body = "hello\n"}; })}};
}

class HttpServerTest : public ::testing::Test {
 protected:
  void Serve(HttpOptions options = {}, Handlers handlers = OnePage(), Trusts trusts = nullptr) {
    options.host = "127.0.0.1";
    absl::StatusOr<std::unique_ptr<HttpServer>> server = HttpServer::Listen(std::move(options));
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    server_->Start(std::move(handlers), std::move(trusts));
  }
  LineSocket Connect() { return LineSocket::ConnectTo(server_->port()); }
  HttpResult Ask(std::string_view request) { return Exchange(server_->port(), request); }

  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, AnswersWithLengthAndType) {
  Serve();
  EXPECT_THAT(Ask("GET /page HTTP/1.1\r\nHost: a\r\n\r\n").head,
              AllOf(StartsWith("HTTP/1.1 200 OK\r\n"), HasSubstr("Content-Length: 6\r\n"),
                    HasSubstr("Content-Type: text/plain")));
  const HttpResult old = Ask("GET /page?query=1 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  EXPECT_EQ(old.body, "hello\n");
  EXPECT_THAT(old.head, AllOf(StartsWith("HTTP/1.0 200"), HasSubstr("Connection: keep-alive\r\n")));
}

TEST_F(HttpServerTest, OnlyHttp10CanDoWithoutHost) {
  Serve();
  const HttpResult refused = Ask("GET /page HTTP/1.1\r\n\r\n");
  EXPECT_EQ(refused.status, 400);
  EXPECT_THAT(refused.body, HasSubstr("needs a Host"));
  EXPECT_EQ(Ask("GET /page HTTP/1.0\r\n\r\n").status, 200);
}

TEST_F(HttpServerTest, HeadIsAPageWithoutItsBody) {
  Serve();
  const HttpResult result = Ask("HEAD /page HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(result.head, AllOf(StartsWith("HTTP/1.1 200 OK\r\n"), HasSubstr("Content-Length: 6\r\n")));
  EXPECT_EQ(result.body, "");
}

TEST_F(HttpServerTest, OtherPathsAndMethodsAreRefusedWithAnExplanation) {
  Serve();
  EXPECT_THAT(Ask("GET / HTTP/1.1\r\nHost: a\r\n\r\n").body, HasSubstr("/page"));
  for (const char* path : {"/", "/../page", "/page/", "/pages"}) {
    EXPECT_EQ(HttpGet(server_->port(), path).status, 404) << path;
  }
  for (const std::string method : {"POST", "PUT", "DELETE", "OPTIONS", "PATCH"}) {
    const HttpResult result = Ask(method + " /page HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n");
    EXPECT_EQ(result.status, 405) << method;
    EXPECT_THAT(result.head, HasSubstr("Allow: GET, HEAD\r\n"));
  }
}

TEST_F(HttpServerTest, InvalidHttpIsABadRequest) {
  Serve();
  for (const char* request : {"hello\r\n\r\n", "GET /page\r\n\r\n", "GET /page HTTP/9.9\r\n\r\n",
                              "GET /page HTTP/1.1\r\nHost: a\r\nno colon\r\n\r\n", "\1\2\r\n\r\n",
                              "POST /page HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n"}) {
    EXPECT_EQ(Ask(request).status, 400) << request;
  }
}

TEST_F(HttpServerTest, AConnectionServesOneRequestAfterTheOther) {
  Serve();
  LineSocket socket = Connect();
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(socket.Send("GET /page HTTP/1.1\r\nHost: a\r\n\r\n"));
    EXPECT_EQ(ReadResponse(&socket).body, "hello\n");
  }
  ASSERT_TRUE(
      socket.Send("GET /page HTTP/1.1\r\nHost: a\r\n\r\nGET /none HTTP/1.1\r\nHost: a\r\n\r\nGET /page "
                  "HTTP/1.1\r\nHost: a\r\n\r\n"));
  EXPECT_EQ(ReadResponse(&socket).status, 200);
  EXPECT_EQ(ReadResponse(&socket).status, 404);
  EXPECT_EQ(ReadResponse(&socket).status, 200);
  ASSERT_TRUE(socket.Send("GET /page HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"));
  EXPECT_EQ(ReadResponse(&socket).status, 200);
  EXPECT_TRUE(socket.EndsWithin(kHttpBound));
}

TEST_F(HttpServerTest, ANewClientGetsThePlaceOfAnIdleOne) {
  Serve({.connections_max = 2});
  LineSocket idle = Connect();
  ASSERT_TRUE(idle.Send("GET /page HTTP/1.1\r\nHost: a\r\n\r\n"));
  EXPECT_EQ(ReadResponse(&idle).status, 200);
  LineSocket silent = Connect();
  EXPECT_EQ(HttpGet(server_->port(), "/page").status, 200);
  EXPECT_TRUE(idle.EndsWithin(kHttpBound));
}

TEST_F(HttpServerTest, ANewClientGetsThePlaceOfOneWhoseRequestIsUnfinished) {
  Serve({.connections_max = 1});
  LineSocket unfinished = Connect();
  ASSERT_TRUE(unfinished.Send("POST /page HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"));
  EXPECT_EQ(unfinished.ReadLine(kHttpBound), "HTTP/1.1 100 Continue\r");
  EXPECT_EQ(HttpGet(server_->port(), "/page").status, 200);
}

// Sends the size of the body back.
Handlers Echo() {
  return {{"/e/", [](const Request& request, const std::shared_ptr<Reply>& reply) {
             reply->Send({.body = absl::StrCat(request.method, " ", request.path, " ", request.query, " ",
                                               request.body.size(), "\n")});
           }}};
}

TEST_F(HttpServerTest, AHandlerGetsTheWholeRequest) {
  Serve({}, Echo());
  EXPECT_EQ(Ask("POST /e/b?c=d HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc").body, "POST /e/b c=d 3\n");
  LineSocket socket = Connect();
  ASSERT_TRUE(socket.Send("POST /e/ HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\nExpect: 100-continue\r\n\r\n"));
  EXPECT_EQ(socket.ReadLine(kHttpBound), "HTTP/1.1 100 Continue\r");
  EXPECT_EQ(socket.ReadLine(kHttpBound), "\r");
  ASSERT_TRUE(socket.Send(std::string(100'000, 'x')));
  EXPECT_EQ(ReadResponse(&socket).body, "POST /e/  100000\n");
}

std::string HeadOfBody(size_t bytes, const char* more = "") {
  return absl::StrCat("POST /e/ HTTP/1.1\r\nHost: a\r\n", more, "Content-Length: ", bytes, "\r\n\r\n");
}

// Uploads that take all the room for bodies, and send nothing.
std::vector<LineSocket> StalledUploads(int port) {
  std::vector<LineSocket> stalled;
  for (int i = 0; i < 4; ++i) {
    stalled.push_back(LineSocket::ConnectTo(port));
    EXPECT_TRUE(stalled.back().Send(HeadOfBody(kBodyLimits.bytes / 4, "Expect: 100-continue\r\n")));
    EXPECT_EQ(stalled.back().ReadLine(kHttpBound), "HTTP/1.1 100 Continue\r");
  }
  return stalled;
}

TEST_F(HttpServerTest, ALargeBodyWaitsForRoomAndSmallerOnesPass) {
  Serve({}, Echo());
  std::vector<LineSocket> stalled = StalledUploads(server_->port());
  LineSocket waiting = Connect();
  ASSERT_TRUE(waiting.Send(HeadOfBody(1 << 20, "Expect: 100-continue\r\n")));
  EXPECT_EQ(Ask(HeadOfBody(3) + "ack").status, 200);
  EXPECT_EQ(Ask(HeadOfBody(200'000) + std::string(200'000, 'x')).status, 200);
  EXPECT_EQ(waiting.ReadLine(absl::Milliseconds(1)), std::nullopt);
  stalled.clear();
  EXPECT_EQ(waiting.ReadLine(kHttpBound), "HTTP/1.1 100 Continue\r");
  EXPECT_EQ(waiting.ReadLine(kHttpBound), "\r");
  ASSERT_TRUE(waiting.Send(std::string(1 << 20, 'x')));
  EXPECT_EQ(ReadResponse(&waiting).body, "POST /e/  1048576\n");
}

TEST_F(HttpServerTest, LargeBodiesWithoutRoomAreRefusedBeforeTheyArrive) {
  Serve({.room_limit = absl::Milliseconds(1)}, Echo());
  EXPECT_EQ(Ask(HeadOfBody(1'000'000'000'000)).status, 413);
  const std::string chunked = "POST /e/ HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n100000\r\n" +
                              std::string(1 << 20, 'x') + "\r\n0\r\n\r\n";
  const std::vector<LineSocket> stalled = StalledUploads(server_->port());
  EXPECT_EQ(Ask(HeadOfBody(1 << 20)).status, 503);
  EXPECT_EQ(Ask(chunked).status, 503) << "chunks count too";
}

TEST_F(HttpServerTest, PagesOfOtherSitesCanNotSendRequests) {
  Serve({}, Echo());
  const auto post_from = [&](const std::string& origin) {
    return Ask("POST /e/ HTTP/1.1\r\nHost: localhost:8080\r\nOrigin: " + origin + "\r\nContent-Length: 0\r\n\r\n")
        .status;
  };
  EXPECT_EQ(post_from("http://localhost:8080"), 200);
  for (const char* origin : {"https://evil.example", "http://localhost:8081", "null"})
    EXPECT_EQ(post_from(origin), 403);
}

TEST_F(HttpServerTest, PagesOfTrustedSitesCan) {
  Serve({}, Echo(), [](const std::string& origin) { return origin == "http://friend:8080"; });
  const std::string from = " /e/ HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\nOrigin: http://friend:8080\r\n\r\n";
  for (const char* method : {"GET", "POST", "OPTIONS"}) {
    const HttpResult result = Ask(method + from);
    EXPECT_EQ(result.status / 100, 2);
    EXPECT_THAT(result.head, HasSubstr("Access-Control-Allow-Origin: http://friend:8080\r\n"));
  }
  EXPECT_THAT(Ask("GET /e/ HTTP/1.1\r\nHost: a\r\nOrigin: http://foe:8080\r\n\r\n").head,
              Not(HasSubstr("Access-Control")));
}

TEST_F(HttpServerTest, AResponseInPartsEndsWithTheConnection) {
  Serve({}, {{"/", [](const Request&, std::shared_ptr<Reply> reply) {
                reply->Begin({.body = "one\n"}, [reply] { reply->Write("two\n", [reply] {}); });
              }}});
  const HttpResult result = Ask("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_EQ(result.body, "one\ntwo\n");
  EXPECT_THAT(result.head, AllOf(HasSubstr("Connection: close\r\n"), Not(HasSubstr("Content-Length"))));
}

TEST_F(HttpServerTest, AHandlerLearnsThatItsClientHasLeft) {
  std::promise<void> gone;
  std::promise<std::shared_ptr<Reply>> waiting;
  Serve({}, {{"/", [&](const Request&, std::shared_ptr<Reply> reply) {
                reply->WaitFor([&] { gone.set_value(); });
                waiting.set_value(std::move(reply));
              }}});
  LineSocket client = Connect();
  ASSERT_TRUE(client.Send("GET / HTTP/1.1\r\nHost: a\r\n\r\n"));
  const std::shared_ptr<Reply> reply = waiting.get_future().get();
  client.Close();
  gone.get_future().get();
}

TEST_F(HttpServerTest, AHandlerLearnsItAlsoFromAClientThatHadSentMore) {
  std::promise<void> gone;
  std::promise<std::shared_ptr<Reply>> waiting;
  Serve({}, {{"/", [&](const Request&, std::shared_ptr<Reply> reply) {
                reply->WaitFor([&] { gone.set_value(); });
                waiting.set_value(std::move(reply));
              }}});
  LineSocket client = Connect();
  ASSERT_TRUE(client.Send("GET / HTTP/1.1\r\nHost: a\r\n\r\n\r\n"));
  const std::shared_ptr<Reply> reply = waiting.get_future().get();
  ASSERT_TRUE(client.Send("GET / HTTP/1.1\r\nHost: a\r\n\r\n"));
  client.Close();
  EXPECT_EQ(gone.get_future().wait_for(std::chrono::seconds(20)), std::future_status::ready);
}

TEST_F(HttpServerTest, AHandlerThatForgetsToAnswerEndsTheConnection) {
  Serve({}, {{"/", [](const Request&, const std::shared_ptr<Reply>&) {}}});
  EXPECT_EQ(Ask("GET / HTTP/1.1\r\nHost: a\r\n\r\n").status, 0);
}

TEST_F(HttpServerTest, OnlyAQuickHandlerRunsOnTheServersThread) {
  std::atomic<std::thread::id> servers;
  const auto is_quick = [&servers](const Request& request) {
    servers = std::this_thread::get_id();
    return request.query == "quick";
  };
  const auto where = [&servers](const Request&) {
    return Response{.body = std::this_thread::get_id() == servers.load() ? "here\n" : "elsewhere\n"};
  };
  server_ = HttpServer::Listen({.host = "127.0.0.1"}).value();
  server_->Start({{"/", Page(where)}}, nullptr, is_quick);
  EXPECT_EQ(HttpGet(server_->port(), "/?quick").body, "here\n");
  EXPECT_EQ(HttpGet(server_->port(), "/?slow").body, "elsewhere\n");
  server_->Shutdown();
}

TEST_F(HttpServerTest, ServesManyClientsAtOnce) {
  Serve();
  std::vector<std::thread> clients;
  std::atomic<int> served{0};
  for (int i = 0; i < 16; ++i) {
    clients.emplace_back([&] {
      for (int j = 0; j < 20; ++j) served += HttpGet(server_->port(), "/page").body == "hello\n" ? 1 : 0;
    });
  }
  for (std::thread& client : clients) client.join();
  EXPECT_EQ(served, 16 * 20);
}

TEST_F(HttpServerTest, ARequestInSmallPiecesIsAnswered) {
  Serve();
  LineSocket socket = Connect();
  for (const char byte : std::string("GET /page HTTP/1.1\r\nHost: a\r\n\r\n")) ASSERT_TRUE(socket.Send({&byte, 1}));
  EXPECT_EQ(ReadResponse(&socket).body, "hello\n");
}

TEST_F(HttpServerTest, AnUnreadBodyDoesNotPreventTheAnswer) {
  Serve();
  LineSocket socket = Connect();
  ASSERT_TRUE(socket.Send("POST /page HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n"));
  ASSERT_TRUE(socket.Send(std::string(100'000, 'x')));
  EXPECT_EQ(ReadResponse(&socket).status, 405);
}

TEST_F(HttpServerTest, ASlowClientIsCutAndDelaysNobody) {
  Serve({.request_limit = absl::Milliseconds(300)});
  std::vector<LineSocket> slow;
  for (int i = 0; i < 100; ++i) {
    slow.push_back(Connect());
    ASSERT_TRUE(slow.back().Send("GET /page HTTP/1.1\r\nHost: a\r\nX: "));
  }
  EXPECT_EQ(HttpGet(server_->port(), "/page").status, 200);
  for (LineSocket& socket : slow) EXPECT_EQ(ReadResponse(&socket).status, 408);
}

TEST_F(HttpServerTest, AClientThatSaysNothingIsCut) {
  Serve({.request_limit = absl::Milliseconds(100)});
  LineSocket idle = Connect();
  EXPECT_EQ(ReadResponse(&idle).status, 408);
}

TEST_F(HttpServerTest, TheLimitOfOneStepDoesNotApplyToTheNext) {
  Serve({.request_limit = absl::Milliseconds(300)});
  LineSocket kept = Connect();
  ASSERT_TRUE(kept.Send("GET /page HTTP/1.1\r\nHost: a\r\n\r\n"));
  EXPECT_EQ(ReadResponse(&kept).status, 200);
  LineSocket silent = Connect();
  EXPECT_EQ(ReadResponse(&silent).status, 408);  // so the first limit of `kept` has passed too
  ASSERT_TRUE(kept.Send("GET /page HTTP/1.1\r\nHost: a\r\n\r\n"));
  EXPECT_EQ(ReadResponse(&kept).status, 200);
  ASSERT_TRUE(kept.Send("GET /page HTTP/1.1\r\n"));
  EXPECT_EQ(ReadResponse(&kept).status, 408) << "long before an idle connection would be closed";
}

TEST_F(HttpServerTest, HeadersAreBounded) {
  Serve();
  LineSocket socket = Connect();
  ASSERT_TRUE(socket.Send("GET /page HTTP/1.1\r\nHost: a\r\n"));
  const std::string header = "X: " + std::string(1000, 'x') + "\r\n";
  for (size_t sent = 0; sent < 4 * kHeadBytesMax && socket.Send(header); sent += header.size()) {
  }
  EXPECT_EQ(ReadResponse(&socket).status, 431);
}

TEST_F(HttpServerTest, AnIncompleteRequestIsABadRequest) {
  Serve();
  LineSocket socket = Connect();
  ASSERT_TRUE(socket.Send("GET /page HTTP/1.1\r\nHost: a"));
  socket.EndSending();
  EXPECT_EQ(ReadResponse(&socket).status, 400);
}

TEST_F(HttpServerTest, AConnectionAboveTheLimitGetsAnError) {
  std::counting_semaphore<> begun{0};
  std::counting_semaphore<> go{0};
  Serve({.connections_max = 3}, {{"/busy", Page([&](const Request&) {
                                    begun.release();
                                    go.acquire();
                                    return Response{.body = "done\n"};
                                  })}});
  std::vector<LineSocket> busy;
  for (int i = 0; i < 3; ++i) {
    busy.push_back(Connect());
    ASSERT_TRUE(busy.back().Send("GET /busy HTTP/1.1\r\nHost: a\r\n\r\n"));
    begun.acquire();
  }
  EXPECT_EQ(HttpGet(server_->port(), "/other").status, 503);
  go.release(3);
  for (LineSocket& socket : busy) EXPECT_EQ(ReadResponse(&socket).status, 200);
  // The server learns a moment after the client that a response was sent.
  for (int i = 0; i < 1000 && HttpGet(server_->port(), "/other").status == 503; ++i) {
  }
  EXPECT_EQ(HttpGet(server_->port(), "/other").status, 404) << "there is room again";
}

TEST_F(HttpServerTest, APageThatHangsDoesNotBlockOthers) {
  std::promise<void> let_go;
  std::shared_future<void> go = let_go.get_future().share();
  Handlers handlers = OnePage();
  handlers["/hangs"] = Page([go](const Request&) {
    go.wait();
    return Response{.body = "at last\n"};
  });
  Serve({}, std::move(handlers));
  std::vector<LineSocket> waiting;
  for (size_t i = 0; i + 1 < kHandlerThreads; ++i) {
    waiting.push_back(Connect());
    ASSERT_TRUE(waiting.back().Send("GET /hangs HTTP/1.1\r\nHost: a\r\n\r\n"));
  }
  EXPECT_EQ(HttpGet(server_->port(), "/page").status, 200);
  let_go.set_value();
  for (LineSocket& socket : waiting) EXPECT_EQ(ReadResponse(&socket).body, "at last\n");
}

TEST_F(HttpServerTest, TheErrorForAPortInUseNamesTheFlag) {
  Serve();
  const absl::Status taken =
      HttpServer::Listen({.host = "127.0.0.1", .port = static_cast<uint16_t>(server_->port())}).status();
  EXPECT_EQ(taken.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(taken.message()), AllOf(HasSubstr("in use"), HasSubstr("--http_port (0: none)")));
  EXPECT_EQ(HttpServer::Listen({.host = "192.0.2.1"}).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(HttpServerTest, AShutdownClosesOpenConnections) {
  Serve();
  LineSocket open = Connect();
  ASSERT_EQ(HttpGet(server_->port(), "/page").status, 200);  // after it, so `open` is accepted
  server_->Shutdown();
  EXPECT_EQ(ReadResponse(&open).status, 0);
  EXPECT_EQ(HttpGet(server_->port(), "/page").status, 0);
  server_->Shutdown();
}

}  // namespace
}  // namespace fila::http
