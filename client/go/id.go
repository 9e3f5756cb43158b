package fila

import "uuid"

// requestID tells one call that adds tasks from other calls with the same task ids. It is made when a task needs it.
type requestID string

// of takes what identify has returned. No other call has a new task id, so a constant is enough for that task.
func (r *requestID) of(task Task, madeID string) string {
	if madeID != "" && task.ID == madeID { // a hook can change it
		return "0"
	}
	if *r == "" {
		*r = requestID(newID())
	}
	return string(*r)
}

// newID returns a UUID of version 7. Each sorts after the one before, also within a millisecond. Nodes store such ids
// faster than random ones.
func newID() string { return uuid.NewV7().String() }
