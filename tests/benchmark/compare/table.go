package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// drawTables returns one table for all peak loads, and one for each everyday load.
func drawTables(results []*result) string {
	var text strings.Builder
	if columns := loadsOf(peak...); len(columns) > 0 {
		fmt.Fprintf(&text, "Payloads of %d bytes:\n\n%s\n", columns[0].payloadBytes,
			markdown(peakRows(measuredWith(results, columns[0].kind), columns)))
	}
	for _, l := range loadsOf(everyday...) {
		fmt.Fprintf(&text, "Payloads of %d bytes. Costs are per task, of all servers. × compares with the first line.\n\n%s\n",
			l.payloadBytes, markdown(everydayRows(measuredWith(results, l.kind), l)))
	}
	return text.String()
}

func everydayRows(results []*result, l load) [][]string {
	until := map[kind]string{light: "handler", backlog: "handler", connections: "confirmation"}[l.kind]
	columns := []struct {
		title string
		value func(figures) float64
	}{
		{"tasks per second", func(f figures) float64 { return f.perSecond }},
		{"ms to the " + until, func(f figures) float64 { return ms(f.p50) }},
		{"p99", func(f figures) float64 { return ms(f.p99) }},
		{"processor time, µs", func(f figures) float64 { return f.processorUs }},
		{"wake-ups", func(f figures) float64 { return f.wakeUps }},
		{"log entries", func(f figures) float64 { return f.entries }},
	}
	rows := [][]string{{l.String()}}
	for _, column := range columns {
		rows[0] = append(rows[0], column.title)
	}
	for i, r := range results {
		row := []string{r.title}
		for _, column := range columns {
			cell := spread(r.rounds[l], column.value, "")
			if column.value(r.rounds[l][0]) == 0 {
				cell = ""
			} else if i > 0 {
				cell += fmt.Sprintf(" ×%.2f", ratio(r.rounds[l], results[0].rounds[l], column.value))
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	return rows
}

// ratio returns the median of the ratios within each round.
func ratio(rounds, reference []figures, value func(figures) float64) float64 {
	var ratios []float64
	for i := range min(len(rounds), len(reference)) {
		ratios = append(ratios, value(rounds[i])/value(reference[i]))
	}
	slices.Sort(ratios)
	return median(ratios)
}

func peakRows(results []*result, loads []load) [][]string {
	rows := [][]string{{"", "a confirmed task is"}}
	for _, l := range loads {
		rows[0] = append(rows[0], l.String())
	}
	for _, r := range results {
		row := []string{r.title, r.promise}
		for _, l := range loads {
			row = append(row, cellOf(r.rounds[l]))
		}
		rows = append(rows, row)
	}
	return rows
}

// markdown returns a table that is aligned for the terminal as well.
func markdown(rows [][]string) string {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var text strings.Builder
	for number, row := range rows {
		for i, cell := range row {
			fmt.Fprintf(&text, "| %s%s ", cell, strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)))
		}
		text.WriteString("|\n")
		if number == 0 {
			for _, width := range widths {
				text.WriteString("|" + strings.Repeat("-", width+2))
			}
			text.WriteString("|\n")
		}
	}
	return text.String()
}

// cellOf returns the throughput, and the latency as median and p99.
func cellOf(rounds []figures) string {
	return fmt.Sprintf("%s; %s ms, p99 %s ms", spread(rounds, func(f figures) float64 { return f.perSecond }, "/s"),
		number(median(sorted(rounds, func(f figures) float64 { return ms(f.p50) }))),
		number(median(sorted(rounds, func(f figures) float64 { return ms(f.p99) }))))
}

// spread returns the median with minimum and maximum, such as "21,400/s (19,800–24,000)"; of a single round only its value.
func spread(rounds []figures, value func(figures) float64, unit string) string {
	values := sorted(rounds, value)
	text := number(median(values)) + unit
	if len(values) > 1 {
		text += fmt.Sprintf(" (%s–%s)", number(values[0]), number(values[len(values)-1]))
	}
	return text
}

func sorted[T cmp.Ordered](rounds []figures, value func(figures) T) []T {
	var values []T
	for _, round := range rounds {
		values = append(values, value(round))
	}
	slices.Sort(values)
	return values
}

func median(sorted []float64) float64 {
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// number returns three significant digits, such as 0.982, 14.7 and 21,400.
func number(value float64) string {
	if value <= 0 {
		return "0"
	}
	digits := 2 - int(math.Floor(math.Log10(value)))
	scale := math.Pow10(digits)
	text := strconv.FormatFloat(math.Round(value*scale)/scale, 'f', max(0, digits), 64)
	for at := len(text) - 3; at > 0 && digits <= 0; at -= 3 {
		text = text[:at] + "," + text[at:]
	}
	return text
}
