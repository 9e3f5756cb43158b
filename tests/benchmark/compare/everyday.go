package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// The service behind the light load. Each producer and each worker has a client of its own.
const (
	lightProducers = 16
	lightWorkers   = 4
	slotsOfWorker  = 8
	handlerLength  = 10 * time.Millisecond
)

const slotsForBacklog = 1000

// client is what one process of an application has. It shares no connection with other clients.
type client struct {
	// enqueue returns once the system has confirmed the task.
	enqueue func(ctx context.Context, payload []byte) error
	// fill commits many tasks at once. Only the systems that take a backlog have it.
	fill func(ctx context.Context, payload []byte, count int) error
	// serve runs handle for each task, and then acknowledges it, until ctx ends.
	serve func(ctx context.Context, handle func(payload []byte)) error
	close func()
}

// driveClients puts an everyday load on the queue that connect leads to. All systems are measured by this code.
func driveClients(ctx context.Context, c *cluster, l load, connect func() (client, error)) (figures, error) {
	count, measure := l.tasks, driveConnections
	if l.kind == light {
		count, measure = lightProducers+lightWorkers, driveLight
	} else if l.kind == backlog {
		count, measure = 1, driveBacklog
	}
	var clients []client
	for range count {
		one, err := connect()
		if err != nil {
			return figures{}, err
		}
		defer one.close()
		clients = append(clients, one)
	}
	return measure(ctx, c, l, clients)
}

func driveConnections(ctx context.Context, c *cluster, l load, clients []client) (figures, error) {
	ctx, fail := withPatience(ctx)
	defer fail(nil)
	return c.meter(func(length time.Duration) ([]time.Duration, error) {
		latencies := make([][]time.Duration, len(clients))
		end := time.Now().Add(length)
		var calling sync.WaitGroup
		for i, one := range clients {
			calling.Go(func() {
				for start := time.Now(); start.Before(end) && ctx.Err() == nil; start = time.Now() {
					if err := one.enqueue(ctx, randomBytes(l.payloadBytes)); err != nil {
						fail(err)
					}
					latencies[i] = append(latencies[i], time.Since(start))
				}
			})
		}
		calling.Wait()
		return slices.Concat(latencies...), context.Cause(ctx)
	})
}

func driveLight(ctx context.Context, c *cluster, l load, clients []client) (figures, error) {
	var working sync.WaitGroup
	defer working.Wait()
	ctx, fail := withPatience(ctx)
	defer fail(nil)
	var watch stopwatch
	producers, workers := clients[:lightProducers], clients[lightProducers:]
	for _, one := range workers {
		working.Go(func() { fail(fmt.Errorf("a worker ended: %w", one.serve(ctx, watch.handle))) })
	}
	for _, one := range producers { // some libraries connect with their first call
		if _, err := watch.timeToHandler(ctx, one, l); err != nil {
			fail(err)
		}
	}
	return c.meter(func(length time.Duration) ([]time.Duration, error) {
		random := rand.New(rand.NewPCG(1, 1)) // every system gets the same arrivals
		latencies := make([]time.Duration, int(float64(l.tasks)*length.Seconds()))
		var calling sync.WaitGroup
		calling.Go(func() { pause(ctx, length) })
		for i := range latencies {
			due, producer := time.Duration(random.Int64N(int64(length))), producers[random.IntN(len(producers))]
			calling.Go(func() {
				pause(ctx, due)
				var err error
				if latencies[i], err = watch.timeToHandler(ctx, producer, l); err != nil {
					fail(err)
				}
			})
		}
		calling.Wait()
		return latencies, context.Cause(ctx)
	})
}

// driveBacklog times tasks from their commit to the start of an empty handler.
func driveBacklog(ctx context.Context, _ *cluster, l load, clients []client) (figures, error) {
	var working sync.WaitGroup
	defer working.Wait()
	ctx, fail := context.WithTimeout(ctx, 10*time.Minute)
	defer fail()
	latencies := make([]time.Duration, 1000*l.tasks)
	started, ended := make(chan time.Time, len(latencies)), make(chan error, 1)
	working.Go(func() { ended <- clients[0].serve(ctx, func([]byte) { started <- time.Now() }) })
	if err := clients[0].fill(ctx, randomBytes(l.payloadBytes), len(latencies)); err != nil {
		return figures{}, err
	}
	committed := time.Now()
	for i := range latencies {
		select {
		case at := <-started:
			latencies[i] = at.Sub(committed)
		case err := <-ended:
			return figures{}, fmt.Errorf("the worker ended: %w", err)
		}
	}
	return summarize(latencies, time.Since(committed))
}

func pause(ctx context.Context, length time.Duration) {
	select {
	case <-time.After(length):
	case <-ctx.Done():
	}
}

// stopwatch times tasks from the call that enqueues them to the start of their first handler.
type stopwatch struct {
	waiting sync.Map // from the number that a payload begins with, to the channel for its handler's start
}

func (s *stopwatch) timeToHandler(ctx context.Context, producer client, l load) (time.Duration, error) {
	number, payload, started := rand.Uint64(), slices.Clone(randomBytes(l.payloadBytes)), make(chan time.Time, 1)
	binary.BigEndian.PutUint64(payload, number)
	s.waiting.Store(number, started)
	called := time.Now()
	if err := producer.enqueue(ctx, payload); err != nil {
		return 0, err
	}
	select {
	case at := <-started:
		return at.Sub(called), nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (s *stopwatch) handle(payload []byte) {
	now := time.Now()
	time.Sleep(handlerLength)
	if started, first := s.waiting.LoadAndDelete(binary.BigEndian.Uint64(payload)); first {
		started.(chan time.Time) <- now
	}
}
