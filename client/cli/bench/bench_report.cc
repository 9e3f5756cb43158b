#include "client/cli/bench/bench_report.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "client/cli/base/output.h"

namespace fila::cli {
namespace {

// Colours come in pairs for light and dark backgrounds. Lines differ in their dashes too, not only in colour.
constexpr char kHead[] = R"(<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8"/>
<meta name="viewport" content="width=device-width, initial-scale=1"/>
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'"/>
<title>Fila benchmark</title>
<style>
:root { color-scheme: light dark; --paper: #ffffff; --ink: #1b2230; --soft: #566073; --rule: #d8dde6;
  --one: #0a5fc2; --two: #a94b00; --three: #8327a8; }
@media (prefers-color-scheme: dark) {
  :root { --paper: #12161d; --ink: #e9edf4; --soft: #a8b2c3; --rule: #323b4b;
    --one: #72b5ff; --two: #ffb36b; --three: #dd9fff; }
}
body { margin: 0; background: var(--paper); color: var(--ink); font: 1rem/1.5 system-ui, sans-serif; }
main { max-width: 72rem; margin: 0 auto; padding: 1rem; }
h1 { font-size: 1.5rem; margin: 0.5rem 0; }
h2 { font-size: 1.1rem; margin: 0; }
.cards { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 22rem), 1fr)); gap: 2rem; }
.cards > * { margin: 0; min-width: 0; }
p { margin: 0.25rem 0 1rem; }
figcaption p { margin: 0.25rem 0; }
.note { color: var(--soft); }
.warning { border-left: 0.25rem solid var(--two); padding-left: 0.75rem; overflow-wrap: anywhere; }
table { border-collapse: collapse; width: 100%; }
th, td { text-align: left; vertical-align: top; padding: 0.3rem 0; border-top: 1px solid var(--rule); }
th { font-weight: normal; color: var(--soft); padding-right: 1rem; white-space: nowrap; }
td { overflow-wrap: anywhere; font-variant-numeric: tabular-nums; }
svg { display: block; width: 100%; height: auto; }
svg text { fill: var(--soft); font-size: 12px; }
.grid { stroke: var(--rule); }
.line { fill: none; stroke-width: 2; stroke-linejoin: round; }
.one { stroke: var(--one); }
.two { stroke: var(--two); stroke-dasharray: 6 3; }
.three { stroke: var(--three); stroke-dasharray: 2 2; }
.key { display: inline-block; width: 2rem; height: 0.6rem; margin: 0 0.4rem 0 0; } .key + span { margin-right: 1rem; }
</style>
</head>
<body>
<main>
<h1>Fila benchmark</h1>
)";

constexpr double kWidth = 400, kHeight = 240;
constexpr double kLeft = 46, kRight = 392, kTop = 10, kBottom = 214;  // of the area with the lines

std::string ForHtml(std::string_view text) {
  return absl::StrReplaceAll(Escape(text), {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}});
}

// Maps values to positions.
struct Axis {
  double from, to;    // values
  double start, end;  // positions
  bool logarithmic = false;
  std::vector<double> ticks = {};

  double At(double value) const {
    const auto place = [this](double number) { return logarithmic ? std::log10(number) : number; };
    return start + (place(value) - place(from)) / (place(to) - place(from)) * (end - start);
  }
};

// From 0 to at least `most`, with round ticks.
Axis LinearAxis(double most, double start, double end) {
  const double magnitude = std::pow(10, std::floor(std::log10(most / 4)));
  double step = 10 * magnitude;
  for (const double factor : {5, 2, 1}) {
    if (factor * magnitude * 5 >= most) step = factor * magnitude;
  }
  Axis axis{.from = 0, .to = most, .start = start, .end = end};
  for (int i = 0; i * step <= most * 1.0001; ++i) axis.ticks.push_back(i * step);
  return axis;
}

// For latencies, vertical.
Axis LatencyAxis(double least, double most) {
  const double from = std::floor(std::log10(std::max(least, 0.001)));
  const double to = std::max(std::ceil(std::log10(std::max(most, 0.001))), from + 1);
  Axis axis{.from = std::pow(10, from), .to = std::pow(10, to), .start = kBottom, .end = kTop, .logarithmic = true};
  for (double power = from; power <= to; ++power) {
    for (const double factor : {1, 2, 5}) {
      const double tick = factor * std::pow(10, power);
      if ((factor == 1 || to - from <= 2) && tick <= axis.to * 1.0001) axis.ticks.push_back(tick);
    }
  }
  return axis;
}

std::string Short(double number) {
  return number >= 10'000 ? absl::StrFormat("%gk", number / 1000) : absl::StrFormat("%g", number);
}

std::string Text(double x, double y, const char* anchor, const std::string& text) {
  return absl::StrFormat("<text x=\"%.1f\" y=\"%.1f\" text-anchor=\"%s\">%s</text>\n", x, y, anchor, text);
}

struct Line {
  std::string name;
  const char* style;
  std::string path;
};

// A card with a heading, a legend and the lines. `description` is for people who can't see the lines.
std::string Chart(const std::string& title, const std::string& unit, const std::string& description, const Axis& x,
                  const std::vector<std::string>& x_labels, const Axis& y, const std::vector<Line>& lines) {
  std::string html = absl::StrCat("<figure>\n<figcaption><h2>", title, "</h2>\n<p class=\"note\">", unit, "</p>\n");
  if (lines.size() > 1) {
    html += "<p>";
    for (const Line& line : lines) {
      absl::StrAppend(&html, "<svg class=\"key\" viewBox=\"0 0 32 10\" aria-hidden=\"true\"><path class=\"line ",
                      line.style, "\" d=\"M0 5H32\"/></svg><span>", line.name, "</span>");
    }
    html += "</p>\n";
  }
  absl::StrAppend(&html, "</figcaption>\n<svg role=\"img\" viewBox=\"0 0 ", kWidth, " ", kHeight, "\">\n<title>", title,
                  "</title>\n<desc>", description, "</desc>\n");
  for (const double tick : y.ticks) {
    absl::StrAppendFormat(&html, "<path class=\"grid\" d=\"M%g %.1fH%g\"/>\n", kLeft, y.At(tick), kRight);
    html += Text(kLeft - 6, y.At(tick) + 4, "end", Short(tick));
  }
  for (size_t i = 0; i < x.ticks.size(); ++i) {
    const double at = x.At(x.ticks[i]);
    html += Text(at, kBottom + 18, at > kRight - 15 ? "end" : "middle", x_labels[i]);
  }
  for (const Line& line : lines) {
    absl::StrAppend(&html, "<path class=\"line ", line.style, "\" d=\"", line.path, "\"/>\n");
  }
  return html + "</svg>\n</figure>\n";
}

// One step per interval, with a gap where `value` is 0 on a logarithmic axis.
template <typename Value>
std::string Steps(const std::vector<BenchInterval>& intervals, const Axis& x, const Axis& y, Value value) {
  std::string path;
  bool drawing = false;
  for (const BenchInterval& interval : intervals) {
    const double height = value(interval);
    if (height <= 0 && y.logarithmic) {
      drawing = false;
      continue;
    }
    absl::StrAppendFormat(&path, "%c%.1f %.1fH%.1f", drawing ? 'L' : 'M', x.At(interval.from_s), y.At(height),
                          x.At(interval.to_s));
    drawing = true;
  }
  return path;
}

double PerSecond(const BenchInterval& interval) {
  return static_cast<double>(interval.latencies.count()) / (interval.to_s - interval.from_s);
}

std::string TimeCharts(const BenchFigures& figures) {
  const std::vector<BenchInterval>& intervals = figures.intervals;
  double least = std::numeric_limits<double>::max(), most = 0, fastest = std::numeric_limits<double>::max();
  for (const BenchInterval& interval : intervals) {
    least = std::min(least, PerSecond(interval));
    most = std::max(most, PerSecond(interval));
    if (interval.latencies.count() > 0) fastest = std::min(fastest, interval.latencies.QuantileMs(0.5));
  }
  const Axis time = LinearAxis(figures.duration_s, kLeft, kRight);
  std::vector<std::string> seconds;
  for (const double tick : time.ticks) seconds.push_back(absl::StrFormat("%g s", tick));
  const Axis rate = LinearAxis(most * 1.05, kBottom, kTop);
  const Axis latency = LatencyAxis(fastest, figures.latencies.MaxMs());
  const auto quantile = [&](double share) {
    return Steps(intervals, time, latency,
                 [share](const BenchInterval& interval) { return interval.latencies.QuantileMs(share); });
  };
  return absl::StrCat(
      Chart("Throughput", "messages per second",
            absl::StrFormat("During %.3g seconds, between %.0f and %.0f messages per second.", figures.duration_s,
                            least, most),
            time, seconds, rate, {{"", "one", Steps(intervals, time, rate, PerSecond)}}),
      Chart("Latency", "milliseconds, on a logarithmic scale",
            absl::StrFormat("The highest latency was %.3f ms. The table has the percentiles of the whole benchmark.",
                            figures.latencies.MaxMs()),
            time, seconds, latency,
            {{"p50", "one", quantile(0.5)}, {"p99", "two", quantile(0.99)}, {"max", "three", quantile(1)}}));
}

// Every step to the right by one unit has a tenth of the messages to its right.
std::string PercentileChart(const LatencyHistogram& latencies) {
  const double messages = static_cast<double>(latencies.count());
  const Axis y = LatencyAxis(latencies.QuantileMs(0), latencies.MaxMs());
  Axis x{.from = 0, .to = std::max(std::log10(messages), 1.0), .start = kLeft, .end = kRight};
  std::vector<std::string> labels;
  for (const double percent : {50.0, 90.0, 99.0, 99.9, 99.99, 99.999}) {
    const double tick = -std::log10(1 - percent / 100);
    if (tick > x.to * 1.0001) break;
    x.ticks.push_back(tick);
    labels.push_back(absl::StrFormat("%g %%", percent));
  }
  std::string path;
  constexpr int kPoints = 150;
  for (int i = 0; i <= kPoints; ++i) {
    const double at = x.to * i / kPoints;
    const double share = i == kPoints ? 1 : 1 - std::pow(10, -at);
    absl::StrAppendFormat(&path, "%c%.1f %.1f", i == 0 ? 'M' : 'L', x.At(at),
                          y.At(std::max(latencies.QuantileMs(share), y.from)));
  }
  return Chart("Distribution of latencies", "milliseconds that this share of the messages did not exceed",
               absl::StrFormat("Half of the messages took at most %.3f ms, 99 %% at most %.3f ms.",
                               latencies.QuantileMs(0.5), latencies.QuantileMs(0.99)),
               x, labels, y, {{"", "one", path}});
}

std::string HtmlTable(const std::string& title, const BenchRows& rows) {
  std::string html = absl::StrCat("<section>\n<h2>", title, "</h2>\n<table>\n");
  for (const auto& [name, value] : rows) {
    absl::StrAppend(&html, "<tr><th scope=\"row\">", ForHtml(name), "</th><td>", ForHtml(value), "</td></tr>\n");
  }
  return html + "</table>\n</section>\n";
}

}  // namespace

std::string ToHtml(const BenchReport& report, const BenchFigures& figures) {
  std::string html = kHead;
  absl::StrAppendFormat(&html, "<p>%.0f messages per second; 99 %% of them took at most %.3f ms.</p>\n",
                        figures.throughput_per_s, figures.latencies.QuantileMs(0.99));
  for (const std::string& warning : report.warnings) {
    absl::StrAppend(&html, "<p class=\"warning\">", ForHtml(warning), "</p>\n");
  }
  html += "<div class=\"cards\">\n";
  if (figures.messages > 0) absl::StrAppend(&html, TimeCharts(figures), PercentileChart(figures.latencies));
  absl::StrAppend(&html, HtmlTable("Results", report.results), HtmlTable("Settings", report.settings));
  return html + "</div>\n</main>\n</body>\n</html>\n";
}

}  // namespace fila::cli
