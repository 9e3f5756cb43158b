// The largest and smallest values that the API takes, and the first ones that it refuses.
#include <deque>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "tests/chaos/mix/steps.h"

namespace fila::chaos {
namespace {

using absl::StrCat;

constexpr size_t kMebibyte = size_t{1} << 20;
constexpr char kYear[] = " { seconds: 31622400 } ";
constexpr char kOverAYear[] = " { seconds: 31622401 } ";

std::string Filler(size_t bytes) { return StrCat("'", std::string(bytes, 'x'), "' "); }

// With 256 bytes each, so that 64 reach both limits.
std::string Headers(int count) {
  std::string headers;
  for (int i = 0; i < count; ++i)
    absl::StrAppend(&headers, "headers { key: '", 100 + i, "' value: ", Filler(253), "} ");
  return headers;
}

void LargePayloads(Story& s) {
  std::string payload(kMebibyte, ' ');
  for (char& byte : payload) byte = static_cast<char>('A' + s.random().Below(26));
  for (size_t i = 0; i < 256; ++i) payload[i * 2] = static_cast<char>(i);
  const std::string field = StrCat("payload: '", absl::CEscape(payload), "' ");
  s.Refused("PAYLOAD_TOO_LARGE", "Enqueue", StrCat("task { ", field, "'x' }"));
  Add(s, "plain", field);
  s.Call("EnqueueBatch", Tasks(1, field + "priority: 9 group: 'g'")).Is("results.receipt.task_id", "0");
  s.Call("GetQueueStats").Is("ready bytes", StrCat("2 ", 2 * kMebibyte));
  s.Call("GetTask", "task_id: 'plain'").Is("payload", payload);
  s.Call("ListTasks", "with_payload: true page_size: 1").Is("tasks.payload", payload);
  const Reply taken = Take(s, 2).Is("tasks.payload", StrCat(payload, " ", payload));
  s.Call("Ack", taken.Leases()).Settled("results.status", 2);
  s.Call("GetQueueStats").Is("ready bytes", "0 0");
}

// More bytes than one entry of the log leases, or moves to another queue.
void ManyLargeTasks(Story& s) {
  constexpr size_t kTasks = 10;
  const auto payload_of = [](const std::string& id) { return std::string(kMebibyte, id.front()); };
  std::string ids;
  for (size_t i = 0; i < kTasks; ++i) {
    Add(s, StrCat(i), StrCat("payload: '", payload_of(StrCat(i)), "'"));
    absl::StrAppend(&ids, " task_ids: '", i, "'");
  }
  std::deque<Story::Stream> dequeues;
  for (size_t i = 0; i < kTasks; ++i) dequeues.emplace_back(&s, "Dequeue");
  for (Story::Stream& dequeue : dequeues) dequeue.Write("wait { seconds: 30 } lease_duration { seconds: 3600 }");
  std::string leases;
  for (Story::Stream& dequeue : dequeues) {
    const Reply taken = dequeue.Close();
    if (taken.All("tasks.task_id").empty()) throw Abandoned("a dequeue has waited in vain");
    leases += taken.Is("tasks.payload", payload_of(taken.Text("tasks.task_id"))).Leases();
  }
  ExpectCounts(s, StrCat("0 ", kTasks, " 0 0"));
  s.Call("Nack", leases + "reject: true").Settled("results.status", kTasks);
  for (int repeat = 0; repeat < 2; ++repeat) {
    s.Call("RedriveTasks", "request_id: 'r' to_queue: '$q-to'" + ids).Is("redriven dead", StrCat(kTasks, " 0"));
  }
  s.Call("GetQueueStats", "queue: '$q-to'").Is("ready bytes", StrCat(kTasks, " ", kTasks * kMebibyte));
  s.Call("GetTask", "queue: '$q-to' task_id: '9'").Is("payload", payload_of("9"));
}

void LargestValues(Story& s) {
  std::string name = s.Name();
  name.resize(80, 'x');
  const std::string queue = StrCat("queue: '", name, "' ");
  const std::string id = "task_id: " + Filler(128);
  s.Call("Enqueue", StrCat(queue, "task { ", id, Headers(64), "priority: 9 group: ", Filler(128), "ttl", kYear, "}"));
  s.Call("Enqueue", StrCat(queue, "task { delay", kYear, "max_delay", kYear, "replace_key: ", Filler(128), "}"));
  const std::string ask =
      StrCat(queue, "max_tasks: 1000 wait { seconds: 60 } lease_duration { seconds: 43200 } worker_id: ", Filler(128));
  const Reply first = s.Call("Dequeue", StrCat(ask, "request_id: ", Filler(128))).Counts("tasks.headers", 64);
  s.Call("Nack", StrCat(queue, first.Leases(), "reason: ", Filler(100000))).Settled("results.status", 1);
  s.Call("GetTask", queue + id).Is("attempts.reason", std::string(256, 'x'));
  s.Call("Ack", queue + absl::StrReplaceAll(s.Call("Dequeue", ask).Leases(), {{"{", "{ result: " + Filler(65536)}}))
      .Settled("results.status", 1);
  s.Call("WaitTask", StrCat(queue, id, "wait { seconds: 60 }")).Is("result", std::string(65536, 'x'));
  const std::string settings =
      StrCat("lease_duration { seconds: 43200 } max_attempts: 1000 retry_delay", kYear, "retry_delay_max", kYear,
             "default_ttl", kYear, "dead_letter_retention", kYear, "time_limit", kYear,
             "dedup_window { seconds: 604800 } max_tasks: 18446744073709551615 ",
             "max_bytes: 18446744073709551615 max_leased: 4294967295 max_leased_per_group: 4294967295 ",
             "rate { per_second: 1000000 burst: 1000000 } rate_per_group { per_second: 1000000 burst: 1000000 }");
  s.Call("CreateQueue", StrCat("settings { ", settings, " }")).Has("settings", settings);
  Add(s, "empty");
  s.Call("Nack", Take(s).Is("tasks.payload", "").Leases() + "delay" + kYear).Settled("results.status", 1);
  ExpectCounts(s, "0 0 1 0");
}

void Invalid(Story& s, const std::string& method, const std::string& request) {
  const Reply reply = s.Try(method, request);
  reply.Expect(reply.status.code() == 3, "INVALID_ARGUMENT");
}

void ValuesOutOfRange(Story& s) {
  s.Call("CreateQueue");
  for (const std::string& field : std::vector<std::string>{
           "task_id: " + Filler(129), "task_id: '\\n'", Headers(65), "priority: 10", "priority: 4294967295",
           "group: " + Filler(129), StrCat("ttl", kOverAYear), "ttl { nanos: 999000000 }", StrCat("delay", kOverAYear),
           StrCat("time_limit", kOverAYear), "time_limit { nanos: 999000000 }", "delay { seconds: -1 }",
           "deliver_at { seconds: 253402300799 }", "replace_key: " + Filler(129), "max_delay { seconds: 1 }",
           StrCat("replace_key: 'k' max_delay", kOverAYear)}) {
    Invalid(s, "Enqueue", StrCat("task { ", field, " }"));
  }
  for (const char* setting : {"max_attempts: 1001", "lease_duration { seconds: 43201 }", "rate { per_second: 1000001 }",
                              "dedup_window { seconds: 604801 }", "rate { per_second: 1 burst: 1000001 }",
                              "rate_per_group { per_second: 1000001 }", "rate { per_second: 3.6e-07 }"}) {
    Invalid(s, "UpdateQueue", StrCat("settings { ", setting, " }"));
  }
  Invalid(s, "UpdateQueue", "settings { max_attempts: 5 } apply_to_existing: true");
  Invalid(s, "UpdateGroup", "settings { paused: true } group: " + Filler(129));
  Invalid(s, "UpdateGroup", "settings { rate { per_second: 1000001 } } group: 'g'");
  Invalid(s, "UpdateGroup", "settings { weight: 101 } group: 'g'");
  for (const char* flags : {"snooze: true reject: true", "snooze: true not_begun: true", "whole_group: true"}) {
    Invalid(s, "Nack", StrCat("leases { task_id: 'a' lease_token: 1 } ", flags));
  }
  Invalid(s, "Enqueue", "queue: " + Filler(81) + "task {}");
  Invalid(s, "EnqueueBatch", Tasks(1001));
  Invalid(s, "EnqueueBatch", "");
  Invalid(s, "OpenSet", "name: " + Filler(81));
  Invalid(s, "OpenSet", StrCat("name: '$q' abandon_after", kOverAYear));
  Invalid(s, "Dequeue", "max_tasks: 1001");
  Invalid(s, "Dequeue", "max_tasks: 2 prefetch: 3");
  Invalid(s, "Dequeue", "wait { seconds: 61 }");
  Invalid(s, "Dequeue", "lease_duration { nanos: 999000000 }");
  Invalid(s, "ListTasks", "page_size: 1001");
  ExpectCounts(s, "0 0 0 0");
}

// What coverage.cc exempts.
void ForbiddenFields(Story& s) {
  const std::string lease = "leases { task_id: 'a' lease_token: 1 result: 'r' }";
  s.Refused("RESULT_NOT_DONE", "Nack", lease);
  s.Refused("RESULT_NOT_DONE", "ExtendLease", lease);
  s.Refused("TASK_ID_NOT_ALLOWED", "CreateSchedule", "schedule { name: '$q' cron: '@daily' task { task_id: 'a' } }");
  s.Refused("DELIVER_AT_NOT_ALLOWED", "CreateSchedule",
            "schedule { name: '$q' cron: '@daily' task { deliver_at { seconds: 1 } } }");
  s.Refused("SET_NOT_ALLOWED", "CreateSchedule", "schedule { name: '$q' cron: '@daily' task { set: 'a' } }");
  for (const char* field : {"traceparent: '00-11111111111111112222222222222222-3333333333333333-01'",
                            "tracestate: 'a=b'", "webhook_id: 'a'"}) {
    Invalid(s, "CreateSchedule", StrCat("schedule { name: '$q' cron: '@daily' task { ", field, " } }"));
  }
  for (const char* field :
       {"task_id: 'a'", "deliver_at { seconds: 1 }", "set: 'a' replace_key: 'k'", "webhook_id: 'a'"}) {
    Invalid(s, "OpenSet", StrCat("name: '$q' task { ", field, " }"));
  }
  s.Refused("STATES_NOT_ALLOWED", "ReleaseTasks", "selection { filter { states: TASK_STATE_LEASED } }");
  s.Refused("STATES_NOT_ALLOWED", "RunTasks", "selection { filter { states: TASK_STATE_DELAYED } }");
  s.Refused("STATES_NOT_ALLOWED", "RedriveTasks", "filter { states: TASK_STATE_READY }");
  s.Refused("SELECTION_EMPTY", "RedriveTasks", "dry_run: true");
  s.Refused("STATES_NOT_ALLOWED", "ListCauses", "filter { states: TASK_STATE_DEAD }");
  s.Refused("STATE_NOT_LISTED", "ListTasks", "filter { states: [TASK_STATE_ACKED, TASK_STATE_READY] }");
  s.Refused("STATE_NOT_LISTED", "CancelTasks", "selection { filter { states: TASK_STATE_CANCELLED } }");
  s.Refused("STATE_NOT_LISTED", "EraseTasks", "selection { filter { states: TASK_STATE_DEAD } }");
  s.Refused("CAUSE_WITHOUT_STATE", "CancelTasks",
            "selection { filter { states: TASK_STATE_READY cause: '0123456789ab' } }");
  for (const char* field : {"ended_from { seconds: 1 }", "ended_before { seconds: 1 }", "history_number: 1"}) {
    s.Refused("ONLY_IN_HISTORY", "CancelTasks", StrCat("selection { filter { ", field, " } }"));
  }
}

void NothingAtStake(Story& s) {
  s.Call("CreateQueue", "settings { dedup_window {} time_limit {} }");
  Add(s, "a", "ttl {} time_limit {} deliver_at {}");
  s.Call("Ack", absl::StrReplaceAll(Take(s).Leases(), {{"{", "{ result: " + Filler(65537)}}))
      .Settled("results.status", 1);
  const Reply waited = s.Call("WaitTask", "task_id: 'a'").Is("end", "TASK_END_DONE").Is("result", "");
  waited.Expect(absl::StrContains(waited.Text("result_problem"), "65537"), "the size of the result");
  const std::string lease = "leases { task_id: 'b' lease_token: 1 result_problem: 'unused' ";
  for (const char* method : {"Nack", "ExtendLease"}) {
    s.Call(method, lease + "}").Is("results.status", "ACK_STATUS_NOT_FOUND");
  }
  Story::Stream stream(&s, "Consume");
  stream.Write("start { queue: '$q' } ack { queue: 'other' leases {} }");
  stream.Read("error").Is("error.code", "3");
  for (const std::string update : {"nack", "extend"}) {
    stream.Write(StrCat(update, " { ", lease, "result: 'unused' } }"));
    stream.Read(update).Is(update + ".results.status", "ACK_STATUS_NOT_FOUND");
  }
  stream.Close();
}

// Changes 1,001 tasks in two pages. In the request, PAGE stands for the token.
void ChangeBothPages(Story& s, const std::string& method, const std::string& request, const std::string& count) {
  const std::string token =
      s.Call(method, absl::StrReplaceAll(request, {{"PAGE", ""}})).Is(count, "1000").Text("next_page_token");
  s.Call(method, absl::StrReplaceAll(request, {{"PAGE", token}})).Is(count, "1").Is("next_page_token", "");
}

void MoreThanAPage(Story& s) {
  const std::string selection = "selection { filter {} page_token: 'PAGE' }";
  s.Call("EnqueueBatch", Tasks(1000, "group: 'g' delay { seconds: 3600 }")).Counts("results.receipt", 1000);
  Add(s, "last", "priority: 1 delay { seconds: 3600 }");
  const Reply page = s.Call("ListTasks", "page_size: 1000").Counts("tasks", 1000);
  s.Call("ListTasks", StrCat("page_token: '", page.Text("next_page_token"), "'")).Is("tasks.task.task_id", "last");
  ChangeBothPages(s, "RunTasks", selection, "started");
  Take(s, 1000).Counts("tasks", 1000);
  Take(s, 1000).Is("tasks.task_id", "999");
  ChangeBothPages(s, "ReleaseTasks", selection, "released");
  s.Call("Nack", Take(s, 1000).Leases() + "reject: true").Settled("results.status", 1000);
  s.Call("Nack", Take(s, 1000).Leases() + "reject: true").Settled("results.status", 1);
  ExpectCounts(s, "0 0 0 1001");
  ChangeBothPages(s, "RedriveTasks", "filter {} page_token: 'PAGE'", "redriven");
  ChangeBothPages(s, "CancelTasks", selection, "cancelled");
  ExpectCounts(s, "0 0 0 0");
}

}  // namespace

std::vector<Step> LimitSteps() {
  return {{"LargePayloads", LargePayloads},       {"LargestValues", LargestValues},
          {"ValuesOutOfRange", ValuesOutOfRange}, {"ForbiddenFields", ForbiddenFields},
          {"NothingAtStake", NothingAtStake},     {"MoreThanAPage", MoreThanAPage}};
}

std::vector<Step> HeavySteps() { return {{"ManyLargeTasks", ManyLargeTasks}}; }

}  // namespace fila::chaos
