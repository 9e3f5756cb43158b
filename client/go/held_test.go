package fila_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"fila.example/fila"
)

func TestAFullGroupHoldsUpNoOtherInABatch(t *testing.T) {
	client, err := fila.Dial(fila.Config{Servers: startCluster(t).servers(), Timeout: 5 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.ConfigureQueue(t.Context(), "mail", func(s *fila.QueueSettings) { s.MaxTasksPerGroup = 2 }); err != nil {
		t.Fatal(err)
	}
	var tasks []fila.Task
	for i := range 2500 {
		tasks = append(tasks, fila.Task{ID: fmt.Sprint(i), Group: "ana"})
	}
	tasks = append(tasks, fila.Task{ID: "last", Group: "bob"})
	ended := make(chan error, 1)
	go func() {
		_, err := client.EnqueueBatch(t.Context(), "mail", tasks)
		ended <- err
	}()
	began := time.Now()
	for queue := (fila.Queue{}); queue.Ready != 3; time.Sleep(10 * time.Millisecond) {
		if queue, err = client.GetQueue(t.Context(), "mail"); err != nil || time.Since(began) > 4*time.Second {
			t.Fatalf("the other group waits for the timeout: %+v, %v", queue, err)
		}
	}
	if err := <-ended; !errors.Is(err, fila.ErrQueueFull) {
		t.Error(err)
	}
}
