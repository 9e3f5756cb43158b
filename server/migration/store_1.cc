// Converts the rows of format 1 to format 5. It spells out both formats, so that later changes of
// server/queue/rows/rows.h don't affect it. server/queue/rules/first_release.h is its counterpart for the entries that
// are applied afterwards.
//
//   C N R A Z L D   stay as they are
//   M               gets the counters of lanes and expiry, and a state hash of 0
//   Q               its settings move to S; it gets the bytes of its tasks
//   T F             tasks get new fields; until its first lease, a task in the line has only its place in T
//   P               a task that was delayed at first gets a row W, and short content moves there
//   X               names the kind of rows to forget
//   U               its counters move to V
#include <array>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "fila/storage/v1/queue.pb.h"
#include "server/migration/steps.h"
#include "server/queue/rows/row_bytes.h"

namespace fila::migration {
namespace {

using queue::RowReader;
using queue::RowWriter;

constexpr uint64_t kShortContentBytesMax = 4096;
constexpr uint8_t kPlaceMark = 0x1F;

// The first byte of a task.
constexpr unsigned kStateBits = 0x03;
constexpr unsigned kLeased = 0x01;
constexpr unsigned kEndedOrDead = 0x03;
constexpr unsigned kLastEndBits = 0x1C;
constexpr unsigned kAcked = 0x04;
constexpr unsigned kNacked = 0x08;
constexpr unsigned kInLine = 0x20;
constexpr unsigned kApart = 0x40;

void CopyVarints(int count, RowReader* from, RowWriter* to) {
  for (int i = 0; i < count; ++i) to->Varint(from->Varint());
}

struct Task {
  unsigned flags = 0;  // without kApart
  uint64_t sequence = 0;
  uint64_t content_bytes = 0;
  uint64_t token = 0;
  std::string row;  // in format 5

  bool leased() const { return (flags & kStateBits) == kLeased; }
  bool ended() const { return (flags & (kStateBits | kLastEndBits)) == (kEndedOrDead | kAcked); }
  bool in_line() const { return (flags & kInLine) != 0; }
  bool apart() const { return !ended() && content_bytes > kShortContentBytesMax; }
};

// The fields of a task that was leased or delayed.
void ConvertLease(RowReader* from, Task* task) {
  RowWriter to(&task->row);
  task->token = from->Varint();
  to.Varint(task->token);
  to.Varint(from->Varint());  // due
  to.String(from->String());  // worker
  to.String(from->String());  // request
  from->String();             // always empty
  const uint64_t leased_for_us = from->empty() ? 0 : from->Varint();
  const uint64_t attempts_forgiven = from->empty() ? 0 : from->Varint();
  if (task->leased()) {
    to.Varint(leased_for_us);
    to.Varint(0);  // extensions
  }
  const bool nacked = (task->flags & kLastEndBits) == kNacked;
  if (attempts_forgiven != 0 || nacked) to.Varint(attempts_forgiven);
  if (nacked) to.Varint(task->token);
}

Task ConvertTask(std::string_view row) {
  RowReader from(row);
  Task task;
  RowWriter to(&task.row);
  task.flags = from.Byte() & (kStateBits | kLastEndBits | kInLine);
  to.Byte(0);  // the flags, once the size is known
  to.Fixed64(from.Fixed64());
  to.BigEndian32(0);           // the call is unknown
  CopyVarints(4, &from, &to);  // epoch, index and time of the enqueue
  task.sequence = from.Varint();
  task.content_bytes = from.Varint();
  to.Varint(task.sequence);
  to.Varint(task.content_bytes);
  to.Varint(from.Varint());  // attempt
  if (!from.empty()) ConvertLease(&from, &task);
  task.row[0] = static_cast<char>(task.flags | (task.apart() ? kApart : 0));
  return task;
}

std::string ConvertMeta(std::string_view row) {
  RowReader from(row);
  std::string converted;
  RowWriter to(&converted);
  CopyVarints(3, &from, &to);  // index and epoch
  to.Fixed64(from.Fixed64());  // the log's hash
  to.Fixed64(from.Fixed64());  // cluster time
  from.Fixed64();
  to.Fixed64(0);                                           // the state's hash
  for (int i = 0; i < 3; ++i) to.Fixed64(from.Fixed64());  // lease floor, next delay, next forgetting
  to.Varint(0);                                            // no task expires
  CopyVarints(3, &from, &to);                              // next token, sequence and queue
  to.Varint(0);                                            // lanes
  to.Varint(from.Varint());                                // tasks
  return converted;
}

std::string ConvertLine(std::string_view row) {
  RowReader from(row);
  std::string converted;
  RowWriter to(&converted);
  to.String(from.String());
  to.String(ConvertTask(from.String()).row);
  return converted.append(from.rest());
}

// Format 5 stores all of its settings, even those that are 0.
std::string SettingsRow(uint64_t dedup_window_us, uint64_t max_attempts) {
  constexpr std::array<uint64_t, 15> kOtherFields{3, 4, 5, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18};
  std::string zeros;
  for (const uint64_t field : kOtherFields) {
    RowWriter(&zeros).Varint(field << 3U);
    zeros.push_back('\0');
  }
  storage::v1::StoredQueueSettings stored;
  std::ignore = stored.mutable_settings()->ParseFromString(zeros);
  stored.mutable_settings()->set_dedup_window_us(static_cast<int64_t>(dedup_window_us));
  stored.mutable_settings()->set_max_attempts(static_cast<uint32_t>(max_attempts));
  return stored.SerializeAsString();
}

bool IsShortContent(std::string_view content) {
  RowReader from(content);
  uint64_t bytes = 0;
  for (uint64_t strings = 2 * from.Varint(); strings > 0; --strings) bytes += from.String().size();
  return bytes + from.rest().size() <= kShortContentBytesMax;
}

class Store1 {
 public:
  Store1(const queue::Table& rows, const queue::Table::Visitor& put) : rows_(rows), put_(put) {}

  absl::Status Convert() {
    ForRows("A", "N", [this](auto key, auto row) { ConvertRow(key, row); });
    ForRows("N", "O", [this](auto key, auto row) { ConvertQueue(std::string(key.substr(1)), std::string(row)); });
    ForRows("P", "Q", [this](auto key, auto row) { ConvertRow(key, row); });
    ForRows("R", "S", [this](auto key, auto row) { ConvertRow(key, row); });
    ForRows("U", "V", [this](auto key, auto row) { ConvertRequest(key, row); });
    ForRows("X", "[", [this](auto key, auto row) { ConvertRow(key, row); });
    return status_;
  }

 private:
  template <typename Each>
  void ForRows(std::string_view from, std::string_view to, const Each& each) {
    rows_.Scan(from, to, [&](std::string_view key, std::string_view row) {
      if (status_.ok()) each(key, row);
      return status_.ok();
    });
  }

  void Put(std::string_view key, std::string_view row) {
    if (status_.ok() && !put_(key, row)) status_ = absl::CancelledError("a row could not be written");
  }

  bool Get(const std::string& key, const char* what, std::string* row) {
    if (!rows_.Get(key, row)) status_.Update(absl::DataLossError(absl::StrCat("the task state lacks ", what)));
    return status_.ok();
  }

  void ConvertRow(std::string_view key, std::string_view row) {
    switch (key.front()) {
      case 'M':
        return Put(key, ConvertMeta(row));
      case 'F':
        return Put(key, ConvertLine(row));
      case 'X':
        return Put(key, std::string("T").append(row));
      case 'P':
        if (!IsShortContent(row)) Put(key, row);
        return;
      default:
        return Put(key, row);
    }
  }

  // `number` is as in keys.
  void ConvertQueue(const std::string& number, const std::string& name) {
    std::string row;
    if (!Get("Q" + name, "a queue", &row)) return;
    RowReader from(row);
    std::string converted;
    RowWriter to(&converted);
    to.Varint(from.Varint());
    const uint64_t dedup_window_us = from.Varint();
    CopyVarints(6, &from, &to);  // ready, leased, delayed, head, returned and where those start
    const uint64_t max_attempts = from.empty() ? 0 : from.Varint();
    for (int i = 0; i < 2; ++i) to.Varint(from.empty() ? 0 : from.Varint());  // dead and where those start
    to.Varint(0);                                                             // oldest
    to.Varint(0);                                                             // nothing was purged
    to.Varint(ConvertTasks(number));
    Put("N" + number, name);
    Put("Q" + name, converted);
    Put("S" + number, SettingsRow(dedup_window_us, max_attempts));
  }

  // Returns the bytes of the queue's tasks.
  uint64_t ConvertTasks(const std::string& number) {
    const std::string prefix = "T" + number;
    std::string end = "T";
    RowWriter(&end).BigEndian32(RowReader(number).BigEndian32() + 1);
    uint64_t bytes = 0;
    ForRows(prefix, end, [&](std::string_view key, std::string_view row) {
      Task task = ConvertTask(row);
      if (!task.ended()) bytes += task.content_bytes;
      if (!task.ended() && !task.in_line()) PutLater(number, key.substr(prefix.size()), task);
      if (task.in_line() && task.token == 0) {
        task.row.assign(1, kPlaceMark);
        RowWriter(&task.row).Varint(task.sequence);
      }
      Put(key, task.row);
    });
    return bytes;
  }

  void PutLater(const std::string& number, std::string_view task_id, const Task& task) {
    std::string place = number;
    RowWriter(&place).BigEndian64(task.sequence);
    std::string content;
    if (!task.apart() && !Get("P" + place, "the content of a task", &content)) return;
    std::string row;
    RowWriter to(&row);
    to.String(task_id);
    to.String({});
    Put("W" + place, row + content);
  }

  // In format 1, the two counters look like leases with an empty task id.
  void ConvertRequest(std::string_view key, std::string_view row) {
    std::string leases;
    std::string counters;
    uint64_t live = 0;
    for (RowReader from(row); !from.empty();) {
      const std::string_view task_id = from.String();
      RowWriter to(task_id.empty() ? &counters : &leases);
      if (!task_id.empty()) {
        to.String(task_id);
        ++live;
      }
      to.Varint(from.Varint());
    }
    std::string state;
    RowWriter(&state).Varint(live);
    Put(key, leases);
    Put(std::string("V").append(key.substr(1)), state + (counters.empty() ? std::string(2, '\0') : counters));
  }

  const queue::Table& rows_;
  const queue::Table::Visitor& put_;
  absl::Status status_;
};

}  // namespace

absl::Status ConvertStore1(const queue::Table& rows, const queue::Table::Visitor& put) {
  return Store1(rows, put).Convert();
}

}  // namespace fila::migration
