package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const answerSecondsMax = 30

// Each payload is another piece of these bytes, so that no system can compress it, alone or with its neighbours.
var noise = func() []byte {
	bytes := make([]byte, 8<<20)
	rand.NewChaCha8([32]byte{}).Read(bytes)
	return bytes
}()

// randomBytes returns a piece of the noise, which the caller must not change.
func randomBytes(count int) []byte { return noise[rand.IntN(len(noise)-count):][:count] }

// How long each load is measured.
var measurementLength time.Duration

func warmUpLength() time.Duration { return measurementLength / 4 }

// withPatience returns the context of one measurement. It fails if the measurement is long overdue.
func withPatience(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, fail := context.WithCancelCause(ctx)
	time.AfterFunc(warmUpLength()+measurementLength+answerSecondsMax*time.Second, func() {
		fail(fmt.Errorf("no answer within %d s", answerSecondsMax))
	})
	return ctx, fail
}

// queue is an empty queue of a system.
type queue interface {
	// enqueue returns once the system has confirmed the task. Many callers use it at the same time.
	enqueue(ctx context.Context, payload []byte) error
	// work takes and acknowledges tasks until ctx ends. It calls done for each after its ack, which only Fila confirms.
	work(ctx context.Context, done func(payload []byte)) error
	close()
}

// caller has one task in progress at any time.
type caller struct {
	number    uint32
	latencies []time.Duration
	waiting   atomic.Uint32 // the sequence number of the task that is not acknowledged yet; 0: none
	acked     chan struct{}
}

// drive puts a peak load on a queue. All systems are measured by this code.
func drive(ctx context.Context, q queue, l load) (figures, error) {
	begin := time.Now().Add(warmUpLength())
	end := begin.Add(measurementLength)
	ctx, fail := withPatience(ctx)
	defer fail(nil)

	callers := make([]caller, l.tasks)
	var calling, working sync.WaitGroup
	for i := range callers {
		callers[i] = caller{number: uint32(i), acked: make(chan struct{}, 1)}
	}
	workContext, stopWork := context.WithCancel(ctx)
	if l.kind == cycles {
		working.Go(func() {
			err := q.work(workContext, func(payload []byte) { finish(callers, payload) })
			if workContext.Err() == nil {
				fail(err)
			}
		})
	}
	for i := range callers {
		calling.Go(func() {
			if err := callers[i].run(ctx, q, l, begin, end); err != nil {
				fail(err)
			}
		})
	}
	calling.Wait()
	err := context.Cause(ctx)
	stopWork()
	working.Wait()
	if err != nil {
		return figures{}, err
	}
	var all []time.Duration
	for i := range callers {
		all = append(all, callers[i].latencies...)
	}
	return summarize(all, measurementLength)
}

// run has one task after the other in progress, and records those that are finished between begin and end.
func (c *caller) run(ctx context.Context, q queue, l load, begin, end time.Time) error {
	payload := make([]byte, l.payloadBytes)
	for sequence := uint32(1); ; sequence++ {
		copy(payload, randomBytes(l.payloadBytes))
		binary.BigEndian.PutUint32(payload, c.number)
		binary.BigEndian.PutUint32(payload[4:], sequence)
		c.waiting.Store(sequence)
		start := time.Now()
		if err := q.enqueue(ctx, payload); err != nil {
			return err
		}
		if l.kind == cycles {
			select {
			case <-c.acked:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		now := time.Now()
		if now.After(end) {
			return nil
		}
		if now.After(begin) {
			c.latencies = append(c.latencies, now.Sub(start))
		}
	}
}

// finish tells a caller that its task is acknowledged. A task that is delivered again counts once.
func finish(callers []caller, payload []byte) {
	c := &callers[binary.BigEndian.Uint32(payload)]
	if c.waiting.CompareAndSwap(binary.BigEndian.Uint32(payload[4:]), 0) {
		c.acked <- struct{}{}
	}
}

func summarize(all []time.Duration, took time.Duration) (figures, error) {
	if len(all) == 0 {
		return figures{}, fmt.Errorf("no task was finished within %v", took)
	}
	slices.Sort(all)
	return figures{
		perSecond: float64(len(all)) / took.Seconds(),
		p50:       all[len(all)/2],
		p99:       all[len(all)*99/100],
	}, nil
}

// take waits for something, and returns it with everything else that waits, up to `most`. It returns nothing once ctx has
// ended or the channel is closed.
func take[T any](ctx context.Context, waiting <-chan T, most int) []T {
	var taken []T
	select {
	case one, open := <-waiting:
		if !open {
			return nil
		}
		taken = append(taken, one)
	case <-ctx.Done():
		return nil
	}
	for len(taken) < most {
		select {
		case one, open := <-waiting:
			if !open {
				return taken
			}
			taken = append(taken, one)
		default:
			return taken
		}
	}
	return taken
}
