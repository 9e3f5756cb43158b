package fila

import "time"

// Gathered returns how many enqueues wait for the next batch. It also keeps the requests ahead from growing stale.
func (c *Client) Gathered(queue string) int {
	s := c.conn.sharing
	s.mutex.Lock()
	l := s.lines[queue]
	for _, batch := range l.sent {
		batch.sentAt = time.Now().Add(time.Hour)
	}
	s.mutex.Unlock()
	return s.waiting(l)
}
