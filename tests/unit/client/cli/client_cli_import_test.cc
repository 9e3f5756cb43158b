// How `fila task import` reads its input. tests/features/commands/import_test.py has what it does to a cluster.
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/queues/json_objects.h"
#include "client/cli/queues/saved_task.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

// The values of "a", and then the mistake with its line, if there is one.
std::string ValuesInJson(const std::string& bytes) {
  std::stringbuf in(bytes);
  JsonObjects objects(in);
  std::string values;
  for (nlohmann::json object;; values += object.value("a", "")) {
    const absl::StatusOr<bool> more = objects.Next(object);
    if (!more.ok()) return absl::StrCat(values, " ", objects.line(), ": ", more.status().message());
    if (!*more) return values;
  }
}

TEST(JsonObjects, TheLayoutDoesNotMatter) {
  for (const char* text : {"{\"a\":\"x\"}\n{\"a\":\"}\"}", "\ufeff{\"a\":\"x\"}\r\n\r\n\ufeff{\"a\":\"}\"}\r\n",
                           R"([{"a":"x"},{"a":"}"}])", "[\n {\n  \"a\": \"x\"\n }\n]\n[]\n{\n \"a\": \"}\"\n}\n"}) {
    EXPECT_EQ(ValuesInJson(text), "x}") << text;
  }
}

TEST(JsonObjects, NoCharacterIsLostBetweenPieces) {
  std::string text;
  for (int i = 0; i < 5000; ++i) text += "😀\ufeff";
  EXPECT_TRUE(ValuesInJson("{\"a\":\"" + text + "\"}\r\n") == text);
}

TEST(JsonObjects, Utf16AndUtf32AreNamed) {
  using std::string_literals::operator""s;
  for (const std::string& bytes :
       {"\xff\xfe{\0}\0"s, "\xfe\xff\0{\0}"s, "{\0}\0"s, "\0{\0}"s, "[\0]\0"s, "{\0\0\0}\0\0\0"s}) {
    EXPECT_TRUE(ValuesInJson(bytes).starts_with(" 1: the input has a zero byte, as UTF-16")) << ValuesInJson(bytes);
  }
}

TEST(JsonObjects, AMistakeHasItsLine) {
  const std::string good = "{\"a\":\"x\"}\n\n";
  const std::vector<std::pair<std::string, std::string>> mistakes = {
      {good + "task  state\n", "this is not a JSON object"},
      {good + "{\"a\":\"y\"\n{}\n", "this is not valid JSON; see line 4"},
      {good + R"({"a":"y)", "the input ends too early"},
      {"[" + good, "the input ends too early"},
      {good + "{\"a\":\"\xe9\"}", "this is not UTF-8"}};
  for (const auto& [text, words] : mistakes) {
    EXPECT_TRUE(ValuesInJson(text).starts_with("x 3: " + words)) << ValuesInJson(text);
  }
}

TEST(SavedTask, TheEndOfAnotherTasksLeaseIsNoDelay) {
  auto object = nlohmann::json::parse(R"({"payload": "", "task": {"queue": "q", "task_id": "a",
      "state": "TASK_STATE_DELAYED", "due_time": "2030-01-01T00:00:00Z", "waits_for": [{"kind": "WAIT_KIND_KEY"}]}})");
  EXPECT_EQ(ReadSavedTask(object).value().due, absl::InfinitePast());
  object["task"]["waits_for"].push_back({{"kind", "WAIT_KIND_DELAY"}});
  EXPECT_NE(ReadSavedTask(object).value().due, absl::InfinitePast());
}

TEST(SavedTask, AWrongFieldIsNamed) {
  const std::vector<std::pair<std::string, std::string>> changes = {
      {R"({"payload": null})", "no \"payload\""},
      {R"({"payload": 7})", "\"payload\" must be a string"},
      {R"({"payload_base64": "AA=="})", "left out"},
      {R"({"payload": null, "payload_base64": "?"})", "must be base64"},
      {R"({"headers": "x"})", "headers"},
      {R"({"task": {"queue": "-"}})", "queue"},
      {R"({"task": {"task_id": ""}})", "task_id"},
      {R"({"task": {"state": "TASK_STATE_NEW"}})", "state"},
      {R"({"task": {"priority": 4294967296}})", "priority"},
      {R"({"task": {"due_time": "2026-12-24T18:30:00"}})", "due_time"},
      {R"({"task": {"time_limit": "long"}})", "time_limit"}};
  for (const auto& [change, words] : changes) {
    auto object = nlohmann::json::parse(
        R"({"task": {"queue": "q", "task_id": "a", "state": "TASK_STATE_READY"}, "payload": ""})");
    object.merge_patch(nlohmann::json::parse(change));
    EXPECT_NE(ReadSavedTask(object).status().message().find(words), std::string::npos) << change;
  }
}

}  // namespace
}  // namespace fila::cli
