// A program written against what release 2a00ce77 added to the Go package. Frozen: never edit it.
package main

import (
	"context"
	"errors"
	"log"
	"time"

	"fila.example/fila"
)

func main() {
	ctx, stop := context.WithTimeout(context.Background(), 2*time.Minute)
	defer stop()
	client, err := fila.Dial(fila.Config{Timeout: time.Minute})
	if err != nil {
		log.Panic(err)
	}
	defer client.Close()
	if _, err = client.Enqueue(ctx, "go", fila.Task{}); err != nil {
		log.Panic(err, "; set aside: ", errors.Is(err, fila.ErrSetAside))
	}
	last := 0
	worker := fila.Worker{Client: client, Queue: "go", Handler: func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		if !task.LastAttempt {
			return nil, errors.New("busy")
		}
		last = int(task.Attempt)
		stop()
		return nil, nil
	}}
	if err = worker.Run(ctx); errors.Is(err, fila.ErrUnconfirmed) || last != 2 {
		log.Panic("the last attempt was ", last, ": ", err)
	}
}
