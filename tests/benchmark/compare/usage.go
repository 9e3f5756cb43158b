package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// usage is what the servers have used since they started. The kernel's own threads are not included.
type usage struct {
	nanoseconds counters // on a processor, by process
	wakeUps     counters // by thread: how often it has gone to sleep
	entries     uint64
}

type counters map[int]int64

// since leaves out the processes or threads that have ended meanwhile.
func (now counters) since(before counters) float64 {
	var sum int64
	for id, count := range now {
		sum += count - before[id]
	}
	return float64(sum)
}

// meter calls run to warm up, and again to measure. run returns a latency for each task, and leaves none in progress.
func (c *cluster) meter(run func(length time.Duration) ([]time.Duration, error)) (figures, error) {
	if _, err := run(warmUpLength()); err != nil {
		return figures{}, err
	}
	before, err := c.usage()
	if err != nil {
		return figures{}, err
	}
	began := time.Now()
	latencies, err := run(measurementLength)
	if err != nil {
		return figures{}, err
	}
	took := time.Since(began)
	after, err := c.usage()
	if err != nil {
		return figures{}, err
	}
	found, err := summarize(latencies, took)
	tasks := float64(len(latencies))
	found.processorUs = after.nanoseconds.since(before.nanoseconds) / 1000 / tasks
	found.wakeUps = after.wakeUps.since(before.wakeUps) / tasks
	found.entries = float64(after.entries-before.entries) / tasks
	return found, err
}

func (c *cluster) usage() (used usage, err error) {
	children := map[int][]int{}
	for pid, parent := range statusField("/proc", "PPid") {
		children[int(parent)] = append(children[int(parent)], pid)
	}
	var pids []int
	for _, process := range c.processes {
		pids = append(pids, process.Pid)
	}
	used = usage{nanoseconds: counters{}, wakeUps: counters{}}
	for ; len(pids) > 0; pids = append(pids[1:], children[pids[0]]...) {
		// The clock of clock_getcpuclockid(3). The times in /proc are too coarse, or lack the threads that have ended.
		var spent unix.Timespec
		if unix.ClockGettime(int32(^pids[0]<<3|2), &spent) == nil {
			used.nanoseconds[pids[0]] = spent.Nano()
		}
		maps.Copy(used.wakeUps, statusField(fmt.Sprintf("/proc/%d/task", pids[0]), "voluntary_ctxt_switches"))
	}
	if c.entries != nil {
		used.entries, err = c.entries()
	}
	return used, err
}

// statusField reads a number from the status of each process or thread in a folder of /proc.
func statusField(folder, name string) counters {
	found := counters{}
	paths, _ := filepath.Glob(folder + "/[0-9]*/status")
	for _, path := range paths {
		text, _ := os.ReadFile(path) // empty if it has just ended
		_, rest, _ := strings.Cut(string(text), "\n"+name+":")
		var value int64
		if _, err := fmt.Sscan(rest, &value); err == nil {
			id, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			found[id] = value
		}
	}
	return found
}
