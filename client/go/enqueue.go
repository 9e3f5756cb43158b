package fila

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// Limits of one call, from queue.proto.
const (
	tasksOfCallMax = 1000
	bytesOfCallMax = 4<<20 - 64<<10 // leaves room for the rest of the request
)

// A batch is split so that each call ends well within its timeout, even on a slow uplink.
const (
	bytesOfFirstCall = 128 << 10
	bytesOfCallMin   = 16 << 10
	callsOfTimeout   = 6
)

// Task is a task to add. docs/reference/limits.md has the limits of all fields.
type Task struct {
	// Unique in the queue. Adding the same task again has no effect, until 10 minutes after it is done. But it brings
	// back a cancelled task or a dead letter. Default: a new UUID that sorts by time. Choose it yourself if you may have
	// to repeat a failed Enqueue.
	ID      string
	Payload []byte
	Headers map[string]string
	// Deliver the task after this delay, or at this time. Set at most one of them. Default: at once.
	// A negative delay or a time in the past also means at once.
	Delay time.Duration
	At    time.Time
	// 0-9. Higher priorities are delivered first.
	Priority int
	// If the task was not delivered within this time, delay included, it becomes a dead letter. It must be longer than
	// the delay. Default: that of the queue, which counts from when the task is due.
	TTL time.Duration
	// For example "customer-17". The groups of a queue share its workers.
	Group string
	// An attempt that takes longer than this fails: 1 s to 366 days. Default: that of the queue, which is none by default.
	TimeLimit time.Duration
	// The task becomes a member of this set. If that does not exist or has finished, the error is ErrSetNotOpen.
	Set string
	// A W3C trace context for the worker. Package filaotel fills it in.
	Traceparent, Tracestate string
	// The task replaces the queue's task with this key, unless that was ever delivered. Can't be used with Set.
	ReplaceKey string
	// With ReplaceKey: the task is due at most this long after the first of the tasks that replaced each other was added.
	// Default: no limit.
	MaxDelay time.Duration
}

func (t Task) message() *filapb.NewTask {
	t.identify()
	message := &filapb.NewTask{
		TaskId: t.ID, Payload: t.Payload, Headers: t.Headers, Priority: uint32(t.Priority), Group: t.Group, Set: t.Set,
		Traceparent: t.Traceparent, Tracestate: t.Tracestate, ReplaceKey: t.ReplaceKey,
	}
	if t.TTL != 0 {
		message.Ttl = durationpb.New(t.TTL)
	}
	if t.TimeLimit != 0 {
		message.TimeLimit = durationpb.New(t.TimeLimit)
	}
	if t.MaxDelay != 0 {
		message.MaxDelay = durationpb.New(t.MaxDelay)
	}
	switch {
	case !t.At.IsZero():
		message.Schedule = &filapb.NewTask_DeliverAt{DeliverAt: timestamppb.New(t.At)}
	case t.Delay > 0:
		message.Schedule = &filapb.NewTask_Delay{Delay: durationpb.New(t.Delay)}
	}
	return message
}

// Receipt proves that a majority of the nodes has a task on disk.
type Receipt struct {
	TaskID string
	// Another call had already added the task.
	Duplicate bool
	// Where the task is in the log of the cluster.
	Epoch string
	Index uint64
	// How many nodes had the task on disk when they answered.
	ReplicasSynced int
	// For a duplicate: what has become of the first task. It is dead or cancelled only if it was replaced, or ended while
	// this call was being retried. Empty for other tasks.
	FirstState State
}

// State says what has become of a task.
type State string

const (
	StateReady     State = "ready"
	StateLeased    State = "leased"
	StateDelayed   State = "delayed"
	StateDone      State = "done"
	StateDead      State = "dead"      // it runs only if somebody redrives it
	StateCancelled State = "cancelled" // or replaced, purged or dropped: it will never run
)

var states = map[filapb.FirstTaskState]State{
	filapb.FirstTaskState_FIRST_TASK_STATE_READY:     StateReady,
	filapb.FirstTaskState_FIRST_TASK_STATE_LEASED:    StateLeased,
	filapb.FirstTaskState_FIRST_TASK_STATE_DELAYED:   StateDelayed,
	filapb.FirstTaskState_FIRST_TASK_STATE_DONE:      StateDone,
	filapb.FirstTaskState_FIRST_TASK_STATE_DEAD:      StateDead,
	filapb.FirstTaskState_FIRST_TASK_STATE_CANCELLED: StateCancelled,
}

// identify gives the task an id unless it has one, and returns the new id or "".
func (t *Task) identify() string {
	if t.ID != "" {
		return ""
	}
	t.ID = newID()
	return t.ID
}

// receiptOf takes what identify has returned. Nobody else knows a new id, so only this call can have added its task.
func receiptOf(message *filapb.Receipt, madeID string) Receipt {
	receipt := Receipt{
		TaskID: message.GetTaskId(), Duplicate: message.GetDuplicate(), Epoch: message.GetEpoch(), Index: message.GetIndex(),
		ReplicasSynced: int(message.GetReplicasSynced()), FirstState: states[message.GetFirstState()],
	}
	if receipt.TaskID == madeID {
		receipt.Duplicate, receipt.FirstState = false, ""
	}
	return receipt
}

// Enqueue adds a task. An empty queue name means "default". Concurrent calls share requests, so many goroutines are
// much faster than one.
func (c *Client) Enqueue(ctx context.Context, queue string, task Task) (Receipt, error) {
	var response *filapb.EnqueueResponse
	var request requestID
	madeID := task.identify()
	err := c.aroundEnqueue(ctx, Enqueue{Queue: queue, Tasks: []Task{task}}, func(ctx context.Context, tasks []Task) (err error) {
		message := tasks[0].message()
		message.RequestId = request.of(tasks[0], madeID)
		response, err = c.api.Enqueue(ctx, &filapb.EnqueueRequest{Queue: queue, Task: message})
		return err
	})
	if err != nil {
		return Receipt{}, err
	}
	return receiptOf(response.Receipt, madeID), nil
}

// BatchError says which tasks of an EnqueueBatch were not added. errors.Is and errors.As find the error of each.
type BatchError struct {
	Errors []error // one per task, in order; nil for those that were added
}

func (e *BatchError) Error() string {
	failed := e.Unwrap()
	return fmt.Sprintf("%d of %d tasks were not confirmed; the first error: %v", len(failed), len(e.Errors), failed[0])
}

// Unwrap returns the errors that are not nil.
func (e *BatchError) Unwrap() []error {
	var failed []error
	for _, err := range e.Errors {
		if err != nil {
			failed = append(failed, err)
		}
	}
	return failed
}

// EnqueueBatch adds any number of tasks, and is much faster than one Enqueue after the other. It returns one receipt per
// task, in order. If some tasks were not added, their receipts are empty, and the error is a *BatchError. The tasks keep
// their order, unless a node refuses some for the moment. Tasks with the same ReplaceKey always keep it.
func (c *Client) EnqueueBatch(ctx context.Context, queue string, tasks []Task) ([]Receipt, error) {
	var receipts []Receipt
	b, tasks := newBatch(c, len(tasks)), slices.Clone(tasks)
	for i := range tasks {
		b.madeIDs[i] = tasks[i].identify()
	}
	err := c.aroundEnqueue(ctx, Enqueue{Queue: queue, Tasks: tasks}, func(ctx context.Context, tasks []Task) (err error) {
		receipts, err = b.addAll(ctx, queue, tasks)
		return err
	})
	if len(receipts) < len(tasks) { // a hook has refused them all
		return make([]Receipt, len(tasks)), &BatchError{slices.Repeat([]error{err}, len(tasks))}
	}
	return receipts, err
}

func (b *batch) addAll(ctx context.Context, queue string, tasks []Task) ([]Receipt, error) {
	for i, task := range tasks {
		b.queues[i] = queue
		b.put(i, task)
	}
	return b.receipts, b.sendAll(ctx, b.send)
}

// sendAll gives send the tasks of one call at a time, and then again those that it has held.
func (b *batch) sendAll(ctx context.Context, send func(context.Context, []int) error) error {
	waiting := b.positions()
	for pause := pauseMin; len(waiting) > 0; pause = min(pause*3/2, pauseMax) {
		for len(waiting) > 0 {
			call := b.call(waiting)
			waiting = waiting[len(call):]
			if call = b.withoutHeld(call); len(call) == 0 {
				continue
			}
			if err := send(ctx, call); temporary(err) { // the time is over, so don't begin another call
				b.fail(waiting, err)
				return b.result()
			}
		}
		waiting = b.held.take()
		if len(waiting) > 0 && sleep(ctx, max(jitter(pause), b.held.retryAfter)) != nil {
			break // they have the errors of their queues or groups
		}
	}
	return b.result()
}

// batch is the state of an EnqueueBatch. The slices have one element per task.
type batch struct {
	client   *Client
	queues   []string
	madeIDs  []string
	id       requestID
	messages []*filapb.NewTask
	receipts []Receipt
	errors   []error
	held     held
	several  bool // the tasks have their own queues
}

func newBatch(client *Client, tasks int) batch {
	return batch{
		client: client, queues: make([]string, tasks), madeIDs: make([]string, tasks), messages: make([]*filapb.NewTask, tasks),
		receipts: make([]Receipt, tasks), errors: make([]error, tasks),
		held: held{refusals: map[scope]error{}, deadlines: map[scope]time.Time{}},
	}
}

func (b *batch) put(position int, task Task) {
	b.messages[position] = task.message()
	b.messages[position].RequestId = b.id.of(task, b.madeIDs[position])
}

// positions returns those of all tasks.
func (b *batch) positions() []int {
	positions := make([]int, len(b.messages))
	for i := range positions {
		positions[i] = i
	}
	return positions
}

func (b *batch) fail(positions []int, err error) {
	for _, position := range positions {
		b.errors[position] = err
	}
}

func (b *batch) result() error {
	if slices.ContainsFunc(b.errors, func(err error) bool { return err != nil }) {
		return &BatchError{b.errors}
	}
	return nil
}

// call returns the first of these positions, as many as fit into one call: at least one. No call has a key twice. If a
// node refused only the older task, its repeat would replace the newer one.
func (b *batch) call(waiting []int) []int {
	keys := map[[2]string]bool{}
	size, sizeMax := 0, int(b.client.batchBytes.Load())
	for i, position := range waiting {
		size += proto.Size(b.messages[position]) + len(b.queues[position]) + 8
		key := [2]string{b.queues[position], b.messages[position].ReplaceKey}
		if i == tasksOfCallMax || size > sizeMax && i > 0 || keys[key] {
			return waiting[:i]
		}
		keys[key] = key[1] != ""
	}
	return waiting
}

// request returns the call for the tasks at these positions.
func (b *batch) request(positions []int) *filapb.EnqueueBatchRequest {
	request := &filapb.EnqueueBatchRequest{Queue: b.queues[positions[0]]}
	if slices.ContainsFunc(positions, func(position int) bool { return b.queues[position] != request.Queue }) {
		request.Queue = ownQueues
	}
	for _, position := range positions {
		message := b.messages[position]
		if message.Queue = ""; request.Queue == ownQueues {
			message.Queue = b.queues[position]
		}
		request.Tasks = append(request.Tasks, message)
	}
	return request
}

// send adds the tasks at these positions. It holds those of full groups, and repeats others that a node refuses for the
// moment. It returns an error if the last call failed as a whole.
func (b *batch) send(ctx context.Context, positions []int) error {
	ctx, cancel := context.WithTimeout(ctx, b.client.conn.timeout)
	defer cancel()
	for pause := pauseMin; ; pause = min(pause*3/2, pauseMax) {
		refused, retryAfter, err := b.try(ctx, b.request(positions), positions)
		ofFullGroup := func(position int) bool { return isGroupFull(b.errors[position]) }
		b.holdRefused(positions, slices.DeleteFunc(slices.Clone(refused), func(position int) bool { return !ofFullGroup(position) }), retryAfter)
		refused = slices.DeleteFunc(refused, ofFullGroup)
		if len(refused) == 0 || sleep(ctx, max(jitter(pause), retryAfter)) != nil {
			return err
		}
		positions = refused
	}
}

// try makes one call, and notes its results. It returns the positions of the tasks that were refused for the moment.
func (b *batch) try(ctx context.Context, request *filapb.EnqueueBatchRequest, positions []int) (refused []int, retryAfter time.Duration, err error) {
	began := time.Now()
	response, err := b.client.api.EnqueueBatch(ctx, request)
	b.client.adaptBatches(proto.Size(request), time.Since(began), err)
	if err != nil {
		b.fail(positions, err)
		return nil, 0, err
	}
	for i, position := range positions {
		b.receipts[position], b.errors[position] = receiptOf(response.Results[i].GetReceipt(), b.madeIDs[position]), nil
		if refusal := response.Results[i].GetError(); refusal != nil {
			failure := errorOf(status.ErrorProto(refusal))
			b.name(position, failure)
			b.errors[position] = failure
			if failure.retry {
				refused, retryAfter = append(refused, position), max(retryAfter, min(failure.RetryAfter, retryAfterMax))
			}
		}
	}
	return refused, retryAfter, nil
}

var taskInMessage = regexp.MustCompile(`^tasks\[\d+\]`)

// name makes an error say which task it is about. A node knows only the task's position in its call.
func (b *batch) name(position int, failure *Error) {
	task := fmt.Sprintf("tasks[%d]", position)
	if field, ok := failure.Metadata["field"]; ok {
		failure.Metadata["field"] = taskInMessage.ReplaceAllLiteralString(field, task)
	}
	if taskInMessage.MatchString(failure.Message) {
		failure.Message = taskInMessage.ReplaceAllLiteralString(failure.Message, task)
	} else if b.several {
		failure.Message = fmt.Sprintf("%s, for the queue %s: %s", task, b.queues[position], failure.Message)
	}
}

// adaptBatches sets the size of the next calls from the speed of one that has ended.
func (c *Client) adaptBatches(size int, took time.Duration, err error) {
	target := c.conn.timeout / callsOfTimeout
	fits := int64(max(min(float64(size)*target.Seconds()/max(took.Seconds(), 1e-6), bytesOfCallMax), bytesOfCallMin))
	switch {
	case took > target && err != nil:
		c.batchBytes.Store(min(fits, bytesOfFirstCall))
	case took > target || err == nil && fits > c.batchBytes.Load(): // a small, fast call does not prove that the network is slow
		c.batchBytes.Store(fits)
	}
}
