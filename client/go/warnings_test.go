package fila_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

// waysToAdd returns each call that adds a task to the queue "late".
func waysToAdd(ctx context.Context, client *fila.Client, task fila.Task) map[string]func() error {
	across := []fila.QueueTask{{Queue: "other"}, {Queue: "late", Task: task}}
	failure := func(_ any, err error) error { return err }
	return map[string]func() error{
		"one":    func() error { return failure(client.Enqueue(ctx, "late", task)) },
		"listed": func() error { return failure(client.EnqueueBatch(ctx, "late", []fila.Task{{}, task})) },
		"across": func() error { return failure(client.EnqueueAcross(ctx, across)) },
		"atomic": func() error { return failure(client.EnqueueAtomically(ctx, across)) },
	}
}

// checkWarnings also checks the tasks that get an error, or run, instead of a warning.
func checkWarnings(t *testing.T, servers []string) {
	ctx, check := t.Context(), succeeds(t)
	var log strings.Builder
	client, err := fila.Dial(fila.Config{Servers: servers, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	check(client, err)
	check(client.EnqueueBatch(ctx, "late", []fila.Task{{At: time.Now().Add(time.Hour), TTL: 2 * time.Hour}, {Delay: time.Hour},
		{Delay: time.Hour, TTL: time.Minute, ReplaceKey: "a", MaxDelay: time.Second}}))

	late := fila.Task{Delay: time.Hour, TTL: time.Hour}
	refused := map[string]error{}
	for name, add := range waysToAdd(ctx, client, late) {
		refused[name] = add()
	}
	_, refused["set"] = client.OpenSet(ctx, fila.Set{Name: "all", Queue: "late", FollowUp: late})
	_, refused["schedule"] = client.SetSchedule(ctx, fila.Schedule{Name: "late", Every: 24 * time.Hour, Task: late})
	for name, err := range refused {
		if !errors.Is(err, fila.ErrExpiresBeforeDue) {
			t.Errorf("%s: got %v", name, err)
		}
	}

	again := waysToAdd(ctx, client, fila.Task{ID: "again"})
	request := &filapb.EnqueueRequest{Queue: "late", Task: &filapb.NewTask{TaskId: "again"}}
	again["stub"] = func() error {
		_, err := filapb.NewQueueServiceClient(client.Conn()).Enqueue(ctx, request)
		return err
	}
	for name, add := range again {
		for range 3 {
			check(nil, add())
			if status, err := client.Status(ctx, "late", "again"); status.State != fila.StateReady {
				t.Errorf("%s: the cancelled task is not back: %+v, %v", name, status, err)
			}
			check(client.Cancel(ctx, "late", "again"))
		}
	}

	late.ID = "next"
	stop := start(t, fila.Worker{Client: client, Queue: "first", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Then("late", late)
		return nil, nil
	}})
	for range 2 {
		receipt, err := client.Enqueue(ctx, "first", fila.Task{})
		check(receipt, err)
		check(client.Wait(ctx, "first", receipt.TaskID))
	}
	check(nil, stop())
	check(nil, client.Close())
	for _, part := range []string{"expire before it is due", "reason=EXPIRES_BEFORE_DUE task=next"} {
		if got := strings.Count(log.String(), part); got != 1 {
			t.Errorf("%q is logged %d times, want once: %s", part, got, &log)
		}
	}
}
