package fila

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

const (
	sharedBytesMax = 128 << 10
	// Larger tasks share requests only within their queue, so that a flood of them slows no other queue down.
	acrossBytesMax = 4 << 10
	// A batch waits this long for each task ahead, within these counts. Many callers need longer to come back.
	gatherOfTask       = 250 * time.Microsecond
	aheadMin, aheadMax = 16, 100
)

var (
	tasksField = (*filapb.EnqueueBatchRequest)(nil).ProtoReflect().Descriptor().Fields().ByName("tasks").Number()
	queueField = (*filapb.NewTask)(nil).ProtoReflect().Descriptor().Fields().ByName("queue").Number()
)

// sharing lets concurrent enqueues share a request, also for different queues.
//
// While two tasks or more are on their way, further ones gather in a batch. It leaves when the others are answered, when it
// is full, or after a few milliseconds. So one or two callers never wait, and a distant cluster costs no second round trip.
//
// Only a call's first attempt is shared. A caller that gets no receipt goes on alone, and so gets the errors of Enqueue.
type sharing struct {
	conn   *conn
	gather time.Duration    // gatherOfTask, except in tests
	mutex  sync.Mutex       // guards the lines and their batches
	lines  map[string]*line // by name, while they have tasks
}

type line struct {
	name string         // ownQueues for the small tasks of all queues, or the queue of large ones
	sent []*sharedBatch // and not answered, oldest first
	next *sharedBatch   // nil if nobody waits
}

// sharedBatch belongs to none of its callers, so it goes on until the last one has left.
type sharedBatch struct {
	members  []*member
	bytes    int
	deadline time.Time          // the latest
	timer    *time.Timer        // nil if it never had to wait
	cancel   context.CancelFunc // nil until it is sent
	ended    chan struct{}
	asleep   sync.WaitGroup // its callers, until they run again
	failure  *Error         // once it has ended
}

type member struct {
	queue   string
	encoded []byte // its task. This outlives the caller's payload
	receipt *filapb.Receipt
}

// attempt is the first one of any call. It uses alone for what can't be shared. ctx must have a deadline.
func (s *sharing) attempt(ctx context.Context, request, response any, size int, options []grpc.CallOption, alone func() *Error) *Error {
	enqueue, _ := request.(*filapb.EnqueueRequest)
	answer, _ := response.(*filapb.EnqueueResponse)
	if answer == nil || !fitsInBatch(enqueue, size) || hasOwnSettings(ctx, options) || ctx.Err() != nil {
		return alone()
	}
	encoded, err := proto.Marshal(enqueue.Task)
	if err != nil {
		return alone()
	}
	own := &member{queue: enqueue.Queue, encoded: encoded}
	deadline, _ := ctx.Deadline()
	line, batch, isAlone := s.join(own, size, deadline)
	if isAlone {
		failure := alone()
		s.release(line, batch, failure)
		return failure
	}
	select {
	case <-batch.ended:
		batch.asleep.Done()
	case <-ctx.Done():
		batch.asleep.Done()
		failure := errorOf(status.FromContextError(ctx.Err()).Err())
		failure.OutcomeUnknown = s.leave(line, batch, own)
		return failure
	}
	if batch.failure != nil && batch.failure.retry {
		return batch.failure.clone()
	}
	if answer.Receipt = own.receipt; own.receipt == nil {
		return alone()
	}
	return nil
}

func fitsInBatch(request *filapb.EnqueueRequest, size int) bool {
	return request.GetTask() != nil && request.Task.Queue == "" && !request.TemporaryQueue && size <= uploadBytesMin &&
		request.Queue != ownQueues && utf8.ValidString(request.Queue)
}

// hasOwnSettings reports whether a call has metadata, or other options than the one that every stub adds.
func hasOwnSettings(ctx context.Context, options []grpc.CallOption) bool {
	_, hasMetadata := metadata.FromOutgoingContext(ctx)
	return hasMetadata || slices.ContainsFunc(options, func(option grpc.CallOption) bool { return option != grpc.StaticMethod() })
}

// join adds a task to the next batch. If it need not wait and has no company, its caller sends it, and calls release.
func (s *sharing) join(own *member, size int, deadline time.Time) (l *line, batch *sharedBatch, isAlone bool) {
	name := ownQueues
	if size > acrossBytesMax {
		name = own.queue
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if l = s.lines[name]; l == nil {
		l = &line{name: name}
		s.lines[name] = l
	}
	if l.next == nil {
		l.next = &sharedBatch{ended: make(chan struct{})}
	}
	batch = l.next
	batch.asleep.Add(1)
	batch.members, batch.bytes = append(batch.members, own), batch.bytes+size
	if deadline.After(batch.deadline) {
		batch.deadline = deadline
	}
	if batch.bytes >= sharedBytesMax || len(batch.members) == tasksOfCallMax || !l.isBusy() {
		if len(batch.members) == 1 {
			return l, l.take(), true
		}
		s.sendNext(l)
	} else if batch.timer == nil {
		batch.timer = time.AfterFunc(s.gather*time.Duration(min(max(l.ahead(), aheadMin), aheadMax)), func() { s.sendIfWaiting(l, batch) })
	}
	return l, batch, false
}

func (s *sharing) sendIfWaiting(l *line, batch *sharedBatch) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if l.next == batch {
		s.sendNext(l)
	}
}

// leave reports whether the task was sent. If not, it never will be.
func (s *sharing) leave(l *line, batch *sharedBatch, own *member) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	batch.members = slices.DeleteFunc(batch.members, func(each *member) bool { return each == own })
	if len(batch.members) == 0 && batch.cancel != nil {
		batch.cancel()
	} else if len(batch.members) == 0 && l.next == batch {
		l.next = nil
	}
	return batch.cancel != nil
}

// sendNext needs the mutex.
func (s *sharing) sendNext(l *line) {
	batch := l.take()
	members := slices.Clone(batch.members)
	ctx, cancel := context.WithDeadline(context.Background(), batch.deadline)
	batch.cancel = cancel
	go func() {
		defer cancel()
		request, response := requestOf(members, batch.bytes), &filapb.EnqueueBatchResponse{}
		batch.failure = s.conn.attempt(ctx, quickLane, 0, batch.bytes, filapb.QueueService_EnqueueBatch_FullMethodName, request, response, nil)
		for i, result := range response.Results {
			members[i].receipt = result.GetReceipt()
		}
		close(batch.ended)
		batch.asleep.Wait()
		yieldWhileChanging(func() int { return s.waiting(l) }) // those that were just woken add their next tasks
		s.release(l, batch, batch.failure)
	}()
}

// requestOf can reorder the members. Their results come in the new order.
func requestOf(members []*member, bytes int) *filapb.EnqueueBatchRequest {
	request := &filapb.EnqueueBatchRequest{Queue: members[0].queue}
	if slices.ContainsFunc(members, func(each *member) bool { return each.queue != request.Queue }) {
		request.Queue = ownQueues
		// Queue by queue, which costs a node the least.
		slices.SortStableFunc(members, func(one, other *member) int { return cmp.Compare(one.queue, other.queue) })
	}
	tasks := make([]byte, 0, bytes)
	for _, each := range members {
		task := each.encoded
		if request.Queue == ownQueues {
			task = protowire.AppendString(protowire.AppendTag(task, queueField, protowire.BytesType), cmp.Or(each.queue, "default"))
		}
		tasks = protowire.AppendBytes(protowire.AppendTag(tasks, tasksField, protowire.BytesType), task)
	}
	request.ProtoReflect().SetUnknown(tasks)
	return request
}

func (s *sharing) waiting(l *line) int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if l.next == nil {
		return 0
	}
	return len(l.next.members)
}

// release lets the next batch go. If the node has failed, that ends its attempt too, so that its callers learn why.
func (s *sharing) release(l *line, batch *sharedBatch, failure *Error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	l.sent = slices.DeleteFunc(l.sent, func(each *sharedBatch) bool { return each == batch })
	switch {
	case l.next == nil || l.isBusy():
	case failure != nil && failure.Code == codes.Unavailable:
		l.next.failure = failure.clone()
		l.next.failure.OutcomeUnknown = false
		close(l.next.ended)
		l.next = nil
	default:
		s.sendNext(l)
	}
	if len(l.sent) == 0 {
		delete(s.lines, l.name)
	}
}

func (l *line) isBusy() bool { return l.ahead() > 1 }

// ahead counts the tasks of the last two requests that are on their way.
func (l *line) ahead() (tasks int) {
	for _, batch := range l.sent[max(len(l.sent)-2, 0):] {
		tasks += len(batch.members)
	}
	return tasks
}

func (l *line) take() *sharedBatch {
	batch := l.next
	l.sent, l.next = append(l.sent, batch), nil
	if batch.timer != nil {
		batch.timer.Stop()
	}
	return batch
}

func (e *Error) clone() *Error {
	own := *e
	own.Metadata = maps.Clone(e.Metadata)
	return &own
}
