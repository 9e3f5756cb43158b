// Settings and auth files that nest deeply enough to overflow the stack of the TOML library.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/security/auth_file.h"
#include "server/settings/config_file.h"

namespace fila {
namespace {

std::string Times(int count, const std::string& text) {
  std::string all;
  while (count-- > 0) all += text;
  return all;
}

void ExpectTooDeep(const std::string& text, int line) {
  const absl::Status refusal =
      absl::InvalidArgumentError("f:" + std::to_string(line) + ": this is nested more than 16 levels deep");
  EXPECT_EQ(ParseConfigFile("f", text).status(), refusal) << text.substr(0, 40);
  EXPECT_EQ(security::ParseAuthFile("f", text).status(), refusal) << text.substr(0, 40);
}

TEST(TomlDepth, EveryWayToNestIsLimited) {
  const std::string key = Times(200'000, "a.") + "a";
  ExpectTooDeep(key + " = 1", 1);
  ExpectTooDeep("\n[" + key + "]", 2);
  ExpectTooDeep("[[" + key + "]]", 1);
  ExpectTooDeep("a = [\n{" + key + " = 1}]", 2);
  ExpectTooDeep(Times(70'000, "\"=\" . '#'\t.") + "a = 1", 1);
  ExpectTooDeep("a = " + Times(200'000, "["), 1);
  ExpectTooDeep("a = " + Times(250, "{" + Times(15, "a.") + "a = ") + "1" + Times(250, "}"), 1);
}

TEST(TomlDepth, NoStringOrCommentHidesADeepKey) {
  for (const std::string value :
       {R"("")", R"("\"")", R"("\\")", R"('\')", R"("'")", R"("""a"""")", R"("""\"""a""")", "'''a'''''", "1 # \"'''"}) {
    ExpectTooDeep("b = " + value + "\n" + Times(200'000, "a.") + "a = 1", 2);
  }
}

TEST(TomlDepth, DotsAndBracketsInTextDoNotCount) {
  const std::string text = Times(50, "a.[{");
  for (const std::string quotes : {"\"", "'", "\"\"\"", "'''"}) {
    const auto settings = ParseConfigFile("f", "# " + text + "\ndata_dir = " + quotes + text + quotes);
    ASSERT_TRUE(settings.ok()) << settings.status();
    EXPECT_EQ(settings->at("data_dir").text, text);
  }
  std::string callers;
  for (int i = 0; i < 50; ++i) callers += "[[caller]]\nname = 'c" + std::to_string(i) + "'\nadmin = ['a.b']\n";
  EXPECT_EQ(security::ParseAuthFile("f", callers).status(), absl::OkStatus());
}

}  // namespace
}  // namespace fila
