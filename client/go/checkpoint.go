package fila

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
)

const checkpointBytesMax = 4 << 10 // queue.proto

// SaveCheckpoint saves where the task's next delivery should go on, up to 4 KiB, and sets Checkpoint. An empty one removes
// it. It returns when a majority of the nodes has it; while none answers, it tries until ctx or the lease ends. It fails with
// ErrLeaseLost if the attempt is over. Call it from one goroutine at a time.
func (d *Delivery) SaveCheckpoint(ctx context.Context, checkpoint []byte) error {
	if len(checkpoint) > checkpointBytesMax {
		message := fmt.Sprintf("the checkpoint has %d bytes; the limit is %d", len(checkpoint), checkpointBytesMax)
		return &Error{Code: codes.InvalidArgument, Reason: "CHECKPOINT_TOO_LARGE", Message: message}
	}
	if d.save != nil { // otherwise a test has made this Delivery
		if err := d.save(ctx, append([]byte{}, checkpoint...)); err != nil { // nil would mean "absent"
			return err
		}
	}
	d.Checkpoint = bytes.Clone(checkpoint)
	return nil
}

// saver returns Delivery.save for a task. The context `lease` ends with its attempt. It sets refused if a save fails
// after that.
func (r *run) saver(lease context.Context, task *filapb.LeasedTask, refused *atomic.Bool) func(context.Context, []byte) error {
	var number atomic.Uint64
	return func(ctx context.Context, checkpoint []byte) error {
		request, saving := r.extension(task.LeaseDuration.AsDuration()), leaseOf(task)
		saving.Checkpoint, saving.CheckpointNumber = checkpoint, number.Add(1)
		got := r.settler.settle(ctx, checkpointOf(request, saving))
		for temporary(got.err) && ctx.Err() == nil && lease.Err() == nil {
			got = r.settler.settle(ctx, checkpointOf(request, saving))
		}
		if got.err != nil && lease.Err() != nil {
			refused.Store(true)
		}
		switch {
		case got.err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case got.err != nil:
			return got.err
		case got.status != filapb.AckStatus_ACK_STATUS_OK:
			refused.Store(true)
			return ErrLeaseLost
		}
		return nil
	}
}
