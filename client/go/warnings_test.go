package fila_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
)

// Each row has its own client, which does the same twice.
func checkWarnings(t *testing.T, servers []string) {
	ctx, check := t.Context(), succeeds(t)
	late := func(id string) fila.Task { return fila.Task{ID: id, Delay: time.Hour, TTL: time.Hour} }
	soon := time.Now().Add(time.Hour)
	var client *fila.Client
	for _, each := range []struct {
		want string
		add  func()
	}{
		{"", func() {
			check(client.EnqueueBatch(ctx, "late", []fila.Task{{At: soon, TTL: 2 * time.Hour}, {Delay: time.Hour},
				{Delay: time.Hour, TTL: time.Minute, ReplaceKey: "a", MaxDelay: time.Second}}))
		}},
		{"task=one", func() { check(client.Enqueue(ctx, "late", fila.Task{ID: "one", At: soon, TTL: time.Minute})) }},
		{"task=listed", func() { check(client.EnqueueBatch(ctx, "late", []fila.Task{{}, late("listed")})) }},
		{"task=across", func() {
			check(client.EnqueueAtomically(ctx, []fila.QueueTask{{Queue: "other"}, {Queue: "late", Task: late("across")}}))
		}},
		{"set=all", func() { check(client.OpenSet(ctx, fila.Set{Name: "all", Queue: "late", FollowUp: late("")})) }},
		{"schedule=late", func() {
			check(client.SetSchedule(ctx, fila.Schedule{Name: "late", Every: 24 * time.Hour, Task: late("")}))
		}},
		{"task=", func() { check(client.RunSchedule(ctx, "late")) }},
		{"task=next", func() {
			stop := start(t, fila.Worker{Client: client, Queue: "first", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
				task.Then("late", late("next"))
				return nil, nil
			}})
			receipt, err := client.Enqueue(ctx, "first", fila.Task{})
			check(receipt, err)
			check(client.Wait(ctx, "first", receipt.TaskID))
			check(nil, stop())
		}},
	} {
		var log strings.Builder
		var err error
		client, err = fila.Dial(fila.Config{Servers: servers, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		check(client, err)
		each.add()
		each.add()
		check(nil, client.Close())
		for _, part := range []string{"expire before it is due", "reason=EXPIRES_BEFORE_DUE " + each.want} {
			if got, want := strings.Count(log.String(), part), min(len(each.want), 1); got != want {
				t.Errorf("%q is logged %d times, want %d: %s", part, got, want, &log)
			}
		}
	}
}
