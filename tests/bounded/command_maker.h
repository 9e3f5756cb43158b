// Makes a command of any kind for a State. It goes by the names and types of the fields, so it also makes kinds that
// were added after it was written.
#ifndef FILA_TESTS_BOUNDED_COMMAND_MAKER_H_
#define FILA_TESTS_BOUNDED_COMMAND_MAKER_H_

#include <cstdint>
#include <deque>
#include <random>
#include <string>

#include "google/protobuf/descriptor.h"
#include "tests/bounded/states.h"

namespace fila::queue::testing {

// With the same seed, it makes the same choices for states of any size.
class CommandMaker {
 public:
  // `items`: how long lists are, and how many tasks a command asks for.
  CommandMaker(const Table* table, uint32_t seed, int items) : table_(table), random_(seed), items_(items) {}

  // `kind` is a field of Command.
  Command Make(const google::protobuf::FieldDescriptor* kind);
  // Later commands name these leases, each once.
  void NoteLeases(const storage::v1::LeaseOutcome& outcome);

 private:
  void Fill(google::protobuf::Message* message, int depth);
  void FillField(google::protobuf::Message* message, const google::protobuf::FieldDescriptor* field, int depth);
  std::string TextFor(const std::string& field);
  // Sets the fields that must match the state.
  void Aim(google::protobuf::Message* message);
  template <typename Row>
  Row Read(std::string_view key) const;

  const Table* table_;
  std::mt19937 random_;
  const int items_;
  std::deque<storage::v1::Lease> leases_;
  bool joins_sets_ = false;
  bool replaces_ = false;
  uint64_t next_number_ = 0;
  uint64_t next_unique_ = 0;
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_BOUNDED_COMMAND_MAKER_H_
