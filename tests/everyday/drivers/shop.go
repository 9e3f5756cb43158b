// The shop on the Go package. ../builds.py says what its commands do.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"fila.example/fila"
)

type job struct {
	Queue, ID, Group, Text       string
	Priority, Timeout, Ms, Fails int
	DownUntil                    float64 `json:"down_until"`
	Reject                       bool
	Next                         []json.RawMessage
	NextSet                      string `json:"next_set"`
}

// A damaged payload gives an empty job, which the suite counts.
func parse(payload []byte) (parsed job) {
	if json.Unmarshal(payload, &parsed) != nil {
		return job{ID: "-"}
	}
	return parsed
}

func add(client *fila.Client, payload []byte) {
	ctx, one := context.Background(), parse(payload)
	if one.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(one.Timeout)*time.Second)
		defer cancel()
	}
	if _, err := client.Enqueue(ctx, one.Queue, fila.Task{ID: one.ID, Payload: payload, Priority: one.Priority}); err != nil {
		fmt.Printf("failed %s %q\n", one.ID, err)
	} else {
		fmt.Println("added", one.ID)
	}
}

func serve(client *fila.Client, callers int) {
	busy := make(chan bool, callers)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		payload := []byte(lines.Text())
		busy <- true
		go func() {
			add(client, payload)
			<-busy
		}()
	}
	for range callers {
		busy <- true
	}
}

func handle(_ context.Context, task *fila.Delivery) ([]byte, error) {
	one := parse(task.Payload)
	fmt.Println("begins", task.ID, task.Attempt, one.ID, len(one.Text))
	time.Sleep(time.Duration(one.Ms) * time.Millisecond)
	if one.Reject {
		return nil, fila.Reject(errors.New("the card is invalid"))
	}
	if task.Attempt <= one.Fails || float64(time.Now().UnixMilli()) < 1000*one.DownUntil {
		return nil, errors.New("a service is down")
	}
	var buffer []byte // one for all next tasks, as a bufio.Scanner has
	for _, payload := range one.Next {
		buffer = append(buffer[:0], payload...)
		next := parse(buffer)
		task.Then(next.Queue, fila.Task{ID: next.ID, Payload: buffer, Group: next.Group, Set: one.NextSet})
	}
	return nil, nil
}

func work(client *fila.Client, slots int, queues []string) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var workers sync.WaitGroup
	for _, queue := range queues {
		workers.Go(func() {
			worker := fila.Worker{Client: client, Queue: queue, Handler: handle, Concurrency: slots}
			check(worker.Run(ctx))
		})
	}
	workers.Wait()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	count, err := strconv.Atoi(os.Args[2])
	check(err)
	client, err := fila.Dial(fila.Config{})
	check(err)
	defer client.Close()
	if os.Args[1] == "work" {
		work(client, count, os.Args[3:])
	} else {
		serve(client, count)
	}
}
