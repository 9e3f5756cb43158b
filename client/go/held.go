package fila

import (
	"errors"
	"slices"
	"time"
)

// scope is the tasks of a queue that must stay behind a refused one.
type scope struct {
	queue string
	kind  scopeKind
	name  string
}

type scopeKind int

const (
	wholeQueue scopeKind = iota
	oneGroup
	oneKey
)

// held has the tasks of a batch that wait for room in a full queue or group, while its other tasks go on. No task passes
// a held one of its group or replace key.
type held struct {
	positions  []int
	refusals   map[scope]error
	deadlines  map[scope]time.Time // of those that have taken nothing since they refused a task
	retryAfter time.Duration
}

func isGroupFull(err error) bool {
	refusal, ok := errors.AsType[*Error](err)
	if !ok {
		return false
	}
	_, hasGroup := refusal.Metadata["group"]
	return hasGroup && errors.Is(err, ErrQueueFull)
}

func (b *batch) scopesOf(position int) (queue, group, key scope) {
	name, task := b.queues[position], b.messages[position]
	return scope{name, wholeQueue, ""}, scope{name, oneGroup, task.Group}, scope{name, oneKey, task.ReplaceKey}
}

// holdRefused keeps these tasks for later, unless their queue or group has taken nothing for the client's timeout.
func (b *batch) holdRefused(sent, refused []int, retryAfter time.Duration) {
	for _, position := range sent {
		if queue, group, _ := b.scopesOf(position); b.errors[position] == nil {
			delete(b.held.deadlines, queue)
			delete(b.held.deadlines, group)
		}
	}
	for _, position := range refused {
		full, group, _ := b.scopesOf(position)
		if isGroupFull(b.errors[position]) {
			full = group
		}
		if b.held.deadlines[full].IsZero() {
			b.held.deadlines[full] = time.Now().Add(b.client.conn.timeout)
		}
		if time.Now().Before(b.held.deadlines[full]) {
			b.held.refusals[full] = b.errors[position]
			b.held.retryAfter = max(b.held.retryAfter, retryAfter)
			b.hold(position)
		}
	}
}

// withoutHeld holds the tasks that must wait behind held ones, and returns the others.
func (b *batch) withoutHeld(positions []int) (free []int) {
	if len(b.held.positions) == 0 {
		return positions
	}
next:
	for _, position := range positions {
		queue, group, key := b.scopesOf(position)
		for _, each := range []scope{queue, group, key} {
			if refusal := b.held.refusals[each]; refusal != nil {
				b.errors[position] = refusal
				b.hold(position)
				continue next
			}
		}
		free = append(free, position)
	}
	return free
}

func (b *batch) hold(position int) {
	b.held.positions = append(b.held.positions, position)
	_, group, key := b.scopesOf(position)
	b.held.refusals[group] = b.errors[position]
	if key.name != "" {
		b.held.refusals[key] = b.errors[position]
	}
}

// take returns the positions in their order.
func (h *held) take() []int {
	positions := h.positions
	h.positions = nil
	clear(h.refusals)
	slices.Sort(positions)
	return positions
}
