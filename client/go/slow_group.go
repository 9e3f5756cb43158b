package fila

import (
	"time"

	"fila.example/fila/filapb"
)

const (
	slowTaskMin     = 100 * time.Millisecond // a handler that runs this long is slow
	ackWaitMax      = 100 * time.Millisecond // for one dequeue
	slowGroupLinger = time.Second            // after the end of its last task
)

// slowGroup decides which acks a dequeue must not overtake. It is pure, and not safe for concurrent use.
//
// A node gives a free slot to the group that holds the fewest leases, and a task counts until its ack arrives. So a dequeue
// that overtakes the acks of quick tasks gives their slots to a group of slow ones, which keeps them for long. Waiting costs
// a round trip, so dequeues wait only while there is a slow group: one that had two slow tasks in a row. A single outlier
// changes nothing. The group stays the slow one while any of its tasks runs here, and for slowGroupLinger after the last.
// Then it takes two in a row again. client/cpp/work/slow_group.h has the same rule.
type slowGroup struct {
	oneSlot    bool                        // the worker has no slots to share, so it never waits
	running    map[string]int              // tasks by group; no entry is 0
	ungrouped  int                         // running tasks without a group, which this spares the map
	lastSlow   *string                     // the group of the last slow task; nil if there was none
	group      *string                     // the slow group as of the last forgetIfGone; nil if there is none
	until      time.Time                   // slowGroupLinger after the last end of one of its tasks
	hasGroups  bool                        // until a task has one, no ack is worth noting
	unanswered map[*filapb.LeasedTask]bool // acks of quick tasks; true if the dequeue waits for it
	awaited    int                         // how many are true
}

// began notes tasks that count as running until ended is called for each.
func (s *slowGroup) began(tasks []*filapb.LeasedTask, now time.Time) {
	if s.oneSlot {
		return
	}
	s.forgetIfGone(now)
	for _, task := range tasks {
		s.countRunning(task.Group, 1)
	}
}

// ended notes a task whose handler has run for took. It reports whether answered must be called after its ack.
func (s *slowGroup) ended(task *filapb.LeasedTask, took time.Duration, now time.Time, plainAck bool) bool {
	if s.oneSlot {
		return false
	}
	s.forgetIfGone(now) // while this task still counts
	s.countRunning(task.Group, -1)
	s.hasGroups = s.hasGroups || task.Group != ""
	if took >= slowTaskMin {
		s.endedSlowly(task.Group)
	}
	if s.group != nil && *s.group == task.Group {
		s.until = now.Add(slowGroupLinger)
	}
	if took >= slowTaskMin || !plainAck || !s.hasGroups {
		return false
	}
	if s.unanswered == nil {
		s.unanswered = map[*filapb.LeasedTask]bool{}
	}
	s.unanswered[task] = false
	return true
}

func (s *slowGroup) endedSlowly(group string) {
	if s.lastSlow != nil && *s.lastSlow == group {
		s.group = &group
	}
	s.lastSlow = &group
}

func (s *slowGroup) countRunning(group string, change int) {
	if group == "" {
		s.ungrouped += change
		return
	}
	if s.running == nil {
		s.running = map[string]int{}
	}
	if s.running[group] += change; s.running[group] == 0 {
		delete(s.running, group)
	}
}

func (s *slowGroup) runs(group string) bool {
	if group == "" {
		return s.ungrouped > 0
	}
	return s.running[group] > 0
}

func (s *slowGroup) forgetIfGone(now time.Time) {
	if s.group == nil || now.Before(s.until) || s.runs(*s.group) {
		return
	}
	if *s.lastSlow == *s.group {
		s.lastSlow = nil
	}
	s.group = nil
}

// decide chooses the acks for a new dequeue, in place of those of the last one. It reports whether there are any.
func (s *slowGroup) decide(now time.Time) bool {
	s.awaited = 0
	s.forgetIfGone(now)
	if s.group == nil {
		return false
	}
	for task := range s.unanswered {
		s.unanswered[task] = task.Group != *s.group
		if task.Group != *s.group {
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
