#include "tests/bounded/command_maker.h"

#include <array>
#include <tuple>

#include "server/queue/rows/lookup.h"
#include "server/schedules/ticks.h"

namespace fila::queue::testing {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

Command CommandMaker::Make(const FieldDescriptor* kind) {
  Command command;
  joins_sets_ = random_() % 2 == 0;
  replaces_ = !joins_sets_ && random_() % 2 == 0;
  next_number_ = 0;  // the oldest tasks have the most deleted rows behind them
  Fill(command.GetReflection()->MutableMessage(&command, kind), 0);
  return command;
}

void CommandMaker::NoteLeases(const storage::v1::LeaseOutcome& outcome) {
  for (const storage::v1::LeasedTaskOutcome& task : outcome.tasks()) {
    leases_.emplace_back().set_task_id(task.task_id());
    leases_.back().set_token(task.token());
  }
}

void CommandMaker::Fill(Message* message, int depth) {
  const google::protobuf::Descriptor* type = message->GetDescriptor();
  if (type == storage::v1::QueueSettings::descriptor()) return;  // the test changes them one by one
  if (type == storage::v1::RateDetail::descriptor()) return;     // changes only arithmetic
  const auto choice = static_cast<int>(random_() >> 1);
  for (int i = 0; i < type->field_count(); ++i) {
    const FieldDescriptor* field = type->field(i);
    const auto* oneof = field->real_containing_oneof();
    if (oneof != nullptr && field != oneof->field(choice % oneof->field_count())) continue;
    const int count = field->is_repeated() && depth == 0 ? items_ : 1;
    for (int added = 0; added < count; ++added) FillField(message, field, depth);
  }
  Aim(message);
}

// Other numbers stay 0, which means no limit or none.
void CommandMaker::FillField(Message* message, const FieldDescriptor* field, int depth) {
  const google::protobuf::Reflection& fields = *message->GetReflection();
  const std::string name(field->name());
  const bool list = field->is_repeated();
  if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
    if (name == "to" && random_() % 2 == 0) return;
    Fill(list ? fields.AddMessage(message, field) : fields.MutableMessage(message, field), depth + 1);
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    list ? fields.AddString(message, field, TextFor(name)) : fields.SetString(message, field, TextFor(name));
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_BOOL && !list) {
    fields.SetBool(message, field, field->real_containing_oneof() != nullptr || random_() % 4 == 0);
  } else if (name.ends_with("_us")) {
    fields.SetInt64(message, field, std::array<int64_t, 2>{0, 60 * kSecondUs}[random_() % 2]);
  } else if (name == "max_tasks" && field->cpp_type() == FieldDescriptor::CPPTYPE_UINT32) {
    fields.SetUInt32(message, field, items_);
  }
}

std::string CommandMaker::TextFor(const std::string& field) {
  if (field == "queue") return "q";
  if (field == "scope") return "s";
  if (field == "task_ids" || field == "keys" || field == "group" || field == "name" || field == "schedule")
    return Numbered(next_number_++);
  if (field == "set") return joins_sets_ ? Numbered(next_number_) : "";
  if (field == "replace_key") return replaces_ ? Numbered(next_number_) : "";
  return "new-" + std::to_string(next_unique_++);
}

template <typename Row>
Row CommandMaker::Read(std::string_view key) const {
  std::string bytes;
  Row row;
  if (table_->Get(key, &bytes)) std::ignore = row.ParseFromString(bytes);
  return row;
}

void CommandMaker::Aim(Message* message) {
  const QueueRow queue = FindQueue(*table_, "q").value_or(QueueRow());
  std::string key;
  std::string bytes;
  if (auto* lease = dynamic_cast<storage::v1::Lease*>(message); lease != nullptr && !leases_.empty()) {
    *lease = leases_.front();
    leases_.pop_front();
  } else if (auto* dequeue = dynamic_cast<storage::v1::LeaseCommand*>(message)) {
    dequeue->set_lease_duration_us(60 * kSecondUs);
    if (!dequeue->text_only() || random_() % 2 == 0) dequeue->clear_task_ids();
  } else if (auto* redrive = dynamic_cast<storage::v1::RedriveCommand*>(message)) {
    if (redrive->has_to()) redrive->mutable_to()->set_queue("other");
    if (!redrive->has_to() && random_() % 2 == 0) redrive->clear_task_ids();
  } else if (auto* several = dynamic_cast<storage::v1::EnqueueSeveralCommand*>(message)) {
    for (int i = 1; i < several->parts_size(); i += 2) several->mutable_parts(i)->set_queue(TextFor("new queue"));
  } else if (auto* seen = dynamic_cast<storage::v1::SeenTask*>(message)) {
    seen->set_task_id(Numbered(next_number_++));
    TaskRow row;
    if (!FindTask(*table_, queue, seen->task_id(), &key, &bytes, &row)) return;
    seen->set_place(row.sequence);
    seen->set_due_us(row.due_us);
  } else if (auto* tick = dynamic_cast<storage::v1::Tick*>(message)) {
    const auto schedule = Read<storage::v1::ScheduleState>(ScheduleKey(tick->schedule(), &key));
    tick->set_number(schedule.number());
    tick->set_seen_us(schedule.next_us());
    tick->clear_tasks();
    for (int i = 0; i < schedules::kTicksAtOnceMax; ++i) {
      storage::v1::TickTask* task = tick->add_tasks();
      task->set_task_id(TextFor("task_id"));
      task->set_time_us(schedule.last_us() + i + 1);
    }
  } else if (auto* set = dynamic_cast<storage::v1::ChangeSetCommand*>(message)) {
    set->set_number(Read<storage::v1::SetState>(SetKey(set->name(), &key)).number());
  } else if (auto* removal = dynamic_cast<storage::v1::DeleteQueueCommand*>(message)) {
    removal->set_number(queue.number);
    removal->set_force(true);
  } else if (auto* clock = dynamic_cast<storage::v1::ClockCommand*>(message)) {
    clock->set_seen_revision(Read<storage::v1::StoredClock>(KindKey(RowKind::kClock, &key)).revision());
  } else if (auto* erase = dynamic_cast<storage::v1::EraseCommand*>(message)) {
    erase->set_number(queue.number);
    for (int i = 0; i < items_; ++i) erase->add_tasks(queue.history.newest - i);
  } else if (auto* nack = dynamic_cast<storage::v1::NackCommand*>(message)) {
    if (nack->whole_group()) nack->set_snooze(true);
  } else if (auto* group = dynamic_cast<storage::v1::ConfigureGroupCommand*>(message)) {
    if (!group->change_rate() && !group->change_limit()) group->set_change_pause(true);
  } else if (auto* own = dynamic_cast<storage::v1::GroupSettings*>(message)) {
    own->set_deliveries_per_1000s(random_() % 3);
    own->set_burst(own->deliveries_per_1000s());
    own->set_max_leased(random_() % 3);
  } else if (auto* release = dynamic_cast<storage::v1::ReleaseCommand*>(message)) {
    release->set_by_holder(true);
  }
}

}  // namespace fila::queue::testing
