// What a node's table can't do. Its stand-in checks the same, so that tests find what would break a node.
#ifndef FILA_SERVER_QUEUE_ROWS_TABLE_RULES_H_
#define FILA_SERVER_QUEUE_ROWS_TABLE_RULES_H_

#include <string_view>

namespace fila::queue {

// Each breaks an invariant if its arguments break a rule.

// A key starts with its kind, so it is never empty.
void CheckKey(std::string_view key);
// A scan runs forward within one kind, for which IsScanned is true. `to` can also be the first key after that kind.
void CheckScan(std::string_view from, std::string_view to);
// For a Put of a row that exists. If IsPutOnce is true for it, a later Delete could bring the old value back.
void CheckOverwrite(std::string_view key);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_ROWS_TABLE_RULES_H_
