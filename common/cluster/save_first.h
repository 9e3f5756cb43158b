// Every message that advises emptying a data directory says how to save its tasks, and how to put them back.
#ifndef FILA_COMMON_CLUSTER_SAVE_FIRST_H_
#define FILA_COMMON_CLUSTER_SAVE_FIRST_H_

namespace fila {

// No node knows which of two histories is the right one, so none advises to give one up.
inline constexpr char kCompareSides[] = "Compare the sides with `fila status`, and choose one";

// For a node that is stopped: it can't start, or would take more tasks meanwhile.
inline constexpr char kSaveThenEmpty[] =
    "save its tasks with `fila cluster snapshot --data-dir DIR FILE`, move its data directory away";

inline constexpr char kPutBack[] =
    "If you need the saved tasks, add them with `fila task import` (\"Put saved tasks back\" in the manual)";

}  // namespace fila

#endif  // FILA_COMMON_CLUSTER_SAVE_FIRST_H_
