package fila_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"weak"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
)

// add adds that many copies of a task, with the ids 0, 1 and so on.
func add(t testing.TB, client *fila.Client, count int, task fila.Task) {
	t.Helper()
	tasks := slices.Repeat([]fila.Task{task}, count)
	for i := range tasks {
		tasks[i].ID = fmt.Sprint(i)
	}
	if _, err := client.EnqueueBatch(t.Context(), "mail", tasks); err != nil {
		t.Fatal(err)
	}
}

func refuseFollowUps(method string, _ any) error {
	if method == "CompleteAndEnqueue" {
		return refusal(codes.FailedPrecondition, fila.ErrSetNotOpen, 0)
	}
	return nil
}

func TestEveryFailureHasAReasonAndKeepsItsProgress(t *testing.T) {
	var missing *fs.PathError
	for reason, fail := range map[string]func(*fila.Delivery) error{
		"no connection":           func(*fila.Delivery) error { return errors.New("no connection") },
		"no address":              func(*fila.Delivery) error { return fila.Reject(errors.New("no address")) },
		"an error without a text": func(*fila.Delivery) error { return errors.New("") },
		"panic: a bug":            func(*fila.Delivery) error { panic("a bug") },
		"nil pointer":             func(*fila.Delivery) error { return fmt.Errorf("only Unwrap panics: %w", missing) },
		"runtime.Goexit":          func(*fila.Delivery) error { runtime.Goexit(); return nil },
		"a follow-up task":        func(task *fila.Delivery) error { task.Then("next", fila.Task{}); return nil },
	} {
		t.Run(reason, func(t *testing.T) {
			node := startNode(t)
			node.on(refuseFollowUps, nil)
			client := dial(t, fila.Config{}, node)
			enqueue(t, client, 1)
			stop := start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
				task.Progress(3, 10, "last words")
				return nil, fail(task)
			}})
			node.until(t, "the task has failed", func() bool { return node.tasks[0].reason != "" })
			stop()
			if task := node.tasks[0]; !strings.Contains(task.reason, reason) || task.progress.GetNote() != "last words" {
				t.Errorf("the reason is %q, and the progress %v", task.reason, task.progress)
			}
		})
	}
}

func TestADelayIsNoLongerThanNodesAccept(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 1)
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(context.Context, *fila.Delivery) ([]byte, error) {
		return nil, fila.RetryAfter(1<<62, errors.New("much later"))
	}})
	node.until(t, "the task waits for a year", func() bool {
		return node.tasks[0].reason != "" && time.Until(node.tasks[0].expires) <= 366*24*time.Hour
	})
}

func TestAHandlerThatReturnsTheErrorOfItsContextGivesTheCause(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 1)
	node.on(func(method string, request any) error {
		switch request := request.(type) {
		case *filapb.DequeueRequest: // so the node keeps the lease after the worker has given it up
			request.LeaseDuration.Seconds = 3600
		case *filapb.ExtendLeaseRequest:
			return errLostAnswer
		}
		return nil
	}, nil)
	start(t, fila.Worker{Client: client, Queue: "mail", Lease: time.Second, Handler: untilTold})
	node.until(t, "the reason is the lost lease", func() bool { return node.tasks[0].reason == fila.ErrLeaseLost.Error() })
}

func untilTold(ctx context.Context, _ *fila.Delivery) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// alive tracks what a worker could keep of its tasks.
type alive struct {
	mutex  sync.Mutex
	probes []func() bool
}

func watch[T any](a *alive, object *T) *T {
	pointer := weak.Make(object)
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.probes = append(a.probes, func() bool { return pointer.Value() != nil })
	return object
}

// bytes returns a new slice that is watched. It is too large to share an allocation with others.
func (a *alive) bytes() []byte { return watch(a, new([100]byte))[:] }

// awaitNone fails unless all watched objects are freed, and all goroutines of tasks end.
func (a *alive) awaitNone(t *testing.T) {
	t.Helper()
	stacks := make([]byte, 4<<20)
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		runtime.GC()
		a.mutex.Lock()
		a.probes = slices.DeleteFunc(a.probes, func(isAlive func() bool) bool { return !isAlive() })
		objects := len(a.probes)
		a.mutex.Unlock()
		goroutines := strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "created by fila.example/fila.(*run).")
		if objects+goroutines == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d objects and %d goroutines are left", objects, goroutines)
		}
	}
}

func TestAWorkerKeepsNothingOfTasksThatHaveEnded(t *testing.T) {
	const count = 100
	type script struct {
		*alive
		ctx  context.Context
		task *fila.Delivery
	}
	failure := func(s script) error { return watch(s.alive, &fs.PathError{Err: errors.New("failed")}) }
	told := func(s script) ([]byte, error) { return untilTold(s.ctx, s.task) }
	follow := func(s script) ([]byte, error) { s.task.Then("next", fila.Task{Payload: s.bytes()}); return nil, nil }
	for name, end := range map[string]struct {
		handle    func(script) ([]byte, error)
		before    func(method string, request any) error
		timeLimit time.Duration
		stop      bool
	}{
		"ack":               {handle: func(s script) ([]byte, error) { return s.bytes(), nil }},
		"nack":              {handle: func(s script) ([]byte, error) { return nil, fila.RetryAfter(time.Hour, failure(s)) }},
		"reject":            {handle: func(s script) ([]byte, error) { return nil, fila.Reject(failure(s)) }},
		"panic":             {handle: func(s script) ([]byte, error) { panic(failure(s)) }},
		"Goexit":            {handle: func(script) ([]byte, error) { runtime.Goexit(); return nil, nil }},
		"follow-up":         {handle: follow, timeLimit: time.Hour},
		"refused follow-up": {handle: follow, before: refuseFollowUps},
		"timeout":           {handle: told, timeLimit: time.Millisecond},
		"stop":              {handle: told, stop: true},
		"lost lease": {handle: told, before: func(_ string, request any) error {
			if extension, ok := request.(*filapb.ExtendLeaseRequest); ok {
				extension.Leases[0].LeaseToken = 0
			}
			return nil
		}},
		"late progress": {handle: func(s script) ([]byte, error) {
			context.AfterFunc(s.ctx, func() { s.task.Progress(2, 2, "too late") })
			return nil, nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			node := startNode(t)
			node.on(end.before, nil)
			client, err := fila.Dial(fila.Config{Servers: []string{node.address}, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { client.Close() })
			add(t, client, count, fila.Task{Payload: make([]byte, 100), TimeLimit: end.timeLimit})
			watched, begun := new(alive), make(chan struct{}, count)
			stop := start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: count, Lease: time.Hour, Grace: -1,
				Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
					if task.Attempt > 1 {
						return nil, nil
					}
					watch(watched, &watch(watched, task).Payload[0])
					task.Progress(1, 2, "begun")
					begun <- struct{}{}
					return end.handle(script{watched, ctx, task})
				}})
			for range count {
				receive(t, begun)
			}
			if end.stop {
				stop()
			}
			watched.awaitNone(t)
		})
	}
}

func TestTasksThatArriveLateInTheirLeaseAreStillDone(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 1)
	node.on(func(_ string, request any) error {
		if dequeue, ok := request.(*filapb.DequeueRequest); ok && dequeue.Wait != nil {
			time.Sleep(700 * time.Millisecond) // a slow network
		}
		return nil
	}, nil)
	start(t, fila.Worker{Client: client, Queue: "mail", Lease: time.Second, Handler: succeed})
	node.until(t, "the task is done", func() bool { return node.done() == 1 })
}
