package fila_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestARefusedTaskStaysAheadOfANewerOneWithItsKey(t *testing.T) {
	n := startNode(t)
	n.mutex.Lock()
	n.refuse = map[string][]error{"a1": {refusal(codes.ResourceExhausted, fila.ErrQueueFull, time.Millisecond)}}
	n.mutex.Unlock()
	n.on(nil, once("EnqueueBatch", status.Error(codes.Unavailable, "the answer is lost")))
	var tasks []fila.Task
	for _, id := range []string{"a1", "b1", "a2", "b2", "1", "2"} {
		tasks = append(tasks, fila.Task{ID: id, ReplaceKey: id[:len(id)-1]})
	}
	if _, err := dial(t, fila.Config{}, n).EnqueueBatch(t.Context(), "mail", tasks); err != nil {
		t.Fatal(err)
	}
	calls := n.count("EnqueueBatch")
	var added []string
	for _, task := range n.tasks {
		added = append(added, task.new.TaskId)
	}
	if !slices.Equal(added, []string{"b1", "a1", "a2", "b2", "1", "2"}) || calls != 3 {
		t.Errorf("%v, in %d calls", added, calls)
	}
}

func TestAGroupsSnoozeIsSentBeforeTheNextDequeue(t *testing.T) {
	n := startNode(t)
	client := dial(t, fila.Config{}, n)
	enqueue(t, client, 1)
	nacks := make(chan string, 1)
	n.on(func(_ string, request any) error {
		if nack, ok := request.(*filapb.NackRequest); ok {
			nacks <- fmt.Sprintf("%v %v %v %q after %d dequeue", nack.Snooze, nack.WholeGroup, nack.Delay.AsDuration(), nack.Reason, n.count("Dequeue"))
		}
		return nil
	}, nil)
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(context.Context, *fila.Delivery) ([]byte, error) {
		return nil, fila.SnoozeGroup(time.Hour, "")
	}})
	if got, want := <-nacks, `true true 1h0m0s "" after 1 dequeue`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestASnoozeCanBeWrappedOrOverruled(t *testing.T) {
	snooze := fila.Snooze(time.Second, "busy")
	for err, want := range map[error]bool{
		snooze: true, fmt.Errorf("shop: %w", snooze): true, nil: false, fila.Reject(snooze): false, fila.RetryAfter(0, snooze): false,
	} {
		if fila.IsSnooze(err) != want {
			t.Errorf("%T: want %v", err, want)
		}
	}
}

func TestAReplacedTaskLeadsToItsSuccessorThroughAPauseAndSnoozes(t *testing.T) {
	client := dial(t, fila.Config{Servers: startCluster(t).servers()})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	admin := filapb.NewAdminServiceClient(client.Conn())
	pause := func(paused bool) {
		check(admin.UpdateGroup(ctx, &filapb.UpdateGroupRequest{Queue: "mail", Group: "ana", Settings: &filapb.GroupSettings{Paused: new(paused)}}))
	}
	check(client.Enqueue(ctx, "mail", fila.Task{ID: "old", ReplaceKey: "page", Group: "ana"}))
	pause(true)
	check(client.OpenSet(ctx, fila.Set{Name: "year", Queue: "reports"}))
	check(client.OpenSet(ctx, fila.Set{Name: "may", Queue: "mail", Parent: "year", CountRedriven: true}))
	if may, err := client.CloseSet(ctx, "may"); may.Parent != "year" || !may.CountRedriven {
		t.Fatalf("%+v, %v", may, err)
	}
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, d *fila.Delivery) ([]byte, error) {
		if set, _ := d.FinishedSet(); set.Parent == "year" {
			d.Then("mail", fila.Task{ReplaceKey: "page", Group: "ana", Delay: time.Hour, MaxDelay: time.Millisecond})
		}
		if d.Snoozes < 2 {
			return nil, fila.Snooze(-time.Second, "not UTF-8: \xff")
		}
		return fmt.Append(nil, d.Attempt, d.Snoozes), nil
	}})
	var replaced *fila.ReplacedError
	if _, err := client.Wait(ctx, "mail", "old"); !errors.As(err, &replaced) || !errors.Is(err, fila.ErrCancelled) {
		t.Fatalf("got %v", err)
	}
	pause(false)
	if result, err := client.Wait(ctx, "mail", replaced.ReplacedBy); string(result) != "1 2" {
		t.Errorf("%q, %v", result, err)
	}
}

func TestASetHasOnlyOneParent(t *testing.T) {
	_, err := dial(t, fila.Config{}, startNode(t)).OpenSet(t.Context(), fila.Set{Name: "may", Parent: "a", FollowUp: fila.Task{Set: "b"}})
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("got %v", err)
	}
}
