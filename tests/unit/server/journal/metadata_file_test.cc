#include "server/journal/metadata_file.h"

#include <cstring>
#include <optional>

#include "absl/strings/str_cat.h"
#include "common/cluster/peer_list.h"
#include "server/common/consensus/crc32c.h"
#include "tests/unit/server/journal/journal_fixture.h"

namespace fila::journal {
namespace {

using ::testing::HasSubstr;

constexpr uint64_t kBlock = 4096;

// The message starts with its format. The checksum of a copy covers everything after it, and the number of the copy.
void SetFormat(std::string& bytes, uint64_t copy, char format) {
  const std::string_view block = std::string_view(bytes).substr(copy * kBlock, kBlock);
  ASSERT_EQ(block[24], '\x08');
  bytes[copy * kBlock + 25] = format;
  const uint32_t crc = Crc32c(block.substr(12), static_cast<uint32_t>(copy + 1));
  std::memcpy(bytes.data() + copy * kBlock + 8, &crc, sizeof crc);
}

class MetadataFileTest : public ::testing::Test {
 protected:
  static Metadata Promised(uint64_t round) {
    Metadata metadata;
    metadata.id = NodeId{2};
    metadata.incarnation = Incarnation{42};
    metadata.cluster_id = "cluster";
    metadata.members = {{.id = NodeId{1}, .incarnation = Incarnation{41}},
                        {.id = NodeId{2}, .incarnation = Incarnation{42}}};
    metadata.promised = {.round = round, .node = NodeId{1}};
    return metadata;
  }

  absl::StatusOr<MetadataFile> Open(Disk& disk = Disk::Real()) {
    return MetadataFile::Open(disk, directory_.path(), MetadataFile::Access::kReadWrite);
  }
  std::string Path() const { return directory_.path() + "/metadata"; }
  void Flip(uint64_t at) {
    std::string bytes = ReadFileBytes(Path());
    bytes.at(at) ^= 1;
    WriteFileBytes(Path(), bytes);
  }

  TemporaryDirectory directory_;
};

TEST_F(MetadataFileTest, StoredMetadataIsLoaded) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  EXPECT_EQ(Open()->metadata(), Promised(1));
  ASSERT_TRUE(Open()->Store(Promised(2)).ok());
  EXPECT_EQ(Open()->metadata(), Promised(2));
}

TEST_F(MetadataFileTest, AbsentIsNotFound) { EXPECT_EQ(Open().status().code(), absl::StatusCode::kNotFound); }

TEST_F(MetadataFileTest, OneGoodCopyIsEnough) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  for (uint64_t at = 0; at < 2 * kBlock; at += 37) {
    Flip(at);
    ASSERT_EQ(Open()->metadata(), Promised(1)) << at;
    Flip(at);
  }
}

TEST_F(MetadataFileTest, BothCopiesBadIsDataLossWithFileAndOffset) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  Flip(30);
  Flip(kBlock + 30);
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(Open().status().message(), HasSubstr(Path() + " offset 0"));
  WriteFileBytes(Path(), "");
  EXPECT_EQ(Open().status().code(), absl::StatusCode::kDataLoss);
}

TEST_F(MetadataFileTest, SettleRepairsABadCopy) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  Flip(30);
  ASSERT_TRUE(Open()->Settle().ok());
  Flip(kBlock + 30);
  EXPECT_EQ(Open()->metadata(), Promised(1));
}

// A store can fail at any step, with either copy bad before it. The file must still have the old or the new metadata.
TEST_F(MetadataFileTest, AStoreThatFailsHalfwayLosesNothing) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  const std::string good = ReadFileBytes(Path());
  for (const int bad_copy : {-1, 0, 1}) {
    for (int operation = 0; operation < 4; ++operation) {
      WriteFileBytes(Path(), good);
      if (bad_copy >= 0) Flip(bad_copy * kBlock + 30);
      // A failed write makes its block unreadable.
      class TearingDisk : public FailingDisk {
       public:
        absl::Status Write(const File& file, uint64_t offset, std::string_view bytes) override {
          const absl::Status done = FailingDisk::Write(file, offset, bytes);
          if (!done.ok()) Disk::Write(file, offset, std::string(bytes.size(), '?')).IgnoreError();
          return done;
        }
      } disk;
      disk.FailOnce(operation, absl::InternalError("EIO"));
      EXPECT_FALSE(Open(disk)->Store(Promised(2)).ok());
      const absl::StatusOr<MetadataFile> after = Open();
      ASSERT_TRUE(after.ok()) << after.status();
      EXPECT_TRUE(after->metadata() == Promised(1) || after->metadata() == Promised(2));
    }
  }
}

TEST_F(MetadataFileTest, ANodeCanRelyOnTheFirstCopyWhileTheSecondIsWritten) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  FailingDisk disk;
  std::optional<Metadata> found;
  ASSERT_TRUE(Open(disk)
                  ->Store(Promised(2),
                          [&] {
                            EXPECT_EQ(disk.operations(), 2) << "a write and a sync";
                            found = Open()->metadata();
                          })
                  .ok());
  EXPECT_EQ(found, Promised(2));
  EXPECT_EQ(disk.operations(), 4);
}

TEST_F(MetadataFileTest, TheNewestCopyCounts) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  const std::string old = ReadFileBytes(Path());
  ASSERT_TRUE(Open()->Store(Promised(2)).ok());
  std::string mixed = ReadFileBytes(Path());
  mixed.replace(0, kBlock, old, 0, kBlock);
  WriteFileBytes(Path(), mixed);
  EXPECT_EQ(Open()->metadata(), Promised(2));
}

// Release 0.2.0 reads only format 2.
TEST_F(MetadataFileTest, OnlyOtherVoterIdsRaiseTheFormat) {
  Metadata metadata = Promised(1);
  metadata.voters = {.index = 7, .epoch = metadata.promised, .members = metadata.members};
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), metadata).ok());
  EXPECT_EQ(ReadFileBytes(Path()).substr(24, 2), "\x08\x02");
  metadata.resized = metadata.removed = true;
  ASSERT_TRUE(Open()->Store(metadata).ok());
  ASSERT_TRUE(Open()->StoreBase({.first_segment = 2, .sequence = 9, .log = {}}).ok());
  for (const uint64_t copy : {0, 1}) EXPECT_EQ(ReadFileBytes(Path()).substr(copy * kBlock + 24, 2), "\x08\x03");
  EXPECT_EQ(Open()->metadata(), metadata);
  EXPECT_EQ(Open()->format(), 2U) << "the journal needs no migration";
}

// A peer has two claims for each of up to three disks: the one that votes, one being admitted, and the newest.
TEST_F(MetadataFileTest, TheLargestMetadataFitsItsBlock) {
  constexpr uint64_t kIndex = uint64_t{1} << 48;
  const Member member{.id = NodeId{UINT32_MAX}, .incarnation = Incarnation{UINT64_MAX}};
  const Epoch epoch{.round = UINT32_MAX, .node = member.id};
  Metadata metadata = Promised(UINT32_MAX);
  metadata.cluster_id.resize(36, 'c');
  metadata.members.assign(kMembersMax, member);
  metadata.voters = {.index = kIndex, .epoch = epoch, .members = metadata.members};
  metadata.configuration = kIndex;
  metadata.clock = {.cluster_us = INT64_MAX, .wall_us = INT64_MAX};
  metadata.claims.assign((kMembersMax - 1) * 3 * 2, {.member = member,
                                                     .life = UINT64_MAX,
                                                     .cuts = 1'000'000,
                                                     .promised = epoch,
                                                     .accepted = epoch,
                                                     .last_index = kIndex});
  ASSERT_EQ(MetadataFile::Create(Disk::Real(), directory_.path(), metadata), absl::OkStatus());
  const LogBase log{.accepted = epoch, .commit = kIndex, .last_index = kIndex, .last_hash = UINT64_MAX};
  EXPECT_EQ(Open()->StoreBase({.first_segment = UINT32_MAX, .sequence = kIndex, .log = log}), absl::OkStatus());
}

TEST_F(MetadataFileTest, AnotherFormatIsRefused) {
  ASSERT_TRUE(MetadataFile::Create(Disk::Real(), directory_.path(), Promised(1)).ok());
  std::string bytes = ReadFileBytes(Path());
  for (const char format : {1, 7}) {
    for (const uint64_t copy : {0, 1}) SetFormat(bytes, copy, format);
    WriteFileBytes(Path(), bytes);
    EXPECT_EQ(Open().status().code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_THAT(Open().status().message(),
                HasSubstr(absl::StrCat("has format ", int{format}, "; this build reads only format 2")));
  }
}

}  // namespace
}  // namespace fila::journal
