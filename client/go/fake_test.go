package fila_test

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// node is a cluster of one node in this process: the queues, and a server. It has no disk and no settings, and tasks only
// become dead letters if they are rejected. Tests can refuse calls and lose answers.
type node struct {
	filapb.UnimplementedQueueServiceServer
	filapb.UnimplementedAdminServiceServer
	filapb.UnimplementedSetServiceServer
	address string
	health  *health.Server
	server  *grpc.Server

	mutex   sync.Mutex
	changed chan struct{} // closed and replaced when a task changes
	tasks   []*task
	tokens  uint64
	polls   map[string][]*filapb.LeasedTask // by request id
	calls   map[string]int                  // by method
	before  func(method string, request any) error
	after   func(method string, request any) error // its error replaces the answer
	refuse  map[string][]error                     // by task id: the outcomes of the next attempts to add it in a batch
}

type task struct {
	queue    string
	new      *filapb.NewTask
	attempt  uint32
	token    uint64
	expires  time.Time // of the lease; or the end of the delay
	end      filapb.TaskEnd
	result   []byte
	reason   string // of the last nack
	progress *filapb.Progress
	extended int
}

func startNode(t testing.TB) *node {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := newNode(listener)
	t.Cleanup(n.server.Stop)
	return n
}

func newNode(listener net.Listener) *node {
	n := &node{address: listener.Addr().String(), health: health.NewServer(), changed: make(chan struct{}),
		polls: map[string][]*filapb.LeasedTask{}, calls: map[string]int{}}
	n.server = grpc.NewServer(grpc.UnaryInterceptor(n.intercept))
	filapb.RegisterQueueServiceServer(n.server, n)
	filapb.RegisterAdminServiceServer(n.server, n)
	filapb.RegisterSetServiceServer(n.server, n)
	grpc_health_v1.RegisterHealthServer(n.server, n.health)
	n.health.SetServingStatus("fila.leader", grpc_health_v1.HealthCheckResponse_SERVING)
	go n.server.Serve(listener)
	return n
}

func (n *node) intercept(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	if strings.HasPrefix(info.FullMethod, "/grpc.health.") {
		return handler(ctx, request)
	}
	method := path.Base(info.FullMethod)
	n.mutex.Lock()
	n.calls[method]++
	before, after := n.before, n.after
	n.mutex.Unlock()
	if before != nil {
		if err := before(method, request); err != nil {
			return nil, err
		}
	}
	response, err := handler(ctx, request)
	if after != nil && err == nil {
		err = after(method, request)
	}
	return response, err
}

// on sets what happens before and after each call.
func (n *node) on(before, after func(method string, request any) error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.before, n.after = before, after
}

// count returns how many calls of a method have come.
func (n *node) count(method string) int {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.calls[method]
}

// once returns a function that fails the first call of a method.
func once(failing string, err error) func(string, any) error {
	var first sync.Once
	return func(method string, _ any) (failure error) {
		if method == failing {
			first.Do(func() { failure = err })
		}
		return failure
	}
}

func (n *node) change() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// until waits until the condition holds for the tasks of the node.
func (n *node) until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	timeout := time.After(20 * time.Second)
	for {
		n.mutex.Lock()
		held, changed := holds(), n.changed
		n.mutex.Unlock()
		if held {
			return
		}
		select {
		case <-changed:
		case <-timeout:
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// done counts the tasks that are done.
func (n *node) done() int {
	done := 0
	for _, task := range n.tasks {
		if task.end == filapb.TaskEnd_TASK_END_DONE {
			done++
		}
	}
	return done
}

// leased counts the tasks with a live lease.
func (n *node) leased() int {
	leased := 0
	for _, task := range n.tasks {
		if task.token != 0 && task.end == 0 && time.Now().Before(task.expires) {
			leased++
		}
	}
	return leased
}

func (n *node) find(queue, id string) *task {
	i := slices.IndexFunc(n.tasks, func(t *task) bool { return t.queue == queue && t.new.TaskId == id })
	if i < 0 {
		return nil
	}
	return n.tasks[i]
}

func (n *node) add(queue string, new *filapb.NewTask) *filapb.Receipt {
	receipt := &filapb.Receipt{TaskId: new.TaskId, Epoch: "1.1", Index: 1, ReplicasSynced: 1}
	if n.find(queue, new.TaskId) != nil {
		receipt.Duplicate = true
		return receipt
	}
	n.tasks = append(n.tasks, &task{queue: queue, new: new, expires: time.Now().Add(new.GetDelay().AsDuration())})
	n.change()
	return receipt
}

func (n *node) Enqueue(_ context.Context, request *filapb.EnqueueRequest) (*filapb.EnqueueResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return &filapb.EnqueueResponse{Receipt: n.add(request.Queue, request.Task)}, nil
}

func (n *node) EnqueueBatch(_ context.Context, request *filapb.EnqueueBatchRequest) (*filapb.EnqueueBatchResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	response := &filapb.EnqueueBatchResponse{}
	for _, task := range request.Tasks {
		result := &filapb.EnqueueResult{}
		if outcomes := n.refuse[task.TaskId]; len(outcomes) > 0 && outcomes[0] != nil {
			n.refuse[task.TaskId] = outcomes[1:]
			result.Result = &filapb.EnqueueResult_Error{Error: status.Convert(outcomes[0]).Proto()}
		} else {
			result.Result = &filapb.EnqueueResult_Receipt{Receipt: n.add(cmp.Or(task.Queue, request.Queue), task)}
		}
		response.Results = append(response.Results, result)
	}
	return response, nil
}

func (n *node) Dequeue(ctx context.Context, request *filapb.DequeueRequest) (*filapb.DequeueResponse, error) {
	timeout := time.After(request.Wait.AsDuration())
	for {
		n.mutex.Lock()
		tasks, changed := n.lease(request), n.changed
		n.mutex.Unlock()
		if len(tasks) > 0 {
			return &filapb.DequeueResponse{Tasks: tasks}, nil
		}
		select {
		case <-changed:
		case <-time.After(20 * time.Millisecond): // a lease or a delay may have ended
		case <-timeout:
			return &filapb.DequeueResponse{}, nil
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
}

func (n *node) lease(request *filapb.DequeueRequest) []*filapb.LeasedTask {
	live := slices.DeleteFunc(n.polls[request.RequestId], func(task *filapb.LeasedTask) bool {
		held, _ := n.held(task.Queue, &filapb.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken})
		return held == nil
	})
	if len(live) > 0 {
		return live
	}
	var leased []*filapb.LeasedTask
	for _, task := range n.tasks {
		if task.queue != request.Queue || task.end != 0 || time.Now().Before(task.expires) || len(leased) == int(request.MaxTasks) {
			continue
		}
		n.tokens++
		task.attempt++
		lease := cmp.Or(request.LeaseDuration.AsDuration(), 30*time.Second)
		task.token, task.expires = n.tokens, time.Now().Add(lease)
		leased = append(leased, &filapb.LeasedTask{Queue: task.queue, TaskId: task.new.TaskId, Payload: task.new.Payload,
			Headers: task.new.Headers, Attempt: task.attempt, LeaseToken: task.token, EnqueueTime: timestamppb.Now(),
			Group: task.new.Group, TimeLimit: task.new.TimeLimit, Traceparent: task.new.Traceparent, Tracestate: task.new.Tracestate, LeaseDuration: durationpb.New(lease)})
	}
	if len(leased) > 0 {
		n.polls[request.RequestId] = leased
		n.change()
	}
	return leased
}

// held returns the task of a lease, and the status for the caller.
func (n *node) held(queue string, lease *filapb.LeaseRef) (*task, filapb.AckStatus) {
	task := n.find(queue, lease.TaskId)
	switch {
	case task == nil:
		return nil, filapb.AckStatus_ACK_STATUS_NOT_FOUND
	case task.token == lease.LeaseToken && task.end == filapb.TaskEnd_TASK_END_DONE:
		return nil, filapb.AckStatus_ACK_STATUS_ALREADY_DONE
	case task.token != lease.LeaseToken || task.end != 0 || time.Now().After(task.expires):
		return nil, filapb.AckStatus_ACK_STATUS_STALE_LEASE
	}
	return task, filapb.AckStatus_ACK_STATUS_OK
}

func (n *node) ack(queue string, lease *filapb.LeaseRef) filapb.AckStatus {
	task, outcome := n.held(queue, lease)
	if task != nil {
		task.end, task.result = filapb.TaskEnd_TASK_END_DONE, lease.Result
		n.change()
	}
	return outcome
}

func (n *node) Ack(_ context.Context, request *filapb.AckRequest) (*filapb.AckResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	response := &filapb.AckResponse{}
	for _, lease := range request.Leases {
		response.Results = append(response.Results, &filapb.AckResult{Status: n.ack(request.Queue, lease)})
	}
	return response, nil
}

func (n *node) CompleteAndEnqueue(_ context.Context, request *filapb.CompleteAndEnqueueRequest) (*filapb.CompleteAndEnqueueResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	response := &filapb.CompleteAndEnqueueResponse{Status: n.ack(request.Queue, request.Lease)}
	if response.Status == filapb.AckStatus_ACK_STATUS_OK {
		for _, next := range request.FollowUps {
			response.Receipts = append(response.Receipts, n.add(next.Queue, next.Task))
		}
	}
	return response, nil
}

func (n *node) Nack(_ context.Context, request *filapb.NackRequest) (*filapb.NackResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	response := &filapb.NackResponse{}
	for _, lease := range request.Leases {
		task, outcome := n.held(request.Queue, lease)
		if task != nil {
			task.token, task.expires = 0, time.Now().Add(request.Delay.AsDuration())
			task.progress = cmp.Or(lease.Progress, task.progress)
			if request.NotBegun {
				task.attempt--
			} else {
				task.reason = request.Reason
			}
			if request.Reject {
				task.end = filapb.TaskEnd_TASK_END_DEAD
			}
			n.change()
		}
		response.Results = append(response.Results, &filapb.NackResult{Status: outcome, Dead: request.Reject})
	}
	return response, nil
}

func (n *node) ExtendLease(_ context.Context, request *filapb.ExtendLeaseRequest) (*filapb.ExtendLeaseResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	response := &filapb.ExtendLeaseResponse{}
	for _, lease := range request.Leases {
		task, outcome := n.held(request.Queue, lease)
		if task != nil {
			task.expires = time.Now().Add(request.LeaseDuration.AsDuration())
			task.progress = cmp.Or(lease.Progress, task.progress)
			task.extended++
			n.change()
		}
		response.Results = append(response.Results, &filapb.ExtendLeaseResult{Status: outcome})
	}
	return response, nil
}

// Settle passes each part through the function before, as a call of its own.
func (n *node) Settle(ctx context.Context, request *filapb.SettleRequest) (*filapb.SettleResponse, error) {
	response := &filapb.SettleResponse{}
	for _, part := range request.Parts {
		var err error
		result := &filapb.SettleResult{}
		switch verdict := part.Verdict.(type) {
		case *filapb.SettlePart_Ack:
			result.Result = &filapb.SettleResult_Ack{Ack: asPart(ctx, n, "Ack", n.Ack, verdict.Ack, &err)}
		case *filapb.SettlePart_Nack:
			result.Result = &filapb.SettleResult_Nack{Nack: asPart(ctx, n, "Nack", n.Nack, verdict.Nack, &err)}
		case *filapb.SettlePart_Extend:
			result.Result = &filapb.SettleResult_Extend{Extend: asPart(ctx, n, "ExtendLease", n.ExtendLease, verdict.Extend, &err)}
		case *filapb.SettlePart_Complete:
			result.Result = &filapb.SettleResult_Complete{Complete: asPart(ctx, n, "CompleteAndEnqueue", n.CompleteAndEnqueue, verdict.Complete, &err)}
		}
		if err != nil {
			result.Result = &filapb.SettleResult_Error{Error: status.Convert(err).Proto()}
		}
		response.Results = append(response.Results, result)
	}
	return response, nil
}

func asPart[Request, Response any](ctx context.Context, n *node, method string, call func(context.Context, Request) (Response, error), request Request, err *error) (response Response) {
	n.mutex.Lock()
	before := n.before
	n.mutex.Unlock()
	if before != nil {
		*err = before(method, request)
	}
	if *err == nil {
		response, *err = call(ctx, request)
	}
	return response
}

// GetSet never waits, and only the set "finished" ever finishes.
func (n *node) GetSet(_ context.Context, request *filapb.GetSetRequest) (*filapb.GetSetResponse, error) {
	if request.Name == "finished" {
		return &filapb.GetSetResponse{Set: &filapb.TaskSet{Name: request.Name, State: filapb.SetState_SET_STATE_FINISHED}}, nil
	}
	return &filapb.GetSetResponse{Set: &filapb.TaskSet{Name: request.Name, State: filapb.SetState_SET_STATE_OPEN}}, nil
}

func (n *node) WaitTask(ctx context.Context, request *filapb.WaitTaskRequest) (*filapb.WaitTaskResponse, error) {
	timeout := time.After(request.Wait.AsDuration())
	for {
		n.mutex.Lock()
		response, changed := &filapb.WaitTaskResponse{}, n.changed
		task := n.find(request.Queue, request.TaskId)
		if task != nil {
			response.End, response.Result, response.Reason = task.end, task.result, task.reason
		}
		n.mutex.Unlock()
		if task == nil {
			return nil, refusal(codes.NotFound, fila.ErrTaskNotFound, 0)
		}
		if response.End != 0 {
			return response, nil
		}
		select {
		case <-changed:
		case <-timeout:
			return &filapb.WaitTaskResponse{}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (n *node) GetQueueStats(context.Context, *filapb.GetQueueStatsRequest) (*filapb.GetQueueStatsResponse, error) {
	return &filapb.GetQueueStatsResponse{}, nil
}

func (n *node) ListCauses(context.Context, *filapb.ListCausesRequest) (*filapb.ListCausesResponse, error) {
	return &filapb.ListCausesResponse{}, nil
}

// refusal returns an error as a node sends it.
func refusal(code codes.Code, reason fila.Reason, retryAfter time.Duration) error {
	info := &errdetails.ErrorInfo{Domain: "fila", Reason: string(reason), Metadata: map[string]string{"field": "task"}}
	details := []protoadapt.MessageV1{info}
	if retryAfter > 0 {
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(retryAfter)})
	}
	answer, err := status.New(code, "refused").WithDetails(details...)
	if err != nil {
		panic(err)
	}
	return answer.Err()
}

// dial returns a client of these nodes that writes its log to the test's.
func dial(t testing.TB, config fila.Config, nodes ...*node) *fila.Client {
	t.Helper()
	for _, node := range nodes {
		config.Servers = append(config.Servers, node.address)
	}
	config.Logger = slog.New(slog.NewTextHandler(testLog{t}, nil))
	client, err := fila.Dial(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// testLog is where clients log during a test.
type testLog struct{ testing.TB }

func (l testLog) Write(line []byte) (int, error) {
	if l.Context().Err() == nil { // afterwards, Log would panic
		l.Log(strings.TrimSpace(string(line)))
	}
	return len(line), nil
}
