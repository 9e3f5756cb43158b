package fila

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"fila.example/fila/filapb"
)

// Hook runs around a client's enqueues and the handlers of its workers. Either function can be nil. Each must call next,
// and wait for it, or return an error. The first hook in Config.Hooks is the outermost. Package filaotel is an example.
type Hook struct {
	// Runs in the caller, once for each Enqueue, EnqueueBatch and OpenSet, for each queue of an EnqueueAcross or
	// EnqueueAtomically, and for each follow-up of a handler. An error instead of next makes the call fail. After next,
	// its result stands, and another error is only logged.
	AroundEnqueue func(ctx context.Context, call Enqueue, next func(context.Context) error) error
	// An error or a panic counts as the handler's. The task is done only if the handler and all hooks return nil.
	// IsSnooze tells a snooze from a failure.
	AroundHandler func(ctx context.Context, task *Delivery, next func(context.Context) error) error
}

// Enqueue is one call that adds tasks.
type Enqueue struct {
	Queue string
	// Copies, which a hook can change before it calls next. They share their payloads with the caller. All but follow-ups
	// have ids.
	Tasks []Task
	// The task follows a handler or a set: the cluster adds it later, after the hook has returned.
	FollowUp bool
}

var errNextSkipped = errors.New("fila: a hook returned no error, but its next function did not finish")

// aroundEnqueue calls send with the tasks as the hooks leave them. It changes call.Tasks, so that must not be the user's slice.
func (c *Client) aroundEnqueue(ctx context.Context, call Enqueue, send func(context.Context, []Task) error) error {
	if len(c.hooks) == 0 {
		return send(ctx, call.Tasks)
	}
	call.Queue = cmp.Or(call.Queue, "default")
	for i := range call.Tasks {
		call.Tasks[i].Headers = maps.Clone(call.Tasks[i].Headers)
	}
	next := func(ctx context.Context) error { return send(ctx, call.Tasks) }
	for _, hook := range slices.Backward(c.hooks) {
		if hook.AroundEnqueue == nil {
			continue
		}
		inner := next
		next = func(ctx context.Context) error {
			own, result := observe(inner, func(next func(context.Context) error) error { return hook.AroundEnqueue(ctx, call, next) })
			if result == errNextSkipped {
				return cmp.Or(own, result)
			}
			if own != nil && !errors.Is(own, result) {
				c.conn.logger.ErrorContext(ctx, "fila: a hook failed after an enqueue", "queue", call.Queue, "error", own)
			}
			return result
		}
	}
	return next(ctx)
}

// runHandler runs the handler inside the hooks, and returns its result and its follow-up tasks. It sets mayKnow as
// watchedContext does.
func (r *run) runHandler(ctx context.Context, task *Delivery, mayKnow *atomic.Bool) (result []byte, followUps []*filapb.EnqueueRequest, err error) {
	next := func(ctx context.Context) (err error) {
		task.followUps.take() // a hook may call this twice
		if result, err = r.Handler(watchedContext{ctx, mayKnow}, task); err == nil {
			result = bytes.Clone(result) // the next handler can reuse its buffer before the ack is sent
			followUps, err = r.Client.followUpsOf(ctx, task)
		}
		return err
	}
	for _, hook := range slices.Backward(r.Client.hooks) {
		if hook.AroundHandler == nil {
			continue
		}
		inner := next
		next = func(ctx context.Context) error {
			return cmp.Or(observe(inner, func(next func(context.Context) error) error { return hook.AroundHandler(ctx, task, next) }))
		}
	}
	err = next(ctx)
	return result, followUps, err
}

// observe runs a hook, and returns its error and that of inner. The second is errNextSkipped if inner did not return.
func observe(inner func(context.Context) error, hook func(next func(context.Context) error) error) (own, result error) {
	result = errNextSkipped
	own = hook(func(ctx context.Context) error {
		result = errNextSkipped // it can panic
		result = inner(ctx)
		return result
	})
	return own, result
}

// followUpsOf returns the requests for the tasks of Delivery.Then.
func (c *Client) followUpsOf(ctx context.Context, done *Delivery) ([]*filapb.EnqueueRequest, error) {
	calls := done.followUps.take()
	requests := make([]*filapb.EnqueueRequest, len(calls))
	for i, call := range calls {
		err := c.aroundEnqueue(ctx, call, func(_ context.Context, tasks []Task) error {
			task := tasks[0]
			if len(c.hooks) > 0 { // a hook can put in a buffer of its own, and reuse it after next
				task.Payload, task.Headers = bytes.Clone(task.Payload), maps.Clone(task.Headers)
			}
			if task.Traceparent == "" {
				task.Traceparent, task.Tracestate = done.Traceparent, done.Tracestate
			}
			requests[i] = &filapb.EnqueueRequest{Queue: call.Queue, Task: task.message()}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return requests, nil
}
