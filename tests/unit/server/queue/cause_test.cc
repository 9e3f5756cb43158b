// The rule that groups failures, on reasons as libraries write them.
#include "server/queue/views/cause.h"

#include <gtest/gtest.h>

#include <random>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/text/cut_text.h"
#include "common/text/names.h"

namespace fila::queue {
namespace {

storage::v1::CauseDetails CauseOfReason(const std::string& reason,
                                        storage::v1::AttemptEnd end = storage::v1::ATTEMPT_END_NACKED) {
  storage::v1::TaskDetails task;
  task.add_attempts()->set_reason(std::string(CutText(reason, 256)));
  task.mutable_attempts(0)->set_end(end);
  return CauseOf(task);
}

// How many causes there are, with each of the values in place of "$".
size_t CausesWith(const std::string& reason, const std::vector<std::string>& values) {
  std::set<uint64_t> kinds;
  for (const std::string& value : values)
    kinds.insert(CauseOfReason(absl::StrReplaceAll(reason, {{"$", value}})).kind());
  return kinds.size();
}

TEST(Cause, IdsDontSplitIt) {
  std::vector<std::string> ids = {"01a2c401-0a09-7b30-adf9-f07c5bdfdfab",
                                  "deadbeefcafe",
                                  "0x7f3a",
                                  "cus_NffrFeUfNVHib",
                                  "INV-2026-17",
                                  "01HZX3M8Q9",
                                  "1.5"};
  for (int id = 0; id < 1100; ++id) ids.push_back(absl::StrCat(id));
  for (const char* reason :
       {"user $ not found", "KeyError: $", "order $: out of stock", "no row with id=$", "{\"id\":$}",
        "the endpoint answered 404: no such customer '$'", "the command exited with 3: can't send mail #$",
        "timeout after $ ms", "DoesNotExist: User($)", "can't read items[$]", "用户$不存在"}) {
    EXPECT_EQ(CausesWith(reason, ids), 1U) << reason;
  }
}

TEST(Cause, AddressesDontSplitIt) {
  EXPECT_EQ(CausesWith("dial tcp $: connect: connection refused",
                       {"10.0.0.1:5432", "192.168.17.200:443", "[::1]:80", "[fe80::abcd]:8080", "db.example.com:5432",
                        "localhost:500"}),
            1U);
  EXPECT_EQ(CausesWith("can't reach $ (no route)",
                       {"https://a.example/x?user=ana&b=c", "http://b.test/", "mail.example.org", "/var/run/x.sock"}),
            1U);
  EXPECT_EQ(
      CausesWith("SMTPRecipientsRefused: {'$': (550, b'no such user')}", {"ana@example.com", "Bob.Lee@mail.test"}), 1U);
  EXPECT_EQ(CausesWith("HTTPSConnectionPool(host='$', port=443): Read timed out.", {"a.example.com", "10.1.2.3"}), 1U);
}

TEST(Cause, StatusesAndExitCodesSplitIt) {
  for (const char* reason : {"the endpoint answered $",
                             "the endpoint answered $: try later",
                             "HTTP $",
                             "HTTP/1.1 $",
                             "HTTPError: $",
                             "$ Client Error: for url: https://a.test/17",
                             "HTTP Error $: oops",
                             "Request failed with status code $",
                             "status=$",
                             "status:$",
                             "{\"status_code\":$}",
                             "statusCode: $",
                             "GET https://a.test/x: $",
                             "upstream returned $",
                             "call failed: $",
                             "failed with $",
                             "got $ from 10.0.0.1",
                             "googleapi: Error $: no",
                             "Http$",
                             "$",
                             "SMTPDataError: ($, b'no')",
                             "call to billing $ Oops"}) {
    EXPECT_EQ(CausesWith(reason, {"401", "404", "503"}), 3U) << reason;
  }
  for (const char* reason :
       {"the command exited with $", "the command was killed by signal $: x", "exit status $", "exit code $",
        "[Errno $] failed", "returned non-zero exit status $.", "Error $ (HY000): no", "rc=$"}) {
    EXPECT_EQ(CausesWith(reason, {"1", "2", "137"}), 3U) << reason;
  }
}

TEST(Cause, DatesDontSplitIt) {
  EXPECT_EQ(CausesWith("expired on $ 10:00:00 GMT", {"Mon, 28 Dec 2026", "Fri, 1 Jan 2027"}), 1U);
}

TEST(Cause, OtherWordsAndEndsSplitIt) {
  EXPECT_EQ(
      CausesWith("$", {"用户123不存在", "订单456支付失败", "ORA-00001", "ORA-01555", "error TS2304", "error TS1005"}),
      6U);
  EXPECT_EQ(CausesWith("$: 7", {"KeyError", "ValueError", "socket.timeout", "socket.gaierror", "requests.Timeout"}),
            5U);
  EXPECT_EQ(CausesWith("$", {"", "disk full", "disco cheio", "磁盘已满", "超时"}), 5U);
  EXPECT_NE(CauseOfReason("", storage::v1::ATTEMPT_END_EXPIRED).kind(),
            CauseOfReason("", storage::v1::ATTEMPT_END_TOO_LATE).kind());
}

TEST(Cause, WhereALongReasonIsCutDoesNotSplitIt) {
  std::string reason = "task $ failed:";
  for (int i = 0; i < 20; ++i) reason += " some more words";
  EXPECT_EQ(CausesWith(reason, {"1", "123456", "01a2c401-0a09-7b30-adf9-f07c5bdfdfab"}), 1U);
}

TEST(Cause, EveryWordOfAWholeReasonCounts) {
  std::string words;
  for (int i = 0; i < 13; ++i) words += "some more words ";
  EXPECT_EQ(CausesWith(words + "connection $", {"refused", "reset"}), 2U);
  EXPECT_EQ(CausesWith("the command exited with 1: " + words + "$", {"so", "some mo"}), 1U);
}

TEST(Cause, AnIdThatALibraryLeftOutDoesNotSplitIt) {
  EXPECT_EQ(CausesWith("Get \"$\": EOF", {"https://a.test/17", "#"}), 1U);
  EXPECT_EQ(CausesWith("no key user:$:name", {"a17", "#"}), 1U);
}

TEST(Cause, ItsPatternShowsWhatVaries) {
  EXPECT_EQ(CauseOfReason("the endpoint answered 503: user 17 at 10.0.0.1:80,\n retry in 1.5s").pattern(),
            "the endpoint answered 503: user # at #, retry in #");
}

TEST(Cause, AnyTextHasAPatternThatIsText) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  const std::vector<std::string> parts = {"#", ".", ":",      " ", "/",   "-", "_",  "1", "503",
                                          "a", "É", "status", "(", "://", "'", "\n", "@", "HTTP"};
  for (int i = 0; i < 20'000; ++i) {
    std::string reason;
    for (unsigned left = random() % 12; left > 0; --left) reason += parts[random() % parts.size()];
    ASSERT_TRUE(IsUtf8(CauseOfReason(reason).pattern())) << reason;
  }
}

}  // namespace
}  // namespace fila::queue
