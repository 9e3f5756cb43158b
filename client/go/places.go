package fila

import (
	"context"
	"sync"
)

// usage counts what a worker has in hand. Invariant: tasks >= held >= running >= stuck.
type usage struct {
	tasks   int // not yet settled or returned
	held    int // places, one per running handler
	running int // handlers that the worker waits for
	stuck   int // handlers that have run for StuckAfter since their contexts ended
}

// places tracks the usage of a worker. Any goroutine can change it, and one at a time can wait for it.
type places struct {
	mutex   sync.Mutex
	now     usage
	changed chan struct{} // has an element after a change
}

func newPlaces() *places { return &places{changed: make(chan struct{}, 1)} }

func (p *places) add(change usage) {
	p.mutex.Lock()
	p.now = usage{p.now.tasks + change.tasks, p.now.held + change.held, p.now.running + change.running, p.now.stuck + change.stuck}
	p.mutex.Unlock()
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

func (p *places) get() usage {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.now
}

// await returns the usage once the condition holds for it, or ctx has ended.
func (p *places) await(ctx context.Context, holds func(usage) bool) usage {
	for {
		now := p.get()
		if holds(now) {
			return now
		}
		select {
		case <-p.changed:
		case <-ctx.Done():
			return now
		}
	}
}
