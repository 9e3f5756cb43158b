// The report of a benchmark: one HTML file with tables and charts that loads nothing else.
#ifndef FILA_CLIENT_CLI_BENCH_BENCH_REPORT_H_
#define FILA_CLIENT_CLI_BENCH_BENCH_REPORT_H_

#include <string>
#include <utility>
#include <vector>

#include "client/cli/bench/bench_recorder.h"

namespace fila::cli {

using BenchRows = std::vector<std::pair<std::string, std::string>>;  // names and values

struct BenchReport {
  BenchRows results;
  BenchRows settings;
  std::vector<std::string> warnings;
};

// Returns the file's content, which is also well-formed XML. Texts can contain anything.
std::string ToHtml(const BenchReport& report, const BenchFigures& figures);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BENCH_BENCH_REPORT_H_
