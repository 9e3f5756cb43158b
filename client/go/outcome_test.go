package fila_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/protobuf/types/known/durationpb"
)

// detailed prints more with %+v, as the errors of github.com/pkg/errors do.
type detailed func() string

func (detailed) Error() string                    { return "no address" }
func (d detailed) Format(state fmt.State, _ rune) { fmt.Fprint(state, d()) }

// endless panics with itself whenever it is printed, which fmt does not survive.
type endless struct{}

func (endless) Error() string            { return "no address" }
func (e endless) Format(fmt.State, rune) { panic(e) }

func explode(value any) error { panic(value) }

func succeeds(t *testing.T) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFailureKeepsItsStackTrace(t *testing.T) {
	const frames = `(?s:.*)\.explode\n\t.*outcome_test.go:\d+\n`
	var details error = detailed(func() string { return "no address\nmail.go:12" })
	cases := map[string]struct {
		fail          func() error
		reason, trace string
	}{
		"panic":      {func() error { return explode("boom") }, `^panic: boom$`, `^panic: boom\n` + frames},
		"long panic": {func() error { return explode(strings.Repeat("x", 9000)) }, `^panic: x+`, frames},
		"exit":       {func() error { runtime.Goexit(); return nil }, `Goexit$`, `outcome_test.go:\d+`},
		"plain":      {func() error { return errors.New("no address") }, `^no address$`, `^$`},
		"long":       {func() error { return errors.New(strings.Repeat("x", 300) + " last") }, `^x+`, `^x{300} last$`},
		"details":    {func() error { return details }, `^no address$`, `mail.go:12$`},
		"wrapped":    {func() error { return fila.Reject(fila.RetryAfter(0, details)) }, `^no address$`, `mail.go:12$`},
		"no cause":   {func() error { return &fila.RejectError{Err: &fila.RetryAfterError{}} }, `^no reason given$`, `^$`},
		"endless":    {func() error { return endless{} }, `^no address$`, `^$`},
	}
	client, check := dial(t, fila.Config{Servers: startCluster(t).servers()}), succeeds(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	admin := filapb.NewAdminServiceClient(client.Conn())
	check(admin.CreateQueue(ctx, &filapb.CreateQueueRequest{Queue: "mail", Settings: &filapb.QueueSettings{MaxAttempts: new(uint32(1))}}))
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, d *fila.Delivery) ([]byte, error) {
		return nil, cases[d.ID].fail()
	}})
	for id, want := range cases {
		check(client.Enqueue(ctx, "mail", fila.Task{ID: id}))
		if _, err := client.Wait(ctx, "mail", id); !errors.Is(err, fila.ErrDead) {
			t.Fatalf("%s: %v", id, err)
		}
		response, err := admin.GetTask(ctx, &filapb.GetTaskRequest{Queue: "mail", TaskId: id})
		check(response, err)
		got := response.Attempts[0]
		if !regexp.MustCompile(want.reason).MatchString(got.Reason) || !regexp.MustCompile(want.trace).MatchString(got.StackTrace) {
			t.Errorf("%s: reason %q, stack trace %q", id, got.Reason, got.StackTrace)
		}
	}
}

func TestALongStackTraceIsSentWithItsStartAndItsEnd(t *testing.T) {
	n := startNode(t)
	traces := make(chan string, 1)
	n.on(func(_ string, request any) error {
		if nack, ok := request.(*filapb.NackRequest); ok {
			traces <- nack.StackTrace
		}
		return nil
	}, nil)
	client := dial(t, fila.Config{}, n)
	succeeds(t)(client.Enqueue(t.Context(), "mail", fila.Task{}))
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(context.Context, *fila.Delivery) ([]byte, error) {
		return nil, fila.Reject(errors.New("first \xff" + strings.Repeat("€", 5000) + " end"))
	}})
	select {
	case got := <-traces:
		if len(got) < 4090 || len(got) > 4096 || !regexp.MustCompile(`^first \?€+\n\[\.\.\.\]\n€+ end$`).MatchString(got) {
			t.Errorf("%d bytes: %q", len(got), got)
		}
	case <-time.After(time.Minute):
		t.Error("no nack has come")
	}
}

func TestStatusFollowsATaskToItsEnd(t *testing.T) {
	client, check, ctx := dial(t, fila.Config{Servers: startCluster(t).servers()}), succeeds(t), t.Context()
	api := filapb.NewQueueServiceClient(client.Conn())
	check(filapb.NewAdminServiceClient(client.Conn()).CreateQueue(ctx,
		&filapb.CreateQueueRequest{Queue: "mail", Settings: &filapb.QueueSettings{KeepDone: durationpb.New(time.Hour)}}))
	expect := func(id string, want fila.TaskStatus) {
		t.Helper()
		got, err := client.Status(ctx, "mail", id)
		if want.ResultProblem == "" {
			check(got, err)
		} else if !errors.Is(err, fila.ErrResultIncomplete) {
			t.Errorf("%s: got %v", id, err)
		}
		ended := want.State == fila.StateDone || want.State == fila.StateDead || want.State == fila.StateCancelled
		if got.EnqueuedAt.IsZero() || got.DueAt.IsZero() == (want.State == fila.StateDelayed) || got.EndedAt.IsZero() == ended {
			t.Errorf("%s has the wrong times: %+v", id, got)
		}
		want.EnqueuedAt, want.DueAt, want.EndedAt = got.EnqueuedAt, got.DueAt, got.EndedAt
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", id, got, want)
		}
	}
	lease := func(id string) []*filapb.LeaseRef {
		check(client.Enqueue(ctx, "mail", fila.Task{ID: id}))
		expect(id, fila.TaskStatus{State: fila.StateReady})
		response, err := api.Dequeue(ctx, &filapb.DequeueRequest{Queue: "mail", MaxTasks: 1, WorkerId: "test"})
		check(response, err)
		return []*filapb.LeaseRef{{TaskId: id, LeaseToken: response.Tasks[0].LeaseToken}}
	}

	leases := lease("good")
	leases[0].Progress = &filapb.Progress{Done: 3, Total: 10, Note: "pages"}
	check(api.ExtendLease(ctx, &filapb.ExtendLeaseRequest{Queue: "mail", Leases: leases, LeaseDuration: durationpb.New(time.Hour)}))
	expect("good", fila.TaskStatus{State: fila.StateLeased, Attempt: 1, Progress: &fila.Progress{Done: 3, Total: 10, Note: "pages"}})
	leases[0].Progress, leases[0].Result, leases[0].ResultProblem = nil, []byte("sent"), "cut"
	check(api.Ack(ctx, &filapb.AckRequest{Queue: "mail", Leases: leases}))
	expect("good", fila.TaskStatus{State: fila.StateDone, Attempt: 1, Result: []byte("sent"), ResultProblem: "cut"})

	check(api.Nack(ctx, &filapb.NackRequest{Queue: "mail", Leases: lease("bad"), Reject: true, Reason: "no address"}))
	expect("bad", fila.TaskStatus{State: fila.StateDead, Attempt: 1, Reason: "no address"})

	for _, id := range []string{"old", "new"} {
		check(client.Enqueue(ctx, "mail", fila.Task{ID: id, ReplaceKey: "page", Delay: time.Hour}))
	}
	expect("new", fila.TaskStatus{State: fila.StateDelayed})
	if old, err := client.Status(ctx, "mail", "old"); old.State != fila.StateCancelled || old.ReplacedBy != "new" {
		t.Errorf("%+v, %v", old, err)
	}
	if _, err := client.Status(ctx, "mail", "unknown"); !errors.Is(err, fila.ErrTaskNotFound) {
		t.Errorf("got %v", err)
	}
}
