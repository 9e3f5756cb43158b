package main

import (
	"log"
	"strconv"
	"sync"
	"time"

	"fila.example/benchmark/sweep/drivers/job"
	pb "fila.example/fila/filapb"
	"google.golang.org/protobuf/types/known/durationpb"
)

const failure = "no such user"

// work dequeues a batch at a time or, from many queues, a queue at a time.
func (s *stubs) work() {
	step := s.Batch
	if s.Queues > 1 {
		step = s.N / s.Queues
	}
	s.Share(step, func(caller, first, count int) {
		queue := s.QueueOf(first / step)
		for count > 0 {
			tasks := job.Must(s.queues[caller].Dequeue(s.ctx, &pb.DequeueRequest{
				Queue: queue, MaxTasks: uint32(count), Wait: durationpb.New(5 * time.Second),
				WorkerId: strconv.Itoa(caller),
			})).Tasks
			if len(tasks) > 0 {
				s.finish(s.queues[caller], queue, s.leasesOf(tasks...))
			}
			count -= len(tasks)
		}
	})
}

func (s *stubs) leasesOf(tasks ...*pb.LeasedTask) (leases []*pb.LeaseRef) {
	for _, task := range tasks {
		leases = append(leases, &pb.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken, Result: s.Outcome})
	}
	return leases
}

func (s *stubs) finish(api pb.QueueServiceClient, queue string, leases []*pb.LeaseRef) {
	switch {
	case s.Style == "settle":
		request := &pb.SettleRequest{Queue: queue}
		for place, lease := range leases {
			request.Parts = append(request.Parts, s.partFor(s.VerdictOf(place), lease))
		}
		for _, result := range job.Must(api.Settle(s.ctx, request)).Results {
			if refusal := result.GetError(); refusal != nil {
				log.Fatal(refusal.Message)
			}
		}
	case s.Verdict == "done":
		job.Must(api.Ack(s.ctx, &pb.AckRequest{Queue: queue, Leases: leases}))
	case s.Verdict == "fail" || s.Verdict == "reject":
		job.Must(api.Nack(s.ctx, &pb.NackRequest{
			Queue: queue, Leases: leases, Reason: failure, Reject: s.Verdict == "reject", Backoff: s.Verdict == "fail",
		}))
	default:
		log.Fatalf("stubs have no verdict %s", s.Verdict)
	}
}

func (s *stubs) partFor(verdict string, lease *pb.LeaseRef) *pb.SettlePart {
	leases := []*pb.LeaseRef{lease}
	switch verdict {
	case "next":
		next := []*pb.EnqueueRequest{{Queue: s.NextQueue(), Task: &pb.NewTask{Payload: s.Payload}}}
		complete := &pb.CompleteAndEnqueueRequest{Lease: lease, FollowUps: next}
		return &pb.SettlePart{Verdict: &pb.SettlePart_Complete{Complete: complete}}
	case "fail":
		return &pb.SettlePart{Verdict: &pb.SettlePart_Nack{Nack: &pb.NackRequest{Leases: leases, Reason: failure}}}
	default:
		return &pb.SettlePart{Verdict: &pb.SettlePart_Ack{Ack: &pb.AckRequest{Leases: leases}}}
	}
}

// consume works on one stream whose leases the node keeps. Each handler sends its own ack.
func (s *stubs) consume() {
	stream := job.Must(s.queues[0].Consume(s.ctx))
	var sending sync.Mutex
	send := func(request *pb.ConsumeRequest) {
		sending.Lock()
		defer sending.Unlock()
		job.Check(stream.Send(request))
	}
	send(&pb.ConsumeRequest{Start: &pb.ConsumeStart{Queue: s.Queue, Concurrency: uint32(s.Slots)}})
	for acked := 0; acked < s.N; {
		response := job.Must(stream.Recv())
		if refusal := response.GetError(); refusal != nil {
			log.Fatal(refusal.Message)
		}
		acked += len(response.GetAck().GetResults())
		for _, task := range response.Tasks {
			go func() {
				time.Sleep(s.HandlerTime())
				send(&pb.ConsumeRequest{Update: &pb.ConsumeRequest_Ack{Ack: &pb.AckRequest{Leases: s.leasesOf(task)}}})
			}()
		}
	}
}
