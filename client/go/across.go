package fila

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// The queue of a batch whose tasks name their own.
const ownQueues = "-"

// QueueTask is a task with its queue. An empty queue name means "default".
type QueueTask struct {
	Queue string
	Task  Task
}

// EnqueueAcross is EnqueueBatch for tasks of several queues, which share their calls. A full or forbidden queue holds up
// no other queue's tasks, but the call waits for room in a full one, for up to the client's timeout.
func (c *Client) EnqueueAcross(ctx context.Context, tasks []QueueTask) ([]Receipt, error) {
	var a *across
	err := c.aroundEach(ctx, tasks, func(ctx context.Context, prepared *across) error {
		a = prepared
		return a.sendAll(ctx)
	})
	if a == nil { // a hook has refused them all
		return make([]Receipt, len(tasks)), &BatchError{slices.Repeat([]error{err}, len(tasks))}
	}
	return a.receipts, err
}

// EnqueueAtomically adds all tasks or none: up to 1,000, with 4 MiB in total. It returns one receipt per task, or the error
// of one that is refused.
func (c *Client) EnqueueAtomically(ctx context.Context, tasks []QueueTask) ([]Receipt, error) {
	if len(tasks) == 0 {
		return nil, nil
	}
	var receipts []Receipt
	err := c.aroundEach(ctx, tasks, func(ctx context.Context, a *across) error {
		request := a.request(a.positions())
		request.Atomic = true
		response, err := c.api.EnqueueBatch(ctx, request)
		for i, result := range response.GetResults() {
			receipts = append(receipts, receiptOf(result.GetReceipt(), a.madeIDs[i]))
		}
		return err
	})
	return receipts, err
}

// aroundEach runs the hooks once for each queue, one within the other, and then send.
func (c *Client) aroundEach(ctx context.Context, tasks []QueueTask, send func(context.Context, *across) error) error {
	a := &across{batch: newBatch(c, len(tasks)), held: map[string][]int{}, deadlines: map[string]time.Time{}}
	a.several = true
	var queues []string
	positions := map[string][]int{}
	for i, task := range tasks {
		a.queues[i] = cmp.Or(task.Queue, "default")
		if positions[a.queues[i]] == nil {
			queues = append(queues, a.queues[i])
		}
		positions[a.queues[i]] = append(positions[a.queues[i]], i)
	}
	var from func(ctx context.Context, queues []string) error
	from = func(ctx context.Context, queues []string) error {
		if len(queues) == 0 {
			return send(ctx, a)
		}
		call := Enqueue{Queue: queues[0]}
		for _, position := range positions[call.Queue] {
			task := tasks[position].Task
			a.madeIDs[position] = task.identify()
			call.Tasks = append(call.Tasks, task)
		}
		return c.aroundEnqueue(ctx, call, func(ctx context.Context, own []Task) error {
			for i, position := range positions[call.Queue] {
				a.put(position, own[i])
			}
			return from(ctx, queues[1:])
		})
	}
	return from(ctx, queues)
}

// across is the state of an EnqueueAcross. Once a queue has refused a task for the moment, its tasks wait for all others.
type across struct {
	batch
	held       map[string][]int     // the positions of those tasks, by queue
	deadlines  map[string]time.Time // of the queues that have taken nothing since they refused a task
	retryAfter time.Duration
}

func (a *across) sendAll(ctx context.Context) error {
	waiting := a.positions()
	for pause := pauseMin; len(waiting) > 0; pause = min(pause*3/2, pauseMax) {
		for len(waiting) > 0 {
			call := a.call(waiting)
			waiting = waiting[len(call):]
			if err := a.sendOrHold(ctx, call); temporary(err) { // the time is over, so don't begin another call
				a.fail(waiting, err)
				return a.result()
			}
		}
		for _, positions := range a.held {
			waiting = append(waiting, positions...)
		}
		slices.Sort(waiting)
		clear(a.held)
		if len(waiting) > 0 && sleep(ctx, max(jitter(pause), a.retryAfter)) != nil {
			break // they have the errors of their queues
		}
	}
	return a.result()
}

// sendOrHold returns an error if a call failed as a whole, and may succeed later.
func (a *across) sendOrHold(ctx context.Context, positions []int) error {
	var free []int
	for _, position := range positions {
		if held := a.held[a.queues[position]]; held != nil {
			a.errors[position] = a.errors[held[0]]
			a.held[a.queues[position]] = append(held, position)
		} else {
			free = append(free, position)
		}
	}
	if len(free) == 0 {
		return nil
	}
	// Queue by queue, which costs a node the least.
	slices.SortStableFunc(free, func(one, other int) int { return cmp.Compare(a.queues[one], a.queues[other]) })
	refused, retryAfter, err := a.try(ctx, a.request(free), free)
	if temporary(err) {
		return err
	}
	a.hold(free, refused)
	a.retryAfter = max(a.retryAfter, retryAfter)
	return nil
}

// hold keeps the refused tasks for later, unless their queue has taken nothing for the client's timeout.
func (a *across) hold(sent, refused []int) {
	for _, position := range sent {
		if a.errors[position] == nil {
			delete(a.deadlines, a.queues[position])
		}
	}
	for _, position := range refused {
		queue := a.queues[position]
		if a.deadlines[queue].IsZero() {
			a.deadlines[queue] = time.Now().Add(a.client.conn.timeout)
		}
		if time.Now().Before(a.deadlines[queue]) {
			a.held[queue] = append(a.held[queue], position)
		}
	}
}
