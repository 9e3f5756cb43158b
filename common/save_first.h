// Every message that advises emptying a data directory first says how to save its tasks.
#ifndef FILA_COMMON_SAVE_FIRST_H_
#define FILA_COMMON_SAVE_FIRST_H_

namespace fila {

// For a node that is stopped.
inline constexpr char kSaveThenEmpty[] =
    "save its tasks with `fila cluster snapshot --data-dir DIR FILE`, move its data directory away";

}  // namespace fila

#endif  // FILA_COMMON_SAVE_FIRST_H_
