package fila

import (
	"context"
	"sync"
	"time"

	"fila.example/fila/filapb"
)

// quickAcks keeps a worker's dequeues behind the acks that slowGroup chooses. One goroutine at a time can wait.
type quickAcks struct {
	mutex       sync.Mutex
	rule        slowGroup
	allAnswered chan struct{} // of the last dequeue that had to wait
}

// began must come before the handlers of the tasks start.
func (q *quickAcks) began(tasks []*filapb.LeasedTask) {
	now := time.Now()
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.rule.began(tasks, now)
}

// ended must come before the task frees its place. If it returns true, call answered once the task is settled.
func (q *quickAcks) ended(task *filapb.LeasedTask, got outcome) bool {
	now := time.Now()
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.rule.ended(task, got.took, now, got.failure == nil && len(got.followUps) == 0)
}

func (q *quickAcks) answered(task *filapb.LeasedTask) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.rule.answered(task) {
		close(q.allAnswered)
	}
}

// await returns when a dequeue can ask for the places that were free before the call.
func (q *quickAcks) await(ctx context.Context, acks *settler) {
	q.mutex.Lock()
	if !q.rule.decide(time.Now()) {
		q.mutex.Unlock()
		return
	}
	allAnswered := make(chan struct{})
	q.allAnswered = allAnswered
	q.mutex.Unlock()
	ctx, cancel := context.WithTimeout(ctx, ackWaitMax)
	defer cancel()
	acks.hurryUntil(ctx, allAnswered)
}
