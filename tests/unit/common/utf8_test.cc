// What counts as UTF-8. Nodes of all versions must agree on it, whichever library they were built with.
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "common/text/escape.h"
#include "common/text/names.h"
#include "common/text/quoted.h"

namespace fila {
namespace {

TEST(Utf8, HasTheBoundsOfRfc3629) {
  EXPECT_TRUE(IsUtf8(std::string_view("\0", 1)));
  for (const char* text : {"", "\x7f", "\xc2\x80", "\xdf\xbf", "\xe0\xa0\x80", "\xed\x9f\xbf", "\xee\x80\x80",
                           "\xef\xbf\xbe", "\xef\xbf\xbf", "\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf"}) {
    EXPECT_TRUE(IsUtf8(text)) << EscapeLine(text);
  }
  for (const char* text : {"\x80", "\xc1\xbf", "\xc2", "\xc2z", "\xe0\x9f\xbf", "\xe2\x82", "\xed\xa0\x80",
                           "\xed\xbf\xbf", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xff"}) {
    for (size_t before = 0; before < 20; ++before) {  // ASCII is skipped by words
      EXPECT_FALSE(IsUtf8(std::string(before, 'a') + text + std::string(before, 'a'))) << EscapeLine(text);
    }
  }
}

TEST(Utf8, OneBadByteLeavesTheOtherAccents) {
  EXPECT_EQ(ReplaceInvalidUtf8("ação \xe9 é \xf0\x9f"), "ação ? é ?");
  EXPECT_EQ(Quoted("ação \xe9"), "\"ação ?\"");
  EXPECT_EQ(EscapeLine("é\xe9😀\xf0\x9f"), R"(é\xe9😀\xf0\x9f)");
}

}  // namespace
}  // namespace fila
