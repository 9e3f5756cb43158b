package fila_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

func TestAHandlerCanReportWithoutAWorker(t *testing.T) {
	task := fila.Delivery{}
	task.Progress(1, 2, "half")
	if set, ok := task.FinishedSet(); ok {
		t.Errorf("a plain task follows %v", set)
	}
}

func TestAWaitForASetAsksTheNodeToWaitAndDoesNotSpin(t *testing.T) {
	node := startNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	began := time.Now()
	node.on(func(_ string, request any) error {
		if get, ok := request.(*filapb.GetSetRequest); ok && get.Wait.AsDuration() == 0 && node.count("GetSet") > 1 {
			t.Error("it polls")
		}
		if node.count("GetSet") == 15 {
			cancel()
		}
		return nil
	}, nil)
	set, err := dial(t, fila.Config{}, node).WaitSet(ctx, "album")
	if took := time.Since(began); err != context.Canceled || set.State != fila.SetOpen || took < 300*time.Millisecond {
		t.Errorf("%+v, %v, after %v", set, err, took)
	}
}

func TestACancelledWaitForASetReturnsItsStatus(t *testing.T) {
	node := startNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	node.on(func(_ string, request any) error {
		if get, ok := request.(*filapb.GetSetRequest); ok && get.Wait.AsDuration() > 0 {
			cancel()
			<-t.Context().Done()
		}
		return nil
	}, nil)
	set, err := dial(t, fila.Config{}, node).WaitSet(ctx, "album")
	if err != context.Canceled || set.State != fila.SetOpen || node.count("GetSet") != 2 {
		t.Errorf("%+v, %v, after %d calls", set, err, node.count("GetSet"))
	}
}

func TestAWaitForAFinishedSetTakesOneCall(t *testing.T) {
	node := startNode(t)
	set, err := dial(t, fila.Config{}, node).WaitSet(t.Context(), "finished")
	if err != nil || set.State != fila.SetFinished || node.count("GetSet") != 1 {
		t.Errorf("%+v, %v, after %d calls", set, err, node.count("GetSet"))
	}
}

func TestAWaitForASetWithoutAPlacePollsSlowly(t *testing.T) {
	const poll = 200 * time.Millisecond
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	client.LimitSetWaits(0)
	client.PollSetsEvery(poll)
	ctx, cancel := context.WithCancel(t.Context())
	node.on(func(string, any) error {
		if node.count("GetSet") == 4 {
			cancel()
		}
		return nil
	}, nil)
	began := time.Now()
	set, err := client.WaitSet(ctx, "album")
	if took := time.Since(began); err != context.Canceled || set.State != fila.SetOpen || took < 3*poll/2 {
		t.Errorf("%+v, %v, after %v", set, err, took)
	}
}

func TestAWaitForASetTakesAPlaceThatBecomesFree(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	client.LimitSetWaits(1)
	client.PollSetsEvery(time.Hour)
	var waits sync.WaitGroup
	defer waits.Wait()
	calls := make(chan *filapb.GetSetRequest, 4)
	node.on(func(_ string, request any) error {
		if get, ok := request.(*filapb.GetSetRequest); ok {
			if calls <- get; get.Wait.AsDuration() > 0 {
				<-t.Context().Done()
			}
		}
		return nil
	}, nil)
	start := func(name string) context.CancelFunc {
		ctx, cancel := context.WithCancel(t.Context())
		waits.Go(func() { _, _ = client.WaitSet(ctx, name) })
		receive(t, calls) // its first read
		return cancel
	}
	endFirst := start("first")
	defer endFirst()
	receive(t, calls) // so it has the place
	defer start("second")()
	endFirst()
	if call := receive(t, calls); call.Name != "second" || call.Wait.AsDuration() == 0 {
		t.Errorf("got %v", call)
	}
}

func TestWaitsForSetsHoldUpNoOtherWait(t *testing.T) {
	const count = 4000 // as many as there are places for results
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	client.PollSetsEvery(time.Millisecond)
	ctx, cancel := context.WithCancel(t.Context())
	var waits sync.WaitGroup
	defer waits.Wait()
	defer cancel()
	var seen sync.Map
	held, asked := make(chan bool, count), make(chan bool, 1)
	node.on(func(method string, request any) error {
		if get, ok := request.(*filapb.GetSetRequest); ok && get.Name != "finished" {
			if _, again := seen.LoadOrStore(get.Name, true); again || get.Wait.AsDuration() > 0 {
				select {
				case held <- true:
				default:
				}
				<-ctx.Done()
			}
		} else if method == "WaitTask" && node.count(method) == 1 {
			asked <- true
		}
		return nil
	}, nil)
	for number := range count {
		waits.Go(func() { _, _ = client.WaitSet(ctx, strconv.Itoa(number)) })
		if number >= 100 { // or their first reads could time out on a slow machine
			receive(t, held)
		}
	}
	for range 100 {
		receive(t, held)
	}
	waits.Go(func() { _, _ = client.Wait(ctx, "mail", "0") })
	receive(t, asked)
	if set, err := client.WaitSet(ctx, "finished"); err != nil || set.State != fila.SetFinished {
		t.Errorf("%+v, %v", set, err)
	}
}

func checkSetMembers(t *testing.T, servers []string) {
	ctx, check := t.Context(), succeeds(t)
	var log strings.Builder
	client, err := fila.Dial(fila.Config{Servers: servers, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	check(client, err)
	defer client.Close()
	list := func(name string, states ...fila.MemberState) (members []fila.SetMember) {
		for member, err := range client.SetMembers(ctx, name, states...) {
			check(member, err)
			members = append(members, member)
		}
		return members
	}

	set, err := client.OpenSet(ctx, fila.Set{Name: "import", Queue: "imported", RequireSuccess: true})
	check(set, err)
	tasks := make([]fila.Task, 1002)
	for i := range tasks {
		tasks[i].Set = "import"
	}
	check(client.EnqueueBatch(ctx, "rows", tasks))
	check(client.CloseSet(ctx, "import"))
	api := filapb.NewQueueServiceClient(client.Conn())
	for _, most := range []uint32{1, 1000, 1} {
		leased, err := api.Dequeue(ctx, &filapb.DequeueRequest{Queue: "rows", MaxTasks: most})
		check(leased, err)
		var leases []*filapb.LeaseRef
		for _, task := range leased.Tasks {
			leases = append(leases, &filapb.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken})
		}
		if len(list("import", fila.MemberDone)) > 0 {
			check(api.Nack(ctx, &filapb.NackRequest{Queue: "rows", Leases: leases, Reject: true}))
			continue
		}
		leases[0].Result = []byte("42")
		check(api.Ack(ctx, &filapb.AckRequest{Queue: "rows", Leases: leases}))
	}
	if got, err := client.WaitSet(ctx, "import"); !errors.Is(err, fila.ErrSetFailed) || got.State != fila.SetFailed || !got.RequireSuccess {
		t.Errorf("%+v, %v", got, err)
	}
	members := list(set.TaskID)
	if result, err := members[0].Result(); len(members) != 1002 || string(result) != "42" || err != nil {
		t.Errorf("%d members, the first with %q, %v", len(members), result, err)
	}
	if _, err := members[1].Result(); !errors.Is(err, fila.ErrDead) {
		t.Errorf("got %v", err)
	}
	for _, change := range []func(context.Context, string) (int64, error){client.RedriveSetMembers, client.CancelSetMembers} {
		if count, err := change(ctx, "import"); count != 1001 || err != nil {
			t.Errorf("%d, %v", count, err)
		}
	}
	if got, err := client.CloseSetWith(ctx, "import", fila.CloseSetOptions{AcceptFailures: true}); got.State != fila.SetFinished {
		t.Errorf("%+v, %v", got, err)
	}

	relayed := &filapb.OpenSetRequest{Name: "relayed", Queue: "imported", Task: &filapb.NewTask{}, FromOutbox: true}
	check(filapb.NewSetServiceClient(client.Conn()).OpenSet(ctx, relayed))
	if _, err := client.CloseSet(ctx, "relayed"); !errors.Is(err, fila.ErrSetFromOutbox) {
		t.Errorf("got %v", err)
	}
	check(client.CloseSetWith(ctx, "relayed", fila.CloseSetOptions{Force: true}))
	if !strings.Contains(log.String(), "reason=SET_EMPTY set=relayed") {
		t.Errorf("the log has %q", log.String())
	}
}
