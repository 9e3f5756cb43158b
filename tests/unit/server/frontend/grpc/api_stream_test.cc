#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "fila/v1/queue.grpc.pb.h"
#include "tests/unit/server/frontend/grpc/api_fixture.h"

namespace fila::api {
namespace {

class ApiStream : public ApiTest {
 protected:
  void Open() {
    stub_ = v1::QueueService::NewStub(channel_);
    stream_ = stub_->EnqueueStream(&context_);
  }
  static v1::EnqueueStreamRequest Message(uint64_t sequence, std::vector<std::string> task_ids) {
    v1::EnqueueStreamRequest request;
    request.set_sequence(sequence);
    for (std::string& task_id : task_ids) request.add_tasks()->set_task_id(std::move(task_id));
    return request;
  }
  // Only messages for the same queue share a command.
  static const char* QueueOfItsOwnCommand(uint64_t sequence) { return sequence % 2 == 0 ? "even" : "odd"; }
  // Reads until `sequence` is confirmed. Returns all results until then.
  std::vector<v1::EnqueueStreamResult> ReadUntil(uint64_t sequence) {
    std::vector<v1::EnqueueStreamResult> results;
    v1::EnqueueStreamResponse response;
    while (stream_->Read(&response)) {
      ++responses_;
      EXPECT_GT(response.confirmed_sequence(), confirmed_);
      confirmed_ = response.confirmed_sequence();
      for (auto& result : response.results()) results.push_back(result);
      if (confirmed_ >= sequence) return results;
    }
    ADD_FAILURE() << "the stream ended at " << confirmed_;
    return results;
  }

  grpc::ClientContext context_;
  std::unique_ptr<v1::QueueService::Stub> stub_;
  std::unique_ptr<grpc::ClientReaderWriter<v1::EnqueueStreamRequest, v1::EnqueueStreamResponse>> stream_;
  uint64_t confirmed_ = 0;
  int responses_ = 0;
};

TEST_F(ApiStream, MessagesReachTheNodeInOrderWithoutWaiting) {
  Open();
  for (uint64_t i = 1; i <= 50; ++i) ASSERT_TRUE(stream_->Write(Message(i, {"t" + std::to_string(i)})));
  ASSERT_TRUE(backend_.WaitForAsked(50));
  for (size_t i = 0; i < 50; ++i) {
    EXPECT_EQ(backend_.asked(i).command.enqueue().tasks(0).task_id(), "t" + std::to_string(i + 1));
  }
  for (size_t i = 0; i < 50; ++i) backend_.Answer(i, Enqueued(i));
  EXPECT_TRUE(ReadUntil(50).empty());
  stream_->WritesDone();
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(ApiStream, WithoutPerTaskItWarnsOncePerKindAndNotAsAFailure) {
  Open();
  ASSERT_TRUE(stream_->Write(Message(1, {"a", "b", "c"})));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  CallOutcome outcome = Enqueued(1);
  for (const uint32_t position : {1U, 2U}) {
    storage::v1::EnqueueWarning* warning = outcome.result.mutable_enqueue()->add_warnings();
    warning->set_position(position);
    warning->set_kind(storage::v1::WARNING_KIND_EXPIRES_BEFORE_DUE);
  }
  backend_.Answer(0, outcome);
  v1::EnqueueStreamResponse response;
  ASSERT_TRUE(stream_->Read(&response));
  EXPECT_TRUE(response.results().empty());
  ASSERT_EQ(response.warned_size(), 1);
  EXPECT_EQ(response.warned(0).position(), 1U);
  EXPECT_EQ(response.warned(0).result().receipt().warning().reason(), "EXPIRES_BEFORE_DUE");
  stream_->WritesDone();
  EXPECT_TRUE(stream_->Finish().ok());
}

// An answer lets another thread go on with the stream.
TEST_F(ApiStream, AnAnswerLetsNoMessageOvertakeTheOneBeforeIt) {
  backend_.before_command = [this](const storage::v1::Command& command) {
    if (command.enqueue().tasks(0).task_id() != "t2") return;
    backend_.Answer(0, Enqueued(1));
    EXPECT_FALSE(backend_.WaitForAsked(2, std::chrono::milliseconds(200))) << "t3 has overtaken t2";
  };
  Open();
  for (uint64_t i = 1; i <= 3; ++i) ASSERT_TRUE(stream_->Write(Message(i, {"t" + std::to_string(i)})));
  ASSERT_TRUE(backend_.WaitForAsked(3));
  for (size_t i : {1, 2}) backend_.Answer(i, Enqueued(1));
  ReadUntil(3);
  stream_->WritesDone();
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(ApiStream, OnlyAContiguousPrefixIsConfirmed) {
  Open();
  for (uint64_t i = 1; i <= 3; ++i) ASSERT_TRUE(stream_->Write(Message(i * 10, {"t"})));
  ASSERT_TRUE(backend_.WaitForAsked(3));
  backend_.Answer(2, Enqueued(3));
  backend_.Answer(1, Enqueued(2));
  backend_.Answer(0, Enqueued(1));  // nothing can be confirmed before this
  ReadUntil(30);
  stream_->WritesDone();
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(ApiStream, AFewResponsesConfirmManyMessages) {
  Open();
  constexpr uint64_t kMessages = 1000;
  for (uint64_t i = 1; i <= kMessages; ++i) ASSERT_TRUE(stream_->Write(Message(i, {"t"})));
  ASSERT_TRUE(backend_.WaitForAsked(kMessages));
  for (size_t i = kMessages; i-- > 0;) backend_.Answer(i, Enqueued(1));
  ReadUntil(kMessages);
  EXPECT_LE(responses_, 2);
}

// The node here refuses each task whose id ends with 7. Which messages share a command depends on their timing.
TEST_F(ApiStream, MessagesThatShareACommandGetTheirOwnResults) {
  Open();
  size_t commands = 0;
  // The last round ends long before all confirmed tasks are back.
  for (const uint64_t last : {300, 600, 620}) {
    const uint64_t first = confirmed_ + 1;
    for (uint64_t sequence = first; sequence <= last; ++sequence) {
      v1::EnqueueStreamRequest message = Message(sequence, {"bad\n", std::to_string(sequence)});
      message.set_per_task(true);
      ASSERT_TRUE(stream_->Write(message));
    }
    std::vector<CallOutcome> outcomes;
    for (uint64_t next = first; next <= last;) {
      ASSERT_TRUE(backend_.WaitForAsked(commands + outcomes.size() + 1));
      const storage::v1::EnqueueCommand command = backend_.asked(commands + outcomes.size()).command.enqueue();
      CallOutcome& outcome = outcomes.emplace_back(Enqueued(1));
      for (int position = 0; position < command.tasks_size(); ++position) {
        ASSERT_EQ(command.tasks(position).task_id(), std::to_string(next));
        if (next++ % 10 != 7) continue;
        auto* exception = outcome.result.mutable_enqueue()->add_exceptions();
        exception->set_position(static_cast<uint32_t>(position));
        exception->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_FULL);
      }
    }
    for (size_t i = outcomes.size(); i-- > 0;) backend_.Answer(commands + i, std::move(outcomes[i]));
    commands += outcomes.size();
    const std::vector<v1::EnqueueStreamResult> results = ReadUntil(last);
    ASSERT_EQ(results.size(), 2 * (last - first + 1));
    for (const v1::EnqueueStreamResult& one : results) {
      const v1::EnqueueResult& result = one.result();
      const std::string own = one.sequence() % 10 == 7 ? "QUEUE_FULL" : std::to_string(one.sequence());
      EXPECT_EQ(result.has_error() ? InfoOf(result.error()).reason() : result.receipt().task_id(),
                one.position() == 0 ? "TASK_ID_INVALID" : own);
    }
  }
}

TEST_F(ApiStream, FailuresAreReportedAndTheStreamContinues) {
  Open();
  ASSERT_TRUE(stream_->Write(Message(1, {"good", "bad\n", "conflict"})));
  ASSERT_TRUE(stream_->Write(Message(2, {"bad\n"})));
  ASSERT_TRUE(stream_->Write(Message(3, {"refused"})));
  ASSERT_TRUE(stream_->Write(Message(4, {"good"})));
  ASSERT_TRUE(backend_.WaitForAsked(3));
  CallOutcome outcome = Enqueued(1);
  auto* exception = outcome.result.mutable_enqueue()->add_exceptions();
  exception->set_position(1);
  exception->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_CONFLICT);
  backend_.Answer(0, std::move(outcome));
  backend_.Answer(1, Ended(CallEnd::kDiskLow));
  backend_.Answer(2, Enqueued(2));
  const std::vector<v1::EnqueueStreamResult> results = ReadUntil(4);
  ASSERT_EQ(results.size(), 4U);
  const auto expect = [&](size_t n, uint64_t sequence, uint32_t position, const std::string& reason) {
    EXPECT_EQ(results[n].sequence(), sequence);
    EXPECT_EQ(results[n].position(), position);
    EXPECT_EQ(InfoOf(results[n].result().error()).reason(), reason);
  };
  expect(0, 1, 1, "TASK_ID_INVALID");
  expect(1, 1, 2, "TASK_ID_CONFLICT");
  expect(2, 2, 0, "TASK_ID_INVALID");
  expect(3, 3, 0, "DISK_LOW");
  stream_->WritesDone();
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(ApiStream, PerTaskReturnsEveryReceipt) {
  Open();
  v1::EnqueueStreamRequest first = Message(1, {"a", "bad\n", "c"});
  first.set_per_task(true);
  ASSERT_TRUE(stream_->Write(first));
  ASSERT_TRUE(stream_->Write(Message(2, {""})));
  ASSERT_TRUE(backend_.WaitForAsked(2));
  CallOutcome outcome = Enqueued(7);
  auto* exception = outcome.result.mutable_enqueue()->add_exceptions();
  exception->set_position(1);
  exception->set_kind(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE);
  exception->set_index(3);
  backend_.Answer(0, std::move(outcome));
  backend_.Answer(1, Enqueued(8));
  const std::vector<v1::EnqueueStreamResult> results = ReadUntil(2);
  ASSERT_EQ(results.size(), 4U);
  EXPECT_EQ(results[0].result().receipt().task_id(), "a");
  EXPECT_EQ(results[0].result().receipt().index(), 7U);
  EXPECT_TRUE(results[1].result().has_error());
  EXPECT_EQ(results[2].result().receipt().task_id(), "c");
  EXPECT_TRUE(results[2].result().receipt().duplicate());
  EXPECT_EQ(results[2].result().receipt().index(), 3U);
  EXPECT_EQ(results[3].sequence(), 2U);
  EXPECT_EQ(results[3].result().receipt().task_id(), backend_.asked(1).command.enqueue().tasks(0).task_id());
}

TEST_F(ApiStream, AnInvalidMessageEndsTheStreamAfterTheEarlierAnswers) {
  struct Case {
    v1::EnqueueStreamRequest message;
    const char* reason;
  };
  v1::EnqueueStreamRequest too_many = Message(6, {});
  for (int i = 0; i < 1001; ++i) too_many.add_tasks();
  const Case cases[] = {{Message(5, {"t"}), "SEQUENCE_NOT_RISING"},
                        {Message(4, {"t"}), "SEQUENCE_NOT_RISING"},
                        {too_many, "TASKS_TOO_MANY"}};
  auto stub = v1::QueueService::NewStub(channel_);
  size_t asked = 0;
  for (const Case& expected : cases) {
    grpc::ClientContext context;
    auto stream = stub->EnqueueStream(&context);
    ASSERT_TRUE(stream->Write(Message(5, {"t"})));
    ASSERT_TRUE(backend_.WaitForAsked(asked + 1));
    ASSERT_TRUE(stream->Write(expected.message));
    backend_.Answer(asked++, Enqueued(1));
    v1::EnqueueStreamResponse response;
    ASSERT_TRUE(stream->Read(&response));
    EXPECT_EQ(response.confirmed_sequence(), 5U);
    EXPECT_FALSE(stream->Read(&response));
    const grpc::Status status = stream->Finish();
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT);
    EXPECT_EQ(ReasonOf(status), expected.reason);
  }
  EXPECT_EQ(backend_.asked_count(), asked);
}

TEST_F(ApiStream, ReadingStopsWhenTooManyMessagesAreUnconfirmed) {
  Open();
  std::jthread writer([this] {
    for (uint64_t i = 1; i <= 2 * kStreamMessagesMax; ++i) {
      v1::EnqueueStreamRequest message = Message(i, {"t"});
      message.set_queue(QueueOfItsOwnCommand(i));
      stream_->Write(message);
    }
    stream_->WritesDone();
  });
  ASSERT_TRUE(backend_.WaitForAsked(kStreamMessagesMax));
  for (size_t i = 0; i < 2 * kStreamMessagesMax; ++i) {
    ASSERT_TRUE(backend_.WaitForAsked(i + 1));
    EXPECT_LE(backend_.asked_count(), i + kStreamMessagesMax);
    backend_.Answer(i, Enqueued(i));
  }
  ReadUntil(2 * kStreamMessagesMax);
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(ApiStream, ReadingStopsIfTheClientDoesNotReadAnswers) {
  backend_.answer_at_once = [](const storage::v1::Command&) { return Enqueued(1); };
  Open();
  constexpr int kTasks = 20;
  std::jthread writer([this] {
    v1::EnqueueStreamRequest message;
    message.set_per_task(true);
    for (int i = 0; i < kTasks; ++i) message.add_tasks()->set_task_id(std::string(128, 'x'));
    for (uint64_t i = 1; i <= 3 * kStreamMessagesMax; ++i) {
      message.set_sequence(i);
      message.set_queue(QueueOfItsOwnCommand(i));
      if (!stream_->Write(message)) return;
    }
    stream_->WritesDone();
  });
  // Answers that are not written yet count as unconfirmed. So the node gets at most the limit, plus the messages whose
  // answers fit into the transport.
  EXPECT_TRUE(backend_.WaitForAsked(kStreamMessagesMax));
  EXPECT_LT(backend_.asked_count(), 2 * kStreamMessagesMax);
  EXPECT_EQ(ReadUntil(3 * kStreamMessagesMax).size(), 3 * kStreamMessagesMax * kTasks);
  EXPECT_TRUE(stream_->Finish().ok());
}

TEST_F(ApiStream, ACancelledStreamIgnoresLateOutcomes) {
  for (int round = 0; round < 50; ++round) {
    const size_t before = backend_.asked_count();
    grpc::ClientContext context;
    auto stub = v1::QueueService::NewStub(channel_);
    auto stream = stub->EnqueueStream(&context);
    for (uint64_t i = 1; i <= 10; ++i) ASSERT_TRUE(stream->Write(Message(i, {"t"})));
    ASSERT_TRUE(backend_.WaitForAsked(before + 10));
    std::jthread canceller([&context] { context.TryCancel(); });
    for (size_t i = 0; i < 10; ++i) backend_.Answer(before + i, Enqueued(1));
    canceller.join();
    v1::EnqueueStreamResponse response;
    while (stream->Read(&response)) continue;
    stream->Finish();
  }
}

TEST_F(ApiStream, StoppingTheServerAnswersAllReadMessagesAndEndsTheStream) {
  Open();
  ASSERT_TRUE(stream_->Write(Message(1, {"t"})));
  ASSERT_TRUE(backend_.WaitForAsked(1));
  std::jthread stop([this] { server_->Shutdown(absl::Now() + absl::Seconds(20)); });
  backend_.Answer(0, Enqueued(1));
  ReadUntil(1);
  v1::EnqueueStreamResponse response;
  EXPECT_FALSE(stream_->Read(&response));
  const grpc::Status status = stream_->Finish();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(ReasonOf(status), "NODE_STOPPING");
}

TEST_F(ApiStream, TheMetadataNamesTheLeaderBeforeTheFirstAnswer) {
  context_.AddMetadata("fila-lamport", "900");
  Open();
  stream_->WaitForInitialMetadata();
  EXPECT_GT(std::stoull(MetadataOf(context_, "fila-lamport").value_or("0")), 900U);
  EXPECT_EQ(MetadataOf(context_, "fila-leader"), "127.0.0.1:50053");
  stream_->WritesDone();
  EXPECT_TRUE(stream_->Finish().ok());
}

}  // namespace
}  // namespace fila::api
