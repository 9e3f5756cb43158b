// The rows of kinds kRevocable, kRevoked and kRevokedRing (rows.h). A `name` is a scope, a slash and a key.
#ifndef FILA_SERVER_QUEUE_ROWS_REVOCATION_ROWS_H_
#define FILA_SERVER_QUEUE_ROWS_REVOCATION_ROWS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/queue/rows/ledger.h"
#include "server/queue/rows/rows.h"
#include "server/queue/rows/table.h"

namespace fila::queue {

// Whether a command has reached the task. Those tasks are kept apart, so that a repeat goes on with the others.
enum class Reached : uint8_t { kNo = 0, kYes = 1 };

// The value of a row of kind kRevoked. One of kind kRevocable has only the time, or is empty.
struct RevokedRow {
  int64_t revoked_us = 0;
  uint64_t number = 0;    // counts the keys of its scope from 1
  int64_t leased_us = 0;  // when a command last found a leased task with this key; 0: never
};
void Encode(const RevokedRow& row, std::string* out);
RevokedRow DecodeRevoked(std::string_view bytes);

std::string RevokeName(std::string_view scope, std::string_view key);

// The keys of a name's tasks start with this.
std::string RevocablePrefix(std::string_view name, Reached reached);
std::string RevocableKey(std::string_view name, Reached reached, const TaskName& task);
// `rest` is what follows the prefix.
TaskName RevocableTaskIn(std::string_view rest);

// For a name. For a scope, it leads to a row with only the `number` of its newest key.
std::string RevokedKey(std::string_view name);
std::string RevokedRingKey(std::string_view scope, uint32_t slot);

std::optional<RevokedRow> FindRevoked(const Table& table, std::string_view key);

// Takes a task that ends out of the index.
void ForgetRevocable(const TaskName& task, TaskRow* row, Ledger* ledger);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_REVOCATION_ROWS_H_
