#include "client/cli/base/table.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "common/proto/proto_time.h"
#include "common/text/escape.h"

namespace fila::cli {
namespace {

constexpr size_t kGap = 2;

bool IsNumber(const std::string& cell) {
  return !cell.empty() && std::all_of(cell.begin(), cell.end(), [](char c) { return absl::ascii_isdigit(c); });
}

// The width on a terminal, in columns. A few characters are wider than the one column counted here.
size_t Width(const std::string& cell) {
  return static_cast<size_t>(
      std::count_if(cell.begin(), cell.end(), [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; }));
}

}  // namespace

std::string Table(std::vector<std::vector<std::string>> rows, Numbers numbers) {
  for (auto& row : rows) {
    for (std::string& cell : row) cell = EscapeLine(cell);
  }
  std::vector<size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], Width(row[i]));
  }
  std::string table;
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string fill(widths[i] - Width(row[i]), ' ');
      line += i > 0 && numbers == Numbers::kRight && IsNumber(row[i]) ? fill + row[i] : row[i] + fill;
      line += std::string(kGap, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    table += line + "\n";
  }
  return table;
}

std::string SparseTable(std::vector<std::vector<std::string>> rows, int optional_columns, Numbers numbers) {
  const auto columns = std::ssize(rows.front());
  for (auto column = columns - 1; column >= columns - optional_columns; --column) {
    if (!std::all_of(rows.begin() + 1, rows.end(), [column](const auto& row) { return row.begin()[column] == "-"; }))
      continue;
    for (std::vector<std::string>& row : rows) row.erase(row.begin() + column);
  }
  return Table(std::move(rows), numbers);
}

std::string Rate(double per_second) { return absl::StrFormat("%.*f", per_second < 9.95 ? 1 : 0, per_second); }

std::string Age(const google::protobuf::Duration& age) {
  const absl::Duration exact = FromProto(age);
  if (exact <= absl::ZeroDuration()) return "0s";
  const absl::Duration unit = exact < absl::Seconds(10) ? absl::Milliseconds(100) : absl::Seconds(1);
  return absl::FormatDuration(std::max(absl::Trunc(exact, unit), unit));
}

}  // namespace fila::cli
