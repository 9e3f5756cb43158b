package fila

import (
	"time"

	"fila.example/fila/filapb"
)

const (
	slowTaskMin = 100 * time.Millisecond // a handler that runs this long is slow
	ackWaitMax  = 100 * time.Millisecond // for one dequeue
)

// slowGroup decides which acks a dequeue must not overtake. It is pure, and not safe for concurrent use.
//
// A node gives a free slot to the group that holds the fewest leases, and a task counts until its ack arrives. So a dequeue
// that overtakes the acks of quick tasks gives their slots to a group of slow ones, which keeps them for long. Waiting costs
// a round trip, so dequeues wait only while there is a slow group: one that had two slow tasks in a row. A single outlier
// changes nothing. client/cpp/work/slow_group.h has the same rule.
type slowGroup struct {
	lastSlow   *string // the group of the last slow task; nil if there was none
	group      string  // the slow group, before until
	until      time.Time
	hasGroups  bool                        // until a task has one, no ack is worth noting
	unanswered map[*filapb.LeasedTask]bool // acks of quick tasks; true if the dequeue waits for it
	awaited    int                         // how many are true
}

// ended notes a task whose handler has run for took. It reports whether answered must be called after its ack.
func (s *slowGroup) ended(task *filapb.LeasedTask, took time.Duration, now time.Time, plainAck bool) bool {
	s.hasGroups = s.hasGroups || task.Group != ""
	if took >= slowTaskMin {
		s.endedSlowly(task.Group, now.Add(2*took))
		return false
	}
	if !plainAck || !s.hasGroups {
		return false
	}
	if s.unanswered == nil {
		s.unanswered = map[*filapb.LeasedTask]bool{}
	}
	s.unanswered[task] = false
	return true
}

func (s *slowGroup) endedSlowly(group string, until time.Time) {
	if s.lastSlow != nil && *s.lastSlow == group && (group != s.group || until.After(s.until)) {
		s.group, s.until = group, until
	}
	s.lastSlow = &group
}

// decide chooses the acks for a new dequeue, in place of those of the last one. It reports whether there are any.
func (s *slowGroup) decide(now time.Time) bool {
	s.awaited = 0
	if !now.Before(s.until) {
		return false
	}
	for task := range s.unanswered {
		s.unanswered[task] = task.Group != s.group
		if task.Group != s.group {
			s.awaited++
		}
	}
	return s.awaited > 0
}

// answered reports whether this was the last ack that the dequeue waits for.
func (s *slowGroup) answered(task *filapb.LeasedTask) bool {
	awaited := s.awaited > 0 && s.unanswered[task]
	delete(s.unanswered, task)
	if awaited {
		s.awaited--
	}
	return awaited && s.awaited == 0
}
