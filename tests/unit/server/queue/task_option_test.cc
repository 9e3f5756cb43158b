// Follows each row of the table of options from a request to the task's row, and back to the API. Expected values come
// from the fields' names, so a row that names the accessor of another field fails.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/text_format.h"
#include "server/common/tasks/task_option_table.h"
#include "server/frontend/shared/requests/enqueue_plan.h"
#include "server/frontend/shared/requests/option_plan.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/row_options.h"
#include "tests/support/enqueue_comparison.h"

namespace fila::task_options {
namespace {

using google::protobuf::TextFormat;
using ::testing::UnorderedElementsAreArray;

constexpr char kSomeParent[] = "traceparent: '00-11111111111111111111111111111111-2222222222222222-01'";

// A valid value, in protobuf's text format.
struct OptionSample {
  std::string in_api;
  std::string stored = in_api;
  std::string needed = {};  // the option without which it is refused
};

OptionSample SampleOf(const std::string& name) {
  const std::map<std::string, OptionSample> samples = {
      {"delay", {"delay { seconds: 2 }", "delay_us: 2000000"}},
      {"priority", {"priority: 3"}},
      {"ttl", {"ttl { seconds: 4 }", "ttl_us: 4000000"}},
      {"group", {"group: 'shop'"}},
      {"time_limit", {"time_limit { seconds: 5 }", "time_limit_us: 5000000"}},
      {"set", {"set: 'album'"}},
      {"replace_key", {"replace_key: 'cart'"}},
      {"max_delay", {"max_delay { nanos: 6000 }", "max_delay_us: 6", "replace_key: 'cart'"}},
      {"traceparent", {kSomeParent}},
      {"tracestate", {.in_api = "tracestate: 'shop=1'", .needed = kSomeParent}},
      {"webhook_id", {"webhook_id: 'msg_1'"}}};
  if (samples.contains(name)) return samples.at(name);
  ADD_FAILURE() << name << " needs a sample";
  return {};
}

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

template <typename Message>
void ExpectFields(const Message& message, const std::string& text) {
  EXPECT_EQ(message.ShortDebugString(), FromText<Message>(text).ShortDebugString());
}

template <typename Message>
std::vector<std::string> FieldNamesOf() {
  std::vector<std::string> names;
  for (int i = 0; i < Message::descriptor()->field_count(); ++i) {
    names.emplace_back(Message::descriptor()->field(i)->name());
  }
  return names;
}

api::Refusal PlanTaskText(const std::string& task, storage::v1::Command* command) {
  const auto request = FromText<v1::EnqueueRequest>(absl::StrCat("task { task_id: 'a' ", task, " }"));
  return api::FillEnqueue(request, {}, absl::UnixEpoch(), command->mutable_enqueue());
}

TEST(TaskOptionTable, EveryFieldOfARequestHasARowOrIsNoOption) {
  std::vector<std::string> names = {"task_id", "queue", "payload", "headers", "request_id", "deliver_at"};
  ForEach([&](const auto& option) { names.emplace_back(option.name); });
  EXPECT_THAT(names, UnorderedElementsAreArray(FieldNamesOf<NewTask>()));
}

TEST(TaskOptionTable, EveryFieldOfACommandHasARowOrIsNoOption) {
  std::vector<std::string> names = {"task_id", "payload", "headers", "request"};
  ForEach([&](const auto& option) {
    const auto* field = TaskToAdd::descriptor()->FindFieldByNumber(static_cast<int>(option.command_number));
    ASSERT_NE(field, nullptr) << option.name;
    names.emplace_back(field->name());
  });
  EXPECT_THAT(names, UnorderedElementsAreArray(FieldNamesOf<TaskToAdd>()));
}

TEST(TaskOptionTable, EachOptionReachesTheCommandAndBothViews) {
  ForEach([](const auto& option) {
    SCOPED_TRACE(option.name);
    const OptionSample sample = SampleOf(option.name);
    storage::v1::Command command;
    ASSERT_FALSE(PlanTaskText(absl::StrCat(sample.in_api, " ", sample.needed), &command));
    ExpectFields(command.enqueue().tasks(0), absl::StrCat("task_id: 'a' ", sample.stored, " ", sample.needed));

    const std::string bytes = command.SerializeAsString();
    queue::EnqueueView parsed;
    ASSERT_TRUE(queue::ReadEnqueue(bytes, &parsed));
    EXPECT_EQ(test::Differences(parsed, command.enqueue()), "");
    queue::EnqueueView viewed;
    queue::ViewEnqueue(command.enqueue(), &viewed);
    EXPECT_EQ(test::Differences(viewed, command.enqueue()), "");
  });
}

TEST(TaskOptionTable, EachOptionOfAScheduleIsShownAsItWasGiven) {
  ForEach([](const auto& option) {
    const OptionSample sample = SampleOf(option.name);
    NewTask shown;
    api::FillOptions(FromText<TaskToAdd>(sample.stored), &shown);
    ExpectFields(shown, sample.in_api);
  });
}

TEST(TaskOptionTable, ReadsShowWhatTheDetailsHave) {
  ForEach([](const auto& option) {
    if (!option.details.exists()) return;
    const OptionSample sample = SampleOf(option.name);
    Task shown;
    api::FillOptions(FromText<TaskDetails>(sample.stored), &shown);
    ExpectFields(shown, sample.in_api);
  });
}

TEST(TaskOptionTable, ARerunInheritsOnlyPriorityGroupAndTimeLimit) {
  const std::string inherited = "priority: 3 group: 'shop' time_limit_us: 5";
  TaskToAdd rerun;
  api::PlanOptionsOfRerun(FromText<TaskDetails>(inherited + " set: 's' replace_key: 'k' webhook_id: 'w'"), &rerun);
  ExpectFields(rerun, inherited);
}

TEST(TaskOptionTable, ARowKeepsAnOptionFromItsApplyVersionOn) {
  const auto kept_by = [](uint32_t apply_version) {
    RowOptions row;
    queue::CopyOptionsToRow({.time_limit_us = 5, .webhook_id = "w"}, apply_version, &row);
    TaskDetails details;
    queue::CopyOptionsToDetails(row, &details);
    return details;
  };
  ExpectFields(kept_by(queue::kApplyVersionOfTimeLimits - 1), "");
  ExpectFields(kept_by(queue::kApplyVersionOfTimeLimits), "time_limit_us: 5");
  ExpectFields(kept_by(queue::kApplyVersionOfWebhookIds - 1), "time_limit_us: 5");
  ExpectFields(kept_by(queue::kApplyVersionOfWebhookIds), "time_limit_us: 5 webhook_id: 'w'");
}

TEST(TaskOptionTable, TheFirstInvalidOptionIsReported) {
  const std::vector<std::string> invalid = {"delay { seconds: -1 }",   "priority: 10",
                                            "ttl { nanos: 1 }",        "group: '\\n'",
                                            "time_limit { nanos: 1 }", "set: '-'",
                                            "replace_key: '\\n'",      "max_delay { seconds: 1 }",
                                            "traceparent: 'x'",        "tracestate: 'shop=1'",
                                            "webhook_id: '!'",         "request_id: '\\n'"};
  std::string task;
  for (auto first = invalid.rbegin(); first != invalid.rend(); ++first) {
    absl::StrAppend(&task, " ", *first);
    storage::v1::Command command;
    const api::Refusal refusal = PlanTaskText(task, &command);
    ASSERT_TRUE(refusal) << task;
    EXPECT_THAT(refusal->message, ::testing::StartsWith("task." + first->substr(0, first->find_first_of(": ")) + ": "));
  }
}

}  // namespace
}  // namespace fila::task_options
