// Plain tables for people.
#ifndef FILA_CLIENT_CLI_BASE_TABLE_H_
#define FILA_CLIENT_CLI_BASE_TABLE_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "google/protobuf/duration.pb.h"

namespace fila::cli {

enum class Numbers { kRight, kLeft };

// Formats rows of cells; the first row has the headings. Columns are as wide as their content. `numbers` aligns numbers
// in all columns except the first. Escapes each cell (common/text/escape.h), so a row is always one line.
std::string Table(std::vector<std::vector<std::string>> rows, Numbers numbers = Numbers::kRight);

// The same, but leaves out each of the last `optional_columns` if it has only "-".
std::string SparseTable(std::vector<std::vector<std::string>> rows, int optional_columns,
                        Numbers numbers = Numbers::kRight);

// Formats an age briefly, such as "3.2s" or "5m10s".
std::string Age(const google::protobuf::Duration& age);

// Formats a rate, such as "44100". Small rates get a decimal, such as "0.3".
std::string Rate(double per_second);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_TABLE_H_
