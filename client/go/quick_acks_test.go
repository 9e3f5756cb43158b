package fila_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

func TestOnlyBesideASlowGroupADequeueWaitsBrieflyForAcksThatAreNotBatched(t *testing.T) {
	slow, outlier := []fila.Task{{ID: "s1", Group: "slow"}, {ID: "s2", Group: "slow"}}, []fila.Task{{ID: "outlier", Group: "outlier"}}
	for name, test := range map[string]struct {
		slots  int
		before []fila.Task
		waits  bool
	}{
		"one of its tasks runs": {slots: 2, before: slices.Concat([]fila.Task{{ID: "held", Group: "slow"}}, slow, outlier), waits: true},
		"it has gone":           {slots: 2, before: slices.Concat([]fila.Task{{ID: "held", Group: "other"}}, slow, outlier)},
		"one slot":              {slots: 1, before: slow},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := startNode(t)
			if gap := shortestGapOfQuickTasks(t, node, test.slots, test.before); (gap >= 100*time.Millisecond) != test.waits {
				t.Errorf("the shortest time between two quick tasks is %v", gap)
			}
			if test.waits {
				node.until(t, "an ack has overtaken the first", func() bool { return node.find("mail", "q1").end != 0 })
			}
		})
	}
}

// shortestGapOfQuickTasks runs some tasks, and then quick ones. The ack of the first of those gets no answer.
func shortestGapOfQuickTasks(t *testing.T, node *node, slots int, before []fila.Task) time.Duration {
	const count = 5
	client := dial(t, fila.Config{}, node)
	tasks := slices.Clone(before)
	for i := range count {
		tasks = append(tasks, fila.Task{ID: fmt.Sprint("q", i), Group: "quick"})
	}
	if _, err := client.EnqueueBatch(t.Context(), "mail", tasks); err != nil {
		t.Fatal(err)
	}
	node.on(func(_ string, request any) error {
		ack, ok := request.(*filapb.AckRequest)
		if ok && slices.ContainsFunc(ack.Leases, func(lease *filapb.LeaseRef) bool { return lease.TaskId == "q0" }) {
			<-t.Context().Done()
		}
		return nil
	}, nil)
	starts := make(chan time.Time, count)
	start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: slots, Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		switch {
		case task.ID == "held":
			<-t.Context().Done()
		case task.ID == "outlier": // outlasts a slow group that has no running task
			time.Sleep(time.Second)
		case task.Group == "slow":
			time.Sleep(500 * time.Millisecond)
		default:
			starts <- time.Now()
		}
		return nil, nil
	}})
	var shortest time.Duration
	var last time.Time
	for i := range count {
		select {
		case next := <-starts:
			if gap := next.Sub(last); i == 0 || gap < shortest {
				shortest = gap
			}
			last = next
		case <-time.After(20 * time.Second):
			t.Fatalf("only %d quick tasks began", i)
		}
	}
	return shortest
}
