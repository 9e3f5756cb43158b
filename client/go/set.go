package fila

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	setsOfPage  = 1000
	setWaitsMax = 2000 // with waitsMax, fewer than the 7,000 that a node holds. Further ones poll until they get a place
	setPollMax  = time.Second
)

// Set is a set of tasks to open. Tasks join it with Task.Set. When it is closed and its last member has ended, its
// follow-up task is added exactly once.
type Set struct {
	// 1-80 lower-case letters, digits, dots, underscores and dashes.
	Name string
	// The follow-up task, without ID and At, and its queue.
	Queue    string
	FollowUp Task
	// If the set is never closed, it is forgotten when nothing has happened to it for this long. Default: 7 days.
	AbandonAfter time.Duration
	// The follow-up task is a pending member of this other set from now on. If that does not exist or has finished, the
	// error is ErrSetNotOpen.
	Parent string
	// Add the follow-up task only once all members are done. The sets inside this one inherit that.
	RequireSuccess bool
	// It has no effect: a set always waits for a redriven member.
	CountRedriven bool
}

// SetState says how far a set is.
type SetState string

const (
	SetOpen     SetState = "open"
	SetClosed   SetState = "closed"   // it waits for its members
	SetFinished SetState = "finished" // its follow-up task was added
	SetFailed   SetState = "failed"   // it requires success, and only failed members are left
)

// ErrSetFailed is what WaitSet returns for a set in the state SetFailed. The set goes on if its members are redriven.
var ErrSetFailed = errors.New("the set requires success, but members have failed")

var setStates = map[filapb.SetState]SetState{
	filapb.SetState_SET_STATE_OPEN:     SetOpen,
	filapb.SetState_SET_STATE_CLOSED:   SetClosed,
	filapb.SetState_SET_STATE_FINISHED: SetFinished,
	filapb.SetState_SET_STATE_FAILED:   SetFailed,
}

// SetStatus is a set with its counts.
type SetStatus struct {
	Name  string
	State SetState
	// Its members. Dead, cancelled, purged and expired ones have failed.
	Pending, Done, Failed int64
	// Its follow-up task. Once the set has finished, Client.Wait returns the result of this task. Except in OpenSet,
	// TaskID can stand for the set's name, and finds the set even if a newer one has taken that.
	Queue, TaskID string
	// As in Set. Delivery.FinishedSet knows only Parent.
	Parent         string
	RequireSuccess bool
	CountRedriven  bool
}

func statusOf(set *filapb.TaskSet) SetStatus {
	return SetStatus{
		Name: set.GetName(), State: setStates[set.GetState()], Queue: set.GetQueue(), TaskID: set.GetTaskId(),
		Pending: int64(set.GetPending()), Done: int64(set.GetDone()), Failed: int64(set.GetFailed()),
		Parent: set.GetParent(), RequireSuccess: set.GetRequireSuccess(), CountRedriven: set.GetCountRedriven(),
	}
}

// OpenSet opens a set. Opening the same set again has no effect; if another one has the name, the error is ErrSetDiffers.
func (c *Client) OpenSet(ctx context.Context, set Set) (status SetStatus, err error) {
	set.FollowUp.Set = cmp.Or(set.FollowUp.Set, set.Parent)
	if set.Parent != "" && set.Parent != set.FollowUp.Set {
		return status, &Error{Code: codes.InvalidArgument, Message: "Parent differs from the set of the follow-up task"}
	}
	call := Enqueue{Queue: set.Queue, Tasks: []Task{set.FollowUp}, FollowUp: true}
	err = c.aroundEnqueue(ctx, call, func(ctx context.Context, tasks []Task) (err error) {
		set.FollowUp = tasks[0]
		status, err = c.openSet(ctx, set)
		return err
	})
	return status, err
}

func (c *Client) openSet(ctx context.Context, set Set) (SetStatus, error) {
	request := &filapb.OpenSetRequest{
		Name: set.Name, Queue: set.Queue, Task: set.FollowUp.message(),
		RequireSuccess: set.RequireSuccess, CountRedriven: set.CountRedriven,
	}
	request.Task.TaskId = set.FollowUp.ID // no new one: the cluster names this task
	if set.AbandonAfter != 0 {
		request.AbandonAfter = durationpb.New(set.AbandonAfter)
	}
	response, err := c.conn.sets().OpenSet(ctx, request)
	return statusOf(response.GetSet()), err
}

// CloseSet lets a set finish once no member is pending. Until then it takes new members, so a member can add more.
func (c *Client) CloseSet(ctx context.Context, name string) (SetStatus, error) {
	return c.CloseSetWith(ctx, name, CloseSetOptions{})
}

// CloseSetOptions override what keeps a set from finishing.
type CloseSetOptions struct {
	// Drop its RequireSuccess, so that it finishes although members have failed.
	AcceptFailures bool
	// Close a set that an outbox has opened, although rows for it may still come. Otherwise, that gets ErrSetFromOutbox.
	Force bool
}

// CloseSetWith is CloseSet with options. It also works on a closed set.
func (c *Client) CloseSetWith(ctx context.Context, name string, options CloseSetOptions) (SetStatus, error) {
	request := &filapb.CloseSetRequest{Name: name, AcceptFailures: options.AcceptFailures, Force: options.Force}
	response, err := c.conn.sets().CloseSet(ctx, request)
	return statusOf(response.GetSet()), err
}

// GetSet returns a set, or ErrSetNotFound. It is kept until 10 minutes after its follow-up task has ended.
func (c *Client) GetSet(ctx context.Context, name string) (SetStatus, error) {
	response, err := c.conn.sets().GetSet(ctx, &filapb.GetSetRequest{Name: name})
	return statusOf(response.GetSet()), err
}

// ListSets returns all sets that the caller may see, by name.
func (c *Client) ListSets(ctx context.Context) ([]SetStatus, error) {
	var sets []SetStatus
	for request := (&filapb.ListSetsRequest{PageSize: setsOfPage}); ; {
		response, err := c.conn.sets().ListSets(ctx, request)
		if err != nil {
			return nil, err
		}
		for _, set := range response.Sets {
			sets = append(sets, statusOf(set))
		}
		if request.PageToken = response.NextPageToken; request.PageToken == "" {
			return sets, nil
		}
	}
}

// DeleteSet forgets a set and its results, without adding its follow-up task. Its members stay in their queues.
func (c *Client) DeleteSet(ctx context.Context, name string) error {
	_, err := c.conn.sets().DeleteSet(ctx, &filapb.DeleteSetRequest{Name: name})
	if errors.Is(err, ErrSetNotFound) && outcomeUnknown(err) { // an attempt whose answer was lost has deleted it
		return nil
	}
	return err
}

// WaitSet waits until a set has finished, even if members have failed. If it requires success, the error is
// ErrSetFailed instead. It has no time limit but that of ctx. If that ends, it returns the last status that it has read,
// which can be 30 seconds old.
func (c *Client) WaitSet(ctx context.Context, name string) (SetStatus, error) {
	var set SetStatus
	read := func(wait time.Duration) (ended bool, err error) {
		response, err := c.conn.sets().GetSet(ctx, &filapb.GetSetRequest{Name: name, Wait: durationpb.New(wait)})
		if !temporary(err) {
			set = statusOf(response.GetSet())
		}
		return set.State == SetFinished || set.State == SetFailed, err
	}
	err := awaitEnd(ctx, func() (bool, error) {
		if set.State == "" { // a call that is cancelled while the node holds it brings no status
			if ended, err := read(0); ended || err != nil {
				return ended, err
			}
		}
		select {
		case c.setWaits <- struct{}{}:
			defer func() { <-c.setWaits }()
			return read(waitOfCallMax)
		case <-time.After(jitter(c.setPoll)): // thousands wait, so quicker polls would flood the node
			return read(0)
		case <-ctx.Done():
			return false, ctx.Err()
		}
	})
	switch {
	case temporary(err): // only the end of ctx stops the repeats
		return set, ctx.Err()
	case set.State == SetFailed:
		return set, fmt.Errorf("fila: set %s: %w", set.Name, ErrSetFailed)
	}
	return set, err
}

// FinishedSet returns the set whose follow-up task this is. For other tasks, ok is false.
func (d *Delivery) FinishedSet() (set SetStatus, ok bool) {
	name := d.Headers["fila-set"]
	done, doneErr := strconv.ParseInt(d.Headers["fila-set-done"], 10, 64)
	failed, failedErr := strconv.ParseInt(d.Headers["fila-set-failed"], 10, 64)
	if name == "" || doneErr != nil || failedErr != nil {
		return SetStatus{}, false
	}
	return SetStatus{Name: name, State: SetFinished, Done: done, Failed: failed, Queue: d.Queue, TaskID: d.ID, Parent: d.Set}, true
}

func (c *conn) sets() filapb.SetServiceClient { return filapb.NewSetServiceClient(c) }
