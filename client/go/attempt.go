package fila

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/protobuf/types/known/durationpb"
)

const overtimeMax = 5 * time.Second // a handler that runs this long after its context has ended is worth a warning

// attempt is a leased task that a handler has begun.
type attempt struct {
	*filapb.LeasedTask
	reports *reports
}

// outcome is how a handler has ended.
type outcome struct {
	result    []byte
	followUps []*filapb.EnqueueRequest
	failure   *filapb.NackRequest // nil after a success
	told      error               // why its context had ended by then; nil if it had not
	took      time.Duration
}

// watchedContext notes whether a handler uses it in any way that shows its end. One that never does can't have returned
// early, so its success counts even after its lease.
type watchedContext struct {
	context.Context
	used *atomic.Bool
}

func (c watchedContext) Done() <-chan struct{} {
	c.used.Store(true)
	return c.Context.Done()
}

func (c watchedContext) Err() error {
	err := c.Context.Err()
	if err != nil {
		c.used.Store(true)
	}
	return err
}

// Value is how context.Cause finds the context that has ended.
func (c watchedContext) Value(key any) any {
	value := c.Context.Value(key)
	if found, ok := value.(context.Context); ok && found.Err() != nil {
		c.used.Store(true)
	}
	return value
}

// handle runs the handler for a task, keeps its lease meanwhile, and settles the task. The task holds a place.
func (r *run) handle(leased *filapb.LeasedTask, term leaseTerm) {
	r.verdicts.Add(1)
	defer r.verdicts.Done()
	task := attempt{leased, newReports()}
	ctx, end := context.WithCancelCause(r.graceOver) // lasts as long as the lease
	defer end(nil)
	if limit := task.TimeLimit.AsDuration(); limit > 0 { // the cluster began to count a little earlier
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit, ErrTimedOut)
		defer cancel()
	}
	go func() {
		if r.keepLease(ctx, task, term) != nil {
			end(ErrLeaseLost)
		}
	}()
	ended := make(chan outcome, 1)
	go r.call(ctx, task, ended)
	got := r.await(ctx, task, ended)
	if got.failure == nil {
		defer r.holdDequeues(ctx)()
	}
	if r.quickAcks.ended(leased, got) {
		defer r.quickAcks.answered(leased)
	}
	r.places.add(usage{running: -1})
	r.unsettled <- struct{}{}
	defer func() { <-r.unsettled }()
	if got.failure.GetWholeGroup() {
		defer r.places.add(usage{held: -1}) // or the next dequeue could overtake the snooze, and bring a task of that group
	} else {
		r.places.add(usage{held: -1}) // the next handler can start while this task is settled
	}
	switch {
	case got.failure == nil:
		r.succeed(ctx, task, got.result, got.followUps)
	case got.told == ErrStopped:
		r.nack(ctx, task, &filapb.NackRequest{Reason: "the worker was stopped", Delay: durationpb.New(0)})
	case got.told == ErrTimedOut: // the cluster records it
		r.logger.Warn("fila: a task timed out", "task", task.TaskId, "attempt", task.Attempt, "limit", task.TimeLimit.AsDuration())
	default:
		r.nack(ctx, task, got.failure)
	}
}

// call runs the handler, and sends one outcome however it ends. It needs a goroutine of its own, because the handler can
// end that goroutine, or never return.
func (r *run) call(ctx context.Context, task attempt, ended chan<- outcome) {
	var got outcome
	var mayKnow atomic.Bool // that its attempt is over
	began, returned := time.Now(), false
	defer func() {
		got.took = time.Since(began)
		if reason := recover(); reason != nil {
			r.logger.Error("fila: a handler panicked", "task", task.TaskId, "panic", reason, "stack", string(debug.Stack()))
			got.failure = nackFor(fmt.Errorf("panic: %v", reason))
			got.failure.StackTrace = crashTrace(got.failure.Reason)
		} else if !returned {
			got.failure = nackFor(errors.New("the handler called runtime.Goexit"))
			got.failure.StackTrace = crashTrace(got.failure.Reason)
		}
		got.told = context.Cause(ctx)
		// It may have left its work unfinished.
		if got.failure == nil && got.told != nil && mayKnow.Load() {
			got.failure = nackFor(got.told)
		}
		ended <- got
	}()
	d := &Delivery{
		Queue: task.Queue, ID: task.TaskId, Payload: task.Payload, Headers: task.Headers, Attempt: int(task.Attempt),
		EnqueuedAt: task.EnqueueTime.AsTime(), Set: task.Set, reports: task.reports, followUps: &followUpList{},
		Traceparent: task.Traceparent, Tracestate: task.Tracestate, Deferred: task.Deferred, Snoozes: int(task.Snoozes),
		Group: task.Group, Priority: int(task.GetPriority()), LastAttempt: task.LastAttempt,
		Checkpoint: task.Checkpoint, Stopping: r.stop.Done(), save: r.saver(ctx, task.LeasedTask, &mayKnow),
	}
	result, followUps, err := r.runHandler(ctx, d, &mayKnow)
	if err == nil {
		got.result, got.followUps = result, followUps
	} else if err == ctx.Err() { // "context canceled" would explain nothing
		got.failure = nackFor(context.Cause(ctx))
	} else {
		got.failure = nackFor(err) // here, because the methods of err can panic too, as for a nil pointer
	}
	returned = true
}

// await waits until the handler has ended, or the worker abandons it. Meanwhile, it notes if the handler is stuck.
func (r *run) await(ctx context.Context, task attempt, ended <-chan outcome) outcome {
	select {
	case got := <-ended:
		return got
	case <-ctx.Done():
	}
	overtime, cause := time.After(overtimeMax), context.Cause(ctx)
	var stuck <-chan time.Time
	if r.StuckAfter > 0 {
		stuck = time.After(r.StuckAfter)
	}
	for {
		select {
		case got := <-ended:
			return got
		case <-overtime:
			r.logger.Warn("fila: a handler ignores the end of its context, and holds up other tasks", "task", task.TaskId, "cause", cause)
		case <-stuck:
			r.places.add(usage{stuck: 1})
			defer r.places.add(usage{stuck: -1})
		case <-r.abandoned.Done():
			return outcome{failure: nackFor(cause), told: cause}
		}
	}
}

// keepLease extends a lease whenever a third of it is over, and earlier to report progress. It returns nil when ctx ends,
// and an error when the lease is lost.
func (r *run) keepLease(ctx context.Context, task attempt, term leaseTerm) error {
	request := r.extension(term.length, leaseOf(task.LeasedTask))
	next, expiry := term.due, term.expiry
	fresh, nextReport := task.reports.fresh, reportTime(ctx, firstReportAfter)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-fresh:
			fresh = nil // later reports travel with the same extension
			if nextReport.Before(next) {
				next = nextReport
			}
			continue
		case <-time.After(time.Until(next)):
		}
		began := time.Now()
		request.Leases[0].Progress = task.reports.take()
		fresh, nextReport = task.reports.fresh, reportTime(ctx, reportsApart)
		if !began.Before(expiry) {
			return ErrLeaseLost
		}
		call, cancel := context.WithDeadline(ctx, expiry)
		response, err := r.api.ExtendLease(call, request)
		cancel()
		switch {
		case err != nil:
			next = time.Now().Add(min(term.length/10, time.Until(expiry)))
		case response.Results[0].Status != filapb.AckStatus_ACK_STATUS_OK:
			return ErrLeaseLost
		default:
			expiry = began.Add(term.length)
			next = began.Add(term.length / 3)
		}
	}
}
