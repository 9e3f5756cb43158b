// All metrics of a node. docs/reference/metrics.md explains what to do about each.
// tests/structure checks that the two match.
//
// Names end in their base unit (seconds, bytes, entries, …), and counters in _total.
#ifndef FILA_SERVER_METRICS_CATALOG_H_
#define FILA_SERVER_METRICS_CATALOG_H_

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/metrics/instruments.h"
#include "server/metrics/reading.h"

namespace fila::metrics {

enum class Type : uint8_t { kGauge, kCounter, kHistogram };

// The value of one series.
struct Sample {
  std::vector<std::string> labels;  // in the order of Metric::labels
  double value = 0;                 // for a gauge or counter
  Distribution distribution;        // for a histogram
};

// The sources of all metrics.
struct Measured {
  const Reading& reading;
  const Instruments& instruments;
};

struct Metric {
  std::string_view name;
  Type type = Type::kGauge;
  std::vector<std::string_view> labels;
  std::string_view help;
  // Returns no samples if the value is unknown.
  std::vector<Sample> (*read)(const Measured& measured) = nullptr;
  double unit = 1;  // for histograms: factor from their whole numbers to the unit in the name, such as 1e-9
};

// All metrics, in the order of /metrics.
std::span<const Metric> Catalog();

}  // namespace fila::metrics

#endif  // FILA_SERVER_METRICS_CATALOG_H_
