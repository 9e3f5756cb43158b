package fila_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

var errLostAnswer = status.Error(codes.Unavailable, "the connection broke")

func TestAnEnqueueWhoseAnswerIsLostAddsOneTask(t *testing.T) {
	node := startNode(t)
	node.on(nil, once("Enqueue", errLostAnswer))
	receipt, err := dial(t, fila.Config{}, node).Enqueue(t.Context(), "mail", fila.Task{Payload: []byte("hello")})
	if err != nil {
		t.Fatal(err)
	}
	if len(node.tasks) != 1 || node.tasks[0].new.TaskId != receipt.TaskID || receipt.Duplicate || node.count("Enqueue") != 2 {
		t.Errorf("tasks %v, receipt %v", node.tasks, receipt)
	}
}

func TestRepeatsOfAGeneratedStubsCallHaveTheSameID(t *testing.T) {
	node := startNode(t)
	var ids []string
	node.on(func(method string, request any) error {
		ids = append(ids, request.(*filapb.PurgeQueueRequest).RequestId)
		if len(ids) == 1 {
			return errLostAnswer
		}
		return refusal(codes.NotFound, fila.ErrQueueNotFound, 0)
	}, nil)
	request := &filapb.PurgeQueueRequest{Queue: "mail"}
	admin := filapb.NewAdminServiceClient(dial(t, fila.Config{}, node).Conn())
	if _, err := admin.PurgeQueue(t.Context(), request); !errors.Is(err, fila.ErrQueueNotFound) {
		t.Error(err)
	}
	if len(ids) != 2 || ids[0] == "" || ids[0] != ids[1] || request.RequestId != "" {
		t.Errorf("the ids were %q, and the request has %q", ids, request.RequestId)
	}
}

func TestARepeatedRerunNamesTheSameCopy(t *testing.T) {
	for _, chosen := range []string{"", "copy"} {
		node := startNode(t)
		var ids []string
		node.on(func(_ string, request any) error {
			ids = append(ids, request.(*filapb.RerunTaskRequest).NewTaskId)
			if len(ids) == 1 {
				return errLostAnswer
			}
			return refusal(codes.NotFound, fila.ErrQueueNotFound, 0)
		}, nil)
		request := &filapb.RerunTaskRequest{Queue: "mail", TaskId: "1", NewTaskId: chosen}
		admin := filapb.NewAdminServiceClient(dial(t, fila.Config{}, node).Conn())
		if _, err := admin.RerunTask(t.Context(), request); !errors.Is(err, fila.ErrQueueNotFound) {
			t.Error(err)
		}
		if len(ids) != 2 || ids[0] == "" || ids[0] != ids[1] || chosen != "" && ids[0] != chosen || request.NewTaskId != chosen {
			t.Errorf("the ids were %q, and the request has %q", ids, request.NewTaskId)
		}
	}
}

func TestCloseEndsAWaitingCall(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	receipt, err := client.Enqueue(t.Context(), "mail", fila.Task{})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() {
		_, err := client.Wait(context.Background(), "mail", receipt.TaskID)
		ended <- err
	}()
	for node.count("WaitTask") == 0 {
		time.Sleep(time.Millisecond)
	}
	client.Close()
	select {
	case err := <-ended:
		if err == nil {
			t.Error("it should have failed")
		}
	case <-time.After(20 * time.Second):
		t.Error("it still waits")
	}
}

func TestAnErrorSaysWhatANodeRefused(t *testing.T) {
	node := startNode(t)
	node.on(once("Enqueue", refusal(codes.FailedPrecondition, fila.ErrQueuePaused, 0)), nil)
	_, err := dial(t, fila.Config{}, node).Enqueue(t.Context(), "mail", fila.Task{})
	var details *fila.Error
	if !errors.As(err, &details) || details.Metadata["field"] != "task" || details.OutcomeUnknown {
		t.Errorf("got %#v", err)
	}
	if !errors.Is(err, fila.ErrQueuePaused) || errors.Is(err, fila.ErrQueueFull) || status.Code(err) != codes.FailedPrecondition {
		t.Errorf("got %v", err)
	}
}

func TestACallIsRepeatedWhenTheNodeSaysSo(t *testing.T) {
	node := startNode(t)
	node.on(once("Enqueue", refusal(codes.ResourceExhausted, fila.ErrOverloaded, 200*time.Millisecond)), nil)
	began := time.Now()
	if _, err := dial(t, fila.Config{}, node).Enqueue(t.Context(), "mail", fila.Task{}); err != nil {
		t.Error(err)
	}
	if took := time.Since(began); took < 200*time.Millisecond {
		t.Errorf("repeated after %v", took)
	}
}

func TestACallWithoutTimeForARepeatFailsAtOnce(t *testing.T) {
	node := startNode(t)
	node.on(func(string, any) error { return refusal(codes.ResourceExhausted, fila.ErrOverloaded, time.Minute) }, nil)
	client := dial(t, fila.Config{Timeout: 900 * time.Millisecond}, node)
	began := time.Now()
	_, err := client.Enqueue(t.Context(), "mail", fila.Task{})
	var details *fila.Error
	if !errors.As(err, &details) || details.RetryAfter != time.Minute || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	if took := time.Since(began); took > 800*time.Millisecond {
		t.Errorf("it took %v", took)
	}
}

func TestTheLastMomentsOfAWaitDoNotHideItsReason(t *testing.T) {
	node := startNode(t)
	node.on(func(string, any) error { return refusal(codes.Unavailable, fila.ErrSetAside, time.Second) }, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second+40*time.Millisecond)
	defer cancel()
	_, err := dial(t, fila.Config{}, node).Wait(ctx, "mail", "a")
	if !errors.Is(err, fila.ErrSetAside) || !errors.Is(err, context.DeadlineExceeded) || node.count("WaitTask") != 1 {
		t.Errorf("got %v after %d calls", err, node.count("WaitTask"))
	}
}

func TestWithoutAnyNodeNothingIsDone(t *testing.T) {
	client := dial(t, fila.Config{Servers: []string{"127.0.0.1:1"}, Timeout: 300 * time.Millisecond})
	_, err := client.Enqueue(t.Context(), "mail", fila.Task{})
	var details *fila.Error
	if !errors.As(err, &details) || details.OutcomeUnknown || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %#v", err)
	}
	if !strings.Contains(err.Error(), "connection refused") {
		t.Errorf("got %v", err)
	}
}

func TestAClosedConnectionPointsToTLS(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			connection.(*net.TCPConn).CloseWrite()
			defer connection.Close()
		}
	}()
	client := dial(t, fila.Config{Servers: []string{listener.Addr().String()}, Timeout: 300 * time.Millisecond})
	if _, err := client.Enqueue(t.Context(), "mail", fila.Task{}); err == nil || !strings.Contains(err.Error(), "only one side uses TLS") {
		t.Errorf("got %v", err)
	}
}

func TestALostAnswerMakesTheOutcomeUnknown(t *testing.T) {
	node := startNode(t)
	node.on(nil, func(string, any) error { return errLostAnswer })
	_, err := dial(t, fila.Config{Timeout: 200 * time.Millisecond}, node).Enqueue(t.Context(), "mail", fila.Task{})
	var details *fila.Error
	if !errors.As(err, &details) || !details.OutcomeUnknown {
		t.Errorf("got %#v", err)
	}
}

func TestTextThatIsNotUTF8FailsAtOnce(t *testing.T) {
	_, err := dial(t, fila.Config{}, startNode(t)).Enqueue(t.Context(), "mail", fila.Task{Group: "\xff"})
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("got %v", err)
	}
}

func TestWrongSettingsFailInDial(t *testing.T) {
	for _, config := range []fila.Config{
		{Servers: []string{"node1"}}, {TLSCA: "absent.pem"}, {TLSCA: "go.mod"}, {TLSCert: "a.pem"}, {TokenFile: "go.mod"},
	} {
		if _, err := fila.Dial(config); err == nil {
			t.Errorf("%+v was accepted", config)
		}
	}
}

func TestABatchIsSplitAndKeepsItsOrder(t *testing.T) {
	node := startNode(t)
	tasks := make([]fila.Task, 2500)
	for i := range tasks {
		tasks[i] = fila.Task{ID: fmt.Sprint(i)}
	}
	tasks[10].Payload = make([]byte, 3<<20)
	tasks[20].Payload = make([]byte, 3<<20)
	receipts, err := dial(t, fila.Config{}, node).EnqueueBatch(t.Context(), "mail", tasks)
	if err != nil {
		t.Fatal(err)
	}
	for i := range tasks {
		if id := fmt.Sprint(i); receipts[i].TaskID != id || node.tasks[i].new.TaskId != id {
			t.Fatalf("position %d: receipt for %s, task %s", i, receipts[i].TaskID, node.tasks[i].new.TaskId)
		}
	}
	if calls := node.calls["EnqueueBatch"]; calls < 4 || calls > 8 {
		t.Errorf("it took %d calls", node.calls["EnqueueBatch"])
	}
}

func TestATaskOfABatchFailsAlone(t *testing.T) {
	node := startNode(t)
	node.refuse = map[string][]error{
		"wrong": {refusal(codes.InvalidArgument, "DELAY_OUT_OF_RANGE", 0)},
		"early": {refusal(codes.ResourceExhausted, fila.ErrQueueFull, time.Millisecond), nil},
	}
	receipts, err := dial(t, fila.Config{}, node).EnqueueBatch(t.Context(), "mail", []fila.Task{{ID: "wrong"}, {ID: "early"}, {ID: "good"}})
	var failed *fila.BatchError
	if !errors.As(err, &failed) || failed.Errors[0] == nil || failed.Errors[1] != nil || failed.Errors[2] != nil {
		t.Fatalf("got %v", err)
	}
	if !errors.Is(err, fila.Reason("DELAY_OUT_OF_RANGE")) {
		t.Errorf("got %v", err)
	}
	if receipts[0].TaskID != "" || receipts[1].TaskID != "early" || receipts[2].TaskID != "good" {
		t.Errorf("got %v", receipts)
	}
}

func TestABatchEndsWithItsContext(t *testing.T) {
	node := startNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	node.on(func(string, any) error { cancel(); return errLostAnswer }, nil)
	_, err := dial(t, fila.Config{}, node).EnqueueBatch(ctx, "mail", make([]fila.Task, 5000))
	var failed *fila.BatchError
	if !errors.As(err, &failed) || failed.Errors[4999] == nil || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	if node.calls["EnqueueBatch"] != 1 {
		t.Errorf("it took %d calls", node.calls["EnqueueBatch"])
	}
}

func TestWaitReturnsHowATaskEnded(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	for _, want := range []struct {
		end    filapb.TaskEnd
		result string
		err    error
	}{
		{filapb.TaskEnd_TASK_END_DONE, "sent", nil},
		{filapb.TaskEnd_TASK_END_DEAD, "", fila.ErrDead},
		{filapb.TaskEnd_TASK_END_CANCELLED, "", fila.ErrCancelled},
	} {
		receipt, err := client.Enqueue(t.Context(), "mail", fila.Task{})
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(10*time.Millisecond, func() {
			node.mutex.Lock()
			defer node.mutex.Unlock()
			ended := node.find("mail", receipt.TaskID)
			ended.end, ended.result = want.end, []byte(want.result)
			node.change()
		})
		if result, err := client.Wait(t.Context(), "mail", receipt.TaskID); string(result) != want.result || !errors.Is(err, want.err) {
			t.Errorf("%v: got %q, %v", want.end, result, err)
		}
	}
	if _, err := client.Wait(t.Context(), "mail", "absent"); !errors.Is(err, fila.ErrTaskNotFound) {
		t.Errorf("got %v", err)
	}
}

func TestTheClientFollowsTheLeader(t *testing.T) {
	one, two := startNode(t), startNode(t)
	client := dial(t, fila.Config{}, one, two)
	for _, leader := range []*node{one, two, one} {
		for _, node := range []*node{one, two} {
			role := grpc_health_v1.HealthCheckResponse_NOT_SERVING
			if node == leader {
				role = grpc_health_v1.HealthCheckResponse_SERVING
			}
			node.health.SetServingStatus("fila.leader", role)
		}
		// The client finds it after a while, then calls nobody else.
		for inARow, until := 0, time.Now().Add(20*time.Second); inARow < 100; inARow++ {
			before := leader.count("Enqueue")
			if _, err := client.Enqueue(t.Context(), "mail", fila.Task{}); err != nil {
				t.Fatal(err)
			}
			if leader.count("Enqueue") == before {
				inARow = 0
			}
			if time.Now().After(until) {
				t.Fatal("the client does not follow")
			}
		}
	}
}

func TestANodeThatDoesNotLeadIsEnough(t *testing.T) {
	node := startNode(t)
	node.health.SetServingStatus("fila.leader", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	client := dial(t, fila.Config{}, node)
	for range 3 {
		if _, err := client.Enqueue(t.Context(), "mail", fila.Task{}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWaitsAboveTheLimitTakeTurns(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	enqueue(t, client, 2)
	ctx, cancel := context.WithCancel(t.Context())
	var waits sync.WaitGroup
	defer waits.Wait()
	defer cancel()
	for range 4100 {
		waits.Add(1)
		go func() {
			defer waits.Done()
			if _, err := client.Wait(ctx, "mail", "0"); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v", err)
			}
		}()
	}
	for node.count("WaitTask") < 4000 && !t.Failed() {
		time.Sleep(10 * time.Millisecond)
	}
	if _, err := client.Wait(ctx, "mail", "absent"); !errors.Is(err, fila.ErrTaskNotFound) {
		t.Errorf("got %v", err)
	}
}
