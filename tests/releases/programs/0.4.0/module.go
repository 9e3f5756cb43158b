// A program written against what release 40540e68 added to the Go package. Frozen: never edit it.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"strings"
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

	settings := must(client.ConfigureQueue(ctx, "go", func(s *fila.QueueSettings) {
		s.MaxAttempts, s.KeepDone, s.Rate = 1, time.Hour, fila.Rate{PerSecond: 100, Burst: 10}
	}))
	expect(settings.KeepDone == time.Hour && settings.Rate.Burst == 10, "the queue has its settings")
	must(client.EnqueueAtomically(ctx, []fila.QueueTask{
		{Queue: "go", Task: fila.Task{ID: "good", Priority: 4}},
		{Queue: "go-later", Task: fila.Task{ID: "later", Delay: time.Hour}},
	}))
	must(client.EnqueueAcross(ctx, []fila.QueueTask{{Queue: "go", Task: fila.Task{ID: "bad"}}, {Queue: "go-later"}}))
	queue := must(client.GetQueue(ctx, "go-later"))
	expect(queue.Ready == 1 && queue.Delayed == 1, "the second queue has its tasks")
	later := must(client.Status(ctx, "go-later", "later"))
	expect(later.State == fila.StateDelayed && later.DueAt.After(later.EnqueuedAt), "the status has the delay")
	expect(must(client.Cancel(ctx, "go-later", "later")), "a waiting task is cancelled")

	work(ctx, client)
	schedule(ctx, client)
}

func handle(_ context.Context, task *fila.Delivery) ([]byte, error) {
	if task.ID == "bad" {
		panic("no luck")
	}
	return fmt.Append(nil, task.Priority), nil
}

func work(ctx context.Context, client *fila.Client) {
	working, stop := context.WithCancel(ctx)
	ended := make(chan error)
	worker := fila.Worker{Client: client, Queue: "go", Handler: handle}
	go func() { ended <- worker.Run(working) }()
	must(client.Wait(ctx, "go", "good"))
	_, err := client.Wait(ctx, "go", "bad")
	stop()
	expect(err != nil && <-ended == nil, "a panic fails only its task")

	good := must(client.Status(ctx, "go", "good"))
	expect(good.State == fila.StateDone && string(good.Result) == "4" && !good.EndedAt.IsZero(), "the history has the result")
	expect(!must(client.Cancel(ctx, "go", "good")), "a task that is done can't be cancelled")
	bad := must(filapb.NewAdminServiceClient(client.Conn()).GetTask(ctx, &filapb.GetTaskRequest{Queue: "go", TaskId: "bad"}))
	expect(strings.Contains(bad.Attempts[0].StackTrace, "main.handle"), "the attempt has the panic's stack")
}

func schedule(ctx context.Context, client *fila.Client) {
	next := must(client.SetSchedule(ctx, fila.Schedule{
		Name: "go", Queue: "go", Cron: "0 6 2 7 *", TimeZone: "Europe/Lisbon", Missed: fila.MissedSkip, SkipOverlap: true,
	}))
	expect(next.Month() == time.July && client.PauseSchedule(ctx, "go") == nil, "the schedule exists")
	expect(slices.ContainsFunc(must(client.ListSchedules(ctx)), func(one fila.ScheduleStatus) bool {
		return one.Name == "go" && one.Paused && one.SkipOverlap
	}), "it is listed as paused")
	expect(client.ResumeSchedule(ctx, "go") == nil, "it is resumed")
	expect(must(client.Status(ctx, "go", must(client.RunSchedule(ctx, "go")))).State == fila.StateReady, "it adds a task")
	expect(client.DeleteSchedule(ctx, "go") == nil, "it is deleted")
	expect(errors.Is(client.PauseSchedule(ctx, "go"), fila.ErrScheduleNotFound), "it is gone")
}
