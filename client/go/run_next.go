package fila

// This file is the part of package filatest that needs the inside of this one.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"fila.example/fila/filapb"
	"fila.example/fila/internal/bridge"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	leaseOfTest = 12 * time.Hour // a handler may stand in a debugger
	retryOfTest = 24 * time.Hour // so that the speed of a test does not decide whether a failed task runs again
)

func init() {
	bridge.Dial = func(config any, clusterID string) (any, error) {
		client, err := connect(config.(Config), func(string) string { return "" })
		if err == nil {
			client.conn.cluster.only = clusterID
		}
		return client, err
	}
	bridge.RunNext = func(ctx context.Context, client, worker any) (bool, error) {
		return runNext(ctx, client.(*Client), worker.(Worker))
	}
}

// runNext runs the worker for one task. Of the worker's own client, it uses only the hooks.
func runNext(ctx context.Context, client *Client, worker Worker) (bool, error) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	one := &oneTask{QueueServiceClient: client.api, stop: stop}
	failure := make(chan error, 1) // a handler can outlast Run
	watch := Hook{AroundHandler: func(ctx context.Context, _ *Delivery, next func(context.Context) error) error {
		err := next(ctx)
		failure <- errors.Join(err, context.Cause(ctx))
		return err
	}}
	hooks := slices.Concat([]Hook{watch}, cmp.Or(worker.Client, client).hooks)
	worker.Client, worker.Concurrency, worker.Lease = &Client{conn: client.conn, api: one, hooks: hooks}, 1, leaseOfTest
	if err := worker.Run(running); err != nil || one.task == nil {
		return false, cmp.Or(err, ctx.Err())
	}
	err := one.returned // also after a panic, or if the next tasks were refused
	if len(failure) > 0 {
		err = cmp.Or(<-failure, err)
	}
	if err != nil {
		return false, fmt.Errorf("task %s of queue %s: %w", one.task.TaskId, one.task.Queue, err)
	}
	return true, nil
}

// oneTask lets a worker lease one task, without waiting for it, and stops the worker when it asks for another.
type oneTask struct {
	filapb.QueueServiceClient
	stop     context.CancelFunc
	task     *filapb.LeasedTask
	returned error // why the worker has returned the task
}

func (o *oneTask) Dequeue(ctx context.Context, request *filapb.DequeueRequest, options ...grpc.CallOption) (*filapb.DequeueResponse, error) {
	if o.task == nil {
		request.Wait = nil
		response, err := o.QueueServiceClient.Dequeue(ctx, request, options...)
		if err != nil {
			return nil, errors.New(err.Error()) // as it is, the worker would wait for the node to come back
		}
		if len(response.Tasks) > 0 {
			o.task = response.Tasks[0]
			return response, nil
		}
	}
	o.stop()
	return &filapb.DequeueResponse{}, nil
}

func (o *oneTask) Nack(ctx context.Context, request *filapb.NackRequest, options ...grpc.CallOption) (*filapb.NackResponse, error) {
	o.returned = errors.New(cmp.Or(request.Reason, "it was returned, because the queue of a next task is full or the context has ended"))
	if !request.Reject && !request.NotBegun {
		request.Delay, request.Backoff = durationpb.New(max(request.Delay.AsDuration(), retryOfTest)), false
	}
	return o.QueueServiceClient.Nack(ctx, request, options...)
}
