// Trace contexts: their text, their checks in requests, and their place in the task state.
#include "common/text/trace_context.h"

#include <gmock/gmock.h>

#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/queue/rows/content.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::Pair;

const std::string kIds = "-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-";
const std::string kTraceparent = "00" + kIds + "01";

TEST(Traceparent, LaterVersionsMayAddFields) {
  for (const std::string& text :
       {kTraceparent, "00" + kIds + "ff", "fe" + kIds + "00", "01" + kIds + "01-what comes"}) {
    EXPECT_TRUE(IsTraceparent(text)) << text;
  }
  for (const std::string& text :
       {std::string(), kTraceparent.substr(1), kTraceparent + "-more", "ff" + kIds + "01", "01" + kIds + "011",
        "01" + kIds + "01-\n", "01" + kIds + "01-" + std::string(201, 'x'),
        "00-" + std::string(32, '0') + kTraceparent.substr(35), kTraceparent.substr(0, 36) + "0000000000000000-01"}) {
    EXPECT_FALSE(IsTraceparent(text)) << text;
  }
}

TEST(Traceparent, EveryByteIsChecked) {
  for (size_t at = 0; at < kTraceparent.size(); ++at) {
    for (const char wrong : {'A', 'g', ' ', '\0', kTraceparent[at] == '-' ? '0' : '-'}) {
      EXPECT_FALSE(IsTraceparent(std::string(kTraceparent).replace(at, 1, 1, wrong))) << at << wrong;
    }
  }
}

std::string StateEntries(int count, size_t bytes) {
  std::string text;
  for (int i = 0; i < count; ++i) {
    text += (i == 0 ? "" : ",") + std::to_string(10 + i) + "=" + std::string(bytes - 3, 'v');
  }
  return text;
}

TEST(Tracestate, AShortOneStaysAsItIs) {
  for (const std::string& text : {std::string(), std::string(" ,\ta= b c ,,1@x_-*/=~\t"), StateEntries(32, 4),
                                  std::string(256, 'k') + "=v", "k=" + std::string(256, 'v')}) {
    EXPECT_EQ(FitTracestate(text), text);
  }
}

TEST(Tracestate, OneBadEntrySpoilsIt) {
  for (const char* text : {"a", "a=", "a= ", "=b", "A=b", "@a=b", "a =b", "a=b=c", "a=b\n", "a=\xc3\xa4", "a=b,c"}) {
    EXPECT_EQ(FitTracestate(text), std::nullopt) << text;
  }
  for (const std::string& text : {StateEntries(33, 4), std::string(257, 'k') + "=v", "k=" + std::string(257, 'v')}) {
    EXPECT_EQ(FitTracestate(text), std::nullopt) << text;
  }
}

TEST(Tracestate, ALongOneLosesLongEntriesFirstAndThenTheLastOnes) {
  const std::string entry = "long=" + std::string(124, 'v');
  EXPECT_EQ(FitTracestate(entry + "," + StateEntries(4, 128)), StateEntries(3, 128));
  EXPECT_EQ(FitTracestate(StateEntries(3, 200) + " , z=1"), StateEntries(2, 200) + ",z=1");
  EXPECT_EQ(FitTracestate(std::string(256, 'k') + "=" + std::string(256, 'v')), "");
  EXPECT_EQ(FitTracestate("a=b" + std::string(1 << 20, ' ')), "a=b");
}

TEST(TraceContent, ATaskWithoutAContextHasNoByteMore) {
  std::string content;
  AppendContent({}, std::vector<HeaderView>{{"a", "b"}}, "payload", &content);
  EXPECT_EQ(content, "\1\1a\1bpayload");
}

class TaskTraceTest : public MachineFixture {
 protected:
  static storage::v1::TaskToAdd Traced(const std::string& task_id, const std::string& state = "a=b") {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_traceparent(kTraceparent);
    task.set_tracestate(state);
    return task;
  }
  CommandResult RunIn(uint32_t version, const Command& command) {
    const Entry entry = log_.Append(EntryKind::kBatch, now_us_, BatchOf({command}, version));
    return machine_->Apply(entry, Results::kWanted).results.at(0);
  }
  storage::v1::SetOutcome OpenIn(uint32_t version, const std::string& name, const std::string& state) {
    Command command;
    command.mutable_change_set()->set_name(name);
    command.mutable_change_set()->set_request_id(name + state);
    storage::v1::SetDefinition* definition = command.mutable_change_set()->mutable_open();
    definition->set_abandon_after_us(kWindowUs);
    *definition->mutable_follow_up() = EnqueueTasks({Traced("", state)}).enqueue();
    return RunIn(version, command).set();
  }
};

TEST_F(TaskTraceTest, ItCountsAsBytesUntilItsTaskEnds) {
  Run({Enqueue({"first"})});
  Run({Ack("first", TakeOne().token())});
  Configure([](auto* settings) { settings->set_max_bytes(100); });
  Command atomic = EnqueueTasks({Traced("a"), Traced("b")});
  atomic.mutable_enqueue()->set_atomic(true);
  EXPECT_THAT(Exceptions(RunOne(atomic)),
              ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED, storage::v1::ENQUEUE_EXCEPTION_KIND_FULL));
  Run({EnqueueTasks({Traced("c")})});
  EXPECT_EQ(Counts().bytes, 1U + 55 + 3);
  Run({Ack("c", TakeOne().token())});
  EXPECT_EQ(Counts().bytes, 0U);
}

TEST_F(TaskTraceTest, ARepeatedDequeueKnowsOfTheDelay) {
  storage::v1::TaskToAdd task = Traced("a");
  task.set_delay_us(1);
  Run({EnqueueTasks({task})});
  Pass(1);
  Take(1, "request");
  const LeasedTaskOutcome again = Take(1, "request").tasks().at(0);
  EXPECT_EQ(again.traceparent(), kTraceparent);
  EXPECT_TRUE(again.deferred());
}

TEST_F(TaskTraceTest, TheRulesOfAnOlderVersionIgnoreIt) {
  RunIn(kApplyVersionOfTraces - 1, EnqueueTasks({Traced("a")}));
  EXPECT_EQ(Counts().bytes, 1U);
  EXPECT_EQ(TakeOne().traceparent(), "");
}

TEST_F(TaskTraceTest, OnlyTheRulesOfAnOlderVersionTellSetsApartByIt) {
  OpenIn(kApplyVersionOfTraces - 1, "old", "a=1");
  EXPECT_EQ(OpenIn(kApplyVersionOfTraces - 1, "old", "a=2").status(), storage::v1::SET_STATUS_DIFFERENT);
  OpenIn(kApplyVersionOfTraces, "new", "a=1");
  EXPECT_EQ(OpenIn(kApplyVersionOfTraces, "new", "a=2").status(), storage::v1::SET_STATUS_OK);
}

}  // namespace
}  // namespace fila::queue::testing
