package fila_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// jam is a node that holds two enqueues until open is called, so that further ones gather.
type jam struct {
	*node
	t      *testing.T
	client *fila.Client
	open   func()
}

func startJam(t *testing.T, after func(string, any) error) jam {
	n, arrived, gate := startNode(t), make(chan bool, 2), make(chan bool)
	j := jam{n, t, dial(t, fila.Config{}, n), sync.OnceFunc(func() { close(gate) })}
	t.Cleanup(j.open)
	j.client.GatherPatiently()
	n.on(func(_ string, request any) error {
		single, _ := request.(*filapb.EnqueueRequest)
		switch single.GetTask().GetTaskId() {
		case "ahead":
			arrived <- true
			<-gate
		case "refused":
			return refusal(codes.AlreadyExists, fila.ErrTaskIDConflict, 0)
		}
		return nil
	}, after)
	for range 2 {
		go j.client.Enqueue(t.Context(), "mail", fila.Task{ID: "ahead"})
		receive(t, arrived)
	}
	return j
}

// join returns once the task waits.
func (j jam) join(ctx context.Context, task fila.Task) <-chan error {
	return j.joinFor(ctx, "mail", task)
}

func (j jam) joinFor(ctx context.Context, queue string, task fila.Task) <-chan error {
	before, ended := j.client.Gathered(), make(chan error, 1)
	go func() {
		receipt, err := j.client.Enqueue(ctx, queue, task)
		if err == nil && receipt.TaskID != task.ID {
			err = errors.New("it got the receipt of " + receipt.TaskID)
		}
		ended <- err
	}()
	for j.client.Gathered() == before {
		if runtime.Gosched(); len(ended) > 0 {
			j.t.Fatalf("%s did not wait", task.ID)
		}
	}
	return ended
}

func (j jam) expectSuccess(calls ...<-chan error) {
	j.t.Helper()
	for _, ended := range calls {
		if err := receive(j.t, ended); err != nil {
			j.t.Error(err)
		}
	}
}

func TestARefusedTaskInASharedRequestFailsAlone(t *testing.T) {
	j := startJam(t, nil)
	j.refuse = map[string][]error{"refused": {status.Error(codes.AlreadyExists, "tasks[1]")}}
	a, refused, b := j.join(t.Context(), fila.Task{ID: "a"}), j.join(t.Context(), fila.Task{ID: "refused"}), j.join(t.Context(), fila.Task{ID: "b"})
	j.open()
	j.expectSuccess(a, b)
	if err := receive(t, refused); !errors.Is(err, fila.ErrTaskIDConflict) || j.count("EnqueueBatch") != 1 || j.count("Enqueue") != 3 {
		t.Errorf("%v, after %d batches and %d single calls", err, j.count("EnqueueBatch"), j.count("Enqueue"))
	}
}

func TestDifferentQueuesShareARequest(t *testing.T) {
	j := startJam(t, nil)
	j.refuse = map[string][]error{"refused": {status.Error(codes.AlreadyExists, "tasks[1]")}}
	z, refused := j.joinFor(t.Context(), "zoo", fila.Task{ID: "z"}), j.joinFor(t.Context(), "post", fila.Task{ID: "refused"})
	d, a := j.joinFor(t.Context(), "", fila.Task{ID: "d"}), j.joinFor(t.Context(), "art", fila.Task{ID: "a"})
	succeeds(t)(j.client.Enqueue(t.Context(), "films", fila.Task{Payload: make([]byte, 5000)})) // it takes no part
	if _, err := j.client.Enqueue(t.Context(), "\xff", fila.Task{}); status.Code(err) != codes.InvalidArgument {
		t.Error(err)
	}
	j.open()
	j.expectSuccess(z, d, a)
	if err := receive(t, refused); !errors.Is(err, fila.ErrTaskIDConflict) || j.count("EnqueueBatch") != 1 || j.count("Enqueue") != 4 {
		t.Errorf("%v, after %d batches and %d single calls", err, j.count("EnqueueBatch"), j.count("Enqueue"))
	}
	j.until(t, "each is in its queue", func() bool {
		return j.find("zoo", "z") != nil && j.find("default", "d") != nil && j.find("art", "a") != nil
	})
}

func TestATaskThatCannotBeEncodedFailsAlone(t *testing.T) {
	j := startJam(t, nil)
	good := j.join(t.Context(), fila.Task{ID: "a"})
	_, err := j.client.Enqueue(t.Context(), "mail", fila.Task{Group: "\xff"})
	j.open()
	j.expectSuccess(good)
	if status.Code(err) != codes.InvalidArgument {
		t.Error(err)
	}
}

func TestACancelledCallerLeavesTheSharedRequestToTheOthers(t *testing.T) {
	added, answer := make(chan bool, 1), make(chan bool)
	j := startJam(t, func(method string, _ any) error {
		if method == "EnqueueBatch" {
			added <- true
			<-answer
		}
		return nil
	})
	early, cancelEarly := context.WithCancel(t.Context())
	late, cancelLate := context.WithCancel(t.Context())
	unsent, sent, patient := j.join(early, fila.Task{ID: "unsent"}), j.join(late, fila.Task{ID: "sent"}), j.join(t.Context(), fila.Task{ID: "a"})
	expectCancel := func(ended <-chan error, unknown bool) {
		var failure *fila.Error
		if err := receive(t, ended); !errors.Is(err, context.Canceled) || !errors.As(err, &failure) || failure.OutcomeUnknown != unknown {
			t.Errorf("%v; expected an unknown outcome: %v", err, unknown)
		}
	}
	cancelEarly()
	expectCancel(unsent, false)
	j.open()
	receive(t, added)
	cancelLate()
	expectCancel(sent, true)
	close(answer)
	j.expectSuccess(patient)
	j.until(t, "only the sent tasks are there", func() bool { return j.find("mail", "unsent") == nil && j.calls["Enqueue"] == 2 })
}

func TestALostAnswerToASharedRequestAddsNothingTwice(t *testing.T) {
	j := startJam(t, once("EnqueueBatch", status.Error(codes.Unavailable, "reset")))
	a, b := j.join(t.Context(), fila.Task{ID: "a"}), j.join(t.Context(), fila.Task{ID: "b"})
	j.open()
	j.expectSuccess(a, b)
	j.until(t, "both were repeated", func() bool { return len(j.tasks) == 3 && j.calls["Enqueue"] == 4 })
}

func TestNoCallerWaitsForTheAnswersOfOthers(t *testing.T) {
	n := startNode(t)
	n.on(nil, func(method string, _ any) error {
		if method == "Enqueue" || method == "EnqueueBatch" {
			<-t.Context().Done()
		}
		return nil
	})
	client := dial(t, fila.Config{}, n)
	for count := 1; count <= 16; count++ {
		go client.Enqueue(t.Context(), "mail", fila.Task{})
		n.until(t, "the task has arrived", func() bool { return len(n.tasks) == count })
	}
	if n.count("Enqueue") > 2 {
		t.Error("the first calls had to time out")
	}
}

func TestManyGoroutinesAndSlotsNeedFewCalls(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // or the counts would depend on the machine's load
	n := startNode(t)
	n.on(func(string, any) error { time.Sleep(time.Millisecond); return nil }, nil) // as a disk
	client := dial(t, fila.Config{}, n)
	client.GatherPatiently()
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			for range 50 {
				succeeds(t)(client.Enqueue(t.Context(), "mail", fila.Task{}))
			}
		})
	}
	callers.Wait()
	start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 20, Handler: succeed})
	n.until(t, "all are done", func() bool { return n.done() == 1000 })
	enqueues, dequeues := n.count("Enqueue")+n.count("EnqueueBatch"), n.count("Dequeue")
	if enqueues > 150 || dequeues > 65 {
		t.Errorf("1,000 tasks took %d enqueues and %d dequeues", enqueues, dequeues)
	}
}
