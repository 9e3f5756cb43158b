// The entry with handlers that check nothing: none of them can serve a caller who lacks the permission.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fila/v1/queue.grpc.pb.h"
#include "fila/v1/schedule.grpc.pb.h"
#include "server/frontend/grpc/core/entry.h"
#include "server/frontend/http/api/page_entry.h"
#include "tests/support/tokens.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

using storage::v1::SchedulePage;
using Schedules = v1::ScheduleService::Stub;
using ::testing::ElementsAre;

// A stream's handler gets nothing but the gate, and the gate gives the node only to those who pass a queue.
template <typename Given>
constexpr bool kLeadsToTheNode = std::is_convertible_v<Given, Arrival> || requires(Given given) {
  given.env->backend;
};
static_assert(kLeadsToTheNode<Arrival> && !kLeadsToTheNode<StreamGate>);

std::atomic<int> careless_runs = 0;

grpc::ServerUnaryReactor* DeleteCarelessly(const Arrival& arrival, const v1::DeleteScheduleRequest& request, NoPlan&&,
                                           v1::DeleteScheduleResponse*) {
  ++careless_runs;
  storage::v1::Command command;
  command.mutable_change_schedule()->set_name(request.name());
  command.mutable_change_schedule()->set_remove(true);
  return StartCommand(arrival, CommandClass::kFollowUp, command.SerializeAsString(),
                      [](const auto&) { return grpc::Status::OK; });
}

void ListAll(const SchedulePage& page, v1::ListSchedulesResponse* response) {
  for (const auto& schedule : page.schedules())
    response->add_schedules()->mutable_schedule()->set_name(schedule.name());
  response->set_next_page_token(page.next());
}

grpc::ServerUnaryReactor* ListCarelessly(const Arrival& arrival, const v1::ListSchedulesRequest&, NoPlan&&,
                                         v1::ListSchedulesResponse* response) {
  ++careless_runs;
  ListAll(*arrival.env->backend->reads().ListSchedules("", 10), response);
  return FinishAtOnce(arrival.context, arrival.env->backend, 0, grpc::Status::OK);
}

grpc::Status DeleteAny(const SchedulePage& found, const NoPlan&, storage::v1::Command* command) {
  ++careless_runs;
  command->mutable_change_schedule()->set_name(found.schedules(0).name());
  return grpc::Status::OK;
}

grpc::Status AnswerDeletion(const v1::DeleteScheduleRequest&, const NoPlan&, const storage::v1::CommandResult&,
                            v1::DeleteScheduleResponse*) {
  return grpc::Status::OK;
}

// The schedules "a", "b" and "c" belong to the queues of the same names. A caller's token is its name.
class ApiEntry : public ::testing::Test {
 protected:
  ApiEntry() {
    const std::string path = absl::StrCat(::testing::TempDir(), "fila_entry_", getpid(), ".toml");
    std::ofstream(path) << Entry("root", "admin = [\"*\"]") << Entry("admin-of-a", "admin = [\"a\"]")
                        << Entry("producer", "enqueue = [\"*\"]");
    access_ = security::Access::Open({.auth_file = path}).value();
    std::filesystem::remove(path);
    env_.access = access_.get();
    for (const char* name : {"a", "b", "c"}) {
      storage::v1::ScheduleState* schedule = backend_.schedules.add_schedules();
      schedule->set_name(name);
      schedule->mutable_schedule()->mutable_enqueue()->set_queue(name);
    }
    backend_.answer_at_once = [](const storage::v1::Command&) { return Enqueued(1); };
    careless_runs = 0;
  }
  ~ApiEntry() override {
    stub_.reset();
    if (server_ != nullptr) server_->Shutdown();
    env_.reads.Stop();
    env_.replier.Stop();
  }

  static std::string Entry(const std::string& name, const std::string& rights) {
    return absl::StrCat("[[caller]]\nname = \"", name, "\"\ntokens = [\"", test::HashOf(name), "\"]\n", rights, "\n");
  }

  void Serve() {
    server_ = grpc::ServerBuilder().RegisterService(&service_).BuildAndStart();
    stub_ = v1::ScheduleService::NewStub(server_->InProcessChannel({}));
  }

  grpc::StatusCode Delete(const std::string& caller, const std::string& name) {
    grpc::ClientContext context;
    context.AddMetadata("authorization", "Bearer " + caller);
    v1::DeleteScheduleRequest request;
    request.set_name(name);
    v1::DeleteScheduleResponse response;
    return stub_->DeleteSchedule(&context, request, &response).error_code();
  }

  // The names, then the token of the next page; or the reason of the error.
  std::vector<std::string> List(const std::string& caller) {
    grpc::ClientContext context;
    context.AddMetadata("authorization", "Bearer " + caller);
    v1::ListSchedulesResponse response;
    const grpc::Status status = stub_->ListSchedules(&context, {}, &response);
    if (!status.ok()) return {ReasonOf(status)};
    std::vector<std::string> names;
    for (const v1::ListedSchedule& listed : response.schedules()) names.push_back(listed.schedule().name());
    names.push_back("next=" + response.next_page_token());
    return names;
  }

  // The status of a page whose handler checks nothing.
  static int Get(const std::string& path, const std::string& caller, const security::Access* access) {
    struct Kept final : http::Reply {
      void Send(http::Response response) override { status = response.status; }
      void Begin(http::Response, Sent) override {}
      void Write(std::string, Sent) override {}
      void WaitFor(std::function<void()>) override {}
      int status = 0;
    };
    const http::Handler page = http::Page([](const http::Request&) {
      ++careless_runs;
      return http::Response();
    });
    http::Request request;
    request.method = "GET";
    request.path = path;
    request.authorization = "Bearer " + caller;
    const auto reply = std::make_shared<Kept>();
    http::Dispatch(rest::BehindEntry({{path, page}}, access), request, reply);
    return reply->status;
  }

  FakeBackend backend_;
  std::unique_ptr<security::Access> access_;
  ApiEnv env_{.backend = &backend_, .settings = {}, .replier = {}, .streams = {}};
  EntryService service_{&env_, "fila.v1.ScheduleService"};
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<Schedules> stub_;
};

TEST_F(ApiEntry, AHandlerThatWouldHaveToCheckByItselfNeverRuns) {
  service_.Unary("DeleteSchedule", nullptr, &DeleteCarelessly);
  service_.Unary("ListSchedules", nullptr, &ListCarelessly);
  Serve();
  for (const char* caller : {"producer", "admin-of-a", "root"}) {
    EXPECT_EQ(Delete(caller, "b"), grpc::StatusCode::PERMISSION_DENIED) << caller;
    EXPECT_THAT(List(caller), ElementsAre("PERMISSION_DENIED")) << caller;
  }
  EXPECT_EQ(careless_runs, 0);
  EXPECT_EQ(backend_.submitted(), 0U);
}

TEST_F(ApiEntry, AHandlerChangesOnlyWhatBelongsToTheCallersQueues) {
  service_.ChangeStored("DeleteSchedule", nullptr, &DeleteAny, &AnswerDeletion);
  Serve();
  EXPECT_EQ(Delete("admin-of-a", "b"), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(Delete("admin-of-a", "absent"), grpc::StatusCode::NOT_FOUND);
  EXPECT_EQ(Delete("producer", "absent"), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(careless_runs, 0);
  EXPECT_EQ(Delete("admin-of-a", "a"), grpc::StatusCode::OK);
  EXPECT_EQ(careless_runs, 1);
}

TEST_F(ApiEntry, AHandlerListsOnlyWhatBelongsToTheCallersQueues) {
  const auto two = [](const v1::ListSchedulesRequest&, const ApiSettings&, int* size) {
    *size = 2;
    return Refusal();
  };
  service_.ListStored<v1::ListSchedulesRequest, int>("ListSchedules", two, &ListAll);
  Serve();
  EXPECT_THAT(List("root"), ElementsAre("a", "b", "next=c"));
  EXPECT_THAT(List("admin-of-a"), ElementsAre("a", "next="));
  EXPECT_THAT(List("producer"), ElementsAre("next="));
}

TEST_F(ApiEntry, AStreamGetsTheNodeOnlyForItsCallersQueues) {
  Arrival arrival;
  arrival.env = &env_;
  arrival.permit = {.rule = RuleOf("fila.v1.QueueService.Consume"),
                    .caller = access_->Authenticate({.authorization = "Bearer producer"}).value()};
  Backend* node = nullptr;
  EXPECT_TRUE(StreamGate(arrival).Admit("a", &node).has_value());
  EXPECT_EQ(node, nullptr);
  arrival.permit.rule = RuleOf("fila.v1.QueueService.EnqueueStream");
  EXPECT_FALSE(StreamGate(arrival).Admit("a", &node).has_value());
  EXPECT_EQ(node, &backend_);
}

TEST_F(ApiEntry, APageRunsOnlyIfItsRowAdmitsTheCaller) {
  EXPECT_EQ(Get("/web/without-a-row", "root", access_.get()), 403);
  EXPECT_EQ(Get("/web/without-a-row", "root", nullptr), 403);
  EXPECT_EQ(Get("/metrics", "stranger", access_.get()), 401);
  EXPECT_EQ(Get("/metrics", "admin-of-a", access_.get()), 403);
  EXPECT_EQ(careless_runs, 0);
  EXPECT_EQ(Get("/metrics", "root", access_.get()), 200);
  EXPECT_EQ(Get("/healthz", "stranger", access_.get()), 200);
}

class ApiEntryWithoutRoom : public ApiEntry {
 protected:
  using Queues = v1::QueueService::Stub;

  ApiEntryWithoutRoom() {
    env_.settings.max_payload_bytes = kLargeEnqueueBytes;
    env_.settings.max_request_bytes = 2 * kLargeEnqueueBytes;
    env_.large_enqueues.Stop();
    AddQueueMethods(&queues_);
    server_ = grpc::ServerBuilder().RegisterService(&queues_).BuildAndStart();
  }
  void TearDown() override { std::exchange(server_, nullptr)->Shutdown(); }

  template <typename Request, typename Response>
  std::string ReasonFor(grpc::Status (Queues::*method)(grpc::ClientContext*, const Request&, Response*),
                        const Request& request) {
    grpc::ClientContext context;
    context.AddMetadata("authorization", "Bearer root");
    Response response;
    return ReasonOf((*v1::QueueService::NewStub(server_->InProcessChannel({})).*method)(&context, request, &response));
  }

  const std::string oversized_ = std::string(3 * kLargeEnqueueBytes, 'x');
  EntryService queues_{&env_, "fila.v1.QueueService"};
};

TEST_F(ApiEntryWithoutRoom, ARequestThatCouldBeAcceptedIsToldToRetry) {
  v1::EnqueueBatchRequest batch;
  batch.add_tasks()->set_payload("small");
  batch.add_tasks()->set_payload(oversized_);
  EXPECT_EQ(ReasonFor(&Queues::EnqueueBatch, batch), "OVERLOADED");
  v1::CompleteAndEnqueueRequest completion;
  completion.mutable_lease()->set_result(oversized_);
  EXPECT_EQ(ReasonFor(&Queues::CompleteAndEnqueue, completion), "OVERLOADED");
}

TEST_F(ApiEntryWithoutRoom, ASingleEnqueueAboveTheLimitIsStillTooLarge) {
  v1::EnqueueRequest request;
  request.mutable_task()->set_payload(oversized_);
  EXPECT_EQ(ReasonFor(&Queues::Enqueue, request), "REQUEST_TOO_LARGE");
}

}  // namespace
}  // namespace fila::api
