// Package filatest gives a test a real node of its own, from filad or from Docker.
//
//	node := filatest.New(t, filatest.Config{})
//	signUp(node.Client, "ana")
//	tasks := node.Enqueued(t, "mail")
//	ran, err := node.RunTasks(t.Context(), fila.Worker{Queue: "mail", Handler: send})
//
// It acts only on the node that it has started, and that node ends with the test's process, however that ends.
package filatest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"fila.example/fila/internal/bridge"
)

const (
	patience  = 2 * time.Minute
	startsMax = 5 // another program can take a port between our check and the node's start
)

var errEnded = errors.New("filatest: the node has ended")

// Config says how to run the node. The zero value takes $FILAD, or filad in $PATH, or else Docker.
type Config struct {
	// The path of filad.
	Filad string
	// Use Docker with this image, even if there is a filad. Default: $FILA_IMAGE, or "fila". It is never pulled.
	Image string
	// For the node, such as []string{"--max_attempts", "3"}.
	Flags []string
	// For Node.Client.
	Hooks []fila.Hook
}

// Node is a cluster of one node, on 127.0.0.1.
type Node struct {
	// Takes no address, certificate or token from the environment.
	Client *fila.Client
	// For fila.Config.Servers or FILA_SERVERS.
	Address string
	// Of the web page and the HTTP API.
	URL string

	process *process
	admin   filapb.AdminServiceClient
	closing sync.Once
}

// New starts a node that ends with the test. It fails the test if it can't.
func New(t testing.TB, config Config) *Node {
	t.Helper()
	node, err := Start(config)
	must(t, err)
	t.Cleanup(node.Close)
	return node
}

// Start starts a node for several tests, as in TestMain. It returns when the node can serve.
func Start(config Config) (node *Node, err error) {
	for range startsMax {
		if node, err = startOnce(config); err == nil || !strings.Contains(err.Error(), "in use") {
			break
		}
	}
	return node, err
}

func startOnce(config Config) (*Node, error) {
	id := 1000 + rand.Uint32N(999_000) // shows that the node at the port is ours
	p, err := launch(config, slices.Concat(config.Flags, []string{"--id", fmt.Sprint(id)}))
	if err != nil {
		return nil, err
	}
	var clusterID string
	if !p.await(func() bool { clusterID = clusterLedBy(id, p.grpc); return clusterID != "" }) {
		if p.runs() {
			return nil, fmt.Errorf("filatest: the node does not answer at %s; Docker must run on this machine\n%s", p.grpc, p.end())
		}
		return nil, fmt.Errorf("%w: %s", errEnded, p.end())
	}
	dialed, err := bridge.Dial(fila.Config{Servers: []string{p.grpc}, Hooks: config.Hooks}, clusterID)
	if err != nil {
		p.end()
		return nil, err
	}
	client := dialed.(*fila.Client)
	admin := filapb.NewAdminServiceClient(client.Conn())
	return &Node{Client: client, Address: p.grpc, URL: "http://" + p.http, process: p, admin: admin}, nil
}

// clusterLedBy returns the id of the cluster at the address, if that node leads it.
func clusterLedBy(id uint32, address string) string {
	quiet := slog.New(slog.DiscardHandler)
	dialed, err := bridge.Dial(fila.Config{Servers: []string{address}, Timeout: time.Second, Logger: quiet}, "")
	if err != nil {
		return ""
	}
	client := dialed.(*fila.Client)
	defer client.Close()
	status, _ := filapb.NewClusterServiceClient(client.Conn()).GetClusterStatus(context.Background(), &filapb.GetClusterStatusRequest{})
	if status.GetLeaderId() != id {
		return ""
	}
	return status.ClusterId
}

// Close ends the node and deletes its data. It can be repeated.
func (n *Node) Close() {
	n.closing.Do(func() {
		n.Client.Close()
		n.process.end()
	})
}

// Enqueued returns the queue's ready, delayed and running tasks, in the order in which they were added. It changes
// nothing. While a task is delayed, it has both At and Delay, which counts from its enqueue. It has no MaxDelay and no
// trace context.
func (n *Node) Enqueued(t testing.TB, queue string) (tasks []fila.Task) {
	t.Helper()
	must(t, n.checkRunning())
	request := &filapb.ListTasksRequest{Queue: queue, WithPayload: true, PageSize: 1000, Filter: &filapb.TaskFilter{
		States: []filapb.TaskState{filapb.TaskState_TASK_STATE_READY, filapb.TaskState_TASK_STATE_DELAYED, filapb.TaskState_TASK_STATE_LEASED},
	}}
	for {
		page, err := n.admin.ListTasks(context.Background(), request)
		must(t, unlessNoQueue(err))
		for _, listed := range page.GetTasks() {
			tasks = append(tasks, taskOf(listed))
		}
		if request.PageToken = page.GetNextPageToken(); request.PageToken == "" {
			return tasks
		}
	}
}

func taskOf(listed *filapb.ListedTask) fila.Task {
	found, added := listed.Task, listed.Task.EnqueueTime.AsTime()
	task := fila.Task{
		ID: found.TaskId, Payload: listed.Payload, Headers: listed.Headers, Priority: int(found.Priority),
		Group: found.Group, TimeLimit: found.TimeLimit.AsDuration(), Set: found.Set, ReplaceKey: found.ReplaceKey,
	}
	if found.State == filapb.TaskState_TASK_STATE_DELAYED {
		task.At, task.Delay = found.DueTime.AsTime(), found.DueTime.AsTime().Sub(added)
	}
	if found.ExpireTime != nil {
		task.TTL = found.ExpireTime.AsTime().Sub(added)
	}
	return task
}

// RunTasks runs the ready tasks of these workers, one at a time, and also those that they add. It returns how many are
// done. A handler's error or panic ends the call with an error, for errors.Is and errors.As; so does a snooze. That
// task then waits for a day, unless it is a dead letter.
//
// The tasks come from this node, wherever a worker's Client leads. That client only lends its hooks, and can be nil.
func (n *Node) RunTasks(ctx context.Context, workers ...fila.Worker) (done int, err error) {
	if len(workers) == 0 {
		return 0, errors.New("filatest: there are no workers to run the tasks")
	}
	for before := -1; done > before; {
		before = done
		for _, worker := range workers {
			if err := n.checkRunning(); err != nil {
				return done, err
			}
			if ran, err := bridge.RunNext(ctx, n.Client, worker); err != nil {
				return done, err
			} else if ran {
				done++
			}
		}
	}
	return done, nil
}

// RunDelayedTasks is like RunTasks, but first makes the delayed tasks ready, and those that wait for another attempt.
func (n *Node) RunDelayedTasks(ctx context.Context, workers ...fila.Worker) (done int, err error) {
	for _, worker := range workers {
		selection := &filapb.TaskSelection{Filter: &filapb.TaskFilter{}}
		for more := n.process.runs(); more; more = selection.PageToken != "" {
			page, err := n.admin.RunTasks(ctx, &filapb.RunTasksRequest{Queue: worker.Queue, Selection: selection})
			if unlessNoQueue(err) != nil {
				return 0, err
			}
			selection.PageToken = page.GetNextPageToken()
		}
	}
	return n.RunTasks(ctx, workers...)
}

// Clear deletes all schedules and sets, and all queues with their tasks and settings. It is for tests that share a node.
func (n *Node) Clear(t testing.TB) {
	t.Helper()
	must(t, n.checkRunning())
	ctx := context.Background() // that of t has ended by the time of its cleanups
	schedules, err := n.Client.ListSchedules(ctx)
	must(t, err)
	for _, schedule := range schedules {
		must(t, n.Client.DeleteSchedule(ctx, schedule.Name))
	}
	sets, err := n.Client.ListSets(ctx)
	must(t, err)
	for _, set := range sets {
		must(t, n.Client.DeleteSet(ctx, set.Name))
	}
	for {
		page, err := n.admin.ListQueues(ctx, &filapb.ListQueuesRequest{})
		if must(t, err); len(page.Queues) == 0 {
			return
		}
		for _, queue := range page.Queues {
			_, err := n.admin.DeleteQueue(ctx, &filapb.DeleteQueueRequest{Queue: queue.Queue, Force: true})
			must(t, unlessNoQueue(err)) // a temporary one can delete itself
		}
	}
}

// checkRunning only spares a long wait. It is the cluster's id that keeps the client from the port's next owner.
func (n *Node) checkRunning() error {
	if !n.process.runs() {
		return errEnded
	}
	return nil
}

func unlessNoQueue(err error) error {
	if errors.Is(err, fila.ErrQueueNotFound) {
		return nil
	}
	return err
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
