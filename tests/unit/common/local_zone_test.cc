// Local time under every form of the variable TZ.
#include "common/time/local_zone.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>
#include <optional>
#include <string>

#include "common/time/time_text.h"

namespace fila {
namespace {

class LocalTime : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const char* const variable = std::getenv("TZ")) own_zone_ = variable;
  }
  void TearDown() override {
    own_zone_.has_value() ? setenv("TZ", own_zone_->c_str(), 1) : unsetenv("TZ");
    tzset();
  }

  // Returns the time in UTC, or the error.
  std::string Read(const char* zone, const char* text) const {
    setenv("TZ", zone, 1);
    const absl::StatusOr<absl::Time> time = ParseMoment(text, now_);
    return time.ok() ? absl::FormatTime("%m-%d %H:%M:%E*S", *time, absl::UTCTimeZone())
                     : std::string(time.status().message());
  }

  // The clocks of Europe go forward two hours later.
  const absl::Time now_ = absl::FromCivil(absl::CivilHour(2026, 3, 28, 23), absl::UTCTimeZone());
  std::optional<std::string> own_zone_;
};

TEST_F(LocalTime, FollowsEveryFormOfTz) {
  const struct {
    const char* zone;
    const char* noon_in_january;
    const char* noon_in_july;
  } cases[] = {
      {"BRT3", "01-15 15:00:00", "07-15 15:00:00"},
      {":BRT3", "01-15 15:00:00", "07-15 15:00:00"},
      {"UTC+3", "01-15 15:00:00", "07-15 15:00:00"},  // POSIX counts westwards
      {"<+03>-3", "01-15 09:00:00", "07-15 09:00:00"},
      {"IST-5:30", "01-15 06:30:00", "07-15 06:30:00"},
      {"LMT+0:36:45", "01-15 12:36:45", "07-15 12:36:45"},
      {"<+14>-14", "01-14 22:00:00", "07-14 22:00:00"},
      {"CET-1CEST,M3.5.0,M10.5.0/3", "01-15 11:00:00", "07-15 10:00:00"},
      {"<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "01-15 01:00:00", "07-15 01:30:00"},
      {"<-02>2<-01>,M3.5.0/-1,M10.5.0/0", "01-15 14:00:00", "07-15 13:00:00"},
      {"IST-2IDT,M3.4.4/26,M10.5.0", "01-15 10:00:00", "07-15 09:00:00"},
      {"AAA3BBB,J60,300/1:30", "01-15 15:00:00", "07-15 14:00:00"},
      {"AAA3BBB", "01-15 15:00:00", "07-15 14:00:00"},
      {"EST5EDT", "01-15 17:00:00", "07-15 16:00:00"},
      {"Europe/Lisbon", "01-15 12:00:00", "07-15 11:00:00"},
      {":Europe/Lisbon", "01-15 12:00:00", "07-15 11:00:00"},
      {"/usr/share/zoneinfo/Asia/Tokyo", "01-15 03:00:00", "07-15 03:00:00"},
      {":/usr/share/zoneinfo/Asia/Tokyo", "01-15 03:00:00", "07-15 03:00:00"},
      {"Etc/UTC", "01-15 12:00:00", "07-15 12:00:00"},
      {":", "01-15 12:00:00", "07-15 12:00:00"},
      {"", "01-15 12:00:00", "07-15 12:00:00"},
  };
  for (const auto& [zone, january, july] : cases) {
    EXPECT_EQ(Read(zone, "2026-01-15 12:00"), january) << zone;
    EXPECT_EQ(Read(zone, "2026-07-15 12:00"), july) << zone;
  }
}

TEST_F(LocalTime, ARuleAndANameAgreeWhenTheClocksChange) {
  for (const char* zone : {"CET-1CEST,M3.5.0,M10.5.0/3", "Europe/Berlin"}) {
    EXPECT_EQ(Read(zone, "2026-03-29 01:59:59.5"), "03-29 00:59:59.5") << zone;
    EXPECT_EQ(Read(zone, "2026-03-29 02:30"), "03-29 01:30:00") << zone << " skips this time";
    EXPECT_EQ(Read(zone, "2026-03-29 03:00"), "03-29 01:00:00") << zone;
    EXPECT_EQ(Read(zone, "2026-10-25 02:30"), "10-25 00:30:00") << zone << " repeats this time";
    EXPECT_EQ(Read(zone, "2026-10-25 03:00"), "10-25 02:00:00") << zone;
    EXPECT_EQ(Read(zone, "12:00"), "03-29 10:00:00") << zone;
  }
}

TEST_F(LocalTime, TodayIsTheLocalDay) {
  EXPECT_EQ(Read("BRT3", "21:00"), "03-29 00:00:00");
  EXPECT_EQ(Read("BRT3", "19:00"), "03-29 22:00:00");
  EXPECT_EQ(Read("<+03>-3", "01:00"), "03-29 22:00:00");
}

TEST_F(LocalTime, IsRefusedIfTzMeansNothing) {
  for (const char* zone :
       {"Mars/Olympus", "BRT", "B3", "+03:00", "-3", "BRT25", "BRT3 ", "<+03-3", "/no/such/file", "/dev/null", "Europe",
        "Europe/Lisboa", "europe/lisbon", "CET-1CEST,M3.5.0", "CET-1CEST,M13.5.0,M10.5.0", "AAA3BBB,J0,J366"}) {
    EXPECT_THAT(Read(zone, "12:00"), ::testing::HasSubstr("TZ=")) << zone;
    EXPECT_THAT(Read(zone, "2026-07-15 12:00"), ::testing::HasSubstr(zone));
    for (const char* text : {"2026-07-15T11:00Z", "2026-07-15 12:00 +01:00", "2026-07-15 12:00 Europe/Lisbon"}) {
      EXPECT_EQ(Read(zone, text), "07-15 11:00:00") << zone << " does not matter for " << text;
    }
  }
}

TEST_F(LocalTime, IsPrintedWithItsOffset) {
  setenv("TZ", "BRT3", 1);
  EXPECT_EQ(absl::FormatTime("%H:%M %Ez", now_, LocalZoneAt(now_)), "20:00 -03:00");
  setenv("TZ", "Mars/Olympus", 1);
  EXPECT_EQ(absl::FormatTime("%H:%M %Ez", now_, LocalZoneAt(now_)), "23:00 +00:00");
}

}  // namespace
}  // namespace fila
