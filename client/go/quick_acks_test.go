package fila_test

import (
	"context"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

func TestBesideASlowGroupADequeueWaitsBrieflyForAcksThatAreNotBatched(t *testing.T) {
	node := startNode(t)
	client := dial(t, fila.Config{}, node)
	tasks := []fila.Task{{ID: "s1", Group: "slow"}, {ID: "s2", Group: "slow"}, {ID: "q1", Group: "quick"}, {ID: "q2", Group: "quick"}}
	if _, err := client.EnqueueBatch(t.Context(), "mail", tasks); err != nil {
		t.Fatal(err)
	}
	node.on(func(_ string, request any) error { // the ack of q1 hangs until the end
		if ack, ok := request.(*filapb.AckRequest); ok && ack.Leases[len(ack.Leases)-1].TaskId == "q1" {
			<-t.Context().Done()
		}
		return nil
	}, nil)
	starts := make(chan time.Time, len(tasks))
	start(t, fila.Worker{Client: client, Queue: "mail", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		if task.Group == "slow" {
			time.Sleep(500 * time.Millisecond)
		} else {
			starts <- time.Now()
		}
		return nil, nil
	}})
	node.until(t, "q2 is done", func() bool { return node.find("mail", "q2").end != 0 })
	if first, second := <-starts, <-starts; second.Sub(first) < 100*time.Millisecond {
		t.Errorf("q2 began %v after q1, whose ack has no answer", second.Sub(first))
	}
}
