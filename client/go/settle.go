package fila

import (
	"context"
	"errors"
	"fmt"
	random "math/rand/v2"
	"strings"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	settleTimeout   = 10 * time.Second     // for one call that settles a task
	reasonBytesMax  = 1024                 // queue.proto
	resultBytesMax  = 64 << 10             // queue.proto
	requestBytesMax = 8 << 20              // no node accepts more, whatever its settings
	chosenDelayMax  = 366 * 24 * time.Hour // queue.proto
	retryDelayMin   = 100 * time.Millisecond
	retryDelayMax   = 7 * time.Minute  // 20 attempts span about an hour
	retryDoublesMax = 13               // enough to reach retryDelayMax
	refusedDelayMin = 10 * time.Second // after a node refused to finish a task, for example because the next queue is paused
)

var settling = tryFor{Duration: settleTimeout}

// nackFor returns the request for a task that has failed or is snoozed, without its lease.
func nackFor(err error) *filapb.NackRequest {
	if chosen := snoozeIn(err); chosen != nil {
		delay := durationpb.New(possibleDelay(chosen.Delay))
		return &filapb.NackRequest{Reason: cutReason(chosen.Reason), Delay: delay, Snooze: true, WholeGroup: chosen.WholeGroup}
	}
	reason := reasonOf(err)
	request := &filapb.NackRequest{Reason: reason, StackTrace: errorTrace(err, reason), Reject: errors.As(err, new(*RejectError))}
	var chosen *RetryAfterError
	switch {
	case request.Reject:
	case errors.As(err, &chosen):
		request.Delay = durationpb.New(possibleDelay(chosen.Delay))
	default:
		request.Backoff = true
	}
	return request
}

// succeed settles a task whose handler has done its work.
func (r *run) succeed(ctx context.Context, task attempt, result []byte, followUps []*filapb.EnqueueRequest) {
	lease := leaseOf(task.LeasedTask)
	if len(result) <= resultBytesMax {
		lease.Result = result
	} else {
		lease.ResultProblem = fmt.Sprintf("the result has %d bytes; the limit is %d", len(result), resultBytesMax)
		r.logger.Warn("fila: a task is done, but its result is dropped", "task", task.TaskId, "reason", lease.ResultProblem)
	}
	err := r.finish(ctx, task, lease, followUps)
	if err == nil {
		return
	}
	switch next := afterRefusal(err, true); {
	case next == repeatCall || r.givenUp.Err() != nil:
		r.unconfirmed.Add(1)
		r.logger.Warn("fila: a task is done, but may be delivered again", "task", task.TaskId, "error", err)
	case next == returnTask: // the queue of the next task is full, and the worker was stopped
		r.logger.Warn("fila: a task has to be done again", "task", task.TaskId, "error", err)
		r.nack(ctx, task, &filapb.NackRequest{NotBegun: true})
	case len(followUps) > 0 && next == rejectTask:
		r.nack(ctx, task, nackFor(Reject(fmt.Errorf("a follow-up task can't be added: %s", status.Convert(err).Message()))))
	default:
		r.nack(ctx, task, nackFor(RetryAfter(max(retryDelay(int(task.Attempt)), lengthen(refusedDelayMin)), err)))
	}
}

// holdDequeues keeps the worker from asking for tasks between the end of a lease and the call of release. An ack counts
// after its lease, but only until the task is leased again.
func (r *run) holdDequeues(lease context.Context) (release func()) {
	hold, stop := func() { r.late.add(usage{tasks: 1}) }, func() bool { return false }
	if lease.Err() != nil {
		hold()
	} else {
		stop = context.AfterFunc(lease, hold)
	}
	return func() {
		if !stop() {
			r.late.add(usage{tasks: -1})
		}
	}
}

// behindLateAcks is the option for dequeues that holdDequeues needs.
func (r *run) behindLateAcks() heldBy {
	return heldBy{wait: func(ctx context.Context) { r.late.await(ctx, func(now usage) bool { return now.tasks <= 0 }) }}
}

// finish acknowledges a task that is done, and adds the tasks that follow it.
func (r *run) finish(ctx context.Context, task attempt, lease *filapb.LeaseRef, followUps []*filapb.EnqueueRequest) error {
	send := func() answer { return r.settler.settle(r.givenUp, ackOf(r.Queue, lease)) }
	if len(followUps) > 0 {
		request := &filapb.CompleteAndEnqueueRequest{Queue: r.Queue, Lease: lease, FollowUps: followUps}
		send = func() answer { return r.complete(request) }
	}
	got := r.insist(ctx, send)
	if got.err == nil {
		r.checkLease(task, got.status)
	}
	return got.err
}

func (r *run) complete(request *filapb.CompleteAndEnqueueRequest) answer {
	completion := completionOf(request)
	if completion.bytes > requestBytesMax {
		message := fmt.Sprintf("they have %d bytes, too many for one call", completion.bytes)
		return answer{err: &Error{Code: codes.InvalidArgument, Message: message}}
	}
	got := r.settler.settle(r.givenUp, completion)
	if r.dropInvalidTraces(got.err, request) {
		return r.settler.settle(r.givenUp, completionOf(request))
	}
	return got
}

// nack returns a task to its queue. The request says how.
func (r *run) nack(ctx context.Context, task attempt, request *filapb.NackRequest) {
	lease := leaseOf(task.LeasedTask)
	request.Queue, lease.Progress = r.Queue, task.reports.last.Load()
	got := r.insist(ctx, func() answer { return r.settler.settle(r.givenUp, nackOf(request, lease)) })
	logger := r.logger.With("task", task.TaskId, "attempt", task.Attempt, "reason", request.Reason)
	switch {
	case got.err != nil:
		logger.Warn("fila: a failed task stays leased until its lease expires", "error", got.err)
	case got.dead:
		logger.Error("fila: a task failed for good and is now a dead letter")
	default:
		r.checkLease(task, got.status)
		if request.Snooze {
			logger.Debug("fila: a task was snoozed", "delay", request.Delay.AsDuration())
		} else if request.Delay != nil {
			logger.Warn("fila: a task failed", "delay", request.Delay.AsDuration())
		} else if !request.NotBegun {
			logger.Warn("fila: a task failed")
		}
	}
}

// insist repeats a verdict until a node answers or the stopped worker gives up. It waits for room in a queue only while
// the worker runs and has the lease.
func (r *run) insist(lease context.Context, send func() answer) answer {
	for {
		got := send()
		if got.err == nil || r.givenUp.Err() != nil || afterRefusal(got.err, lease.Err() != nil || r.stop.Err() != nil) != repeatCall {
			return got
		}
	}
}

// checkLease warns if a task could not be settled, because its lease was over.
func (r *run) checkLease(task attempt, outcome filapb.AckStatus) {
	if outcome != filapb.AckStatus_ACK_STATUS_OK && outcome != filapb.AckStatus_ACK_STATUS_ALREADY_DONE {
		r.logger.Warn("fila: the lease of a task was lost, so it may be delivered again", "task", task.TaskId)
	}
}

func leaseOf(task *filapb.LeasedTask) *filapb.LeaseRef {
	return &filapb.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken}
}

func leasesOf(tasks []*filapb.LeasedTask) (leases []*filapb.LeaseRef) {
	for _, task := range tasks {
		leases = append(leases, leaseOf(task))
	}
	return leases
}

// retryDelay returns the backoff of a queue without retry settings.
func retryDelay(attempt int) time.Duration {
	return lengthen(min(retryDelayMin<<min(max(attempt, 1)-1, retryDoublesMax), retryDelayMax))
}

func possibleDelay(chosen time.Duration) time.Duration { return min(max(chosen, 0), chosenDelayMax) }

// lengthen adds up to a quarter, so that tasks that fail together don't return together.
func lengthen(delay time.Duration) time.Duration { return delay + random.N(delay/4) }

func cutReason(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), reasonBytesMax)], "?")
}
