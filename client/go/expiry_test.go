package fila_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
)

func TestATaskThatExpiresBeforeItIsDueGetsOneWarning(t *testing.T) {
	servers, soon := startCluster(t).servers(), time.Now().Add(time.Hour)
	warnings := func(task fila.Task, scheduled bool) int {
		var log strings.Builder
		client, err := fila.Dial(fila.Config{Servers: servers, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		check := succeeds(t)
		check(client, err)
		defer client.Close()
		for range 2 {
			if scheduled {
				check(client.SetSchedule(t.Context(), fila.Schedule{Name: "daily", Every: 24 * time.Hour, Task: task}))
			} else {
				check(client.EnqueueBatch(t.Context(), "late", []fila.Task{{}, task}))
			}
		}
		return strings.Count(log.String(), "expire before it is due")
	}
	for i, each := range []struct {
		task      fila.Task
		scheduled bool
		want      int
	}{
		{fila.Task{Delay: time.Hour, TTL: time.Hour}, false, 1},
		{fila.Task{Delay: time.Hour, TTL: time.Minute}, true, 1},
		{fila.Task{At: soon, TTL: time.Minute}, false, 1},
		{fila.Task{At: soon, TTL: 2 * time.Hour}, false, 0},
		{fila.Task{Delay: time.Hour}, false, 0},
		{fila.Task{Delay: time.Hour, TTL: time.Minute, ReplaceKey: "a", MaxDelay: time.Second}, false, 0},
	} {
		if got := warnings(each.task, each.scheduled); got != each.want {
			t.Errorf("task %d: %d warnings, want %d", i, got, each.want)
		}
	}
}
