// A program written against what release aae15b6 added to the Go package. Frozen: never edit it.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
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
	client := must(fila.Dial(fila.Config{Timeout: time.Minute}))
	defer client.Close()
	admin := filapb.NewAdminServiceClient(client.Conn())

	causes := make(chan error, 10)
	handle := func(attempt context.Context, task *fila.Delivery) ([]byte, error) {
		if set, ok := task.FinishedSet(); ok {
			return fmt.Appendf(nil, "%s %s %d %d", task.Payload, set.Name, set.Done, set.Failed), nil
		}
		switch task.ID {
		case "slow":
			<-attempt.Done()
			causes <- context.Cause(attempt)
			return nil, attempt.Err()
		case "first":
			task.Progress(3, 10, "resizing")
			for must(admin.GetTask(ctx, &filapb.GetTaskRequest{Queue: "go", TaskId: "first"})).Task.GetProgress().GetDone() != 3 {
				time.Sleep(50 * time.Millisecond)
			}
			task.Then("go", fila.Task{ID: "large", Set: task.Set})
			return nil, nil
		}
		return make([]byte, 100_000), nil
	}

	set := fila.Set{Name: "go", Queue: "go", FollowUp: fila.Task{Payload: []byte("zip")}, AbandonAfter: time.Hour}
	expect(must(client.OpenSet(ctx, set)).State == fila.SetOpen, "the set is open")
	_, err := client.OpenSet(ctx, fila.Set{Name: "go"})
	expect(errors.Is(err, fila.ErrSetDiffers), "its name is taken")
	must(client.EnqueueBatch(ctx, "go", []fila.Task{{ID: "slow", Set: "go", TimeLimit: time.Second}, {ID: "first", Set: "go"}}))
	closed := must(client.CloseSet(ctx, "go"))
	expect(closed.State == fila.SetClosed && closed.Pending == 2, "it waits for two members")
	expect(slices.Contains(must(client.ListSets(ctx)), must(client.GetSet(ctx, "go"))), "it is listed")

	working, stop := context.WithCancel(ctx)
	ended := make(chan error)
	worker := fila.Worker{Client: client, Queue: "go", Handler: handle, Concurrency: 2}
	go func() { ended <- worker.Run(working) }()
	finished := must(client.WaitSet(ctx, "go"))
	expect(finished.State == fila.SetFinished, "it finishes")
	expect(string(must(client.Wait(ctx, finished.Queue, finished.TaskID))) == "zip go 2 1", "the follow-up has the counts")
	stop()
	expect(<-ended == nil, "the worker ends well")
	expect(len(causes) > 0 && errors.Is(<-causes, fila.ErrTimedOut), "the slow task timed out")
	_, err = client.Wait(ctx, "go", "large")
	expect(errors.Is(err, fila.ErrResultIncomplete), "a large result is not kept")
	expect(must(client.Enqueue(ctx, "go", fila.Task{ID: "slow"})).FirstState == fila.StateDead, "a duplicate says why")

	expect(client.DeleteSet(ctx, "go") == nil, "the set is deleted")
	_, err = client.GetSet(ctx, "go")
	expect(errors.Is(err, fila.ErrSetNotFound), "it is gone")
	_, err = client.Enqueue(ctx, "go", fila.Task{Set: "go"})
	expect(errors.Is(err, fila.ErrSetNotOpen) && !errors.Is(err, fila.ErrUpgradeNeeded), "it takes no member")
}
