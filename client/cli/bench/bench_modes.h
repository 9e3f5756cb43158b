// The five modes of `fila bench`. Each returns when every task has a result.
#ifndef FILA_CLIENT_CLI_BENCH_BENCH_MODES_H_
#define FILA_CLIENT_CLI_BENCH_BENCH_MODES_H_

#include "client/cli/bench/bench_run.h"

namespace fila::cli {

// The library's EnqueueAsync, which batches the calls.
void BenchLibrary(BenchRun& run);
// The library's EnqueueBatch.
void BenchBatch(BenchRun& run);
// Adds, leases and acknowledges each task with the library. The latency covers all three steps.
void BenchCycle(BenchRun& run);
// Generated stubs without the library, one Enqueue per task. Failed calls count as errors and are not retried. If the
// node is overloaded, the task counts as refused, and the next one waits as long as the node asks.
void BenchUnary(BenchRun& run);
// Generated stubs without the library, one EnqueueStream with one task per message. Errors and refusals count in the
// same way.
void BenchStream(BenchRun& run);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BENCH_BENCH_MODES_H_
