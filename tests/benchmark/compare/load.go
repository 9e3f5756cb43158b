package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

type kind string

const (
	enqueues    kind = "enqueue"     // so many tasks are in progress on one connection
	cycles      kind = "cycle"       // the same, and each task is also delivered and acknowledged
	connections kind = "connections" // so many connections have one enqueue in progress each
	light       kind = "light"       // so many tasks a second arrive at random times, and workers wait for them
	backlog     kind = "backlog"     // so many thousand tasks are committed at once, and workers drain them
)

// Each of these series gets new servers. Light load goes first, so that it does not pay for the backlog of another load.
var (
	peak     = []kind{enqueues, cycles}
	everyday = []kind{light, connections, backlog}
)

func (k kind) isEveryday() bool { return slices.Contains(everyday, k) }

// load is one measurement.
type load struct {
	kind         kind
	tasks        int
	payloadBytes int
}

var loads []load

// parseLoad reads a word of --loads, which ./run has checked. Without a size, the load gets that of its series.
func parseLoad(word string, payloadBytes int) load {
	name, digits, named := strings.Cut(word, "-")
	if !named {
		name, digits = string(enqueues), word
	}
	tasks, _ := strconv.Atoi(digits)
	if kind(name).isEveryday() && kind(name) != backlog {
		return load{kind(name), tasks, cmp.Or(payloadBytes, 4096)}
	}
	return load{kind(name), tasks, cmp.Or(payloadBytes, 256)}
}

// loadsOf returns the chosen loads of these kinds, in the order of the kinds.
func loadsOf(kinds ...kind) []load {
	var found []load
	for _, k := range kinds {
		for _, l := range loads {
			if l.kind == k {
				found = append(found, l)
			}
		}
	}
	return found
}

// slots returns how many handlers a worker runs at once.
func (l load) slots() int {
	return map[kind]int{light: slotsOfWorker, backlog: slotsForBacklog}[l.kind]
}

func (l load) queueName() string { return fmt.Sprintf("%s-%d", l.kind, l.tasks) }

func (l load) String() string {
	return fmt.Sprintf(map[kind]string{
		enqueues: "enqueue, %d in progress", cycles: "full cycle, %d in progress",
		connections: "enqueue, %d connections", light: "light load, %d a second", backlog: "backlog of %d,000",
	}[l.kind], l.tasks)
}
