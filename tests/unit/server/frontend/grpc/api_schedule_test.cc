// ScheduleService over gRPC, with a fake node behind it.
#include <gmock/gmock.h>

#include "common/proto/proto_time.h"
#include "fila/v1/schedule.grpc.pb.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

class ApiSchedule : public ApiTest {
 protected:
  void SetUp() override {
    backend_.answer_at_once = [this](const storage::v1::Command& command) {
      commands_.push_back(command);
      CallOutcome outcome;
      outcome.end = CallEnd::kDone;
      if (command.has_change_schedule()) {
        outcome.result.mutable_schedule()->set_status(storage::v1::SCHEDULE_STATUS_OK);
        outcome.result.mutable_schedule()->set_next_us(command.change_schedule().next_us());
      } else if (command.has_enqueue()) {
        outcome.result.mutable_enqueue()->set_index(7);
      }
      return outcome;
    };
    ApiTest::SetUp();
    stub_ = v1::ScheduleService::NewStub(channel_);
  }
  static v1::CreateScheduleRequest ARequest() {
    v1::CreateScheduleRequest request;
    request.mutable_schedule()->set_name("report");
    request.mutable_schedule()->mutable_every()->set_seconds(600);
    request.mutable_schedule()->mutable_task()->set_payload("hello");
    return request;
  }
  grpc::Status Create(const v1::CreateScheduleRequest& request, v1::CreateScheduleResponse* response) {
    grpc::ClientContext context;
    return stub_->CreateSchedule(&context, request, response);
  }
  // What a request with this change is refused for.
  template <typename Change>
  std::string Refused(const Change& change) {
    v1::CreateScheduleRequest request = ARequest();
    change(request.mutable_schedule());
    v1::CreateScheduleResponse response;
    const grpc::Status status = Create(request, &response);
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
    return FieldOf(status);
  }

  std::vector<storage::v1::Command> commands_;
  std::unique_ptr<v1::ScheduleService::Stub> stub_;
};

TEST_F(ApiSchedule, TheFirstTickComesAfterOneInterval) {
  v1::CreateScheduleResponse response;
  const absl::Time before = absl::Now();
  ASSERT_TRUE(Create(ARequest(), &response).ok());
  EXPECT_GE(FromProto(response.next_time()), before + absl::Minutes(10) - absl::Seconds(1));
  EXPECT_LE(FromProto(response.next_time()), absl::Now() + absl::Minutes(10));
  const storage::v1::ChangeScheduleCommand& command = commands_.at(0).change_schedule();
  EXPECT_EQ(command.create().enqueue().queue(), "default");
  EXPECT_EQ(command.create().enqueue().tasks(0).payload(), "hello");
  EXPECT_EQ(command.create().enqueue().tasks(0).task_id(), "");
  EXPECT_EQ(command.create().missed(), storage::v1::MISSED_TICKS_LATEST);
}

TEST_F(ApiSchedule, EachMistakeNamesItsField) {
  using Schedule = v1::Schedule;
  EXPECT_EQ(Refused([](Schedule* s) { s->set_name("BAD"); }), "schedule.name");
  EXPECT_EQ(Refused([](Schedule* s) { s->clear_when(); }), "schedule.when");
  EXPECT_EQ(Refused([](Schedule* s) { s->mutable_every()->set_seconds(0); }), "schedule.when");
  EXPECT_EQ(Refused([](Schedule* s) { s->mutable_every()->set_seconds(367 * 86'400); }), "schedule.every");
  EXPECT_EQ(Refused([](Schedule* s) { s->set_time_zone("UTC"); }), "schedule.time_zone");
  EXPECT_EQ(Refused([](Schedule* s) { s->set_cron("* * *"); }), "schedule.cron");
  EXPECT_EQ(Refused([](Schedule* s) { s->set_cron("0 0 30 2 *"); }), "schedule.cron");
  EXPECT_EQ(Refused([](Schedule* s) { s->set_cron("@daily"), s->set_time_zone("../x"); }), "schedule.time_zone");
  EXPECT_EQ(Refused([](Schedule* s) { s->set_queue("BAD"); }), "schedule.queue");
  EXPECT_EQ(Refused([](Schedule* s) { s->set_missed(static_cast<v1::MissedTicks>(9)); }), "schedule.missed");
  EXPECT_EQ(Refused([](Schedule* s) { s->mutable_task()->set_task_id("a"); }), "schedule.task.task_id");
  EXPECT_EQ(Refused([](Schedule* s) { s->mutable_task()->set_priority(10); }), "schedule.task.priority");
  EXPECT_EQ(Refused([](Schedule* s) { s->mutable_task()->mutable_deliver_at()->set_seconds(1); }),
            "schedule.task.deliver_at");
  EXPECT_EQ(Refused([](Schedule* s) { s->mutable_task()->set_payload(std::string(65 << 10, 'x')); }), "schedule.task");
  EXPECT_EQ(commands_.size(), 0U);
}

TEST_F(ApiSchedule, AScheduleIsShownAsItWasCreated) {
  v1::CreateScheduleRequest request = ARequest();
  request.mutable_schedule()->set_cron("30 6 * * mon-fri");
  request.mutable_schedule()->set_queue("mail");
  (*request.mutable_schedule()->mutable_task()->mutable_headers())["k"] = "v";
  request.mutable_schedule()->mutable_task()->set_priority(3);
  request.mutable_schedule()->set_missed(v1::MISSED_TICKS_ALL);
  request.mutable_schedule()->set_overlap(v1::OVERLAP_SKIP);
  v1::CreateScheduleResponse created;
  ASSERT_TRUE(Create(request, &created).ok());
  storage::v1::ScheduleState* state = backend_.schedules.add_schedules();
  state->set_name("report");
  *state->mutable_schedule() = commands_.at(0).change_schedule().create();
  state->set_problem(storage::v1::SCHEDULE_PROBLEM_QUEUE_FULL);
  grpc::ClientContext context;
  v1::ListSchedulesResponse listed;
  ASSERT_TRUE(stub_->ListSchedules(&context, {}, &listed).ok());
  ASSERT_EQ(listed.schedules_size(), 1);
  EXPECT_EQ(listed.schedules(0).schedule().ShortDebugString(), request.schedule().ShortDebugString());
  EXPECT_EQ(listed.schedules(0).problem(), "the queue is full");
}

TEST_F(ApiSchedule, RunningAScheduleAddsItsTaskAtOnce) {
  v1::CreateScheduleResponse created;
  ASSERT_TRUE(Create(ARequest(), &created).ok());
  v1::RunScheduleRequest request;
  request.set_name("report");
  request.set_task_id("now");
  v1::RunScheduleResponse response;
  {
    grpc::ClientContext context;
    const grpc::Status status = stub_->RunSchedule(&context, request, &response);
    EXPECT_EQ(status.error_code(), grpc::StatusCode::NOT_FOUND);
    EXPECT_EQ(ReasonOf(status), "SCHEDULE_NOT_FOUND");
  }
  storage::v1::ScheduleState* state = backend_.schedules.add_schedules();
  state->set_name("report");
  *state->mutable_schedule() = commands_.at(0).change_schedule().create();
  grpc::ClientContext context;
  ASSERT_TRUE(stub_->RunSchedule(&context, request, &response).ok());
  EXPECT_EQ(response.receipt().task_id(), "now");
  EXPECT_EQ(commands_.back().enqueue().tasks(0).payload(), "hello");
}

}  // namespace
}  // namespace fila::api
