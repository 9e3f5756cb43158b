// The HTTP API: every gRPC call as JSON, over real connections.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.grpc.pb.h"
#include "google/protobuf/descriptor.h"
#include "server/frontend/http/api/openapi.h"
#include "server/frontend/http/api/rest_api.h"
#include "server/frontend/http/api/routes.h"
#include "server/frontend/http/api/translation.h"
#include "server/frontend/http/server/http_server.h"
#include "server/frontend/shared/access/authorization.h"
#include "server/frontend/shared/connections/answer_budget.h"
#include "server/security/trust.h"
#include "tests/support/certificates.h"
#include "tests/support/http_get.h"
#include "tests/support/tokens.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::rest {
namespace {

using api::Enqueued;
using nlohmann::json;
using ::testing::HasSubstr;
using testing::HttpResult;
using testing::LineSocket;
using ::testing::Not;

std::string MethodAt(const std::string& verb, const std::string& path) {
  const Match match = FindRoute(verb, path);
  return match.route == nullptr ? "" : std::string(match.route->method.substr(match.route->method.rfind('.') + 1));
}

TEST(RestRoutes, EveryCallHasOneRouteButStreamsOfRequests) {
  std::multiset<std::string> routed;
  for (const Route& route : Routes()) routed.emplace(route.method);
  std::multiset<std::string> expected;
  for (const char* file : {"queue", "admin", "schedule", "set", "worker", "cluster"}) {
    const auto* protos =
        google::protobuf::DescriptorPool::generated_pool()->FindFileByName(absl::StrCat("fila/v1/", file, ".proto"));
    ASSERT_NE(protos, nullptr);
    for (int i = 0; i < protos->service(0)->method_count(); ++i) {
      const auto* method = protos->service(0)->method(i);
      // A snapshot is a file, and not JSON.
      if (!method->client_streaming() && method->name() != "CreateSnapshot") expected.emplace(method->full_name());
    }
  }
  EXPECT_EQ(routed, expected);
}

TEST(RestRoutes, NamesInThePathBecomeFields) {
  EXPECT_EQ(MethodAt("POST", "/v1/queues/mail/tasks"), "Enqueue");
  EXPECT_EQ(MethodAt("POST", "/v1/queues/mail/tasks:dequeue"), "Dequeue");
  EXPECT_EQ(MethodAt("POST", "/v1/queues/mail:pause"), "PauseQueue");
  EXPECT_EQ(MethodAt("GET", "/v1/queues/mail"), "GetQueueStats");
  const Match task = FindRoute("GET", "/v1/queues/mail/tasks/report@2026-12-24T06:00:00Z/%C3%A9%2F%zz");
  ASSERT_NE(task.route, nullptr);
  EXPECT_EQ(task.fields.at("queue"), "mail");
  EXPECT_EQ(task.fields.at("task_id"), "report@2026-12-24T06:00:00Z/é/%zz");
  for (const char* path : {"/v1/queues/", "/v1/queues//tasks", "/v1/queues/a/b", "/v1/queues/a/tasks:pause",
                           "/v1/queues/a/tasks/", "/v1"}) {
    EXPECT_TRUE(FindRoute("GET", path).verbs.empty()) << path;
  }
}

TEST(RestRoutes, AGroupIsFreeTextInThePathOrTheQuery) {
  const auto group = [](const std::string& in_path, const char* query) -> std::string {
    const Match match = FindRoute("PATCH", "/v1/queues/mail/groups/" + in_path);
    if (match.route == nullptr) return "no route";
    const auto request = ReadRequest(match, query, "{}", nullptr);
    return request.ok() ? dynamic_cast<const v1::UpdateGroupRequest&>(**request).group() : "refused";
  };
  EXPECT_EQ(group("a/b:pause%20%C3%A9", ""), "a/b:pause é");
  EXPECT_EQ(group("-", "group=.."), "..");
  EXPECT_EQ(group("-", ""), "-");
  EXPECT_EQ(group("a", "group=b"), "refused");
  EXPECT_EQ(group("%FF", ""), "refused");
}

struct KeptReply final : http::Reply {
  void Send(http::Response response) override { kept.set_value(std::move(response)); }
  void Begin(http::Response, Sent) override {}
  void Write(std::string, Sent) override {}
  void WaitFor(std::function<void()>) override {}
  std::promise<http::Response> kept;
};

class RestTest : public api::ApiTest {
 protected:
  void SetUp() override {
    ApiTest::SetUp();
    rest_ = RestApi::Make(server_->InProcessChannel(), DirectOnes(), access, 3);
    http_ = http::HttpServer::Listen({.host = "127.0.0.1"}).value();
    http_->Start(rest_->handlers(), nullptr, [this](const http::Request& request) { return rest_->IsQuick(request); });
  }
  void TearDown() override {
    http_->Shutdown();
    rest_.reset();
    ApiTest::TearDown();
  }

  HttpResult Ask(const std::string& verb, const std::string& path, const std::string& body = "",
                 const std::string& headers = "") {
    return testing::Exchange(http_->port(), absl::StrCat(verb, " ", path, " HTTP/1.1\r\nHost: a\r\n", headers,
                                                         "Content-Length: ", body.size(), "\r\n\r\n", body));
  }

  // The server's direct methods, which count their calls.
  api::DirectMethods DirectOnes() {
    api::DirectMethods methods = server_->direct_methods();
    for (auto& entry : methods) {
      entry.second = [this, method = entry.second](auto&&... arguments) {
        ++direct_calls_;
        method(std::forward<decltype(arguments)>(arguments)...);
      };
    }
    return methods;
  }

  std::atomic<int> direct_calls_ = 0;
  std::unique_ptr<RestApi> rest_;
  std::unique_ptr<http::HttpServer> http_;
};

TEST_F(RestTest, ATaskGoesInAsJson) {
  backend_.answer_at_once = [](const storage::v1::Command&) { return Enqueued(7); };
  const HttpResult result =
      Ask("POST", "/v1/queues/mail/tasks", R"({"task_id":"one","payload":"aGVsbG8=","priority":3})");
  EXPECT_EQ(result.status, 200);
  EXPECT_THAT(result.head, HasSubstr("Content-Type: application/json\r\n"));
  const json receipt = json::parse(result.body)["receipt"];
  EXPECT_EQ(receipt["task_id"], "one");
  EXPECT_EQ(receipt["index"], "7") << "64-bit numbers are text";
  EXPECT_EQ(receipt["duplicate"], false) << "defaults are shown";
  const storage::v1::EnqueueCommand command = backend_.asked(0).command.enqueue();
  EXPECT_EQ(command.queue(), "mail");
  EXPECT_EQ(command.tasks(0).payload(), "hello");
}

TEST_F(RestTest, OnlySmallCallsOfOneCommandGoWithoutGrpc) {
  backend_.answer_at_once = [](const storage::v1::Command&) { return Enqueued(7); };
  const auto add = [&](size_t bytes) {
    return Ask("POST", "/v1/queues/mail/tasks", R"({"payload_text":")" + std::string(bytes, 'x') + "\"}").status;
  };
  EXPECT_EQ(add(10'000), 200);
  EXPECT_EQ(direct_calls_, 1);
  EXPECT_EQ(add(api::kDirectRequestBytesMax), 200);
  EXPECT_EQ(direct_calls_, 1);
  const http::Request ack = {.method = "POST", .path = "/v1/queues/mail/tasks:ack"};
  EXPECT_TRUE(rest_->IsQuick(ack));
  EXPECT_FALSE(rest_->IsQuick({.method = "POST", .path = ack.path, .certificate = "PEM"}));
  EXPECT_FALSE(rest_->IsQuick({.method = "POST", .path = ack.path, .body = std::string(10'000, ' ')}));
  EXPECT_FALSE(rest_->IsQuick({.method = "POST", .path = "/v1/queues/mail/tasks:dequeue"}));
  EXPECT_FALSE(rest_->IsQuick({.method = "GET", .path = "/metrics"}));
}

TEST_F(RestTest, AWorkerGetsATaskAndAnEmptyBodyMeansDefaults) {
  backend_.answer_at_once = [](const storage::v1::Command&) { return api::LeasedOne("one", 9); };
  const json response = json::parse(Ask("POST", "/v1/queues/mail/tasks:dequeue").body);
  EXPECT_EQ(response["tasks"][0]["lease_token"], "9");
  EXPECT_EQ(response["tasks"][0]["headers"]["content-type"], "text/plain");
}

TEST_F(RestTest, FieldsOfReadsComeFromTheQuery) {
  backend_.AddQueue({.queue = "mail"});
  backend_.answer_at_once = [](const storage::v1::Command&) { return api::Ended(CallEnd::kDone); };
  const std::string query =
      "?page_size=5&filter.states=TASK_STATE_DEAD&filter.states=TASK_STATE_READY&filter.min_age=90s&filter.headers.a.b="
      "c%20d&with_payload=true";
  EXPECT_EQ(Ask("GET", "/v1/queues/mail/tasks" + query).status, 200);
  const storage::v1::TaskQuery asked = backend_.last_query();
  EXPECT_EQ(asked.queue(), "mail");
  EXPECT_EQ(asked.max_tasks(), 5u);
  EXPECT_EQ(asked.headers(0).name(), "a.b");
  EXPECT_EQ(asked.headers(0).value(), "c d");
  EXPECT_EQ(asked.states_size(), 2);
  for (const char* bad :
       {"?colour=red", "?filter.colour=red", "?page_size=many", "?page_size.x=1", "?filter.states=HAPPY",
        "?filter.headers=x", "?filter=x&filter.group=y", "?filter.min_age=5s&filter.min_age.seconds=5",
        "?filter.headers.a=b&filter.headers=x", "?filter..=x", "?=&=", "?a"}) {
    const HttpResult result = Ask("GET", std::string("/v1/queues/mail/tasks") + bad);
    EXPECT_EQ(result.status, 400) << bad;
    EXPECT_THAT(result.body, HasSubstr("INVALID_REQUEST"));
  }
}

TEST_F(RestTest, ErrorsAreThoseOfGrpcWithAMatchingStatus) {
  const HttpResult invalid = Ask("POST", "/v1/queues/mail/tasks:dequeue", R"({"max_tasks":5000})");
  EXPECT_EQ(invalid.status, 400);
  EXPECT_EQ(json::parse(invalid.body)["details"][0]["reason"], "MAX_TASKS_OUT_OF_RANGE");
  backend_.answer_at_once = [](const storage::v1::Command&) { return api::Ended(CallEnd::kOverloaded); };
  const HttpResult busy = Ask("POST", "/v1/queues/mail/tasks", "{}");
  EXPECT_EQ(busy.status, 429);
  EXPECT_THAT(busy.head, HasSubstr("Retry-After: "));
  EXPECT_EQ(Ask("GET", "/v1/queues/none").status, 429) << "reads are calls, too";
}

TEST_F(RestTest, RequestsThatFitNothingAreExplained) {
  const auto problem = [&](const std::string& body) { return Ask("POST", "/v1/queues/mail/tasks:batch", body).body; };
  EXPECT_THAT(problem("{"), HasSubstr("The body is not valid JSON in UTF-8: at byte 2"));
  EXPECT_THAT(problem(R"({"tasks":[{"payload":"se\ncret"}]})"), HasSubstr("tasks[0].payload must be text in base64"));
  EXPECT_THAT(problem(R"({"tasks":[{"payload":"se\ncret"}]})"), Not(HasSubstr("cret")));
  EXPECT_THAT(problem(R"({"tasks":[{"delay":"5"}]})"), HasSubstr("tasks[0].delay must be a duration"));
  for (int wrong = 0; wrong < 5; ++wrong) {
    std::vector<std::string> tasks(6, R"({"delay":"5s"})");
    tasks[wrong] = tasks.back() = R"({"delay":"5s","priority":"high"})";
    EXPECT_THAT(problem(absl::StrCat(R"({"tasks":[)", absl::StrJoin(tasks, ","), "]}")),
                HasSubstr(absl::StrCat("tasks[", wrong, "].priority must be a")));
  }
  EXPECT_THAT(problem(std::string(20, '[') + std::string(20, ']')), HasSubstr("nested more than 16 levels"));
  std::string many = "{}";
  for (int i = 0; i < 200'000; ++i) many += ",{}";
  EXPECT_THAT(problem("[" + many + "]"), HasSubstr("more than 200000 values"));
  EXPECT_THAT(problem(R"({"queue":"other"})"), HasSubstr("another queue"));
  EXPECT_THAT(Ask("POST", "/v1/queues/mail/tasks").body, HasSubstr("needs a body with the fields of its task"));
  EXPECT_THAT(Ask("POST", "/v1/queues/mail/tasks", R"({"colour":"red"})").body, HasSubstr("colour"));
  EXPECT_THAT(Ask("GET", "/v1/queues/mail", "{}").body, HasSubstr("takes no body"));
  EXPECT_THAT(Ask("GET", "/v1/queues/mail/tasks/%ff").body, HasSubstr("UTF-8"));
  EXPECT_THAT(Ask("GET", "/v1/queues/mail/tasks?filter.group=%ff").body, HasSubstr("query is not UTF-8"));
  EXPECT_THAT(Ask("GET", "/v1/queues?%ff=1").body, HasSubstr("query is not UTF-8"));
  EXPECT_THAT(Ask("GET", "/v1/no\xc3").body, HasSubstr("/v1/no?"));
  EXPECT_EQ(Ask("GET", "/v1/nothing").status, 404);
  const HttpResult wrong = Ask("PUT", "/v1/queues/mail");
  EXPECT_EQ(wrong.status, 405);
  EXPECT_THAT(wrong.head, HasSubstr("Allow: GET, HEAD, PATCH, DELETE\r\n"));
  EXPECT_EQ(backend_.submitted(), 0u);
}

TEST_F(RestTest, ADequeueEndsWhenItsClientLeaves) {
  LineSocket client = LineSocket::ConnectTo(http_->port());
  ASSERT_TRUE(client.Send(
      "POST /v1/queues/mail/tasks:dequeue HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n{\"wait\":\"30s\"}"));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  client.Close();
  EXPECT_TRUE(backend_.WaitForCancels(1));
}

TEST_F(RestTest, ThoseWhoWaitForTasksLeaveRoomForOthers) {
  std::vector<LineSocket> waiting;
  const std::string dequeue =
      "POST /v1/queues/mail/tasks:dequeue HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n{\"wait\":\"30s\"}";
  for (int i = 0; i < 3; ++i) {
    waiting.push_back(LineSocket::ConnectTo(http_->port()));
    ASSERT_TRUE(waiting.back().Send(dequeue));
  }
  ASSERT_TRUE(backend_.WaitForAsked(3));
  const auto one_more = [&](CallOutcome outcome) {
    const size_t call = backend_.submitted();
    LineSocket client = LineSocket::ConnectTo(http_->port());
    if (!client.Send(dequeue) || !backend_.WaitForAsked(call + 1)) return HttpResult();
    EXPECT_EQ(backend_.asked(call).wait, absl::ZeroDuration());
    outcome.result.mutable_lease();
    backend_.Answer(call, std::move(outcome));
    return testing::ReadResponse(&client);
  };
  EXPECT_THAT(one_more(api::LeasedOne("ready", 9)).body, HasSubstr(R"("task_id":"ready")"));
  EXPECT_EQ(Ask("GET", "/v1/cluster/events").status, 429);
  const HttpResult refused = one_more({});
  EXPECT_EQ(refused.status, 429);
  EXPECT_THAT(refused.body, HasSubstr("OVERLOADED"));
  EXPECT_EQ(Ask("GET", "/v1/cluster").status, 200);
}

TEST_F(RestTest, AWaitForASetCountsAndEndsWhenItsClientLeaves) {
  std::vector<LineSocket> waiting;
  for (int i = 0; i < 3; ++i) {
    waiting.push_back(LineSocket::ConnectTo(http_->port()));
    ASSERT_TRUE(waiting.back().Send("GET /v1/sets/night?wait=30s HTTP/1.1\r\nHost: a\r\n\r\n"));
  }
  ASSERT_TRUE(backend_.WaitForAsked(3));
  EXPECT_EQ(Ask("HEAD", "/v1/cluster/events", "", "Connection: close\r\n").status, 429);
  for (LineSocket& client : waiting) {
    client.EndSending();
    EXPECT_EQ(testing::ReadResponse(&client).status, 0);
  }
  LineSocket reader = LineSocket::ConnectTo(http_->port());
  ASSERT_TRUE(reader.Send("GET /v1/sets/night HTTP/1.1\r\nHost: a\r\n\r\n"));
  reader.EndSending();
  ASSERT_TRUE(backend_.WaitForAsked(4));
  for (size_t call = 0; call < 4; ++call) backend_.Answer(call, api::Ended(CallEnd::kOverloaded));
  EXPECT_EQ(testing::ReadResponse(&reader).status, 429) << "without a wait, closing one side gives up nothing";
}

TEST_F(RestTest, ANodeThatCanNotServeOrIsLeavingKeepsNoConnection) {
  backend_.answer_at_once = [](const storage::v1::Command&) { return api::Ended(CallEnd::kNoLeader); };
  EXPECT_THAT(Ask("POST", "/v1/queues/mail/tasks", "{}").head, HasSubstr("Connection: close"));
  EXPECT_THAT(Ask("GET", "/v1/cluster").head, Not(HasSubstr("Connection: close")));
  http_->Leave();
  const HttpResult last = Ask("GET", "/v1/cluster");
  EXPECT_EQ(last.status, 200);
  EXPECT_THAT(last.head, HasSubstr("Connection: close"));
}

TEST_F(RestTest, TheTasksOfALostAnswerReturnToTheQueue) {
  LineSocket client = LineSocket::ConnectTo(http_->port());
  ASSERT_TRUE(client.Send(
      "POST /v1/queues/mail/tasks:dequeue HTTP/1.1\r\nHost: a\r\nContent-Length: 14\r\n\r\n{\"wait\":\"30s\"}"));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  CallOutcome large = api::LeasedOne("one", 9);
  // More than the system keeps for a client that does not read.
  large.result.mutable_lease()->mutable_tasks(0)->set_payload(std::string(12 << 20, 'x'));
  backend_.Answer(0, std::move(large));
  ASSERT_TRUE(client.ReadLine(testing::kHttpBound).has_value()) << "the answer has begun";
  client.Reset();
  ASSERT_TRUE(backend_.WaitForAsked(2));
  EXPECT_EQ(backend_.asked(1).command.release().leases(0).task_id(), "one");
  backend_.Answer(1, api::Ended(CallEnd::kStopping));
}

TEST_F(RestTest, ALargeAnswerCountsInTheBudgetUntilItsConnectionHasIt) {
  const auto reply = std::make_shared<KeptReply>();
  http::Dispatch(rest_->handlers(), {.method = "POST", .path = "/v1/queues/mail/tasks:dequeue"}, reply);
  ASSERT_TRUE(backend_.WaitForAsked(1));
  CallOutcome large = api::LeasedOne("one", 9);
  large.result.mutable_lease()->mutable_tasks(0)->set_payload(std::string(1 << 20, 'x'));
  backend_.Answer(0, std::move(large));
  http::Response response = reply->kept.get_future().get();
  EXPECT_NE(response.share, nullptr);
  EXPECT_EQ(connections::AnswerBudget().TryTake(connections::kAnswerLimits.bytes), nullptr);
}

TEST_F(RestTest, AClientThatClosesOnlyItsSideGetsTheAnswer) {
  LineSocket client = LineSocket::ConnectTo(http_->port());
  ASSERT_TRUE(client.Send("POST /v1/queues/mail/tasks HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}"));
  client.EndSending();
  ASSERT_TRUE(backend_.WaitForAsked(1));
  backend_.Answer(0, Enqueued(7));
  EXPECT_EQ(testing::ReadResponse(&client).status, 200);
}

TEST_F(RestTest, EventsArriveAsServerSentEvents) {
  backend_.events.Publish({{.text = "election_win", .lamport = 1, .scope = api::EventScope::kLogged}});
  LineSocket client = LineSocket::ConnectTo(http_->port());
  ASSERT_TRUE(client.Send("GET /v1/cluster/events?recent=1 HTTP/1.1\r\nHost: a\r\n\r\n"));
  std::string head;
  for (std::optional<std::string> line; (line = client.ReadLine(testing::kHttpBound)) && *line != "\r";) head += *line;
  EXPECT_THAT(head, HasSubstr("Content-Type: text/event-stream"));
  const auto next = [&] {
    const std::string line = client.ReadLine(testing::kHttpBound).value_or("");
    EXPECT_EQ(client.ReadLine(testing::kHttpBound), "");
    return json::parse(absl::StripPrefix(line, "data: "))["events"][0]["name"];
  };
  EXPECT_EQ(next(), "election_win");
  backend_.events.Publish({{.text = "later", .lamport = 2, .scope = api::EventScope::kAll}});
  EXPECT_EQ(next(), "later");
}

TEST_F(RestTest, AStreamCanBeEmpty) {
  const testing::HttpResult result = Ask("GET", "/v1/cluster/events?recent_only=true");
  EXPECT_EQ(result.status, 200);
  EXPECT_EQ(result.body, "");
}

TEST_F(RestTest, AStreamEndsWithAClientThatDoesNotRead) {
  LineSocket client = LineSocket::ConnectTo(http_->port());
  const std::string large = "event detail=" + std::string(1 << 20, 'x');
  for (uint64_t i = 1; i <= 12; ++i)
    backend_.events.Publish({{.text = large, .lamport = i, .scope = api::EventScope::kLogged}});
  ASSERT_TRUE(client.Send("GET /v1/cluster/events?recent=12 HTTP/1.1\r\nHost: a\r\n\r\n"));
  ASSERT_TRUE(client.ReadLine(testing::kHttpBound).has_value()) << "the answer has begun";
  client.Reset();
  // The end of the test waits until all calls have ended.
}

TEST_F(RestTest, TheDescriptionHasEveryRouteAndTheCommentsOfTheProtos) {
  const json description = json::parse(Ask("GET", "/v1/openapi.json").body);
  for (const Route& route : Routes()) EXPECT_TRUE(description["paths"].contains(std::string(route.path))) << route.path;
  // Code generators name the answer to the call X "XResponse".
  for (const json& path : description["paths"]) {
    for (const json& operation : path) {
      const std::string answer = absl::StrCat(operation["operationId"].get<std::string>(), "Response");
      EXPECT_FALSE(description["components"]["schemas"].contains(answer)) << answer;
    }
  }
  EXPECT_THAT(description["components"]["schemas"]["NewTask"]["properties"]["group"]["description"],
              HasSubstr("share its workers"));
  EXPECT_THAT(description["paths"]["/v1/queues/{queue}/tasks"]["post"]["description"], HasSubstr("majority"));
}

class RestAuthorization : public RestTest {
 protected:
  void SetUp() override {
    path_ = absl::StrCat("/tmp/fila_rest_auth_", getpid());
    std::filesystem::create_directories(path_);
    std::ofstream(path_ + "/auth.toml") << "[[caller]]\nname = \"enqueuer\"\ntokens = [\"" << test::HashOf("secret")
                                        << "\"]\nenqueue = [\"mail\"]\ndequeue = [\"mail\"]\n"
                                        << "[[caller]]\nname = \"by-certificate\"\ncertificates = "
                                           "[\"spiffe://fila/client/worker\"]\nenqueue = [\"*\"]\n";
    trust_ = security::Trust::Parse(authority_.pem()).value();
    access_ = security::Access::Open(
                  {.auth_file = path_ + "/auth.toml", .clients = needs_certificates_ ? trust_.get() : nullptr})
                  .value();
    access = access_.get();
    backend_.answer_at_once = [](const storage::v1::Command&) { return Enqueued(7); };
    RestTest::SetUp();
  }
  void TearDown() override {
    RestTest::TearDown();
    std::filesystem::remove_all(path_);
  }

  bool needs_certificates_ = false;  // set it before SetUp
  test::CertificateAuthority authority_{"rest"};
  std::shared_ptr<const security::Trust> trust_;
  std::unique_ptr<security::Access> access_;
  std::string path_;
};

TEST_F(RestAuthorization, ATokenCountsAsInGrpc) {
  const std::string token = "Authorization: Bearer secret\r\n";
  EXPECT_EQ(Ask("POST", "/v1/queues/mail/tasks", "{}", token).status, 200);
  EXPECT_EQ(Ask("POST", "/v1/queues/other/tasks", "{}", token).status, 403);
  const HttpResult nobody = Ask("POST", "/v1/queues/mail/tasks", "{}");
  EXPECT_EQ(nobody.status, 401);
  EXPECT_THAT(nobody.head, HasSubstr("WWW-Authenticate: Bearer\r\n"));
  EXPECT_EQ(Ask("POST", "/v1/queues/mail/tasks", "{}", "Authorization: Bearer \xc3\xa9\r\n").status, 401);
  EXPECT_EQ(Ask("POST", "/v1/queues/mail/tasks", "{").status, 401) << "strangers get nothing parsed";
}

// Returns the handler's answer as JSON, in which the order of members does not matter.
json AnswerOf(RestApi* api, http::Request request) {
  const auto reply = std::make_shared<KeptReply>();
  http::Dispatch(api->handlers(), std::move(request), reply);
  const http::Response response = reply->kept.get_future().get();
  return {{"status", response.status}, {"headers", response.headers}, {"body", json::parse(response.body)}};
}

TEST_F(RestAuthorization, ADirectCallIsAnsweredAsOneThroughGrpc) {
  std::atomic<CallEnd> end = CallEnd::kDone;
  backend_.answer_at_once = [&end](const storage::v1::Command& command) {
    if (end != CallEnd::kDone) return api::Ended(end);
    CallOutcome outcome = Enqueued(7);
    if (!command.has_enqueue())
      outcome.result.mutable_update()->add_updates()->set_status(storage::v1::LEASE_STATUS_OK);
    return outcome;
  };
  const std::unique_ptr<RestApi> through_grpc = RestApi::Make(server_->InProcessChannel(), {}, access, 3);
  std::multiset<int> statuses;
  const auto compare = [&](const std::string& path, const std::string& body, const std::string& cluster = "") {
    const http::Request request = {.method = "POST",
                                   .path = "/v1/queues/" + path,
                                   .authorization = "Bearer secret",
                                   .body = body,
                                   .cluster = cluster};
    const size_t before = backend_.submitted();
    const json direct = AnswerOf(rest_.get(), request);
    EXPECT_EQ(direct, AnswerOf(through_grpc.get(), request));
    statuses.insert(direct["status"].get<int>());
    if (backend_.submitted() == before) return;
    const auto one = backend_.asked(before);
    const auto other = backend_.asked(before + 1);
    // Each command has a random number of fixed size.
    EXPECT_EQ(std::tuple(one.command.ByteSizeLong(), one.command_class, one.remaining),
              std::tuple(other.command.ByteSizeLong(), other.command_class, other.remaining));
  };
  const std::string lease = R"({"leases":[{"task_id":"a","lease_token":1}])";
  for (const api::LeaderHint& leader : {backend_.leader(), api::LeaderHint{.cluster_id = "ours"}}) {
    backend_.SetState(leader, true);
    for (const CallEnd each : {CallEnd::kDone, CallEnd::kNoLeader}) {
      end = each;
      for (const std::string queue : {"mail", "other"}) {
        compare(queue + "/tasks", R"({"task_id":"a","headers":{"b":"c"}})");
        compare(queue + "/tasks:batch", R"({"tasks":[{"task_id":"a"},{"priority":99}]})");
        compare(queue + "/tasks:ack", lease + "}");
        compare(queue + "/tasks:nack", lease + "}");
        compare(queue + "/tasks:extend", lease + R"(,"worker_id":"w"})");
      }
    }
  }
  compare("mail/tasks", R"({"priority":99})");
  compare("mail/tasks", "{}", "theirs");
  compare("-/tasks:batch", R"({"tasks":[{"queue":"other"}]})");
  compare("mail/tasks:batch",
          R"({"tasks":[)" + absl::StrJoin(std::vector<std::string>(500, R"({"priority":99})"), ",") + "]}");
  EXPECT_EQ(direct_calls_, std::ssize(statuses));
  for (const auto& [status, count] : {std::pair(200, 12u), {400, 1u}, {403, 20u}, {503, 11u}}) {
    EXPECT_EQ(statuses.count(status), count) << status;
  }
}

// Adds a task with the certificate that the HTTP API would pass on.
grpc::StatusCode EnqueueWith(const std::shared_ptr<grpc::Channel>& channel, const std::string& certificate) {
  grpc::ClientContext context;
  context.AddMetadata(api::kForwardedCertificate, certificate);
  v1::EnqueueResponse response;
  v1::EnqueueRequest request;
  request.mutable_task();
  return v1::QueueService::NewStub(channel)->Enqueue(&context, request, &response).error_code();
}

class RestCertificates : public RestAuthorization {
 protected:
  RestCertificates() { needs_certificates_ = true; }
};

TEST_F(RestCertificates, OnlyTheHttpApiCanPassThemOn) {
  const std::string worker = authority_.Issue({.names = {"URI:spiffe://fila/client/worker"}}).certificate;
  EXPECT_EQ(EnqueueWith(server_->InProcessChannel(), worker), grpc::StatusCode::OK);
  EXPECT_EQ(EnqueueWith(server_->InProcessChannel(), ""), grpc::StatusCode::UNAUTHENTICATED);
  EXPECT_EQ(EnqueueWith(channel_, worker), grpc::StatusCode::UNAUTHENTICATED);
  const http::Request add = {.method = "POST", .path = "/v1/queues/any/tasks", .certificate = worker, .body = "{}"};
  EXPECT_EQ(AnswerOf(rest_.get(), add)["status"], 200);
  EXPECT_EQ(direct_calls_, 1);
}

TEST_F(RestTest, GroupsAreFilteredAcrossEmptyPages) {
  backend_.group_pages[""].set_next("b");
  storage::v1::GroupPage& page = backend_.group_pages["b"];
  for (const char* name : {"b", "c", "d"}) page.add_groups()->set_group(name);
  page.mutable_groups(1)->mutable_settings()->set_max_leased(0);
  page.mutable_groups(2)->add_holds()->set_kind(storage::v1::Hold::KIND_GROUP_SNOOZE);
  backend_.group_pages["a"] = page;
  const auto listed = [this](const std::string& query) {
    const json answer = json::parse(Ask("GET", "/v1/queues/mail/groups?consistency=2&" + query).body);
    std::string names;
    for (const json& group : answer.at("groups")) names += group.at("group").get<std::string>();
    return names + " of " + answer.at("total_groups").get<std::string>();
  };
  EXPECT_EQ(listed(""), "bcd of 3");
  EXPECT_EQ(listed("only_restricted=true&max_groups=1"), "c of 2");
  EXPECT_EQ(listed("group=b"), "b of 1");
  EXPECT_EQ(listed("group=a"), " of 0");
  EXPECT_EQ(listed("group=b&only_restricted=true"), " of 0");
}

}  // namespace
}  // namespace fila::rest
