package fila_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
	"google.golang.org/grpc/codes"
)

// tasksOf makes tasks from words such as "mail/1".
func tasksOf(words ...string) (tasks []fila.QueueTask) {
	for _, word := range words {
		queue, id, _ := strings.Cut(word, "/")
		tasks = append(tasks, fila.QueueTask{Queue: queue, Task: fila.Task{ID: id}})
	}
	return tasks
}

func (n *node) added() (words []string) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, task := range n.tasks {
		words = append(words, task.queue+"/"+task.new.TaskId)
	}
	return words
}

func TestAFullQueueHoldsUpNoOtherAndKeepsItsOrder(t *testing.T) {
	n := startNode(t)
	n.mutex.Lock()
	n.refuse = map[string][]error{"first": {refusal(codes.ResourceExhausted, fila.ErrQueueFull, time.Millisecond)}}
	n.mutex.Unlock()
	words := []string{"full/first"}
	for i := range 1500 {
		words = append(words, fmt.Sprintf("mail/%d", i))
	}
	receipts, err := dial(t, fila.Config{}, n).EnqueueAcross(t.Context(), tasksOf(append(words, "full/second", "/last")...))
	if err != nil || receipts[0].TaskID != "first" {
		t.Fatal(err)
	}
	if added := n.added(); !slices.Equal(added[1501:], []string{"full/first", "full/second"}) || !slices.Contains(added, "default/last") {
		t.Errorf("the last tasks were %v", added[1499:])
	}
}

func TestAnAtomicCallAddsToAllQueuesOrNoneAndEachQueuePassesTheHooks(t *testing.T) {
	var seen []string
	client, err := fila.Dial(fila.Config{Servers: startCluster(t).servers(), Hooks: []fila.Hook{{
		AroundEnqueue: func(ctx context.Context, call fila.Enqueue, next func(context.Context) error) error {
			seen = append(seen, fmt.Sprint(call.Queue, " ", len(call.Tasks)))
			return next(ctx)
		}}}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if receipts, err := client.EnqueueAtomically(t.Context(), tasksOf("mail/1", "sms/2", "mail/3")); err != nil || receipts[1].TaskID != "2" {
		t.Fatal(receipts, err)
	}
	if !slices.Equal(seen, []string{"mail 2", "sms 1"}) {
		t.Errorf("the hook saw %v", seen)
	}
	clash := tasksOf("mail/4", "sms/2")
	clash[1].Task.Payload = []byte("other")
	if _, err := client.EnqueueAtomically(t.Context(), clash); !errors.Is(err, fila.ErrTaskIDConflict) {
		t.Fatal(err)
	}
	if receipts, err := client.EnqueueAcross(t.Context(), clash); !errors.Is(err, fila.ErrTaskIDConflict) || receipts[0].TaskID != "4" || receipts[0].Duplicate {
		t.Errorf("%v, %v", receipts, err)
	} else if !strings.Contains(err.Error(), "tasks[1], for the queue sms: ") {
		t.Error(err)
	}
	if _, err := client.EnqueueAcross(t.Context(), tasksOf("mail/5", "sms/6", "Bad/7")); !strings.Contains(fmt.Sprint(err), "tasks[2].queue") {
		t.Error(err)
	}
}
