// Which pages a node accepts as those of its cluster.
#include <gtest/gtest.h>

#include "server/web/origin.h"

namespace fila::web {
namespace {

TEST(Origin, IsTheSameHoweverBrowsersAndPeopleWriteIt) {
  EXPECT_TRUE(IsSameOrigin("http://localhost:8080", "http://localhost:8080"));
  EXPECT_TRUE(IsSameOrigin("http://localhost:8080", "http://127.0.0.1:8080"));
  EXPECT_TRUE(IsSameOrigin("http://127.0.0.1:8080", "http://localhost:8080"));
  EXPECT_TRUE(IsSameOrigin("http://node1:80", "http://node1"));
  EXPECT_TRUE(IsSameOrigin("https://node1:443", "https://node1"));
  EXPECT_TRUE(IsSameOrigin("http://localhost:80", "http://127.0.0.1"));
}

TEST(Origin, DiffersByHostPortAndProtocol) {
  EXPECT_FALSE(IsSameOrigin("http://node1:8080", "http://node2:8080"));
  EXPECT_FALSE(IsSameOrigin("http://node1:8080", "http://node1:80"));
  EXPECT_FALSE(IsSameOrigin("http://node1:8080", "https://node1:8080"));
  EXPECT_FALSE(IsSameOrigin("https://node1:80", "https://node1"));
  EXPECT_FALSE(IsSameOrigin("http://localhost:8080", "http://localhost.example:8080"));
}

}  // namespace
}  // namespace fila::web
