package main

import (
	"fmt"
	"math"
	"strings"
)

const (
	chartWidth, chartHeight = 860, 570
	left, right, top, floor = 70, 830, 150, 510 // of the area with the curves
)

// The chart has a background of its own, so it is legible on any page.
const chartStyle = `<style>
  svg { color-scheme: light dark }
  text { font: 13px system-ui, sans-serif; fill: #1f2328 }
  .small { font-size: 11px }
  .title { font-size: 16px; font-weight: 600 }
  .background { fill: #ffffff }
  .grid { stroke: #d8dee4 }
  .curve { fill: none; stroke-width: 2.5 }
  .variant { stroke-dasharray: 6 4 }
  .fila { stroke: #0969da } .rabbitmq { stroke: #bc4c00 } .nats { stroke: #1a7f37 }
  circle { fill: #ffffff; stroke-width: 2.5 }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    .background, circle { fill: #0d1117 }
    .grid { stroke: #30363d }
    .fila { stroke: #58a6ff } .rabbitmq { stroke: #f0883e } .nats { stroke: #3fb950 }
  }
</style>
`

// axis is logarithmic. It has room for all values.
type axis struct {
	least, most float64
	from, to    float64 // where least and most are in the picture
}

func newAxis(values []float64, from, to float64) axis {
	least, most := math.Inf(1), 0.0
	for _, value := range values {
		least, most = min(least, value), max(most, value)
	}
	return axis{least / 1.3, most * 1.3, from, to}
}

func (a axis) at(value float64) float64 {
	return a.from + (a.to-a.from)*math.Log(value/a.least)/math.Log(a.most/a.least)
}

// ticks returns the numbers 1, 2 and 5 times a power of ten that are on the axis.
func (a axis) ticks() []float64 {
	var ticks []float64
	for power := math.Floor(math.Log10(a.least)); math.Pow(10, power) < a.most; power++ {
		for _, digit := range []float64{1, 2, 5} {
			if tick := digit * math.Pow(10, power); tick > a.least && tick < a.most {
				ticks = append(ticks, tick)
			}
		}
	}
	return ticks
}

// drawChart returns an SVG with a curve per contender: throughput against latency, a point for each number of tasks in progress.
func drawChart(results []*result) string {
	type point struct{ perSecond, p99 float64 }
	curves := make([][]point, len(results))
	var rates, latencies []float64
	for i, r := range results {
		for _, load := range loadsOf(enqueues) {
			one := point{median(sorted(r.rounds[load], func(f figures) float64 { return f.perSecond })),
				median(sorted(r.rounds[load], func(f figures) float64 { return ms(f.p99) }))}
			curves[i] = append(curves[i], one)
			rates, latencies = append(rates, one.perSecond), append(latencies, one.p99)
		}
	}
	var counts []string
	for _, load := range loadsOf(enqueues) {
		counts = append(counts, fmt.Sprint(load.tasks))
	}
	x, y := newAxis(rates, left, right), newAxis(latencies, floor, top)

	var svg strings.Builder
	draw := func(format string, values ...any) { fmt.Fprintf(&svg, format+"\n", values...) }
	draw(`<!-- Don't edit: tests/benchmark/compare/run draws this chart. -->`)
	draw(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" role="img">`, chartWidth, chartHeight, chartWidth, chartHeight)
	draw(`<title>Enqueue throughput and latency; further right and further down is better</title>`)
	svg.WriteString(chartStyle)
	draw(`<rect class="background" width="100%%" height="100%%" rx="8"/>`)
	draw(`<text class="title" x="20" y="28">Throughput and latency with %s tasks in progress</text>`, strings.Join(counts, ", "))
	draw(`<text x="20" y="48">Further right and further down is better.</text>`)
	draw(`<text class="small" x="20" y="%d">99 %% are confirmed within</text>`, top-12)
	for _, tick := range x.ticks() {
		draw(`<path class="grid" d="M%.1f %d V%d"/><text class="small" x="%.1f" y="%d" text-anchor="middle">%s</text>`, x.at(tick), top, floor, x.at(tick), floor+18, number(tick))
	}
	for _, tick := range y.ticks() {
		draw(`<path class="grid" d="M%d %.1f H%d"/><text class="small" x="%d" y="%.1f" text-anchor="end">%s ms</text>`, left, y.at(tick), right, left-8, y.at(tick)+4, plain(tick))
	}
	draw(`<text class="small" x="%d" y="%d" text-anchor="end">confirmed tasks per second</text>`, right, floor+40)
	systems := map[string]bool{}
	for i, r := range results {
		class := r.family()
		if systems[r.family()] {
			class += " variant"
		}
		systems[r.family()] = true
		var path strings.Builder
		for n, p := range curves[i] {
			fmt.Fprintf(&path, "%c%.1f %.1f", "ML"[min(n, 1)], x.at(p.perSecond), y.at(p.p99))
		}
		draw(`<path class="curve %s" d="%s"/>`, class, path.String())
		for _, p := range curves[i] {
			draw(`<circle class="%s" cx="%.1f" cy="%.1f" r="4"/>`, r.family(), x.at(p.perSecond), y.at(p.p99))
		}
		// The legend has two columns.
		column, row := 20+i%2*(chartWidth/2), 68+i/2*20
		draw(`<path class="curve %s" d="M%d %d h34"/><text x="%d" y="%d">%s</text>`, class, column, row, column+42, row+4, r.title)
	}
	draw(`</svg>`)
	return svg.String()
}

func plain(value float64) string { return fmt.Sprintf("%g", value) }
