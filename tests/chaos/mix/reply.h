// What a node answered to a call of any method, and how to look into it.
#ifndef FILA_TESTS_CHAOS_MIX_REPLY_H_
#define FILA_TESTS_CHAOS_MIX_REPLY_H_

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "google/protobuf/message.h"
#include "google/rpc/status.pb.h"

namespace fila::chaos {

using google::protobuf::Message;

// An answer that the API does not allow. Fails the test.
class WrongAnswer : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

std::unique_ptr<Message> NewMessage(const google::protobuf::Descriptor* type);
// From protobuf's text format. Throws WrongAnswer if the text does not fit the type.
std::unique_ptr<Message> ParseText(const google::protobuf::Descriptor* type, const std::string& text);
// The reason in the ErrorInfo; empty if there is none.
std::string ReasonOf(const google::rpc::Status& status);

// A path such as "tasks.task_id" stands for all values of that field, in all elements and responses, in order. The
// checks throw WrongAnswer.
struct Reply {
  std::string call;  // for people
  google::rpc::Status status;
  std::vector<std::shared_ptr<const Message>> responses;

  // Strings as they are, enums by name, messages in text format. An absent message has no value.
  std::vector<std::string> All(const std::string& path) const;
  // The values of paths that are separated by spaces, also separated by spaces.
  std::string Text(const std::string& paths) const;
  uint64_t Sum(const std::string& path) const;
  // The values of a timestamp or duration.
  std::vector<int64_t> Microseconds(const std::string& path) const;
  // The leases of the delivered tasks, as the field `leases` of a request.
  std::string Leases() const;

  const Reply& Is(const std::string& paths, const std::string& expected) const;
  const Reply& Counts(const std::string& path, size_t expected) const;
  // The path has messages, and each has these fields, among others.
  const Reply& Has(const std::string& path, const std::string& fields) const;
  // All `count` leases were updated. ALREADY_DONE counts too, because nodes repeat a call when the leader fails.
  const Reply& Settled(const std::string& path, size_t count) const;
  const Reply& Expect(bool holds, const std::string& what) const;
};

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_MIX_REPLY_H_
