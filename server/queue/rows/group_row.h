// The row of a group that has settings of its own, is snoozed, or has used some of its rate (group_gates.h).
#ifndef FILA_SERVER_QUEUE_ROWS_GROUP_ROW_H_
#define FILA_SERVER_QUEUE_ROWS_GROUP_ROW_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/proto/group_weight.h"
#include "fila/storage/v1/queue.pb.h"
#include "server/queue/rows/token_bucket.h"

namespace fila::queue {

// The default stands for a group without a row.
struct GroupRow {
  bool has_settings() const {
    return settings.has_deliveries_per_1000s() || settings.has_max_leased() || settings.paused() ||
           settings.has_weight() || settings.has_max_tasks();
  }
  uint32_t weight() const { return std::clamp<uint32_t>(settings.weight(), 1, kGroupWeightMax); }
  // When its rate allows the next delivery; 0 if it did when the row was written.
  int64_t next_us() const { return bucket.NextUs(written_us); }
  bool stopped() const { return settings.paused() || snoozed_until_us != 0; }
  // It delivers nothing. Time alone does not change this: the row must be written again, which wakes its lanes.
  bool closed() const { return stopped() || next_us() != 0; }

  storage::v1::GroupSettings settings;
  TokenBucket bucket;
  int64_t written_us = 0;
  int64_t snoozed_until_us = 0;
  int64_t wake_up_us = 0;  // the time of its row of kind kGroupDue; 0: it has none
  bool exists = false;     // not stored
};
void Encode(const GroupRow& row, std::string* out);
GroupRow DecodeGroup(std::string_view bytes);

// The key of its row of kind kGroupDue.
struct GroupName {
  uint32_t queue = 0;
  std::string_view group;
};
std::string_view GroupDueKey(int64_t wake_up_us, const GroupName& name, std::string* key);
GroupName GroupOfDueKey(std::string_view key);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_GROUP_ROW_H_
