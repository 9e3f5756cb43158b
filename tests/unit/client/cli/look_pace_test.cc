// How long an outbox's relay pauses between its looks.
#include "client/cli/outbox/look_pace.h"

#include <gtest/gtest.h>

namespace fila::cli {
namespace {

constexpr absl::Time kRowCame = absl::UnixEpoch();

TEST(LookPace, IsQuickWhileRowsComeAndThenSlowsDown) {
  LookPace pace(absl::ZeroDuration());
  EXPECT_EQ(pace.NextPause(kRowCame, {}), absl::Milliseconds(25)) << "it has seen no row yet";
  pace.NoteRows(kRowCame);
  EXPECT_EQ(pace.NextPause(kRowCame, {}), absl::ZeroDuration());
  EXPECT_EQ(pace.NextPause(kRowCame, {}), absl::Milliseconds(2));
  EXPECT_EQ(pace.NextPause(kRowCame + absl::Milliseconds(100), {}), absl::Milliseconds(10));
  EXPECT_EQ(pace.NextPause(kRowCame + absl::Milliseconds(300), {}), absl::Milliseconds(25));
}

TEST(LookPace, SparesADatabaseForWhichLooksAreDear) {
  LookPace pace(absl::ZeroDuration());
  const auto pause_after_rows = [&pace](const LookPace::Cost& cost) {
    pace.NoteRows(kRowCame);
    return pace.NextPause(kRowCame, cost);
  };
  EXPECT_EQ(pause_after_rows({.search = absl::Milliseconds(2)}), absl::Milliseconds(7));
  EXPECT_EQ(pause_after_rows({.passing = absl::Milliseconds(2)}), absl::Milliseconds(7));
  EXPECT_EQ(pause_after_rows({.search = absl::Milliseconds(14)}), absl::Milliseconds(200));
  EXPECT_EQ(pause_after_rows({.passing = absl::Minutes(1)}), absl::Seconds(5));
}

TEST(LookPace, KeepsToAGivenInterval) {
  LookPace pace(absl::Seconds(1));
  pace.NoteRows(kRowCame);
  EXPECT_EQ(pace.NextPause(kRowCame, {}), absl::Seconds(1));
}

}  // namespace
}  // namespace fila::cli
