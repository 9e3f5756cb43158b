package fila

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"fila.example/fila/filapb"
)

const (
	firstReportAfter = 250 * time.Millisecond // so short tasks cost no call
	lastReportBefore = 250 * time.Millisecond // the time limit, after which a node takes no more
	reportsApart     = time.Second
	noteBytesMax     = 256 // queue.proto
)

// Progress reports how far the handler is, for `fila task get` and the web page. A total of 0 means unknown, and negative
// numbers count as 0. It never blocks, so call it as often as you like, from any goroutine: the worker sends the last
// report about once a second. If the attempt fails, its last report is kept with it.
func (d *Delivery) Progress(done, total int, note string) {
	if d.reports == nil { // a test has made this Delivery
		return
	}
	note = strings.ToValidUTF8(note[:min(len(note), noteBytesMax)], "")
	d.reports.last.Store(&filapb.Progress{Done: uint64(max(done, 0)), Total: uint64(max(total, 0)), Note: note})
	select {
	case d.reports.fresh <- struct{}{}:
	default:
	}
}

// reportTime returns when the next report can be sent: after the pause, or just before a time limit that would end it.
func reportTime(lease context.Context, pause time.Duration) time.Time {
	if limit, ok := lease.Deadline(); ok {
		if left := time.Until(limit) - lastReportBefore; left > 0 {
			pause = min(pause, left)
		}
	}
	return time.Now().Add(pause)
}

// reports passes progress from a handler to the goroutine that extends its lease.
type reports struct {
	last  atomic.Pointer[filapb.Progress]
	fresh chan struct{} // has an element after a report
}

func newReports() *reports { return &reports{fresh: make(chan struct{}, 1)} }

// take returns the last report, or nil if there has been none.
func (r *reports) take() *filapb.Progress {
	select {
	case <-r.fresh:
	default:
	}
	return r.last.Load()
}
