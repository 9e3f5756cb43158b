package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	library "fila.example/fila"
	fila "fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	// The limits of protos/fila/v1/queue.proto.
	tasksOfMessageMax = 1000
	// Well below the limit of a request.
	bytesOfMessageMax = 1 << 20
	// How many tasks the worker takes before it has acknowledged them.
	creditOfWorker = 2000
)

// startFilaNodes returns the addresses of the nodes, and a connection to the last one, which leads.
// Their settings are the defaults, so all three ports are open.
func startFilaNodes(ctx context.Context, c *cluster) ([]string, *grpc.ClientConn, string, error) {
	filad := filepath.Join(c.programs, "filad")
	first := freePorts(3 * nodesOfCluster) // gRPC, JSON, HTTP
	var servers []string
	for id := 1; id <= nodesOfCluster; id++ {
		var peers []string
		for peer := 1; peer <= nodesOfCluster; peer++ {
			if peer != id {
				peers = append(peers, fmt.Sprintf("%s:%d", local(first+peer-1), peer))
			}
		}
		name, port := fmt.Sprintf("node%d", id), first+id-1
		servers = append(servers, local(port))
		err := c.run(name, nil, filad, "--id", strconv.Itoa(id), "--port", strconv.Itoa(port), "--peers", strings.Join(peers, ","),
			"--data_dir", filepath.Join(c.directory, name), "--json_port", strconv.Itoa(port+nodesOfCluster),
			"--http_port", strconv.Itoa(port+2*nodesOfCluster))
		if err != nil {
			return nil, nil, "", err
		}
	}
	connection, err := dialFila(servers[nodesOfCluster-1])
	if err != nil {
		return nil, nil, "", err
	}
	context.AfterFunc(ctx, func() { connection.Close() })
	api := fila.NewClusterServiceClient(connection)
	c.entries = func() (uint64, error) {
		status, err := api.GetClusterStatus(ctx, &fila.GetClusterStatusRequest{})
		return status.GetCommitIndex(), err
	}
	err = until(ctx, func(ctx context.Context) error {
		status, err := api.GetClusterStatus(ctx, &fila.GetClusterStatusRequest{})
		if err != nil {
			return err
		}
		for _, member := range status.Members {
			if status.LeaderId != nodesOfCluster || !member.Reachable {
				return fmt.Errorf("node %d leads, node %d is reachable: %v", status.LeaderId, member.NodeId, member.Reachable)
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, "", err
	}
	version, err := output(ctx, nil, filad, "--version")
	words := strings.Fields(string(version))
	if err == nil && len(words) < 2 {
		err = fmt.Errorf("filad --version says %q", version)
	}
	if err != nil {
		return nil, nil, "", err
	}
	return servers, connection, words[1], nil
}

func dialFila(address string) (*grpc.ClientConn, error) {
	return grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
}

func startFila(ctx context.Context, c *cluster) (target, error) {
	_, connection, version, err := startFilaNodes(ctx, c)
	return target{version, func(ctx context.Context, l load) (figures, error) {
		if l.kind == connections {
			return driveClients(ctx, c, l, func() (client, error) { return connectUnary(connection.Target(), l) })
		}
		q, err := openFilaQueue(ctx, fila.NewQueueServiceClient(connection), l)
		if err != nil {
			return figures{}, err
		}
		defer q.close()
		return drive(ctx, q, l)
	}}, err
}

// connectUnary returns a producer that calls Enqueue for each task.
func connectUnary(address string, l load) (client, error) {
	connection, err := dialFila(address)
	api, name := fila.NewQueueServiceClient(connection), l.queueName()
	return client{
		enqueue: func(ctx context.Context, payload []byte) error {
			_, err := api.Enqueue(ctx, &fila.EnqueueRequest{Queue: name, Task: &fila.NewTask{Payload: payload}})
			return err
		},
		close: func() { connection.Close() },
	}, err
}

// filaQueue sends all tasks through one stream, and puts those that wait at the same time into one message.
type filaQueue struct {
	ctx     context.Context // ends when the stream ends
	fail    context.CancelCauseFunc
	name    string
	api     fila.QueueServiceClient
	waiting chan filaTask
	sent    chan filaMessage
	threads sync.WaitGroup
}

type filaTask struct {
	payload   []byte
	confirmed chan struct{}
}

type filaMessage struct {
	sequence uint64
	tasks    []filaTask
}

func openFilaQueue(ctx context.Context, api fila.QueueServiceClient, l load) (*filaQueue, error) {
	ctx, fail := context.WithCancelCause(ctx)
	stream, err := api.EnqueueStream(ctx)
	if err != nil {
		fail(nil)
		return nil, err
	}
	// At most l.tasks tasks are on their way, so no send to these channels blocks.
	q := &filaQueue{ctx: ctx, fail: fail, name: l.queueName(), api: api, waiting: make(chan filaTask, l.tasks),
		sent: make(chan filaMessage, l.tasks)}
	q.threads.Go(func() { fail(q.send(stream, l.payloadBytes)) })
	q.threads.Go(func() { fail(q.receive(stream)) })
	return q, nil
}

func (q *filaQueue) enqueue(ctx context.Context, payload []byte) error {
	task := filaTask{payload, make(chan struct{})}
	q.waiting <- task
	select {
	case <-task.confirmed:
		return nil
	case <-q.ctx.Done():
		return context.Cause(q.ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (q *filaQueue) send(stream fila.QueueService_EnqueueStreamClient, payloadBytes int) error {
	for sequence := uint64(1); ; sequence++ {
		tasks := take(q.ctx, q.waiting, min(tasksOfMessageMax, bytesOfMessageMax/payloadBytes))
		if tasks == nil {
			return q.ctx.Err()
		}
		request := &fila.EnqueueStreamRequest{Sequence: sequence, Queue: q.name}
		for _, task := range tasks {
			request.Tasks = append(request.Tasks, &fila.NewTask{Payload: task.payload})
		}
		q.sent <- filaMessage{sequence, tasks}
		if stream.Send(request) != nil {
			<-q.ctx.Done() // the reason is in what receive gets
			return q.ctx.Err()
		}
	}
}

func (q *filaQueue) receive(stream fila.QueueService_EnqueueStreamClient) error {
	confirmed := uint64(0)
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if len(response.Results) > 0 {
			return errors.New(response.Results[0].String())
		}
		for confirmed < response.ConfirmedSequence {
			message := <-q.sent
			for _, task := range message.tasks {
				close(task.confirmed)
			}
			confirmed = message.sequence
		}
	}
}

// work gets all tasks through one stream, and acknowledges those that came together with one message.
func (q *filaQueue) work(ctx context.Context, done func([]byte)) error {
	stream, err := q.api.Consume(ctx)
	if err != nil {
		return err
	}
	request := &fila.ConsumeRequest{Start: &fila.ConsumeStart{Queue: q.name}, Credit: creditOfWorker}
	var unconfirmed [][]*fila.LeasedTask // the tasks of each ack
	for {
		if request != nil {
			if err := stream.Send(request); err != nil && !errors.Is(err, io.EOF) { // after EOF, Recv has the reason
				return err
			}
			request = nil
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.GetError() != nil {
			return errors.New(response.GetError().Message)
		}
		if acked := response.GetAck(); acked != nil {
			for i, task := range unconfirmed[0] {
				switch status := acked.Results[i].Status; status {
				case fila.AckStatus_ACK_STATUS_OK, fila.AckStatus_ACK_STATUS_ALREADY_DONE:
					done(task.Payload)
				default:
					return fmt.Errorf("an ack was refused: %v", status)
				}
			}
			unconfirmed = unconfirmed[1:]
		}
		if len(response.Tasks) > 0 {
			ack := &fila.AckRequest{}
			for _, task := range response.Tasks {
				ack.Leases = append(ack.Leases, &fila.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken})
			}
			request = &fila.ConsumeRequest{Credit: uint32(len(response.Tasks)), Update: &fila.ConsumeRequest_Ack{Ack: ack}}
			unconfirmed = append(unconfirmed, response.Tasks)
		}
	}
}

func (q *filaQueue) close() {
	q.fail(nil)
	q.threads.Wait()
}

// startFilaGo measures with the Go library of this tree, whichever build the nodes are.
func startFilaGo(ctx context.Context, c *cluster) (target, error) {
	servers, _, version, err := startFilaNodes(ctx, c)
	return target{version, func(ctx context.Context, l load) (figures, error) {
		return driveClients(ctx, c, l, func() (client, error) { return connectFilaGo(servers, l) })
	}}, err
}

func connectFilaGo(servers []string, l load) (client, error) {
	name := l.queueName()
	own, err := library.Dial(library.Config{Servers: servers})
	return client{
		enqueue: func(ctx context.Context, payload []byte) error {
			_, err := own.Enqueue(ctx, name, library.Task{Payload: payload})
			return err
		},
		serve: func(ctx context.Context, handle func([]byte)) error {
			// Without a Grace, it would try for a minute to acknowledge tasks at nodes that have failed.
			worker := library.Worker{Client: own, Queue: name, Concurrency: l.slots(), Grace: time.Second}
			worker.Handler = func(_ context.Context, task *library.Delivery) ([]byte, error) {
				handle(task.Payload)
				return nil, nil
			}
			return worker.Run(ctx)
		},
		close: func() { own.Close() },
	}, err
}

// startFilaLibrary measures with `fila bench`, which uses the C++ library.
func startFilaLibrary(ctx context.Context, c *cluster) (target, error) {
	servers, _, version, err := startFilaNodes(ctx, c)
	return target{version, func(ctx context.Context, l load) (figures, error) {
		arguments := []string{"--server", strings.Join(servers, ","), "bench", "--json", "--payload-bytes", strconv.Itoa(l.payloadBytes),
			"--concurrency", strconv.Itoa(l.tasks), "--duration", measurementLength.String(),
			"--warm-up", fmt.Sprintf("%dms", warmUpLength().Milliseconds())}
		if l.kind == cycles {
			arguments = append(arguments, "--mode", "cycle")
		}
		out, err := output(ctx, nil, filepath.Join(c.programs, "fila"), arguments...)
		if err != nil {
			return figures{}, err
		}
		var found struct {
			PerSecond float64 `json:"throughput_per_s"`
			P50       float64 `json:"p50_ms"`
			P99       float64 `json:"p99_ms"`
		}
		err = json.Unmarshal(out, &found)
		return figures{perSecond: found.PerSecond, p50: duration(found.P50), p99: duration(found.P99)}, err
	}}, err
}

func duration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
