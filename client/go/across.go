package fila

import (
	"cmp"
	"context"
	"slices"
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
	var a *batch
	err := c.aroundEach(ctx, tasks, func(ctx context.Context, prepared *batch) error {
		a = prepared
		return a.sendAll(ctx, a.sendOrHold)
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
	err := c.aroundEach(ctx, tasks, func(ctx context.Context, a *batch) error {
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
func (c *Client) aroundEach(ctx context.Context, tasks []QueueTask, send func(context.Context, *batch) error) error {
	a := new(newBatch(c, len(tasks)))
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

// sendOrHold holds all tasks that are refused for the moment. It returns an error if the call failed as a whole, and may
// succeed later.
func (b *batch) sendOrHold(ctx context.Context, positions []int) error {
	// Queue by queue, which costs a node the least.
	slices.SortStableFunc(positions, func(one, other int) int { return cmp.Compare(b.queues[one], b.queues[other]) })
	refused, retryAfter, err := b.try(ctx, b.request(positions), positions)
	if temporary(err) {
		return err
	}
	b.holdRefused(positions, refused, retryAfter)
	return nil
}
