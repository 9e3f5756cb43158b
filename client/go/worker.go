package fila

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	dequeueWaitMax = 20 * time.Second
	unsettledMax   = 5000            // tasks whose handlers have ended; more handlers have to wait
	cleanUpMax     = time.Second     // for handlers to return after the grace period, before other workers get their tasks
	tidyUpMax      = 5 * time.Second // for the calls of a stopped worker that no verdict depends on; it outlasts an election
)

// Worker runs a handler for each task of a queue. While a handler runs, the worker extends the lease of its task.
type Worker struct {
	Client  *Client
	Queue   string // default: "default"
	Handler Handler
	// How many handlers can run at the same time. Default: 1.
	Concurrency int
	// How soon another worker gets a task if this one dies. Default: the queue's lease.
	Lease time.Duration
	// Shown to people. Default: the name of the host and the process id.
	Name string
	// How long running handlers have to finish once the worker is stopped. Then their contexts end with ErrStopped, and
	// within a second their tasks are returned, which counts as an attempt. Default: no limit. Negative: no time at all.
	Grace time.Duration
	// A handler is stuck if it still runs this long after its context has ended. When stuck handlers leave no room for
	// another one, Run returns ErrStuck. A stopped worker does not wait for them. Default: 30 s. Negative: never.
	StuckAfter time.Duration
}

// ErrStuck is why Run has ended: no task could start, because all handlers ignored the end of their contexts. Go can't end
// their goroutines, so exit, and let a supervisor restart the program.
var ErrStuck = errors.New("fila: the worker is stuck")

// ErrUnconfirmed is from a Run that was stopped while no node answered. Tasks that are done may run again.
var ErrUnconfirmed = errors.New("fila: the worker stopped before all its acks were confirmed")

// Run handles tasks until ctx ends. Then it takes no more tasks, returns those that it has not begun, waits for the running
// handlers, and returns nil. Grace and StuckAfter limit that wait. While no node can be reached, it waits. It stops by
// itself, and returns an error, only if it can't work: with ErrStuck, or because a call fails for a reason that does not
// pass, such as a missing permission.
//
// A stopped worker tries to deliver its acks until Grace is over, or for a minute if it has none. If that fails, it returns
// ErrUnconfirmed.
func (w *Worker) Run(ctx context.Context) error {
	if w.Handler == nil { // or else each task would fail until it is a dead letter
		return errors.New("fila: the worker has no Handler")
	}
	r := newRun(*w)
	var stop, abandon, giveUp context.CancelFunc
	r.givenUp, giveUp = context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	r.settler = newSettler(r.givenUp, r.api, r.Queue)
	var endGrace context.CancelCauseFunc
	r.stop, stop = context.WithCancel(ctx)
	r.graceOver, endGrace = context.WithCancelCause(context.WithoutCancel(ctx))
	r.abandoned, abandon = context.WithCancel(context.Background())
	defer endGrace(nil)
	if r.Grace != 0 {
		context.AfterFunc(r.stop, func() {
			if r.waitUnlessAbandoned(r.Grace) {
				endGrace(ErrStopped)
				r.waitUnlessAbandoned(cleanUpMax)
				abandon()
			}
		})
	}
	err := r.takeTasks()
	stop()
	stopped := time.Now()
	r.places.await(context.Background(), func(now usage) bool { return now.running == now.stuck })
	abandon()
	graceLeft := noLimit
	if r.Grace != 0 {
		graceLeft = max(r.Grace, 0) - time.Since(stopped)
	}
	defer time.AfterFunc(stopPatience(graceLeft), giveUp).Stop()
	go func() {
		r.verdicts.Wait() // also beyond their leases, which a restarted cluster keeps for a while
		_ = sleep(r.givenUp, tidyUpMax)
		giveUp()
	}()
	r.places.await(context.Background(), func(now usage) bool { return now.tasks == 0 })
	if count := r.unconfirmed.Load(); err == nil && count > 0 {
		return fmt.Errorf("%w; tasks that may run again: %d", ErrUnconfirmed, count)
	}
	return err
}

// run is a running Worker. Only Lease can still be unset.
type run struct {
	Worker
	stop        context.Context // ends when the worker takes no more tasks
	graceOver   context.Context // ends when the handlers have to stop; the parent of their contexts
	abandoned   context.Context // ends when the worker stops waiting for cancelled handlers
	givenUp     context.Context // ends when the worker no longer waits for nodes
	unconfirmed atomic.Int64    // acks that it has given up
	verdicts    sync.WaitGroup  // of tasks that have begun, until they are settled
	api         filapb.QueueServiceClient
	info        *filapb.WorkerInfo
	logger      *slog.Logger
	settler     *settler
	quickAcks   quickAcks
	places      *places
	late        *places       // its tasks are done and not yet confirmed, although their leases have ended
	unsettled   chan struct{} // one element per task whose handler has ended
}

func newRun(w Worker) *run {
	w.Concurrency = max(w.Concurrency, 1)
	w.StuckAfter = cmp.Or(w.StuckAfter, 30*time.Second)
	info := newWorkerInfo()
	if w.Name == "" {
		w.Name = fmt.Sprintf("%s-%d", info.Host, os.Getpid())
	}
	return &run{
		Worker: w, api: w.Client.api, info: info, logger: w.Client.conn.logger.With("queue", cmp.Or(w.Queue, "default")),
		places: newPlaces(), late: newPlaces(), unsettled: make(chan struct{}, unsettledMax),
		quickAcks: quickAcks{rule: slowGroup{oneSlot: w.Concurrency == 1}},
	}
}

// waitUnlessAbandoned reports whether the whole time has passed.
func (r *run) waitUnlessAbandoned(duration time.Duration) bool {
	select {
	case <-time.After(duration):
		return true
	case <-r.abandoned.Done():
		return false
	}
}

// takeTasks starts a handler for each task, until the worker is stopped or can't work.
func (r *run) takeTasks() error {
	for {
		now := r.places.await(r.stop, func(now usage) bool { return now.held < r.Concurrency || now.stuck == r.Concurrency })
		if r.stop.Err() != nil {
			return nil
		}
		if now.stuck == r.Concurrency {
			return fmt.Errorf("%w: all %d handlers still run, %v after their contexts ended", ErrStuck, now.stuck, r.StuckAfter)
		}
		if now.held > 0 { // handlers that began together often end together
			yieldWhileChanging(func() int { return r.places.get().held })
		}
		free := r.Concurrency - r.places.get().held // not those that become free during the wait: their acks are unanswered
		r.quickAcks.await(r.stop, r.settler)
		leased, term, err := r.dequeue(min(free, tasksOfCallMax))
		if err != nil && r.stop.Err() == nil {
			return err
		}
		r.places.add(usage{tasks: len(leased), held: len(leased), running: len(leased)})
		r.quickAcks.began(leased)
		for _, task := range leased {
			go func() {
				defer r.places.add(usage{tasks: -1})
				r.handle(task, term)
			}()
		}
	}
}

// dequeue waits for tasks, and returns them with the term of their leases. If it fails or the
// worker is stopped, it returns no tasks, and leaves none leased.
func (r *run) dequeue(tasksMax int) ([]*filapb.LeasedTask, leaseTerm, error) {
	request := &filapb.DequeueRequest{
		Queue: r.Queue, MaxTasks: uint32(tasksMax), WorkerId: r.Name, LeaseDuration: durationpb.New(r.Lease),
		Wait: durationpb.New(min(dequeueWaitMax, cmp.Or(r.Lease, usualLease)/3)), WorkerInfo: r.info,
	}
	for r.stop.Err() == nil {
		request.RequestId = rand.Text() // a repeat with the same id returns the same leases
		began := time.Now()
		response, err := r.api.Dequeue(r.stop, request, r.behindLateAcks())
		unanswered := outcomeUnknown(err)
		for temporary(err) && r.stop.Err() == nil {
			response, err = r.api.Dequeue(r.stop, request, r.behindLateAcks())
			unanswered = unanswered || outcomeUnknown(err)
		}
		if err != nil {
			if unanswered {
				r.inBackground(func() { r.giveBackUnanswered(request) })
			}
			return nil, leaseTerm{}, err
		}
		tasks := response.Tasks
		if len(tasks) == 0 {
			continue
		}
		term := termOf(r.Lease, tasks[0], began)
		// After many attempts or a long download, the leases may be about to expire.
		if time.Since(began) > term.length*2/3 {
			term = termOf(term.length, tasks[0], time.Now())
			tasks = r.renew(tasks, term.length)
		}
		if r.stop.Err() != nil {
			r.inBackground(func() { r.giveBack(tasks) })
		} else if len(tasks) > 0 {
			return tasks, term, nil
		}
	}
	return nil, leaseTerm{}, nil
}

// inBackground lets a stopping worker return tasks while it waits for its handlers.
func (r *run) inBackground(giveBack func()) {
	r.places.add(usage{tasks: 1})
	go func() {
		defer r.places.add(usage{tasks: -1})
		giveBack()
	}()
}

// extension names the worker, so that it stays in the list of workers while it is too busy to ask for tasks.
func (r *run) extension(lease time.Duration, leases ...*filapb.LeaseRef) *filapb.ExtendLeaseRequest {
	return &filapb.ExtendLeaseRequest{
		Queue: r.Queue, Leases: leases, LeaseDuration: durationpb.New(lease), WorkerId: r.Name, WorkerInfo: r.info,
	}
}

// renew extends the leases of tasks that have arrived late, and returns those that the worker still has.
func (r *run) renew(tasks []*filapb.LeasedTask, lease time.Duration) (live []*filapb.LeasedTask) {
	ctx, cancel := context.WithTimeout(r.stop, lease*2/3)
	defer cancel()
	response, err := r.api.ExtendLease(ctx, r.extension(lease, leasesOf(tasks)...))
	if err != nil {
		r.giveBack(tasks)
	}
	for i, result := range response.GetResults() {
		if result.Status == filapb.AckStatus_ACK_STATUS_OK {
			live = append(live, tasks[i])
		}
	}
	if len(live) < len(tasks) && r.stop.Err() == nil {
		r.logger.Warn("fila: tasks arrived too late for their lease, and are delivered again", "lease", lease, "tasks", len(tasks)-len(live))
	}
	return live
}

// giveBackUnanswered returns the tasks of a Dequeue whose answer was lost. A repeat finds them. It asks for no more than
// one task, because if nothing was leased before, it may lease one now.
func (r *run) giveBackUnanswered(request *filapb.DequeueRequest) {
	ctx, cancel := context.WithTimeout(r.givenUp, settleTimeout)
	defer cancel()
	request.Wait, request.MaxTasks = nil, 1
	response, err := r.api.Dequeue(ctx, request, r.behindLateAcks())
	if err != nil {
		r.logger.Warn("fila: some tasks may stay leased until their leases expire", "error", err)
		return
	}
	r.giveBack(response.Tasks)
}

// giveBack returns tasks that were not begun. Their attempts don't count.
func (r *run) giveBack(tasks []*filapb.LeasedTask) {
	if len(tasks) == 0 {
		return
	}
	request := &filapb.NackRequest{Queue: r.Queue, Leases: leasesOf(tasks), NotBegun: true}
	ctx, cancel := context.WithTimeout(r.givenUp, settleTimeout)
	defer cancel()
	if _, err := r.api.Nack(ctx, request); err != nil {
		r.logger.Warn("fila: tasks stay leased until their leases expire", "tasks", len(tasks), "error", err)
	}
}
