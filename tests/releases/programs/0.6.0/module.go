// A program that uses the Go package as the release's manual shows.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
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

func export(ctx context.Context, task *fila.Delivery) ([]byte, error) {
	switch {
	case len(task.Payload) == 0:
		return nil, fila.Reject(errors.New("it is empty"))
	case len(task.Checkpoint) == 0:
		if err := task.SaveCheckpoint(ctx, []byte("7")); err != nil {
			return nil, err
		}
		return nil, fila.Snooze(0, "hand it back")
	case task.Attempt == 1:
		return nil, fila.RetryAfter(10*time.Millisecond, errors.New("once more"))
	}
	select {
	case <-task.Stopping:
		return nil, fila.SnoozeGroup(0, "the worker is stopping")
	default:
	}
	task.Progress(3, 10, "exporting")
	task.Then("go-next", fila.Task{ID: "next"})
	return fmt.Appendf(nil, "%s %d %s", task.ID, task.Attempt, task.Checkpoint), nil
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var handled atomic.Int32
	counter := fila.Hook{AroundHandler: func(ctx context.Context, _ *fila.Delivery, next func(context.Context) error) error {
		handled.Add(1)
		return next(ctx)
	}}
	client := must(fila.Dial(fila.Config{Timeout: time.Minute, Logger: slog.Default(), Hooks: []fila.Hook{counter}}))
	defer client.Close()

	produce(ctx, client)
	work(ctx, client)
	expect(handled.Load() == 4, "the hook saw each delivery")
	manage(ctx, client)

	_, next, err := fila.CallHandler(ctx, export, fila.Delivery{Payload: []byte("x"), Checkpoint: []byte("1"), Attempt: 2})
	expect(err == nil && next[0].Queue == "go-next", "a handler runs without a cluster")
	_, _, err = fila.CallHandler(ctx, export, fila.Delivery{})
	var rejected *fila.RejectError
	expect(errors.As(err, &rejected), "its error says that it rejects the task")
}

func produce(ctx context.Context, client *fila.Client) {
	settings := must(client.ConfigureQueue(ctx, "go", func(s *fila.QueueSettings) {
		s.MaxAttempts, s.Rate = 5, fila.Rate{PerSecond: 100}
	}))
	expect(settings.MaxAttempts == 5, "the queue has its settings")
	must(client.OpenSet(ctx, fila.Set{Name: "go", Queue: "go-next", FollowUp: fila.Task{Payload: []byte("17")}}))
	good := fila.Task{ID: "good", Payload: []byte("x"), Headers: map[string]string{"to": "ana"}, Priority: 5, Group: "ana", Set: "go"}
	expect(must(client.Enqueue(ctx, "go", good)).TaskID == "good", "the receipt has the id")
	_, err := client.EnqueueBatch(ctx, "go", []fila.Task{{ID: "good"}, {ID: "bad"}})
	var partly *fila.BatchError
	expect(errors.As(err, &partly), "a batch is partly added")
	must(client.CloseSet(ctx, "go"))
	must(client.EnqueueAtomically(ctx, []fila.QueueTask{
		{Queue: "go-later", Task: fila.Task{ID: "draft", ReplaceKey: "page", Delay: time.Hour}},
		{Queue: "go-later", Task: fila.Task{ID: "final", ReplaceKey: "page", Delay: time.Hour}},
	}))
	must(client.EnqueueAcross(ctx, []fila.QueueTask{{Queue: "go-next"}}))
}

func work(ctx context.Context, client *fila.Client) {
	working, stop := context.WithCancel(ctx)
	ended := make(chan error)
	worker := fila.Worker{Client: client, Queue: "go", Name: "me", Concurrency: 8, Grace: time.Minute, Handler: export}
	go func() { ended <- worker.Run(working) }()
	expect(string(must(client.Wait(ctx, "go", "good"))) == "good 2 7", "the result arrives")
	_, err := client.Wait(ctx, "go", "bad")
	expect(errors.Is(err, fila.ErrDead), "a rejected task is dead")
	stop()
	expect(<-ended == nil, "the worker ends well")
}

func manage(ctx context.Context, client *fila.Client) {
	_, err := client.Wait(ctx, "go-later", "draft")
	var replaced *fila.ReplacedError
	expect(errors.As(err, &replaced), "the draft was replaced")
	expect(must(client.Cancel(ctx, "go-later", "final")), "a waiting task is cancelled")
	_, err = client.Wait(ctx, "go-later", "final")
	expect(errors.Is(err, fila.ErrCancelled), "its producer learns that")
	_, err = client.Status(ctx, "go", "none")
	var details *fila.Error
	expect(errors.Is(err, fila.ErrTaskNotFound) && errors.As(err, &details) && !details.OutcomeUnknown, "there is no such task")

	next := must(client.SetSchedule(ctx, fila.Schedule{
		Name: "go", Queue: "go", Task: fila.Task{Payload: []byte("digest")}, Cron: "0 6 2 7 *", TimeZone: "Europe/Lisbon",
	}))
	expect(next.Month() == time.July, "the schedule has its next run")
	admin := filapb.NewAdminServiceClient(client.Conn())
	stats := must(admin.GetQueueStats(ctx, &filapb.GetQueueStatsRequest{Queue: "go-next"}))
	expect(stats.Ready == 3, "the next task and the set's follow-up were added")
}
