package fila

import (
	"context"

	"fila.example/fila/filapb"
)

// An ack with a longer result gets a call of its own, so that a batch is never too large.
const resultOfBatchMax = 1024

// acker acknowledges tasks. Those that are done while a call is on its way share the next one.
type acker struct {
	ctx     context.Context // ends its calls
	api     filapb.QueueServiceClient
	queue   string
	waiting chan ack
}

type ack struct {
	lease *filapb.LeaseRef
	done  chan<- ackOutcome // has room for one
}

type ackOutcome struct {
	status filapb.AckStatus
	err    error
}

func newAcker(ctx context.Context, api filapb.QueueServiceClient, queue string) *acker {
	a := &acker{ctx, api, queue, make(chan ack, tasksOfCallMax)}
	go func() {
		for first := range a.waiting {
			a.send(a.batch(first))
		}
	}()
	return a
}

// close ends the acker. There must be no unfinished call of ack or hurryUntil.
func (a *acker) close() { close(a.waiting) }

// ack tries for settleTimeout. If another call is on its way, it first waits for that one.
func (a *acker) ack(lease *filapb.LeaseRef) (filapb.AckStatus, error) {
	done := make(chan ackOutcome, 1)
	if one := (ack{lease, done}); len(lease.Result) > resultOfBatchMax {
		a.send([]ack{one})
	} else {
		a.waiting <- one
	}
	outcome := <-done
	return outcome.status, outcome.err
}

// hurryUntil sends acks without waiting for the call that is on its way, until ctx ends or done is closed.
func (a *acker) hurryUntil(ctx context.Context, done <-chan struct{}) {
	for {
		select {
		case first := <-a.waiting:
			go a.send(a.batch(first))
		case <-done:
			return
		case <-ctx.Done():
			return
		}
	}
}

// batch returns the first ack and those that wait.
func (a *acker) batch(first ack) []ack {
	batch := []ack{first}
	yieldWhileChanging(func() int {
		for len(batch) < tasksOfCallMax {
			select { // hurryUntil takes acks too
			case next := <-a.waiting:
				batch = append(batch, next)
			default:
				return len(batch)
			}
		}
		return len(batch)
	})
	return batch
}

func (a *acker) send(batch []ack) {
	request := &filapb.AckRequest{Queue: a.queue}
	for _, one := range batch {
		request.Leases = append(request.Leases, one.lease)
	}
	response, err := a.api.Ack(a.ctx, request, settling)
	for i, one := range batch {
		outcome := ackOutcome{err: err}
		if err == nil {
			outcome.status = response.Results[i].Status
		}
		one.done <- outcome
	}
}
