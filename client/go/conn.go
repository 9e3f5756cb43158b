package fila

import (
	"context"
	"log/slog"
	random "math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	// A node that has not answered after this time, plus the time to send the request and the time that it allows the
	// node to wait, is taken to hang. The next attempt can reach another one.
	attemptTimeout = 10 * time.Second
	attemptTimeMin = 50 * time.Millisecond // an attempt with less would only make the outcome unknown
	pauseMin       = 10 * time.Millisecond // between attempts; grows by half each time
	pauseMax       = 500 * time.Millisecond
	retryAfterMax  = time.Second // no longer pauses, even if a node asks for them: the cause may end earlier
	silenceMax     = time.Second // calls that wait for longer are worth a warning
	warningsApart  = 10 * time.Second
	uploadBytesMin = 16 << 10 // larger requests use the upload lane
)

// conn sends each call to the leader if possible, and repeats it until its outcome is known or its time is over. It
// implements grpc.ClientConnInterface, so generated stubs can use it.
type conn struct {
	cluster    *cluster
	sharing    *sharing
	timeout    time.Duration
	logger     *slog.Logger
	lastWarned atomic.Int64 // Unix time in nanoseconds
	warned     sync.Map     // the reasons of the nodes' warnings that were logged
}

// tryFor is a call option that replaces the client's timeout. An attempt that has begun gets the time to send its request.
type tryFor struct {
	grpc.EmptyCallOption
	time.Duration
}

// untilRefused is a call option that makes RESOURCE_EXHAUSTED end the call, so that it does not wait for room.
type untilRefused struct{ grpc.EmptyCallOption }

// heldBy is a call option whose function runs before each attempt, once there is a node to call. It can block until ctx ends.
type heldBy struct {
	grpc.EmptyCallOption
	wait func(ctx context.Context)
}

// Invoke implements grpc.ClientConnInterface. It returns an *Error.
func (c *conn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	request = withIDs(request)
	wait, size := waitOf(request), sizeOf(request)
	timeout, grace := wait+c.timeout, time.Duration(0)
	for _, option := range options {
		if option, ok := option.(tryFor); ok {
			timeout, grace = option.Duration, uploadTime(size)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+grace)
	defer cancel()
	began := time.Now()
	unknown := false
	alone := func() *Error {
		return c.attempt(ctx, laneOf(wait, size), wait, size, method, request, response, options)
	}
	attempt := func() *Error { return c.sharing.attempt(ctx, request, response, size, options, alone) }
	for pause := pauseMin; ; pause, attempt = min(pause*3/2, pauseMax), alone {
		failure := attempt()
		if failure == nil {
			c.logWarnings(ctx, request, response)
			return nil
		}
		unknown = failure.OutcomeUnknown || unknown && !failure.provesNothingDone()
		failure.OutcomeUnknown = unknown
		if c.cluster.open.Err() != nil { // the client was closed
			failure.retry = false
		}
		if !failure.retry || failure.Code == codes.ResourceExhausted && slices.Contains(options, grpc.CallOption(untilRefused{})) {
			return failure
		}
		if time.Since(began) > wait+silenceMax {
			c.warnOfWait(ctx, method, failure)
		}
		if time.Since(began) > timeout {
			failure.gaveUp = context.DeadlineExceeded
			return failure
		}
		if err := sleep(ctx, pauseAfter(failure, pause)); err != nil {
			failure.gaveUp = err
			return failure
		}
	}
}

// attempt makes the call once. It returns nil after a success.
func (c *conn) attempt(ctx context.Context, lane lane, wait time.Duration, size int, method string, request, response any, options []grpc.CallOption) *Error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout+uploadTime(size)+wait)
	defer cancel()
	if lane == waitingLane {
		size = 0 // the request arrives long before the answer
	}
	var reached peer.Peer
	node := c.cluster.choose(ctx)
	for _, option := range options {
		if option, ok := option.(heldBy); ok {
			option.wait(ctx)
		}
	}
	version := node.security.version()
	link, release, err := node.link(lane, size)
	if err == nil {
		defer release()
		err = noteSeenVoters(node.nameCluster(ctx), link, request)
	}
	if err == nil {
		err = link.Invoke(node.nameCluster(ctx), method, request, response, append(slices.Clip(options), grpc.Peer(&reached))...)
	}
	if err == nil {
		return nil
	}
	failure := errorOf(err)
	node.reconsider(failure, link, version)
	if failure.Reason == "WRONG_CLUSTER" {
		node.askSoon()
	}
	if reached.Addr == nil { // the call was never sent
		failure.OutcomeUnknown = false
	}
	return failure
}

func laneOf(wait time.Duration, size int) lane {
	switch {
	case wait > 0:
		return waitingLane
	case size > uploadBytesMin:
		return uploadLane
	}
	return quickLane
}

// NewStream implements grpc.ClientConnInterface. Streams are not repeated, so each begins with the newest files.
func (c *conn) NewStream(ctx context.Context, stream *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	node := c.cluster.choose(ctx)
	files := node.security.reread()
	link, release, err := node.link(waitingLane, 0)
	for err == nil && node.retireIfOutdated(link, files) {
		release()
		files = node.security.reread()
		link, release, err = node.link(waitingLane, 0)
	}
	if err == errForgotten { // since it was chosen
		return c.NewStream(ctx, stream, method, options...)
	}
	if err != nil {
		return nil, err
	}
	release = sync.OnceFunc(release)
	opened, err := link.NewStream(node.nameCluster(ctx), stream, method, append(slices.Clip(options), grpc.OnFinish(func(error) { release() }))...)
	if err != nil {
		release()
	}
	return opened, err
}

// warnOfWait writes at most one warning per period, however many calls wait.
func (c *conn) warnOfWait(ctx context.Context, method string, failure *Error) {
	now, last := time.Now().UnixNano(), c.lastWarned.Load()
	if now-last >= int64(warningsApart) && c.lastWarned.CompareAndSwap(last, now) {
		c.logger.WarnContext(ctx, "fila: calls have to wait", "call", method[strings.LastIndex(method, "/")+1:], "error", failure)
	}
}

// waitOf returns how long the request allows a node to wait before it answers.
func waitOf(request any) time.Duration {
	if waits, ok := request.(interface{ GetWait() *durationpb.Duration }); ok {
		return waits.GetWait().AsDuration()
	}
	return 0
}

func sizeOf(request any) int {
	message, _ := request.(proto.Message)
	return proto.Size(message)
}

// withIDs returns the request with an id for everything that needs one, so that a repeat has no second effect. The
// caller's request stays as it is, for other calls, also if an attempt has to fill in the voters that it has seen.
func withIDs(request any) any {
	message, ok := request.(proto.Message)
	if !ok || len(missingIDs(message)) == 0 && len(withoutRequestID(message)) == 0 && missingSeenIndex(message) == nil {
		return request
	}
	message = proto.Clone(message)
	for _, id := range missingIDs(message) {
		*id = newID()
	}
	if tasks := withoutRequestID(message); len(tasks) > 0 {
		id := newID() // one for all, because a task id can come twice
		for _, task := range tasks {
			task.RequestId = id
		}
	}
	return message
}

func withoutRequestID(request proto.Message) (tasks []*filapb.NewTask) {
	switch request := request.(type) {
	case *filapb.EnqueueRequest:
		if request.Task != nil && request.Task.RequestId == "" {
			tasks = append(tasks, request.Task)
		}
	case *filapb.EnqueueBatchRequest:
		for _, task := range request.Tasks {
			if task.RequestId == "" {
				tasks = append(tasks, task)
			}
		}
	}
	return tasks
}

func missingIDs(request proto.Message) []*string {
	var ids []*string
	switch request := request.(type) {
	case *filapb.EnqueueRequest:
		if request.Task != nil {
			ids = append(ids, &request.Task.TaskId)
		}
	case *filapb.EnqueueBatchRequest:
		for _, task := range request.Tasks {
			ids = append(ids, &task.TaskId)
		}
	case *filapb.DequeueRequest:
		ids = append(ids, &request.RequestId)
	case *filapb.PurgeQueueRequest:
		ids = append(ids, &request.RequestId)
	case *filapb.RedriveTasksRequest:
		ids = append(ids, &request.RequestId)
	case *filapb.RerunTaskRequest:
		ids = append(ids, &request.NewTaskId, &request.RequestId)
	case *filapb.RunScheduleRequest:
		ids = append(ids, &request.TaskId, &request.RequestId)
	}
	return slices.DeleteFunc(ids, func(id *string) bool { return *id != "" })
}

// jitter returns between half of the pause and all of it.
func jitter(pause time.Duration) time.Duration { return pause/2 + random.N(pause/2) }

// pauseAfter returns how long to wait before the next attempt.
func pauseAfter(failure *Error, pause time.Duration) time.Duration {
	return max(jitter(pause), min(failure.RetryAfter, retryAfterMax))
}

// sleep returns early with an error if ctx ends, and at once if the pause would leave no time for an attempt.
func sleep(ctx context.Context, pause time.Duration) error {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < pause+attemptTimeMin {
		return context.DeadlineExceeded
	}
	select {
	case <-time.After(pause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
