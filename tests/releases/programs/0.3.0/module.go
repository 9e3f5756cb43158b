// A program written against what release 0eaba79 added to the Go package. Frozen: never edit it.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(holds bool, what string) {
	if !holds {
		log.Panic("not true: ", what)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	const traceparent = "00-11111111111111112222222222222222-3333333333333333-01"
	var snoozes atomic.Int32
	hook := fila.Hook{
		AroundEnqueue: func(ctx context.Context, call fila.Enqueue, next func(context.Context) error) error {
			for i := range call.Tasks {
				call.Tasks[i].Traceparent = traceparent
				call.Tasks[i].Tracestate = fmt.Sprintf("%s=%t", call.Queue, call.FollowUp)
			}
			return next(ctx)
		},
		AroundHandler: func(ctx context.Context, _ *fila.Delivery, next func(context.Context) error) error {
			err := next(ctx)
			if fila.IsSnooze(err) {
				snoozes.Add(1)
			}
			return err
		},
	}
	client := must(fila.Dial(fila.Config{Timeout: time.Minute, Hooks: []fila.Hook{hook}}))
	defer client.Close()

	began, cause := make(chan struct{}), make(chan error, 1)
	handle := func(attempt context.Context, task *fila.Delivery) ([]byte, error) {
		switch {
		case task.ID == "endless":
			close(began)
			<-attempt.Done()
			cause <- context.Cause(attempt)
			return nil, attempt.Err()
		case task.ID == "final" && task.Snoozes == 0:
			return nil, fila.Snooze(50*time.Millisecond, "too early")
		case task.ID == "final" && task.Snoozes == 1:
			return nil, fila.SnoozeGroup(50*time.Millisecond, "too many")
		}
		expect(task.Traceparent == traceparent, "the task has its context")
		return fmt.Appendf(nil, "%s %d %s %t", task.Group, task.Attempt, task.Tracestate, task.Deferred), nil
	}

	must(client.Enqueue(ctx, "go", fila.Task{ID: "draft", ReplaceKey: "doc", Delay: time.Hour, MaxDelay: time.Hour}))
	must(client.Enqueue(ctx, "go", fila.Task{ID: "final", ReplaceKey: "doc", Group: "ana"}))
	_, err := client.Wait(ctx, "go", "draft")
	var replaced *fila.ReplacedError
	expect(errors.As(err, &replaced) && errors.Is(err, fila.ErrCancelled), "the draft is replaced")
	expect(replaced.TaskID == "draft" && replaced.ReplacedBy == "final", "the error names both tasks")

	must(client.OpenSet(ctx, fila.Set{Name: "go", Queue: "go"}))
	child := must(client.OpenSet(ctx, fila.Set{Name: "go-child", Queue: "go", Parent: "go", CountRedriven: true}))
	expect(child.Parent == "go" && child.CountRedriven, "the set has a parent")
	expect(must(client.CloseSet(ctx, "go")).Pending == 1, "the parent waits for it")
	must(client.CloseSet(ctx, "go-child"))

	working, stop := context.WithCancel(ctx)
	ended := make(chan error)
	worker := fila.Worker{Client: client, Queue: "go", Handler: handle, Grace: 50 * time.Millisecond, StuckAfter: time.Minute}
	go func() { ended <- worker.Run(working) }()
	expect(string(must(client.Wait(ctx, "go", "final"))) == "ana 1 go=false false", "snoozes use no attempts")
	expect(snoozes.Load() == 2, "the hook saw both")
	finished := must(client.WaitSet(ctx, "go"))
	expect(string(must(client.Wait(ctx, "go", finished.TaskID))) == " 1 go=true true", "a follow-up is deferred")

	must(client.Enqueue(ctx, "go", fila.Task{ID: "endless"}))
	<-began
	workers := filapb.NewWorkerServiceClient(client.Conn())
	for len(must(workers.ListWorkers(ctx, &filapb.ListWorkersRequest{Queue: "go"})).Workers) != 1 {
		time.Sleep(50 * time.Millisecond)
	}
	stop()
	err = <-ended
	expect(!errors.Is(err, fila.ErrStuck), "the worker is not stuck")
	expect(err == nil && errors.Is(<-cause, fila.ErrStopped), "the grace period ends the handler")
}
