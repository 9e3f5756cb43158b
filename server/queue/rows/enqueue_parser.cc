#include "server/queue/rows/enqueue_parser.h"

#include <algorithm>
#include <utility>

#include "server/common/tasks/task_option_table.h"

namespace fila::queue {
namespace {

constexpr uint32_t kVarint = 0;
constexpr uint32_t kBytes = 2;
constexpr uint32_t kFixed32 = 5;
constexpr uint32_t Tag(uint32_t field, uint32_t type) { return field << 3 | type; }

// Reads protobuf fields. After any unexpected byte, good() stays false.
class WireReader {
 public:
  explicit WireReader(std::string_view in) : in_(in) {}
  bool good() const { return good_; }
  bool done() const { return in_.empty() || !good_; }

  // Only fields from number 16 on have a tag of several bytes.
  uint64_t NextTag() {
    const auto tag = static_cast<uint8_t>(in_.front());
    if (tag >= 0x80) return Varint();
    in_.remove_prefix(1);
    return tag;
  }
  uint64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 63; shift += 7) {
      if (in_.empty()) break;
      const auto byte = static_cast<uint8_t>(in_.front());
      in_.remove_prefix(1);
      if (byte == 0 && shift > 0) break;  // padded; protobuf refuses some of these
      value |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) return value;
    }
    good_ = false;
    return 0;
  }
  uint32_t Fixed32() {
    uint32_t value = 0;
    if (in_.size() < sizeof(value)) good_ = false;
    if (!good_) return 0;
    for (size_t i = sizeof(value); i > 0; --i) value = value << 8 | static_cast<uint8_t>(in_[i - 1]);
    in_.remove_prefix(sizeof(value));
    return value;
  }
  std::string_view Bytes() {
    const uint64_t size = Varint();
    if (size > in_.size()) good_ = false;
    if (!good_) return {};
    const std::string_view bytes = in_.substr(0, size);
    in_.remove_prefix(size);
    return bytes;
  }
  // Protobuf checks strings for valid UTF-8. This function only accepts ASCII, so it never accepts what protobuf would
  // refuse.
  std::string_view Text() {
    const std::string_view text = Bytes();
    if (std::any_of(text.begin(), text.end(), [](char c) { return (c & 0x80) != 0; })) good_ = false;
    return text;
  }
  void Fail() { good_ = false; }

 private:
  std::string_view in_;
  bool good_ = true;
};

// Calls `field(tag, reader)` for each field. Tags must come in order, and only the repeated field may come more than
// once.
template <typename OnField>
bool ReadFields(std::string_view in, uint32_t repeated_tag, const OnField& field) {
  WireReader reader(in);
  uint64_t last = 0;
  while (!reader.done()) {
    const uint64_t tag = reader.NextTag();
    if (tag < last || (tag == last && tag != repeated_tag)) return false;
    last = tag;
    field(tag, &reader);
  }
  return reader.good();
}

bool ReadHeader(std::string_view in, HeaderView* header) {
  return ReadFields(in, 0, [&](uint64_t tag, WireReader* reader) {
    switch (tag) {
      case Tag(1, kBytes):
        header->name = reader->Text();
        return;
      case Tag(2, kBytes):
        header->value = reader->Text();
        return;
      default:
        reader->Fail();
    }
  });
}

// Each returns whether `tag` is that of field `number`, and reads its value if so.
template <typename Number>
bool ReadOptionValue(uint64_t tag, uint32_t number, WireReader* reader, Number* value) {
  if (tag != Tag(number, kVarint)) return false;
  *value = static_cast<Number>(reader->Varint());
  return true;
}

bool ReadOptionValue(uint64_t tag, uint32_t number, WireReader* reader, std::string_view* value) {
  if (tag != Tag(number, kBytes)) return false;
  *value = reader->Text();
  return true;
}

// Returns false if `tag` is that of no option.
bool ReadOption(uint64_t tag, WireReader* reader, ViewOptions* task) {
  bool found = false;
  task_options::ForEach([&](const auto& option) {
    found = found || ReadOptionValue(tag, option.command_number, reader, &(task->*option.view));
  });
  return found;
}

bool ReadTask(std::string_view in, EnqueueView* view) {
  TaskToAddView task;
  task.headers_from = view->headers.size();
  const bool read = ReadFields(in, Tag(3, kBytes), [&](uint64_t tag, WireReader* reader) {
    switch (tag) {
      case Tag(1, kBytes):
        task.task_id = reader->Text();
        return;
      case Tag(2, kBytes):
        task.payload = reader->Bytes();
        return;
      case Tag(3, kBytes):
        if (!ReadHeader(reader->Bytes(), &view->headers.emplace_back())) reader->Fail();
        return;
      case Tag(14, kFixed32):
        task.request = reader->Fixed32();
        return;
      default:
        if (!ReadOption(tag, reader, &task)) reader->Fail();
    }
  });
  task.headers_size = view->headers.size() - task.headers_from;
  view->tasks.push_back(task);
  return read;
}

// Calls `field(number, bytes)` for the strings and messages at the start of `in`.
template <typename OnField>
void ReadLeadingBytes(std::string_view in, const OnField& field) {
  for (WireReader reader(in); !reader.done();) {
    const uint64_t tag = reader.Varint();
    if ((tag & 7) != kBytes) return;
    field(tag >> 3, reader.Bytes());
  }
}

NewTasks ReadNewTask(std::string_view in) {
  using storage::v1::TaskToAdd;
  NewTasks task{.count = 1};
  for (WireReader reader(in); !reader.done();) {
    const uint64_t tag = reader.Varint();
    if ((tag & 7) == kBytes) {
      reader.Bytes();
      continue;
    }
    if ((tag & 7) == kFixed32) {
      reader.Fixed32();
      continue;
    }
    const auto value = static_cast<int64_t>(reader.Varint());
    if (tag == Tag(TaskToAdd::kDelayUsFieldNumber, kVarint)) return {};
    if (tag == Tag(TaskToAdd::kTimeLimitUsFieldNumber, kVarint)) task.time_limit_us = value;
    if (tag == Tag(TaskToAdd::kTtlUsFieldNumber, kVarint)) task.ttl_us = value;
  }
  return task;
}

// Resets every field, but keeps the memory of the lists.
void Clear(EnqueueView* view) {
  view->tasks.clear();
  view->headers.clear();
  *view = {.queue = {}, .tasks = std::move(view->tasks), .headers = std::move(view->headers)};
}

}  // namespace

bool ReadBatch(std::string_view body, uint32_t* apply_version, std::vector<std::string_view>* commands) {
  *apply_version = 0;
  commands->clear();
  return ReadFields(body, Tag(2, kBytes), [&](uint64_t tag, WireReader* reader) {
    switch (tag) {
      case Tag(1, kVarint):
        *apply_version = static_cast<uint32_t>(reader->Varint());
        return;
      case Tag(2, kBytes):
        commands->push_back(reader->Bytes());
        return;
      default:
        reader->Fail();
    }
  });
}

bool ReadEnqueue(std::string_view command, EnqueueView* view) {
  WireReader outer(command);
  if (outer.done() || outer.NextTag() != Tag(1, kBytes)) return false;
  const std::string_view enqueue = outer.Bytes();
  if (!outer.good() || !outer.done()) return false;
  Clear(view);
  return ReadFields(enqueue, Tag(2, kBytes), [&](uint64_t tag, WireReader* reader) {
    switch (tag) {
      case Tag(1, kBytes):
        view->queue = reader->Text();
        return;
      case Tag(2, kBytes):
        if (!ReadTask(reader->Bytes(), view)) reader->Fail();
        return;
      case Tag(3, kVarint):
        view->atomic = reader->Varint() != 0;
        return;
      case Tag(4, kVarint):
        view->dedup_window_us = static_cast<int64_t>(reader->Varint());
        return;
      case Tag(5, kVarint):
        view->max_attempts = static_cast<uint32_t>(reader->Varint());
        return;
      case Tag(6, kFixed32):
        view->call = reader->Fixed32();
        return;
      case Tag(7, kBytes):
        view->run_of = reader->Text();
        return;
      case Tag(8, kVarint):
        view->temporary = reader->Varint() != 0;
        return;
      default:
        reader->Fail();
    }
  });
}

void ViewEnqueue(const storage::v1::EnqueueCommand& command, EnqueueView* view) {
  Clear(view);
  view->queue = command.queue();
  view->atomic = command.atomic();
  view->dedup_window_us = command.dedup_window_us();
  view->max_attempts = command.max_attempts();
  view->call = command.call();
  view->run_of = command.run_of();
  view->temporary = command.temporary();
  for (const storage::v1::TaskToAdd& task : command.tasks()) {
    TaskToAddView& viewed = view->tasks.emplace_back();
    viewed.task_id = task.task_id();
    viewed.payload = task.payload();
    viewed.headers_from = view->headers.size();
    viewed.headers_size = static_cast<size_t>(task.headers_size());
    viewed.request = task.request();
    task_options::ForEach([&](const auto& option) { viewed.*option.view = option.command.Get(task); });
    for (const storage::v1::Header& header : task.headers()) view->headers.push_back({header.name(), header.value()});
  }
}

void NewTasks::Add(const NewTasks& more) {
  count += more.count;
  time_limit_us = std::min(time_limit_us, more.time_limit_us);
  ttl_us = std::min(ttl_us, more.ttl_us);
}

void FindNewTasks(std::string_view command, absl::FunctionRef<void(std::string_view, const NewTasks&)> report) {
  namespace v1 = storage::v1;
  const auto count = [&](std::string_view enqueue) {
    std::string_view queue;
    NewTasks tasks;
    ReadLeadingBytes(enqueue, [&](uint64_t field, std::string_view bytes) {
      if (field == v1::EnqueueCommand::kQueueFieldNumber) queue = bytes;
      if (field == v1::EnqueueCommand::kTasksFieldNumber) tasks.Add(ReadNewTask(bytes));
    });
    if (tasks.count > 0) report(queue, tasks);
  };
  const auto count_each = [&count](std::string_view body, uint64_t of_field) {
    ReadLeadingBytes(body, [&](uint64_t field, std::string_view bytes) {
      if (field == of_field) count(bytes);
    });
  };
  ReadLeadingBytes(command, [&](uint64_t kind, std::string_view body) {
    if (kind == v1::Command::kEnqueue) count(body);
    if (kind == v1::Command::kEnqueueSeveral) count_each(body, v1::EnqueueSeveralCommand::kPartsFieldNumber);
    if (kind == v1::Command::kComplete) count_each(body, v1::CompleteCommand::kFollowUpsFieldNumber);
  });
}

}  // namespace fila::queue
