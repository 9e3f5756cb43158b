package fila

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

// Handler does the work of a task, and returns its result, which can be nil. It must be safe to repeat: if a worker dies
// or loses its lease, the task is delivered again. A result over 64 KiB is dropped: the task is done all the same, and
// Wait returns ErrResultIncomplete.
//
// If it returns an error or panics, the task is delivered again after the queue's backoff. By default, that is 0.1 s after
// the first attempt, and twice as long after each further one, up to 7 minutes. RetryAfter sets another
// delay. After the last attempt that the queue allows, 20 by default, the task becomes a dead letter. Reject makes it one at
// once. Snooze returns it without using an attempt. A failed attempt keeps up to 4 KiB of a panic's stack, or of what %+v
// prints for the error.
//
// The context ends when the lease is lost or the time limit is over, because then another worker may have the task:
// context.Cause returns ErrLeaseLost or ErrTimedOut. Return then; until you do, the handler counts against Concurrency. When
// the worker is stopped, the context ends only after Worker.Grace, with ErrStopped.
//
// A success after that still counts, until the task is leased again or has timed out. But a handler that has watched its
// context, or passed it to a function that does, may have returned early. So its task is delivered again.
type Handler func(ctx context.Context, task *Delivery) ([]byte, error)

// ErrLeaseLost is why the context of a handler has ended. The lease expired while no node could be reached, or somebody
// cancelled or released the task.
var ErrLeaseLost = errors.New("fila: the lease of the task was lost")

// ErrTimedOut is why the context of a handler has ended at the time limit of its task. It wraps ErrLeaseLost.
var ErrTimedOut = fmt.Errorf("%w: the attempt timed out", ErrLeaseLost)

// ErrStopped is why the context of a handler has ended after Worker.Grace. The task is returned to its queue. It
// wraps ErrLeaseLost.
var ErrStopped = fmt.Errorf("%w: the worker was stopped", ErrLeaseLost)

// RetryAfter returns an error with which a Handler sets the delay before the next attempt, up to 366 days.
func RetryAfter(delay time.Duration, err error) error {
	return &RetryAfterError{Delay: delay, Err: orUnnamed(err)}
}

// Reject returns an error with which a Handler says that the task can never succeed, whatever attempts are left.
func Reject(err error) error { return &RejectError{Err: orUnnamed(err)} }

// Snooze returns an error with which a Handler says that it is too early for the task. The task is delivered again after
// exactly this delay, up to 366 days, and the attempt does not count. The reason can be empty.
func Snooze(delay time.Duration, reason string) error {
	return &SnoozeError{Delay: delay, Reason: reason}
}

// SnoozeGroup is like Snooze, but the cluster delivers no other task of the same group during the delay either.
func SnoozeGroup(delay time.Duration, reason string) error {
	return &SnoozeError{Delay: delay, Reason: reason, WholeGroup: true}
}

// IsSnooze reports whether this error of a Handler snoozes its task. Hooks should not count that as a failure.
func IsSnooze(err error) bool { return snoozeIn(err) != nil }

// snoozeIn returns nil if there is none, or if Reject or RetryAfter overrules it.
func snoozeIn(err error) (found *SnoozeError) {
	if !errors.As(err, &found) || errors.As(err, new(*RejectError)) || errors.As(err, new(*RetryAfterError)) {
		return nil
	}
	return found
}

// SnoozeError is the error of Snooze and SnoozeGroup. Tests and hooks can find it with errors.As.
type SnoozeError struct {
	Delay      time.Duration
	Reason     string
	WholeGroup bool
}

func (e *SnoozeError) Error() string { return cmp.Or(e.Reason, "snoozed") }

func orUnnamed(err error) error { return cmp.Or(err, errors.New("no reason given")) }

// RejectError is the error of Reject. It overrules a RetryAfterError or SnoozeError in the same chain.
type RejectError struct{ Err error }

func (e *RejectError) Error() string { return e.Unwrap().Error() }
func (e *RejectError) Unwrap() error { return orUnnamed(e.Err) }

// RetryAfterError is the error of RetryAfter. It overrules a SnoozeError in the same chain.
type RetryAfterError struct {
	Delay time.Duration
	Err   error
}

func (e *RetryAfterError) Error() string { return e.Unwrap().Error() }
func (e *RetryAfterError) Unwrap() error { return orUnnamed(e.Err) }

// Delivery is a task that a worker has leased.
type Delivery struct {
	Queue      string
	ID         string
	Payload    []byte
	Headers    map[string]string
	Attempt    int // 1 for the first delivery
	EnqueuedAt time.Time
	Set        string // of which it is a member
	// The producer's W3C trace context, if any. Follow-ups without their own get it.
	Traceparent, Tracestate string
	// With a Traceparent: the task was not due when its producer sent it.
	Deferred bool
	// How often it was snoozed. Those deliveries don't count in Attempt.
	Snoozes int
	// Group is the group that the task was added with.
	Group string
	// Priority is the priority that the task was added with.
	Priority int
	// If this attempt fails, the task becomes a dead letter.
	LastAttempt bool
	// What SaveCheckpoint last got, in this delivery or an earlier one. Empty if there is none.
	Checkpoint []byte
	// Closed when the worker begins to stop. The handler can finish, or hand the task back with Snooze(0, ""), which uses no
	// attempt.
	Stopping <-chan struct{} `json:"-" yaml:"-" xml:"-"`

	save      func(context.Context, []byte) error
	followUps *followUpList
	reports   *reports
}

// Then adds a task to a queue if and only if this one gets done: both happen, or neither. So a pipeline neither loses nor
// repeats a step. Up to 1,000 tasks can follow, with 4 MiB in total. If one of them can never be added, this task
// becomes a dead letter at once.
//
// Then copies the payload and the headers. Any goroutine can call it, until the handler returns. In a test, use
// CallHandler to see the tasks.
func (d *Delivery) Then(queue string, task Task) {
	if d.followUps == nil { // a test has made this Delivery
		return
	}
	task.Payload, task.Headers = bytes.Clone(task.Payload), maps.Clone(task.Headers)
	d.followUps.mutex.Lock()
	defer d.followUps.mutex.Unlock()
	d.followUps.calls = append(d.followUps.calls, Enqueue{Queue: queue, Tasks: []Task{task}, FollowUp: true})
}

// CallHandler is for tests. It calls a handler with a copy of the task, and also returns the tasks that the handler has
// passed to Then, in order. If the handler fails, there are none, as with a Worker. It needs no cluster, runs no hooks,
// and does not check the next tasks.
func CallHandler(ctx context.Context, handler Handler, task Delivery) (result []byte, next []QueueTask, err error) {
	task.followUps = &followUpList{}
	if result, err = handler(ctx, &task); err != nil {
		return nil, nil, err
	}
	for _, call := range task.followUps.take() {
		next = append(next, QueueTask{Queue: call.Queue, Task: call.Tasks[0]})
	}
	return result, next, nil
}

// followUpList is shared by all copies of a Delivery.
type followUpList struct {
	mutex sync.Mutex
	calls []Enqueue
}

// take empties the list.
func (l *followUpList) take() (calls []Enqueue) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	calls, l.calls = l.calls, nil
	return calls
}
