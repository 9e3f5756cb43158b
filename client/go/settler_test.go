package fila_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// leased returns a node with so many leased tasks, their leases, and a client.
func leased(t *testing.T, count int) (*node, []*filapb.LeaseRef, *fila.Client) {
	n := startNode(t)
	client := dial(t, fila.Config{}, n)
	enqueue(t, client, count)
	response, _ := n.Dequeue(t.Context(), &filapb.DequeueRequest{Queue: "mail", MaxTasks: uint32(count)})
	var leases []*filapb.LeaseRef
	for _, task := range response.Tasks {
		leases = append(leases, &filapb.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken})
	}
	return n, leases, client
}

func ackPart(lease *filapb.LeaseRef) *filapb.SettlePart {
	return &filapb.SettlePart{Verdict: &filapb.SettlePart_Ack{Ack: &filapb.AckRequest{Leases: []*filapb.LeaseRef{lease}}}}
}

func completePart(lease *filapb.LeaseRef, queue string, count, bytes int) *filapb.SettlePart {
	followUp := &filapb.EnqueueRequest{Queue: queue, Task: &filapb.NewTask{TaskId: lease.TaskId, Payload: make([]byte, bytes)}}
	request := &filapb.CompleteAndEnqueueRequest{Queue: "mail", Lease: lease, FollowUps: slices.Repeat([]*filapb.EnqueueRequest{followUp}, count)}
	return &filapb.SettlePart{Verdict: &filapb.SettlePart_Complete{Complete: request}}
}

func expectOK(t *testing.T, outcomes ...func() (filapb.AckStatus, error)) {
	t.Helper()
	for _, outcome := range outcomes {
		if got, err := outcome(); got != filapb.AckStatus_ACK_STATUS_OK || err != nil {
			t.Errorf("%v, %v", got, err)
		}
	}
}

func TestAWorkerNeedsFewCallsHoweverItsTasksEnd(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // or the counts would depend on the machine's load
	n := startNode(t)
	client := dial(t, fila.Config{}, n)
	enqueue(t, client, 300)
	stop := start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 100, Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		number, _ := strconv.Atoi(task.ID)
		if err := task.SaveCheckpoint(ctx, []byte(task.ID)); err != nil || number%3 == 0 {
			return nil, errors.Join(err, fila.Reject(fmt.Errorf("kind %d", number%2)))
		}
		if number%3 == 1 {
			task.Then("next", fila.Task{})
		}
		return make([]byte, 2000+number), nil
	}})
	n.until(t, "all have ended", func() bool { return n.done() == 200 && n.leased() == 0 })
	stop()
	for number, task := range n.tasks[:300] {
		if number%3 == 0 && task.reason != fmt.Sprint("kind ", number%2) || number%3 != 0 && len(task.result) != 2000+number || task.extended == 0 {
			t.Errorf("task %d has the reason %q, a result of %d bytes and %d extensions", number, task.reason, len(task.result), task.extended)
		}
	}
	calls := n.count("Settle") + n.count("Ack") + n.count("Nack") + n.count("ExtendLease") + n.count("CompleteAndEnqueue")
	if len(n.tasks) != 400 || calls > 100 {
		t.Errorf("%d calls have added %d tasks", calls, len(n.tasks)-300)
	}
}

func TestTheMetadataOfAWorkerKeepsNoAckFromSharingACall(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	n := startNode(t)
	client := dial(t, fila.Config{}, n)
	enqueue(t, client, 100)
	ctx, stop := context.WithCancel(metadata.AppendToOutgoingContext(t.Context(), "tenant", "acme"))
	worker := fila.Worker{Client: client, Queue: "mail", Concurrency: 100, Handler: func(context.Context, *fila.Delivery) ([]byte, error) {
		stop()
		return nil, nil
	}}
	if err := worker.Run(ctx); err != nil || n.done() != 100 || n.count("Ack") > 50 {
		t.Errorf("%v; %d tasks are done after %d acks", err, n.done(), n.count("Ack"))
	}
}

func TestASettleKeepsToItsLimits(t *testing.T) {
	for name, each := range map[string]struct{ followUps, bytes int }{"follow-ups": {400, 0}, "bytes": {1, 400 << 10}} {
		n, leases, client := leased(t, 3)
		var parts []*filapb.SettlePart
		for _, lease := range leases {
			parts = append(parts, completePart(lease, "next", each.followUps, each.bytes))
		}
		expectOK(t, client.SettleTogether(t.Context(), "mail", parts...)...)
		if n.count("Settle") != 1 || n.count("CompleteAndEnqueue") != 1 {
			t.Errorf("%s: %d shared calls and %d plain ones", name, n.count("Settle"), n.count("CompleteAndEnqueue"))
		}
	}
}

func TestARefusedVerdictHoldsUpNoOther(t *testing.T) {
	n, leases, client := leased(t, 6)
	var hasRoom atomic.Bool
	n.on(func(_ string, request any) error {
		switch request := request.(type) {
		case *filapb.AckRequest:
			if slices.ContainsFunc(request.Leases, func(lease *filapb.LeaseRef) bool { return lease.TaskId == "5" }) {
				return refusal(codes.InvalidArgument, "TASK_ID_INVALID", 0)
			}
		case *filapb.CompleteAndEnqueueRequest:
			if request.FollowUps[0].Queue == "closed" {
				return refusal(codes.FailedPrecondition, fila.ErrSetNotOpen, 0)
			} else if request.FollowUps[0].Queue == "full" && !hasRoom.Load() {
				return refusal(codes.ResourceExhausted, fila.ErrQueueFull, time.Millisecond)
			}
		}
		return nil
	}, nil)
	lone := client.SettleTogether(t.Context(), "mail", completePart(leases[0], "full", 1, 0))
	if n.count("CompleteAndEnqueue") > 15 {
		t.Error("the next call had to wait for the repeats of this one")
	}
	shared := client.SettleTogether(t.Context(), "mail", completePart(leases[1], "full", 1, 0), completePart(leases[2], "next", 1, 0),
		completePart(leases[3], "closed", 1, 0), ackPart(leases[4]), ackPart(leases[5]))
	expectOK(t, shared[1], shared[3])
	_, closed := shared[2]()
	if _, invalid := shared[4](); !errors.Is(closed, fila.ErrSetNotOpen) || status.Code(invalid) != codes.InvalidArgument {
		t.Errorf("%v; %v", closed, invalid)
	}
	hasRoom.Store(true)
	expectOK(t, lone[0], shared[0])
}

func TestThePartsOfARefusedSettleGoAlone(t *testing.T) {
	n, leases, client := leased(t, 3)
	n.on(once("Settle", refusal(codes.InvalidArgument, "REQUEST_TOO_LARGE", 0)), nil)
	expectOK(t, client.SettleTogether(t.Context(), "mail", ackPart(leases[0]), completePart(leases[1], "next", 1, 0), ackPart(leases[2]))...)
	if n.count("Settle") != 1 || n.count("Ack") != 1 || n.count("CompleteAndEnqueue") != 1 {
		t.Errorf("%d shared calls and %d acks", n.count("Settle"), n.count("Ack"))
	}
}

func TestACheckpointWaitsForNoAck(t *testing.T) {
	n := startNode(t)
	client := dial(t, fila.Config{}, n)
	enqueue(t, client, 2)
	acking, saved := make(chan bool, 2), make(chan error, 1)
	ctx, answer := context.WithCancel(t.Context())
	defer answer()
	n.on(func(method string, _ any) error {
		if method == "Ack" && n.count(method) == 1 {
			acking <- true
			<-ctx.Done()
		}
		return nil
	}, nil)
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		if task.ID == "1" {
			<-acking
			ctx, cancel := context.WithTimeout(ctx, 9*time.Second) // the ack's call lasts longer
			defer cancel()
			saved <- task.SaveCheckpoint(ctx, []byte("1"))
		}
		return nil, nil
	}})
	if err := receive(t, saved); err != nil {
		t.Error(err)
	}
}

// verdictKinds end a task, or save a checkpoint, in the ways that have different lines.
var verdictKinds = map[string]fila.Handler{
	"checkpoint": func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		return nil, task.SaveCheckpoint(ctx, []byte("1"))
	},
	"failure": func(context.Context, *fila.Delivery) ([]byte, error) { return nil, fila.Reject(errors.New("no")) },
	"result":  func(context.Context, *fila.Delivery) ([]byte, error) { return make([]byte, 50_000), nil },
	"next task": func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Then("next", fila.Task{})
		return nil, nil
	},
	"medium next task": func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Then("next", fila.Task{Payload: make([]byte, 50_000)})
		return nil, nil
	},
}

func isVerdict(method string) bool {
	return slices.Contains([]string{"Ack", "Nack", "ExtendLease", "CompleteAndEnqueue", "Settle"}, method)
}

func TestOnlyPlainAcksWaitForAnAnswer(t *testing.T) {
	for name, handler := range verdictKinds {
		t.Run(name, func(t *testing.T) {
			n := startNode(t)
			client := dial(t, fila.Config{}, n)
			enqueue(t, client, 4)
			turn, arrived := make(chan bool, 4), make(chan bool, 100)
			var answered atomic.Int32
			ctx, answer := context.WithCancel(t.Context())
			defer answer()
			n.on(func(method string, _ any) error {
				if isVerdict(method) {
					arrived <- true
					select {
					case <-ctx.Done():
					case <-time.After(9 * time.Second): // before the call times out
						answered.Add(1)
					}
				}
				return nil
			}, nil)
			start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 4, Handler: func(own context.Context, task *fila.Delivery) ([]byte, error) {
				select {
				case <-turn:
				case <-ctx.Done():
				}
				return handler(own, task)
			}})
			for range 4 {
				turn <- true
				if receive(t, arrived); answered.Load() > 0 {
					t.Fatal("it has waited for the call ahead")
				}
			}
		})
	}
}

func TestPlainAcksAndCheckpointsShareNoCallWithLargeVerdicts(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that they all wait at the same time
	n := startNode(t)
	client := dial(t, fila.Config{}, n)
	enqueue(t, client, 60)
	n.on(func(_ string, request any) error {
		if settle, ok := request.(*filapb.SettleRequest); ok && proto.Size(settle) > 50_000 {
			for _, part := range settle.Parts {
				if proto.Size(part) < 50_000 || len(part.GetAck().GetLeases())*50_000 > proto.Size(part) {
					t.Errorf("a small verdict is in a call of %d bytes", proto.Size(settle))
				}
			}
		}
		return nil
	}, nil)
	start(t, fila.Worker{Client: client, Queue: "mail", Concurrency: 60, Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		number, _ := strconv.Atoi(task.ID)
		return verdictKinds[[]string{"medium next task", "checkpoint", "result"}[number%3]](ctx, task)
	}})
	n.until(t, "all are done", func() bool { return n.done() == 60 })
	if n.count("Settle") == 0 {
		t.Error("no call was shared")
	}
}
