// The sweep's driver for the Go library. It is also built with the last release's, so it uses only what that has.
package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"fila.example/benchmark/sweep/drivers/job"
	"fila.example/fila"
)

var ctx = context.Background()

type driver struct {
	*job.Job
	client *fila.Client
}

func (d driver) add() {
	d.Share(1, func(_, number, _ int) {
		job.Must(d.client.Enqueue(ctx, d.QueueOf(number), fila.Task{Payload: d.Payload}))
	})
}

func (d driver) work() {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var handled atomic.Int64
	d.serve(running, func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		defer func() {
			if handled.Add(1) == int64(d.N) {
				stop()
			}
		}()
		return d.handle(ctx, task)
	})
}

func (d driver) call() {
	go d.serve(ctx, d.handle)
	d.Share(1, func(_, _, _ int) {
		began := time.Now()
		d.runTask(d.Payload)
		d.NoteWait(began)
	})
}

func (d driver) wakeUp() {
	var ends sync.Map
	go d.serve(ctx, func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		number := job.Must(strconv.Atoi(string(task.Payload)))
		time.Sleep(d.HandlerTime()/2 + d.HandlerTime()*time.Duration(number)/time.Duration(d.N)) // each ends alone
		ends.Store(number, time.Now())
		return nil, nil
	})
	d.Share(1, func(_, number, _ int) {
		if payload := []byte(strconv.Itoa(number)); d.Task == "set" {
			d.runSet(number, payload, 1)
		} else {
			d.runTask(payload)
		}
		end, _ := ends.Load(number)
		d.NoteWait(end.(time.Time))
	})
}

func (d driver) fanIn() {
	go d.serve(ctx, d.handle)
	d.Share(1, func(_, number, _ int) { d.runSet(number, d.Payload, job.SetSize) })
}

func (d driver) serve(running context.Context, handler func(context.Context, *fila.Delivery) ([]byte, error)) {
	worker := fila.Worker{Client: d.client, Queue: d.Queue, Concurrency: d.Slots, Handler: handler}
	job.Check(worker.Run(running))
}

func (d driver) handle(ctx context.Context, task *fila.Delivery) ([]byte, error) {
	time.Sleep(d.HandlerTime())
	switch d.Verdict {
	case "next":
		task.Then(d.NextQueue(), fila.Task{Payload: d.Payload})
	case "fail":
		return nil, errors.New("no such user")
	case "checkpoint":
		job.Check(task.SaveCheckpoint(ctx, []byte("17")))
	case "progress":
		task.Progress(1, 2, "half")
	}
	return d.Outcome, nil
}

func (d driver) runTask(payload []byte) {
	receipt := job.Must(d.client.Enqueue(ctx, d.Queue, fila.Task{Payload: payload}))
	job.Must(d.client.Wait(ctx, d.Queue, receipt.TaskID))
}

func (d driver) runSet(number int, payload []byte, members int) {
	name := fmt.Sprint(d.Queue, "-", number)
	job.Must(d.client.OpenSet(ctx, fila.Set{Name: name, Queue: d.NextQueue()}))
	job.Must(d.client.EnqueueBatch(ctx, d.Queue, slices.Repeat([]fila.Task{{Payload: payload, Set: name}}, members)))
	job.Must(d.client.CloseSet(ctx, name))
	job.Must(d.client.WaitSet(ctx, name))
}

func main() {
	job.Main(func(j *job.Job) func() {
		d := driver{j, job.Must(fila.Dial(fila.Config{}))}
		job.Must(d.client.Enqueue(ctx, d.NextQueue(), fila.Task{})) // connects
		ops := map[string]func(){"add": d.add, "work": d.work, "call": d.call, "wake-up": d.wakeUp, "fan-in": d.fanIn}
		return ops[d.Op]
	})
}
