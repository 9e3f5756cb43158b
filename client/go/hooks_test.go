package fila_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

type next = func(context.Context) error

var errHook = errors.New("the hook is broken")

// signer adds its name to the payload of each task, and to a header if there is one.
func signer(name string) fila.Hook {
	return fila.Hook{AroundEnqueue: func(ctx context.Context, call fila.Enqueue, next next) error {
		for i, task := range call.Tasks {
			call.Tasks[i].Payload = fmt.Appendf(nil, "%s %s:%v", task.Payload, name, call.FollowUp)
			if task.Headers != nil {
				task.Headers["via"] = name
			}
		}
		return next(ctx)
	}}
}

func TestHooksChangeCopiesOfAllTasksInTheirOrder(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{Hooks: []fila.Hook{signer("1"), {}, signer("2")}}, node)
	tasks := []fila.Task{{Payload: []byte("batch"), Headers: map[string]string{}}}
	if _, err := client.EnqueueBatch(t.Context(), "other", tasks); err != nil || tasks[0].ID != "" || len(tasks[0].Headers) > 0 {
		t.Fatalf("the caller has %v, and got %v", tasks, err)
	}
	if _, err := client.Enqueue(t.Context(), "mail", fila.Task{Payload: []byte("one")}); err != nil {
		t.Fatal(err)
	}
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Then("other", fila.Task{Payload: []byte("then")})
		return nil, nil
	}})
	var payloads []string
	node.until(t, "the follow-up is added", func() bool {
		payloads = nil
		for _, task := range node.tasks {
			payloads = append(payloads, string(task.new.Payload))
		}
		return len(payloads) == 3
	})
	if !slices.Equal(payloads, []string{"batch 1:false 2:false", "one 1:false 2:false", "then 1:true 2:true"}) {
		t.Errorf("the node has %q", payloads)
	}
}

func TestAnEnqueueSucceedsIfAndOnlyIfItsTaskIsAdded(t *testing.T) {
	for name, c := range map[string]struct {
		around          func(context.Context, next) error
		refused, wanted bool
	}{
		"fails before":  {around: func(context.Context, next) error { return errHook }},
		"skips next":    {around: func(context.Context, next) error { return nil }},
		"fails after":   {around: func(ctx context.Context, next next) error { next(ctx); return errHook }, wanted: true},
		"calls twice":   {around: func(ctx context.Context, next next) error { next(ctx); return next(ctx) }, wanted: true},
		"hides refusal": {around: func(ctx context.Context, next next) error { next(ctx); return nil }, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			node := startNode(t)
			if c.refused {
				node.on(func(string, any) error { return status.Error(codes.PermissionDenied, "no") }, nil)
			}
			hook := fila.Hook{AroundEnqueue: func(ctx context.Context, _ fila.Enqueue, next next) error { return c.around(ctx, next) }}
			client := dial(t, fila.Config{Hooks: []fila.Hook{hook}}, node)
			_, err := client.Enqueue(t.Context(), "mail", fila.Task{})
			receipts, batchErr := client.EnqueueBatch(t.Context(), "mail", make([]fila.Task, 2))
			if (err == nil) != c.wanted || errors.As(batchErr, new(*fila.BatchError)) == c.wanted || len(receipts) != 2 {
				t.Errorf("got %v, and %v with %v", err, batchErr, receipts)
			}
			node.until(t, "each task is there once, or none is", func() bool { return len(node.tasks) == map[bool]int{true: 3}[c.wanted] })
		})
	}
}

func TestATaskIsDoneOnlyIfItsHandlerAndAllHooksSucceed(t *testing.T) {
	works := func() error { return nil }
	for name, first := range map[string]struct {
		around  func(context.Context, next) error
		handler func() error
	}{
		"fails before":  {func(context.Context, next) error { return errHook }, works},
		"skips next":    {func(context.Context, next) error { return nil }, works},
		"fails after":   {func(ctx context.Context, next next) error { next(ctx); return errHook }, works},
		"panics":        {func(ctx context.Context, next next) error { next(ctx); panic(errHook) }, works},
		"hides error":   {func(ctx context.Context, next next) error { next(ctx); return nil }, func() error { return errors.New("no") }},
		"hides a panic": {func(ctx context.Context, next next) error { defer func() { recover() }(); return next(ctx) }, func() error { panic("no") }},
	} {
		t.Run(name, func(t *testing.T) {
			node := startNode(t)
			client := dial(t, fila.Config{Hooks: []fila.Hook{{AroundHandler: func(ctx context.Context, task *fila.Delivery, next next) error {
				if task.Attempt == 1 {
					return first.around(ctx, next)
				}
				return next(ctx)
			}}}}, node)
			enqueue(t, client, 1)
			start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
				if task.Then("other", fila.Task{}); task.Attempt == 1 {
					return nil, first.handler()
				}
				return nil, nil
			}})
			var attempt uint32
			var tasks int
			node.until(t, "it is done", func() bool {
				attempt, tasks = node.tasks[0].attempt, len(node.tasks)
				return node.tasks[0].end == filapb.TaskEnd_TASK_END_DONE
			})
			if attempt != 2 || tasks != 2 {
				t.Errorf("it was done at attempt %d, and the node has %d tasks", attempt, tasks)
			}
		})
	}
}

func TestWithoutHooksAFollowUpKeepsTheTrace(t *testing.T) {
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	if _, err := client.Enqueue(t.Context(), "mail", fila.Task{Traceparent: parent, Tracestate: "a=b"}); err != nil {
		t.Fatal(err)
	}
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Then("other", fila.Task{})
		return nil, nil
	}})
	node.until(t, "the follow-up has the context", func() bool {
		return len(node.tasks) == 2 && node.tasks[1].new.Traceparent == parent && node.tasks[1].new.Tracestate == "a=b"
	})
}
