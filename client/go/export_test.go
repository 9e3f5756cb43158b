package fila

import (
	"context"
	"time"

	"fila.example/fila/filapb"
)

// Gathered returns how many small enqueues wait for the next batch.
func (c *Client) Gathered() int {
	s := c.conn.sharing
	s.mutex.Lock()
	l := s.lines[ownQueues]
	s.mutex.Unlock()
	return s.waiting(l)
}

// SettleTogether sends these parts as if they had waited for the same call. Each has one lease, and gets a function that
// waits for its outcome.
func (c *Client) SettleTogether(ctx context.Context, queue string, parts ...*filapb.SettlePart) (outcomes []func() (filapb.AckStatus, error)) {
	var batch []*verdict
	for _, part := range parts {
		v, done := completionOf(part.GetComplete()), make(chan answer, 1)
		if ack := part.GetAck(); ack != nil {
			v = ackOf(queue, ack.Leases[0])
		}
		v.done, batch = done, append(batch, v)
		outcomes = append(outcomes, func() (filapb.AckStatus, error) { got := <-done; return got.status, got.err })
	}
	(&settler{ctx: ctx, api: c.api, queue: queue}).send(batch)
	return outcomes
}

// GatherPatiently makes batches wait for the requests ahead, however slow the machine is. Call it before any enqueue.
func (c *Client) GatherPatiently() { c.conn.sharing.gather = time.Hour }

// LimitSetWaits lets a node hold so many waits for sets. Call it before any wait.
func (c *Client) LimitSetWaits(places int) { c.setWaits = make(chan struct{}, places) }

// PollSetsEvery makes the further waits poll at most this far apart. Call it before any wait.
func (c *Client) PollSetsEvery(poll time.Duration) { c.setPoll = poll }
