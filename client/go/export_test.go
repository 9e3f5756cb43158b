package fila

import "time"

// Gathered returns how many enqueues wait for the next batch.
func (c *Client) Gathered(queue string) int {
	s := c.conn.sharing
	s.mutex.Lock()
	l := s.lines[queue]
	s.mutex.Unlock()
	return s.waiting(l)
}

// GatherPatiently makes batches wait for the requests ahead, however slow the machine is. Call it before any enqueue.
func (c *Client) GatherPatiently() { c.conn.sharing.gather = time.Hour }
