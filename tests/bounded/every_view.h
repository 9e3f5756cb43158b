// All that callers can read from the task state. Add a new view here.
#ifndef FILA_TESTS_BOUNDED_EVERY_VIEW_H_
#define FILA_TESTS_BOUNDED_EVERY_VIEW_H_

#include "tests/bounded/counted_machine.h"

namespace fila::queue::testing {

// Counts each view of a State under a name of its own.
void RunViews(CountedMachine* machine);

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_BOUNDED_EVERY_VIEW_H_
