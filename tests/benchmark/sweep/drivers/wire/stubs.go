package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"time"

	"fila.example/benchmark/sweep/drivers/job"
	pb "fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

type stubs struct {
	*job.Job
	ctx    context.Context
	queues []pb.QueueServiceClient // by caller
	sets   []pb.SetServiceClient
}

func onStubs(j *job.Job) func() {
	s := &stubs{Job: j, ctx: context.Background()}
	security := insecure.NewCredentials()
	if config := tlsOf(j); config != nil {
		security = credentials.NewTLS(config)
		s.ctx = metadata.AppendToOutgoingContext(s.ctx, "authorization", "Bearer "+j.Token)
	}
	for range j.Callers {
		connection := job.Must(grpc.NewClient(j.Address, grpc.WithTransportCredentials(security), grpc.WithNoProxy(),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(16<<20))))
		job.Must(pb.NewClusterServiceClient(connection).GetClusterStatus(s.ctx, &pb.GetClusterStatusRequest{}))
		s.queues = append(s.queues, pb.NewQueueServiceClient(connection))
		s.sets = append(s.sets, pb.NewSetServiceClient(connection))
	}
	add, work := s.add, s.work
	switch j.Style {
	case "stream":
		add = s.openStreams()
	case "consume":
		work = s.consume
	}
	return map[string]func(){
		"add": add, "work": work, "cycle": func() { add(); work() }, "sets": func() { s.fillSets(); work() },
	}[j.Op]
}

// patiently repeats a call while the node is overloaded.
func patiently[T any](call func() (T, error)) T {
	for {
		response, err := call()
		if status.Code(err) != codes.ResourceExhausted {
			return job.Must(response, err)
		}
		time.Sleep(overloadPause)
	}
}

func (s *stubs) add() {
	queue := s.Queue
	if s.Queues > 1 {
		queue = "-" // each task names its own
	}
	s.Share(s.Batch, func(caller, first, count int) {
		if s.Batch == 1 {
			request := &pb.EnqueueRequest{Queue: s.QueueOf(first), Task: newTask(s.Job, first)}
			patiently(func() (*pb.EnqueueResponse, error) { return s.queues[caller].Enqueue(s.ctx, request) })
			return
		}
		tasks := make([]*pb.NewTask, count)
		for i := range tasks {
			tasks[i] = newTask(s.Job, first+i)
		}
		s.addBatch(caller, queue, tasks)
	})
}

func (s *stubs) addBatch(caller int, queue string, tasks []*pb.NewTask) {
	request := &pb.EnqueueBatchRequest{Queue: queue, Tasks: tasks}
	call := func() (*pb.EnqueueBatchResponse, error) { return s.queues[caller].EnqueueBatch(s.ctx, request) }
	for _, result := range patiently(call).Results {
		if refusal := result.GetError(); refusal != nil {
			log.Fatal(refusal.Message)
		}
	}
}

// openStreams returns a function that adds the tasks, with one in flight on each caller's stream.
func (s *stubs) openStreams() func() {
	var streams []pb.QueueService_EnqueueStreamClient
	for _, queues := range s.queues {
		streams = append(streams, job.Must(queues.EnqueueStream(s.ctx)))
	}
	sent := make([]uint64, s.Callers)
	return func() {
		s.Share(1, func(caller, number, _ int) {
			sent[caller]++
			job.Check(streams[caller].Send(&pb.EnqueueStreamRequest{
				Sequence: sent[caller], Queue: s.Queue, Tasks: []*pb.NewTask{newTask(s.Job, number)},
			}))
			for job.Must(streams[caller].Recv()).ConfirmedSequence < sent[caller] {
			}
		})
	}
}

func (s *stubs) fillSets() {
	s.Share(job.SetSize, func(caller, first, count int) {
		name := fmt.Sprint(s.Queue, "-", first)
		open := &pb.OpenSetRequest{Name: name, Queue: s.NextQueue(), Task: newTask(s.Job, 0)}
		job.Must(s.sets[caller].OpenSet(s.ctx, open))
		s.addBatch(caller, s.Queue, slices.Repeat([]*pb.NewTask{{Payload: s.Payload, Set: name}}, count))
		job.Must(s.sets[caller].CloseSet(s.ctx, &pb.CloseSetRequest{Name: name}))
	})
}
