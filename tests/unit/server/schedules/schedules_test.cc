// When schedules tick: cron expressions, intervals, changes of the clock, and what is made up for.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/schedules/cron.h"
#include "server/schedules/ticks.h"

namespace fila::schedules {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

absl::TimeZone Zone(const std::string& name) {
  absl::TimeZone zone;
  EXPECT_TRUE(absl::LoadTimeZone(name, &zone)) << name << " is missing: install tzdata";
  return zone;
}

absl::Time At(const std::string& text, absl::TimeZone zone = absl::UTCTimeZone()) {
  absl::Time time;
  EXPECT_TRUE(absl::ParseTime("%Y-%m-%d %H:%M:%S", text, zone, &time, nullptr)) << text;
  return time;
}

// The next times, as the clocks show them, with their offsets from UTC.
std::vector<std::string> Next(const std::string& expression, const std::string& after, int count,
                              const std::string& zone = "UTC") {
  const auto cron = Cron::Parse(expression);
  EXPECT_TRUE(cron.ok()) << cron.status();
  std::vector<std::string> times;
  absl::Time time = At(after, Zone(zone));
  for (int i = 0; i < count; ++i) {
    time = cron->Next(time, Zone(zone));
    times.push_back(absl::FormatTime("%m-%d %H:%M %Ez", time, Zone(zone)));
  }
  return times;
}

TEST(Cron, MatchesListsRangesStepsAndNames) {
  EXPECT_THAT(Next("*/20 * * * *", "2026-12-24 10:05:30", 4),
              ElementsAre("12-24 10:20 +00:00", "12-24 10:40 +00:00", "12-24 11:00 +00:00", "12-24 11:20 +00:00"));
  EXPECT_THAT(Next("5,10-11 9-17/4 * * *", "2026-12-24 09:10:00", 4),
              ElementsAre("12-24 09:11 +00:00", "12-24 13:05 +00:00", "12-24 13:10 +00:00", "12-24 13:11 +00:00"));
  EXPECT_THAT(Next("30 6 * * mon-fri", "2026-12-24 06:30:00", 2),
              ElementsAre("12-25 06:30 +00:00", "12-28 06:30 +00:00"));
  EXPECT_THAT(Next("0 0 * jan,FEB 7", "2026-12-24 00:00:00", 1), ElementsAre("01-03 00:00 +00:00"))
      << "Sunday is 0 and 7";
  EXPECT_THAT(Next("0 0 * * fri-sun", "2026-12-24 00:00:00", 4),
              ElementsAre("12-25 00:00 +00:00", "12-26 00:00 +00:00", "12-27 00:00 +00:00", "01-01 00:00 +00:00"));
  EXPECT_THAT(Next("0 0 29 2 *", "2026-12-24 00:00:00", 2), ElementsAre("02-29 00:00 +00:00", "02-29 00:00 +00:00"));
  EXPECT_THAT(Next("@weekly", "2026-12-24 00:00:00", 1), ElementsAre("12-27 00:00 +00:00"));
}

TEST(Cron, ADayMatchesEitherRestrictionIfThereAreTwo) {
  EXPECT_THAT(Next("0 0 1 * mon", "2026-12-24 00:00:00", 3),
              ElementsAre("12-28 00:00 +00:00", "01-01 00:00 +00:00", "01-04 00:00 +00:00"));
}

TEST(Cron, FindsAMatchThatIsDecadesAway) {
  for (const char* sunday_february_29 : {"0 0 29 2 */7", "0 * 29 2 */7"}) {
    EXPECT_EQ(Cron::Parse(sunday_february_29)->Next(At("2088-03-01 00:00:00"), absl::UTCTimeZone()),
              At("2128-02-29 00:00:00"));
  }
}

TEST(Cron, AQuestionMarkIsAnyDayAndLCountsFromTheEndOfTheMonth) {
  const auto days = [](const std::string& expression) { return Next(expression, "2028-01-30 00:00:00", 2); };
  EXPECT_THAT(days("0 6 ? * mon"), ElementsAre("01-31 06:00 +00:00", "02-07 06:00 +00:00"));
  EXPECT_THAT(days("0 6 1 * ?"), ElementsAre("02-01 06:00 +00:00", "03-01 06:00 +00:00"));
  EXPECT_THAT(days("0 6 L * ?"), ElementsAre("01-31 06:00 +00:00", "02-29 06:00 +00:00"));
  EXPECT_THAT(days("0 6 15,L-2 * *"), ElementsAre("02-15 06:00 +00:00", "02-27 06:00 +00:00"));
  EXPECT_THAT(days("0 6 ? * friL"), ElementsAre("02-25 06:00 +00:00", "03-31 06:00 +00:00"));
  EXPECT_THAT(days("0 6 * * 7L"), ElementsAre("01-30 06:00 +00:00", "02-27 06:00 +00:00"));
  for (const char* wrong : {"? * * * *", "* L * * *", "* * * ? *", "* * * * L", "* * L-31 * *", "* * 5L * *"}) {
    EXPECT_FALSE(Cron::Parse(wrong).ok()) << wrong;
  }
}

TEST(Cron, AllHoursMeanTheSameHoweverTheyAreWritten) {
  for (const char* expression : {"30 0-23 * * *", "30 */1 * * *", "30 0-11,12-23 * * *"}) {
    EXPECT_THAT(Next(expression, "2026-10-25 00:45:00", 2, "Europe/Lisbon"),
                ElementsAre("10-25 01:30 +01:00", "10-25 01:30 +00:00"));
  }
}

TEST(Cron, WrongExpressionsAreRefused) {
  for (const char* wrong :
       {"",          "* * * *",     "* * * * * *", "60 * * * *",   "* 24 * * *",    "* * 0 * *",          "* * * 13 *",
        "* * * * 8", "5-1 * * * *", "*/0 * * * *", "*/60 * * * *", "1--2 * * * *",  "+5 * * * *",         "a * * * *",
        "@reboot",   ", * * * *",   "* * * mon *", "@noon",        "*/2/3 * * * *", "99999999999 * * * *"}) {
    EXPECT_FALSE(Cron::Parse(wrong).ok()) << wrong;
  }
  const auto never = Cron::Parse("0 0 30 2 *");
  ASSERT_TRUE(never.ok());
  EXPECT_EQ(never->Next(At("2026-12-24 00:00:00"), absl::UTCTimeZone()), absl::InfiniteFuture());
  EXPECT_EQ(Cron::Parse("* * 31 4 *")->Next(At("2026-12-24 00:00:00"), absl::UTCTimeZone()), absl::InfiniteFuture());
}

TEST(Cron, ASkippedTimeComesWhenTheClocksJump) {
  // In Lisbon, 01:00 becomes 02:00 on 2027-03-28.
  EXPECT_THAT(Next("30 1 * * *", "2027-03-27 00:00:00", 3, "Europe/Lisbon"),
              ElementsAre("03-27 01:30 +00:00", "03-28 02:00 +01:00", "03-29 01:30 +01:00"));
  EXPECT_THAT(Next("*/30 * * * *", "2027-03-28 00:15:00", 3, "Europe/Lisbon"),
              ElementsAre("03-28 00:30 +00:00", "03-28 02:00 +01:00", "03-28 02:30 +01:00"));
  // In São Paulo, midnight became 01:00 on 2018-11-04.
  EXPECT_THAT(Next("0 0 * * *", "2018-11-03 00:00:00", 2, "America/Sao_Paulo"),
              ElementsAre("11-04 01:00 -02:00", "11-05 00:00 -02:00"));
}

TEST(Cron, ATimeThatComesTwiceCountsOnceUnlessTheHourIsAny) {
  // In Lisbon, 02:00 becomes 01:00 on 2026-10-25.
  EXPECT_THAT(Next("30 1 * * *", "2026-10-24 12:00:00", 2, "Europe/Lisbon"),
              ElementsAre("10-25 01:30 +01:00", "10-26 01:30 +00:00"));
  EXPECT_THAT(Next("30 * * * *", "2026-10-25 00:45:00", 3, "Europe/Lisbon"),
              ElementsAre("10-25 01:30 +01:00", "10-25 01:30 +00:00", "10-25 02:30 +00:00"));
  // On Lord Howe Island, 02:00 becomes 01:30 on 2027-04-04.
  EXPECT_THAT(Next("45 * * * *", "2027-04-04 01:00:00", 3, "Australia/Lord_Howe"),
              ElementsAre("04-04 01:45 +11:00", "04-04 01:45 +10:30", "04-04 02:45 +10:30"));
  // In São Paulo, midnight became 23:00 on 2019-02-17, so the 16th had two hours 23.
  EXPECT_THAT(Next("0 0 17 2 *", "2019-02-16 12:00:00", 1, "America/Sao_Paulo"), ElementsAre("02-17 00:00 -03:00"));
  EXPECT_THAT(Next("0 * 17 2 *", "2019-02-16 12:00:00", 1, "America/Sao_Paulo"), ElementsAre("02-17 00:00 -03:00"));
}

class TicksTest : public ::testing::Test {
 protected:
  TicksTest() {
    schedule_.set_every_us(60'000'000);
    schedule_.set_start_us(absl::ToUnixMicros(At("2026-12-24 10:00:00")));
    schedule_.set_late_us(60'000'000);
  }
  // Plans the ticks when the next one is at `next` and the clock shows `now`.
  storage::v1::Tick Plan(const std::string& next, const std::string& now) {
    storage::v1::SchedulePage due;
    storage::v1::ScheduleState* state = due.add_schedules();
    state->set_name("s");
    *state->mutable_schedule() = schedule_;
    state->set_next_us(absl::ToUnixMicros(At(next)));
    state->set_ticked_us(ticked_us_);
    storage::v1::Command command;
    EXPECT_TRUE(command.ParseFromString(PlanTicks(due, At(now))));
    EXPECT_EQ(command.tick().ticks_size(), 1);
    return command.tick().ticks(0);
  }
  static std::vector<std::string> Ids(const storage::v1::Tick& tick) {
    std::vector<std::string> ids;
    for (const storage::v1::TickTask& task : tick.tasks()) ids.push_back(task.task_id());
    return ids;
  }
  static std::string NextOf(const storage::v1::Tick& tick) {
    return absl::FormatTime("%H:%M:%S", absl::FromUnixMicros(tick.next_us()), absl::UTCTimeZone());
  }

  storage::v1::Schedule schedule_;
  int64_t ticked_us_ = 0;
};

TEST_F(TicksTest, WhatComesInTimeIsNeverSkipped) {
  for (const auto missed :
       {storage::v1::MISSED_TICKS_SKIP, storage::v1::MISSED_TICKS_LATEST, storage::v1::MISSED_TICKS_ALL}) {
    schedule_.set_missed(missed);
    const storage::v1::Tick tick = Plan("2026-12-24 10:05:00", "2026-12-24 10:06:00");
    EXPECT_THAT(Ids(tick), ElementsAre("s@2026-12-24T10:05:00Z", "s@2026-12-24T10:06:00Z"));
    EXPECT_EQ(NextOf(tick), "10:07:00");
  }
}

TEST_F(TicksTest, MissedTicksAreMadeUpForAsTheScheduleSays) {
  schedule_.set_missed(storage::v1::MISSED_TICKS_SKIP);
  schedule_.set_every_us(20'000'000);
  EXPECT_THAT(Ids(Plan("2026-12-24 10:05:00", "2026-12-24 12:00:30")), ElementsAre("s@2026-12-24T12:00:20Z"))
      << "this one is in time";
  schedule_.set_every_us(60'000'000);
  schedule_.set_missed(storage::v1::MISSED_TICKS_LATEST);
  EXPECT_THAT(Ids(Plan("2026-12-24 10:05:00", "2026-12-24 12:00:30")), ElementsAre("s@2026-12-24T12:00:00Z"));
  schedule_.set_every_us(3'600'000'000);
  EXPECT_THAT(Ids(Plan("2026-12-24 11:00:00", "2026-12-26 12:30:00")), ElementsAre("s@2026-12-26T12:00:00Z"));
  schedule_.set_missed(storage::v1::MISSED_TICKS_SKIP);
  const storage::v1::Tick none = Plan("2026-12-24 11:00:00", "2026-12-26 12:30:00");
  EXPECT_THAT(Ids(none), IsEmpty());
  EXPECT_EQ(NextOf(none), "13:00:00");
  schedule_.set_missed(storage::v1::MISSED_TICKS_ALL);
  const storage::v1::Tick all = Plan("2026-12-24 11:00:00", "2026-12-26 12:30:00");
  EXPECT_EQ(all.tasks_size(), kTicksAtOnceMax) << "the next command has the rest";
  EXPECT_EQ(all.tasks(0).task_id(), "s@2026-12-24T11:00:00Z");
  EXPECT_EQ(NextOf(all), "07:00:00");
}

TEST_F(TicksTest, AfterALongTimeTheLatestTickIsFoundQuickly) {
  schedule_.set_every_us(0);
  schedule_.set_cron("30 6 * * *");
  schedule_.set_time_zone("Europe/Lisbon");
  schedule_.set_missed(storage::v1::MISSED_TICKS_LATEST);
  EXPECT_THAT(Ids(Plan("2006-12-24 06:30:00", "2026-07-24 12:00:00")), ElementsAre("s@2026-07-24T05:30:00Z"));
}

TEST_F(TicksTest, AClockThatWasFarAheadIsForgiven) {
  ticked_us_ = absl::ToUnixMicros(At("2036-12-24 10:00:00"));
  const storage::v1::Tick tick = Plan("2036-12-24 10:01:00", "2026-12-24 10:30:30");
  EXPECT_THAT(Ids(tick), IsEmpty());
  EXPECT_EQ(tick.next_us(), absl::ToUnixMicros(At("2026-12-24 10:31:00")));
}

TEST_F(TicksTest, AScheduleMadeWhileAClockWasFarAheadIsSetRight) {
  const absl::Time now = At("2026-12-24 10:30:30");
  storage::v1::ScheduleState state;
  for (const char* cron : {"", "*/5 * * * *"}) {
    schedule_.set_cron(cron);
    schedule_.set_start_us(absl::ToUnixMicros(At("2036-12-24 10:00:00")));
    state.set_next_us(absl::ToUnixMicros(At("2036-12-24 10:05:00")));
    *state.mutable_schedule() = schedule_;
    EXPECT_TRUE(IsAhead(state, now));
    const storage::v1::Tick tick = Plan("2036-12-24 10:05:00", "2026-12-24 10:30:30");
    EXPECT_THAT(Ids(tick), IsEmpty());
    EXPECT_EQ(NextOf(tick), *cron == '\0' ? "10:31:00" : "10:35:00");
    state.set_next_us(tick.next_us());
    EXPECT_FALSE(IsAhead(state, now));
  }
}

TEST_F(TicksTest, AnUnknownTimeZoneIsReported) {
  schedule_.set_cron("* * * * *");
  schedule_.set_time_zone("Mars/Olympus");
  const storage::v1::Tick tick = Plan("2026-12-24 10:05:00", "2026-12-24 10:06:00");
  EXPECT_EQ(tick.problem(), storage::v1::SCHEDULE_PROBLEM_TIME_ZONE);
  EXPECT_EQ(tick.next_us(), tick.seen_us());
  EXPECT_THAT(Ids(tick), IsEmpty());
}

}  // namespace
}  // namespace fila::schedules
