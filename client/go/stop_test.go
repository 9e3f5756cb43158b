package fila_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"fila.example/fila"
	"google.golang.org/grpc/codes"
)

func receive[T any](t testing.TB, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(20 * time.Second):
		t.Fatal("waited in vain")
	}
	return value
}

// deaf returns a handler that ignores its context, and succeeds when the test is over.
func deaf(t testing.TB, begun chan<- struct{}) fila.Handler {
	return func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Progress(3, 10, "last words")
		begun <- struct{}{}
		<-t.Context().Done()
		return nil, nil
	}
}

// run runs a worker that is expected to end by itself.
func run(t testing.TB, worker fila.Worker) error {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- worker.Run(t.Context()) }()
	return receive(t, ended)
}

func TestAfterItsGracePeriodAWorkerReturnsItsTasks(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 2)
	begun, cause := make(chan struct{}, 2), make(chan error, 1)
	stop := start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 2, Grace: 50 * time.Millisecond,
		Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
			if task.ID == "0" {
				return deaf(t, begun)(ctx, task)
			}
			task.Progress(3, 10, "last words")
			begun <- struct{}{}
			<-ctx.Done()
			cause <- context.Cause(ctx)
			return nil, nil // although it has not done its work
		}})
	receive(t, begun)
	receive(t, begun)
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	if err := receive(t, cause); err != fila.ErrStopped || !errors.Is(err, fila.ErrLeaseLost) {
		t.Errorf("the cause is %v", err)
	}
	for _, task := range node.tasks {
		if task.reason != "the worker was stopped" || task.attempt != 1 || task.expires.After(time.Now()) || task.progress.GetDone() != 3 {
			t.Errorf("%+v", task)
		}
	}
}

func TestOnlyAHandlerThatNeverWatchedItsContextSucceedsAfterItsEnd(t *testing.T) {
	for name, each := range map[string]struct {
		look func(context.Context)
		want string
	}{
		"never":   {func(ctx context.Context) { ctx.Value(t) }, ""},
		"Err":     {func(ctx context.Context) { _ = ctx.Err() }, "the worker was stopped"},
		"Cause":   {func(ctx context.Context) { _ = context.Cause(ctx) }, "the worker was stopped"},
		"a child": {func(ctx context.Context) { _, cancel := context.WithTimeout(ctx, time.Hour); cancel() }, "the worker was stopped"},
	} {
		node, begun := startNode(t), make(chan struct{}, 1)
		var ended <-chan struct{}
		spy := fila.Hook{AroundHandler: func(ctx context.Context, _ *fila.Delivery, next func(context.Context) error) error {
			ended = ctx.Done()
			return next(ctx)
		}}
		client := dial(t, fila.Config{Hooks: []fila.Hook{spy}}, node)
		enqueue(t, client, 1)
		stop := start(t, fila.Worker{Client: client, Queue: "mail", Grace: time.Millisecond, Handler: func(ctx context.Context, _ *fila.Delivery) ([]byte, error) {
			begun <- struct{}{}
			<-ended
			each.look(ctx)
			return nil, nil
		}})
		receive(t, begun)
		if err := stop(); err != nil || node.tasks[0].reason != each.want {
			t.Errorf("%s: got %v, %+v", name, err, node.tasks[0])
		}
	}
}

func TestAWorkerUsesNoMoreOfItsGracePeriodThanItNeeds(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 2)
	ctx, stop := context.WithCancel(t.Context())
	worker := fila.Worker{Client: client, Queue: "mail", Lease: time.Second, Grace: time.Hour, Handler: func(ctx context.Context, _ *fila.Delivery) ([]byte, error) {
		stop()
		node.until(t, "the lease was extended after the stop", func() bool { return node.tasks[0].extended > 0 })
		return nil, ctx.Err()
	}}
	ended := make(chan error, 1)
	go func() { ended <- worker.Run(ctx) }()
	if err := receive(t, ended); err != nil || node.done() != 1 || node.leased() != 0 {
		t.Errorf("%v; %d tasks are done, %d leased", err, node.done(), node.leased())
	}
}

func TestAWorkerEndsWhenAllItsHandlersAreStuck(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	add(t, client, 5, fila.Task{TimeLimit: time.Millisecond})
	begun := make(chan struct{}, 5)
	err := run(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 3, StuckAfter: time.Millisecond, Handler: deaf(t, begun)})
	if !errors.Is(err, fila.ErrStuck) || node.tasks[3].attempt != 0 {
		t.Errorf("%v; the fourth task had %d attempts", err, node.tasks[3].attempt)
	}
}

func TestAWorkerGoesOnBesideAStuckHandlerAndStopsWithoutIt(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	add(t, client, 1, fila.Task{TimeLimit: time.Millisecond})
	enqueue(t, client, 50)
	stop := start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 2, StuckAfter: time.Nanosecond,
		Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
			if task.ID == "0" {
				<-t.Context().Done()
			}
			return nil, nil
		}})
	node.until(t, "the other tasks are done", func() bool { return node.done() == 49 })
	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestHandlersThatAreStuckInTurnDoNotAddUp(t *testing.T) {
	for name, worker := range map[string]fila.Worker{
		"with a place to spare": {Concurrency: 2, StuckAfter: time.Nanosecond},
		"without a limit":       {Concurrency: 1, StuckAfter: -1},
	} {
		t.Run(name, func(t *testing.T) {
			node := startNode(t)
			worker.Client, worker.Queue = dial(t, fila.Config{}, node), "mail"
			worker.Handler = func(context.Context, *fila.Delivery) ([]byte, error) {
				time.Sleep(20 * time.Millisecond) // it ignores its time limit
				return nil, nil
			}
			start(t, worker)
			for count := 1; count <= 4; count++ {
				add(t, worker.Client, count, fila.Task{TimeLimit: time.Millisecond}) // all but the last are duplicates
				node.until(t, "the task is done", func() bool { return node.done() == count })
			}
		})
	}
}

func TestAnErrorThatEndsAWorkerStartsItsGracePeriod(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 1)
	node.on(func(method string, _ any) error {
		if method == "Dequeue" && node.count(method) > 1 {
			return refusal(codes.PermissionDenied, fila.ErrPermissionDenied, 0)
		}
		return nil
	}, nil)
	err := run(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 2, Grace: -1, Handler: untilTold})
	if !errors.Is(err, fila.ErrPermissionDenied) || node.leased() != 0 {
		t.Errorf("%v; %d tasks are leased", err, node.leased())
	}
}

func TestAWorkerWithoutAHandlerTakesNoTask(t *testing.T) {
	node := startNode(t)
	if err := run(t, fila.Worker{Client: dial(t, fila.Config{}, node)}); err == nil || node.count("Dequeue") != 0 {
		t.Error(err)
	}
}
