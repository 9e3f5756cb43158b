// Names a field of a message by its two accessors, so that a table can read and write it without reflection.
#ifndef FILA_SERVER_COMMON_TASKS_MESSAGE_FIELD_H_
#define FILA_SERVER_COMMON_TASKS_MESSAGE_FIELD_H_

#include <string>
#include <string_view>

#include "google/protobuf/duration.pb.h"

namespace fila {

// A number. Without accessors, the message has no such field.
template <typename Message, typename Value>
struct MessageField {
  bool exists() const { return getter != nullptr; }
  Value Get(const Message& message) const { return (message.*getter)(); }
  void Set(Value value, Message* message) const { (message->*setter)(value); }

  Value (Message::*getter)() const = nullptr;
  void (Message::*setter)(Value) = nullptr;
};

template <typename Message>
struct MessageField<Message, std::string> {
  bool exists() const { return getter != nullptr; }
  const std::string& Get(const Message& message) const { return (message.*getter)(); }
  void Set(std::string_view value, Message* message) const { (message->*mutator)()->assign(value); }

  const std::string& (Message::*getter)() const = nullptr;
  std::string* (Message::*mutator)() = nullptr;
};

template <typename Message>
struct MessageField<Message, google::protobuf::Duration> {
  using Duration = google::protobuf::Duration;

  bool exists() const { return getter != nullptr; }
  const Duration& Get(const Message& message) const { return (message.*getter)(); }
  void Set(const Duration& value, Message* message) const { *(message->*mutator)() = value; }

  const Duration& (Message::*getter)() const = nullptr;
  Duration* (Message::*mutator)() = nullptr;
};

}  // namespace fila

#endif  // FILA_SERVER_COMMON_TASKS_MESSAGE_FIELD_H_
