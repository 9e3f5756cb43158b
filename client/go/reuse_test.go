package fila_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"fila.example/fila"
)

func TestGoroutinesCanAddNextTasksFromReusedBuffers(t *testing.T) {
	var hooksBuffer []byte
	rewrite := fila.Hook{AroundEnqueue: func(ctx context.Context, call fila.Enqueue, next func(context.Context) error) error {
		if call.FollowUp {
			hooksBuffer = append(hooksBuffer[:0], call.Tasks[0].Payload...)
			call.Tasks[0].Payload = hooksBuffer
		}
		return next(ctx)
	}}
	for _, hooks := range [][]fila.Hook{nil, {rewrite}} {
		node := startNode(t)
		client := dial(t, fila.Config{Hooks: hooks}, node)
		enqueue(t, client, 1)
		start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
			var adders sync.WaitGroup
			for adder := range 8 {
				adders.Go(func() {
					next := fila.Task{Headers: map[string]string{}}
					for number := range 100 {
						next.ID = fmt.Sprint(adder, "-", number)
						next.Payload, next.Headers["id"] = append(next.Payload[:0], next.ID...), next.ID
						task.Then("next", next)
					}
				})
			}
			adders.Wait()
			return nil, nil
		}})
		node.until(t, "all next tasks were added", func() bool { return len(node.tasks) == 801 })
		for _, task := range node.tasks[1:] {
			if id := task.new.TaskId; string(task.new.Payload) != id || task.new.Headers["id"] != id {
				t.Fatal(task.new)
			}
		}
	}
}

func TestAResultIsSafeFromLaterChanges(t *testing.T) {
	node, buffer := startNode(t), []byte("right")
	reuse := fila.Hook{AroundHandler: func(ctx context.Context, _ *fila.Delivery, next func(context.Context) error) error {
		defer copy(buffer, "wrong")
		return next(ctx)
	}}
	client := dial(t, fila.Config{Hooks: []fila.Hook{reuse}}, node)
	enqueue(t, client, 1)
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(context.Context, *fila.Delivery) ([]byte, error) { return buffer, nil }})
	node.until(t, "the task is done", func() bool { return node.done() == 1 })
	if result := string(node.tasks[0].result); result != "right" {
		t.Error(result)
	}
}
