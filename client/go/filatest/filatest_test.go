// tests/features/testing runs these with FILAD, and again in Docker.
package filatest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filatest"
)

func remind(ctx context.Context, client *fila.Client, to string) error {
	_, err := client.Enqueue(ctx, "mail", fila.Task{Payload: []byte(to), Delay: time.Hour})
	return err
}

func send(context.Context, *fila.Delivery) ([]byte, error) { return []byte("sent"), nil }

func add(t *testing.T, node *filatest.Node, queue string, tasks ...fila.Task) {
	t.Helper()
	if _, err := node.Client.EnqueueBatch(t.Context(), queue, tasks); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheReminderIsSent(t *testing.T) {
	node := filatest.New(t, filatest.Config{})
	if err := remind(t.Context(), node.Client, "ana@example.com"); err != nil {
		t.Fatal(err)
	}
	if tasks := node.Enqueued(t, "mail"); len(tasks) != 1 || tasks[0].Delay != time.Hour {
		t.Fatalf("enqueued: %+v", tasks)
	}
	done, err := node.RunDelayedTasks(t.Context(), fila.Worker{Queue: "mail", Handler: send})
	if done != 1 || err != nil {
		t.Fatal(done, err)
	}
}

func TestANodeListsAndClearsOnlyItsOwn(t *testing.T) {
	node, other := filatest.New(t, filatest.Config{}), filatest.New(t, filatest.Config{})
	first := fila.Task{
		ID: "first", Payload: []byte{0, 255}, Headers: map[string]string{"a": "b"}, Delay: time.Hour, Priority: 3,
		TTL: 2 * time.Hour, Group: "ana", TimeLimit: time.Minute, ReplaceKey: "key",
	}
	add(t, node, "mail", append([]fila.Task{first}, make([]fila.Task, 1000)...)...)
	add(t, node, "mail", fila.Task{ID: "last", Priority: 9})
	add(t, other, "mail", fila.Task{})
	tasks := node.Enqueued(t, "mail")
	first.At = tasks[0].At
	expect(t, []any{len(tasks), tasks[0], tasks[1001].ID}, []any{1002, first, "last"})
	expect(t, time.Until(first.At).Round(time.Hour), time.Hour)
	expect(t, node.Enqueued(t, "mail"), tasks)

	_, scheduleErr := node.Client.SetSchedule(t.Context(), fila.Schedule{Name: "digest", Queue: "mail", Cron: "0 6 * * *"})
	_, setErr := node.Client.OpenSet(t.Context(), fila.Set{Name: "album", Queue: "zips"})
	node.Clear(t)
	schedules, _ := node.Client.ListSchedules(t.Context())
	sets, _ := node.Client.ListSets(t.Context())
	expect(t, errors.Join(scheduleErr, setErr), nil)
	expect(t, []int{len(schedules), len(sets), len(node.Enqueued(t, "mail")), len(other.Enqueued(t, "mail"))}, []int{0, 0, 0, 1})

	node.Close()
	if _, err := net.Dial("tcp", node.Address); err == nil {
		t.Error("the node still listens")
	}
}

func TestHandlersRunWithTheirHooksUntilNothingIsLeft(t *testing.T) {
	var seen []string
	hook := func(name string) []fila.Hook {
		return []fila.Hook{{AroundHandler: func(ctx context.Context, task *fila.Delivery, next func(context.Context) error) error {
			seen = append(seen, name+" "+string(task.Payload))
			return next(ctx)
		}}}
	}
	node, other := filatest.New(t, filatest.Config{Hooks: hook("node")}), filatest.New(t, filatest.Config{Hooks: hook("other")})
	workers := []fila.Worker{{Queue: "second", Handler: send}, {Client: other.Client, Queue: "first", Concurrency: 8,
		Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
			task.Then("second", fila.Task{Payload: task.Payload})
			return []byte("result"), nil
		}}}
	add(t, node, "first", fila.Task{ID: "a", Payload: []byte("a")}, fila.Task{Payload: []byte("b"), Delay: time.Hour})
	add(t, other, "first", fila.Task{})
	expect(t, fmt.Sprint(node.RunTasks(t.Context(), workers...)), "2 <nil>")
	expect(t, fmt.Sprint(node.RunDelayedTasks(t.Context(), workers...)), "2 <nil>")
	expect(t, seen, []string{"other a", "node a", "other b", "node b"})
	result, _ := node.Client.Wait(t.Context(), "first", "a")
	expect(t, []any{string(result), len(other.Enqueued(t, "first"))}, []any{"result", 1})
}

func TestAFailureReachesTheTestAndItsTaskWaits(t *testing.T) {
	node := filatest.New(t, filatest.Config{})
	run := func(task fila.Task, handle func(context.Context, *fila.Delivery) error) error {
		node.Clear(t)
		add(t, node, "mail", task)
		_, err := node.RunTasks(t.Context(), fila.Worker{Queue: "mail", Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
			return nil, handle(ctx, task)
		}})
		return err
	}
	broken := errors.New("broken")
	for failure, left := range map[error]int{broken: 1, fila.Snooze(0, ""): 1, fila.Reject(broken): 0} {
		expect(t, errors.Is(run(fila.Task{}, func(context.Context, *fila.Delivery) error { return failure }), failure), true)
		tasks := node.Enqueued(t, "mail")
		expect(t, []bool{len(tasks) == left, left == 0 || tasks[0].Delay >= 24*time.Hour}, []bool{true, true})
	}
	for text, err := range map[string]error{
		"panic: boom": run(fila.Task{}, func(context.Context, *fila.Delivery) error { panic("boom") }),
		"follow-up":   run(fila.Task{}, func(_ context.Context, task *fila.Delivery) error { task.Then("No Name", fila.Task{}); return nil }),
		"timed out":   run(fila.Task{TimeLimit: time.Second}, func(ctx context.Context, _ *fila.Delivery) error { <-ctx.Done(); return nil }),
	} {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("%v lacks %q", err, text)
		}
	}
}

func TestAWrongFlagIsExplained(t *testing.T) {
	if _, err := filatest.Start(filatest.Config{Flags: []string{"--no_such", "1"}}); !strings.Contains(fmt.Sprint(err), "such") {
		t.Error(err)
	}
}
