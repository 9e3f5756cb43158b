package fila

import (
	"context"
	"errors"
	"fmt"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	waitOfCallMax = 30 * time.Second
	// A node allows 8,192 open calls from one address by default. More waits than these take turns, with shorter calls.
	waitsMax          = 4000
	waitOfCrowdedCall = 2 * time.Second
	waitPauseMin      = time.Millisecond // after an early answer
)

// How a task can end without being done. Wait returns them.
var (
	ErrDead      = errors.New("the task is a dead letter")
	ErrCancelled = errors.New("the task was cancelled")
)

// ReplacedError is what Wait returns if a newer task with the same ReplaceKey has cancelled the task. It wraps ErrCancelled.
type ReplacedError struct {
	TaskID     string
	ReplacedBy string // the id of the newer task
}

func (e *ReplacedError) Error() string {
	return fmt.Sprintf("fila: task %s was replaced by task %s", e.TaskID, e.ReplacedBy)
}

func (e *ReplacedError) Unwrap() error { return ErrCancelled }

// ErrResultIncomplete means that a task is done, but its result is missing or cut, for example because it was too large.
var ErrResultIncomplete = errors.New("the task is done, but its result is missing or incomplete")

// incomplete returns nil if a result has no problem.
func incomplete(taskID, problem string) error {
	if problem == "" {
		return nil
	}
	return fmt.Errorf("fila: task %s: %w: %s", taskID, ErrResultIncomplete, problem)
}

// Wait waits until a task has ended, and returns the result that its worker produced. If the task is not done, the error
// is ErrDead or ErrCancelled, and its text says why. With ErrResultIncomplete, it returns what was kept of the result. Wait
// has no time limit but that of ctx. It works until 10 minutes after the task has ended. With the permission status, it
// also finds the task in its queue's history.
func (c *Client) Wait(ctx context.Context, queue, taskID string) ([]byte, error) {
	var response *filapb.WaitTaskResponse
	err := awaitEnd(ctx, func() (ended bool, err error) {
		response, err = c.askInTurn(ctx, &filapb.WaitTaskRequest{Queue: queue, TaskId: taskID})
		return response.GetEnd() != filapb.TaskEnd_TASK_END_UNSPECIFIED, err
	})
	switch {
	case err != nil:
		return nil, err
	case response.End == filapb.TaskEnd_TASK_END_DONE:
		return response.Result, incomplete(taskID, response.ResultProblem)
	case response.End == filapb.TaskEnd_TASK_END_DEAD:
		return nil, fmt.Errorf("fila: task %s: %w: %s", taskID, ErrDead, response.Reason)
	case response.ReplacedBy != "":
		return nil, &ReplacedError{TaskID: taskID, ReplacedBy: response.ReplacedBy}
	case response.Reason != "":
		return nil, fmt.Errorf("fila: task %s: %w: %s", taskID, ErrCancelled, response.Reason)
	}
	return nil, fmt.Errorf("fila: task %s: %w", taskID, ErrCancelled)
}

// awaitEnd asks whether a task or set has ended until it has, there is an error that does not pass, or ctx ends.
func awaitEnd(ctx context.Context, ask func() (ended bool, err error)) error {
	for pause := waitPauseMin; ; pause = min(pause*3/2, pauseMax) {
		began := time.Now()
		ended, err := ask()
		if failure, ok := errors.AsType[*Error](err); ok && failure.retry {
			if sleep(ctx, retryAfterMax) == nil {
				continue
			}
			<-ctx.Done() // at most that pause away
			failure.gaveUp = ctx.Err()
		}
		if ended || err != nil {
			return err
		}
		select { // a node can answer early, as it does just before the deadline
		case <-time.After(pause - time.Since(began)):
		case <-ctx.Done():
		}
	}
}

// askInTurn sets the wait of the request.
func (c *Client) askInTurn(ctx context.Context, request *filapb.WaitTaskRequest) (*filapb.WaitTaskResponse, error) {
	select {
	case c.waits <- struct{}{}:
		defer func() { <-c.waits }()
	case <-ctx.Done():
		failure := errorOf(status.FromContextError(ctx.Err()).Err())
		failure.OutcomeUnknown, failure.gaveUp = false, ctx.Err()
		return nil, failure
	}
	request.Wait = durationpb.New(waitOfCallMax)
	if len(c.waits) > waitsMax*3/4 {
		request.Wait = durationpb.New(waitOfCrowdedCall)
	}
	return c.api.WaitTask(ctx, request)
}
