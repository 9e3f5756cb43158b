// Compares the enqueue parser with protobuf. Both functions walk the descriptor, so a new field can't be left out.
#ifndef FILA_TESTS_SUPPORT_ENQUEUE_COMPARISON_H_
#define FILA_TESTS_SUPPORT_ENQUEUE_COMPARISON_H_

#include <span>
#include <string>

#include "common/base/invariant.h"
#include "google/protobuf/text_format.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/queue/rows/enqueue_parser.h"

namespace fila::test {

// The fields of `command` that `view` lacks or has another value for, one per line. Empty if there are none.
inline std::string Differences(const queue::EnqueueView& view, const storage::v1::EnqueueCommand& command) {
  storage::v1::EnqueueCommand viewed;
  viewed.set_queue(std::string(view.queue));
  viewed.set_atomic(view.atomic);
  viewed.set_dedup_window_us(view.dedup_window_us);
  viewed.set_max_attempts(view.max_attempts);
  viewed.set_call(view.call);
  viewed.set_run_of(std::string(view.run_of));
  viewed.set_temporary(view.temporary);
  for (const queue::TaskToAddView& from : view.tasks) {
    storage::v1::TaskToAdd& task = *viewed.add_tasks();
    task.set_task_id(std::string(from.task_id));
    task.set_payload(std::string(from.payload));
    task.set_delay_us(from.delay_us);
    task.set_priority(from.priority);
    task.set_ttl_us(from.ttl_us);
    task.set_time_limit_us(from.time_limit_us);
    task.set_group(std::string(from.group));
    task.set_set(std::string(from.set));
    task.set_traceparent(std::string(from.traceparent));
    task.set_tracestate(std::string(from.tracestate));
    task.set_replace_key(std::string(from.replace_key));
    task.set_max_delay_us(from.max_delay_us);
    task.set_request(from.request);
    task.set_webhook_id(std::string(from.webhook_id));
    for (const auto& [name, value] : std::span(view.headers).subspan(from.headers_from, from.headers_size)) {
      storage::v1::Header& header = *task.add_headers();
      header.set_name(std::string(name));
      header.set_value(std::string(value));
    }
  }
  std::string differences;
  google::protobuf::util::MessageDifferencer differencer;
  differencer.ReportDifferencesToString(&differences);
  return differencer.Compare(command, viewed) ? std::string() : differences;
}

// Gives every field a value, and every list two. `last` counts, so that no two numbers or texts are the same.
inline void SetEveryField(google::protobuf::Message* message, int* last) {
  using google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& reflection = *message->GetReflection();
  for (int i = 0; i < message->GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* const field = message->GetDescriptor()->field(i);
    for (int left = field->is_repeated() ? 2 : 1; left > 0; --left) {
      if (field->message_type() != nullptr) {
        SetEveryField(
            field->is_repeated() ? reflection.AddMessage(message, field) : reflection.MutableMessage(message, field),
            last);
        continue;
      }
      std::string value = std::to_string(++*last * 1000);
      if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) value.insert(0, "'").append("'");
      if (field->cpp_type() == FieldDescriptor::CPPTYPE_BOOL) value = "true";
      const bool set = google::protobuf::TextFormat::ParseFieldValueFromString(value, field, message);
      FILA_INVARIANT(set, "the value fits " + std::string(field->full_name()));
    }
  }
}

inline storage::v1::Command EnqueueWithEveryField() {
  storage::v1::Command command;
  int last = 0;
  SetEveryField(command.mutable_enqueue(), &last);
  return command;
}

}  // namespace fila::test

#endif  // FILA_TESTS_SUPPORT_ENQUEUE_COMPARISON_H_
