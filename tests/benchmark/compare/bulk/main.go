// Fills a queue of Fila, or drains it, as fast as one plain gRPC stream can, and prints the tasks per second.
// tests/benchmark/ratios uses it for the tasks that `fila bench` can't make.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"strconv"
	"time"

	fila "fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	tasksOfMessage  = 250
	messagesPending = 8
	creditOfWorker  = 2000
)

var (
	server       = flag.String("server", "127.0.0.1:50051", "the leader")
	queue        = flag.String("queue", "bulk", "the queue")
	tasks        = flag.Int("tasks", 60000, "number of tasks")
	drain        = flag.Bool("drain", false, "take and acknowledge the tasks instead of adding them")
	groups       = flag.Int("groups", 0, "spread the tasks over this many groups")
	randomGroups = flag.Bool("random-groups", false, "choose each task's group at random instead of in turn")
	priorities   = flag.Int("priorities", 1, "spread the tasks over this many priorities")
	randomIDs    = flag.Bool("random-ids", false, "give each task a random id")
	set          = flag.String("set", "", "make the tasks members of this open set")
	payloadBytes = flag.Int("payload-bytes", 256, "size of each payload")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "bulk:", err)
		os.Exit(1)
	}
}

func run() error {
	connection, err := grpc.NewClient(*server, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer connection.Close()
	work := addAll
	if *drain {
		work = drainAll
	}
	began := time.Now()
	if err := work(context.Background(), fila.NewQueueServiceClient(connection)); err != nil {
		return err
	}
	fmt.Printf("%.0f\n", float64(*tasks)/time.Since(began).Seconds())
	return nil
}

func groupOf(task int) int {
	if *randomGroups {
		return mathrand.IntN(*groups)
	}
	return task % *groups
}

// makeTasks returns the tasks with the numbers from `first` up to, but without, `end`.
func makeTasks(first, end int) []*fila.NewTask {
	payloads := make([]byte, (end-first)**payloadBytes)
	rand.Read(payloads)
	var made []*fila.NewTask
	for number := first; number < end; number++ {
		task := &fila.NewTask{Payload: payloads[:*payloadBytes], Priority: uint32(number % max(1, *priorities))}
		payloads = payloads[*payloadBytes:]
		task.Set = *set
		if *groups > 0 {
			task.Group = "group-" + strconv.Itoa(groupOf(number))
		}
		if *randomIDs {
			task.TaskId = rand.Text()
		}
		made = append(made, task)
	}
	return made
}

func addAll(ctx context.Context, api fila.QueueServiceClient) error {
	stream, err := api.EnqueueStream(ctx)
	if err != nil {
		return err
	}
	messages := (*tasks + tasksOfMessage - 1) / tasksOfMessage
	for sent, confirmed := 0, 0; confirmed < messages; {
		for ; sent < min(messages, confirmed+messagesPending); sent++ {
			request := &fila.EnqueueStreamRequest{Sequence: uint64(sent + 1), Queue: *queue,
				Tasks: makeTasks(sent*tasksOfMessage, min(*tasks, (sent+1)*tasksOfMessage))}
			if err := stream.Send(request); err != nil && !errors.Is(err, io.EOF) { // after EOF, Recv has the reason
				return err
			}
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if len(response.Results) > 0 {
			return errors.New(response.Results[0].String())
		}
		confirmed = int(response.ConfirmedSequence)
	}
	return nil
}

func drainAll(ctx context.Context, api fila.QueueServiceClient) error {
	stream, err := api.Consume(ctx)
	if err != nil {
		return err
	}
	request := &fila.ConsumeRequest{Start: &fila.ConsumeStart{Queue: *queue}, Credit: creditOfWorker}
	for acked := 0; acked < *tasks; {
		if request != nil {
			if err := stream.Send(request); err != nil && !errors.Is(err, io.EOF) {
				return err
			}
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.GetError() != nil {
			return errors.New(response.GetError().Message)
		}
		for _, result := range response.GetAck().GetResults() {
			if result.Status != fila.AckStatus_ACK_STATUS_OK {
				return fmt.Errorf("an ack was refused: %v", result.Status)
			}
			acked++
		}
		request = acknowledge(response.Tasks)
	}
	return nil
}

// acknowledge returns the message that acknowledges the tasks and asks for as many new ones; nil if there are none.
func acknowledge(leased []*fila.LeasedTask) *fila.ConsumeRequest {
	if len(leased) == 0 {
		return nil
	}
	ack := &fila.AckRequest{}
	for _, task := range leased {
		ack.Leases = append(ack.Leases, &fila.LeaseRef{TaskId: task.TaskId, LeaseToken: task.LeaseToken})
	}
	return &fila.ConsumeRequest{Credit: uint32(len(leased)), Update: &fila.ConsumeRequest_Ack{Ack: ack}}
}
