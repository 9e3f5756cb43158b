// A program written against the Go package of release 1c5c0f4. Frozen: never edit it.
package main

import (
	"bytes"
	"context"
	"errors"
	"log"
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

func shout(_ context.Context, task *fila.Delivery) ([]byte, error) {
	if task.Headers["bad"] != "" {
		return nil, fila.Reject(errors.New("no text"))
	}
	if task.Attempt == 1 {
		return nil, fila.RetryAfter(time.Millisecond, errors.New("busy"))
	}
	task.Then("go-next", fila.Task{ID: task.ID})
	return bytes.ToUpper(task.Payload), nil
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	client := must(fila.Dial(fila.Config{Timeout: time.Minute}))
	defer client.Close()

	good := fila.Task{ID: "good", Payload: []byte("hello"), TTL: time.Hour, Priority: 3, Group: "ana"}
	expect(must(client.Enqueue(ctx, "go", good)).TaskID == "good", "the task has its id")
	receipts := must(client.EnqueueBatch(ctx, "go", []fila.Task{good, {Headers: map[string]string{"bad": "yes"}}}))
	expect(receipts[0].Duplicate && !receipts[1].Duplicate, "only the first is a duplicate")

	working, stop := context.WithCancel(ctx)
	ended := make(chan error)
	worker := fila.Worker{Client: client, Queue: "go", Handler: shout, Concurrency: 2, Lease: time.Minute, Name: "w"}
	go func() { ended <- worker.Run(working) }()
	expect(string(must(client.Wait(ctx, "go", "good"))) == "HELLO", "the result is kept")
	_, err := client.Wait(ctx, "go", receipts[1].TaskID)
	expect(errors.Is(err, fila.ErrDead), "the bad task is dead")
	stop()
	expect(<-ended == nil, "the worker ends well")

	_, err = client.Enqueue(ctx, "go", fila.Task{ID: "good"})
	var details *fila.Error
	expect(errors.Is(err, fila.ErrTaskIDConflict) && errors.As(err, &details) && !details.OutcomeUnknown, "a conflict")
	page := must(filapb.NewAdminServiceClient(client.Conn()).ListTasks(ctx, &filapb.ListTasksRequest{Queue: "go-next"}))
	expect(page.Tasks[0].Task.TaskId == "good", "the next task is listed")
}
