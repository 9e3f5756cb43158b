// Every message that advises emptying a data directory first says how to save its tasks.
#ifndef FILA_COMMON_SAVE_FIRST_H_
#define FILA_COMMON_SAVE_FIRST_H_

namespace fila {

// For a node that runs, but serves nothing. It is not stopped first, because a pod can only be replaced.
inline constexpr char kSaveThenRestart[] =
    "save its tasks with `fila cluster snapshot --local --server ITS_ADDRESS FILE`, then restart it with an empty data "
    "directory";

// For a node that is stopped: it can't start, or would take more tasks meanwhile.
inline constexpr char kSaveThenEmpty[] =
    "save its tasks with `fila cluster snapshot --data-dir DIR FILE`, move its data directory away";

}  // namespace fila

#endif  // FILA_COMMON_SAVE_FIRST_H_
