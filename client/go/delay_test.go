package fila_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"fila.example/fila"
)

func TestANegativeDelayMeansAtOnce(t *testing.T) {
	client := dial(t, fila.Config{Servers: startCluster(t).servers()})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const past = -time.Hour
	overdue := fila.Task{Delay: past}
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		switch {
		case task.ID == "then":
			task.Then("mail", fila.Task{ID: "next", Delay: past})
		case task.ID == "retry" && task.Attempt == 1:
			return nil, fila.RetryAfter(past, nil)
		case task.ID == "snooze" && task.Snoozes == 0:
			return nil, fila.SnoozeGroup(past, "")
		}
		return nil, nil
	}})
	add := func(task fila.Task) (string, error) {
		receipt, err := client.Enqueue(ctx, "mail", task)
		return receipt.TaskID, err
	}
	first := func(receipts []fila.Receipt, err error) (string, error) {
		if err != nil {
			return "", err
		}
		return receipts[0].TaskID, nil
	}
	// Each returns the id of a task that has to get done.
	for name, call := range map[string]func() (string, error){
		"Enqueue":      func() (string, error) { return add(overdue) },
		"EnqueueBatch": func() (string, error) { return first(client.EnqueueBatch(ctx, "mail", []fila.Task{overdue})) },
		"EnqueueAcross": func() (string, error) {
			return first(client.EnqueueAcross(ctx, []fila.QueueTask{{Queue: "mail", Task: overdue}}))
		},
		"EnqueueAtomically": func() (string, error) {
			return first(client.EnqueueAtomically(ctx, []fila.QueueTask{{Queue: "mail", Task: overdue}}))
		},
		"RetryAfter": func() (string, error) { return add(fila.Task{ID: "retry"}) },
		"Snooze":     func() (string, error) { return add(fila.Task{ID: "snooze"}) },
		"Then": func() (string, error) {
			id, err := add(fila.Task{ID: "then"})
			if err == nil {
				_, err = client.Wait(ctx, "mail", id)
			}
			return "next", err
		},
		"OpenSet": func() (string, error) {
			if _, err := client.OpenSet(ctx, fila.Set{Name: "album", Queue: "mail", FollowUp: overdue}); err != nil {
				return "", err
			}
			set, err := client.CloseSet(ctx, "album")
			return set.TaskID, err
		},
		"SetSchedule": func() (string, error) {
			if _, err := client.SetSchedule(ctx, fila.Schedule{Name: "digest", Queue: "mail", Task: overdue, Every: time.Hour}); err != nil {
				return "", err
			}
			return client.RunSchedule(ctx, "digest")
		},
	} {
		id, err := call()
		if err == nil {
			_, err = client.Wait(ctx, "mail", id)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	// A negative limit must not turn into no limit.
	for reason, task := range map[fila.Reason]fila.Task{
		"TTL_OUT_OF_RANGE":        {TTL: past},
		"TIME_LIMIT_OUT_OF_RANGE": {TimeLimit: past},
		"DELAY_OUT_OF_RANGE":      {ReplaceKey: "page", MaxDelay: past},
	} {
		if _, err := add(task); !errors.Is(err, reason) {
			t.Errorf("got %v, want %s", err, reason)
		}
	}
}
