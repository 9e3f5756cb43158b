#include "server/replica/state/address_book.h"

#include <gtest/gtest.h>

namespace fila::replica {
namespace {

TEST(AddressBook, AnIntroducedAddressCountsUntilTheSettingIsEdited) {
  const NodeId self{1}, other{2};
  const Addresses first = {{other, "old:1"}};
  std::vector<KnownAddress> book;
  ASSERT_TRUE(LearnAddress({other, "new:1", 5}, first, &book));
  ASSERT_TRUE(LearnAddress({self, "own:1", 5}, first, &book));
  const Addresses introduced = {{other, "new:1"}};
  EXPECT_EQ(PeersOf(self, first, book), introduced);
  EXPECT_EQ(PeersOf(self, {}, book), introduced);
  const Addresses edited = {{other, "third:1"}};
  EXPECT_EQ(PeersOf(self, edited, book), edited);
  NoteAgreement(introduced, &book);
  EXPECT_EQ(PeersOf(self, first, book), first) << "going back is an edit too";
}

TEST(AddressBook, AnOlderVersionDoesNotBringBackAForgottenAddress) {
  const NodeId self{1}, other{2};
  std::vector<KnownAddress> book;
  ASSERT_TRUE(LearnAddress({other, "", 6}, {}, &book));
  EXPECT_FALSE(LearnAddress({other, "new:1", 5}, {}, &book));
  EXPECT_FALSE(LearnAddress({other, "", 6}, {}, &book));
  EXPECT_TRUE(PeersOf(self, {}, book).empty());
}

// If it took an entry that it drops again, every heartbeat would cause a write.
TEST(AddressBook, ForgottenAddressesAreBoundedAndPushOutNoOther) {
  std::vector<KnownAddress> book;
  ASSERT_TRUE(LearnAddress({NodeId{99}, "kept:1", 1}, {}, &book));
  for (uint32_t id = 2; id < 40; ++id) EXPECT_TRUE(LearnAddress({NodeId{id}, "", id}, {}, &book));
  EXPECT_EQ(book.size(), kAddressesMax + 1);
  EXPECT_FALSE(LearnAddress({NodeId{2}, "", 2}, {}, &book));
  EXPECT_EQ(PeersOf(NodeId{1}, {}, book).size(), 1U);
}

}  // namespace
}  // namespace fila::replica
