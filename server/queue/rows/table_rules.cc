#include "server/queue/rows/table_rules.h"

#include <string>

#include "common/base/invariant.h"
#include "server/queue/rows/row_kinds.h"

namespace fila::queue {

void CheckKey(std::string_view key) { FILA_INVARIANT(!key.empty(), "a key is empty"); }

void CheckScan(std::string_view from, std::string_view to) {
  CheckKey(from);
  const char kind = from.front();
  FILA_INVARIANT(IsScanned(kind), std::string("rows of this kind can't be scanned: ") + kind);
  FILA_INVARIANT(from <= to, "a scan ends before it starts");
  const char next_kind = static_cast<char>(kind + 1);
  FILA_INVARIANT(to <= std::string_view(&next_kind, 1), "a scan covers more than one kind of rows");
}

void CheckOverwrite(std::string_view key) {
  FILA_INVARIANT(!IsPutOnce(key.front()), std::string("rows of this kind can't be overwritten: ") + key.front());
}

}  // namespace fila::queue
