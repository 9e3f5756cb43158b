package fila

import (
	"context"
	"errors"

	"fila.example/fila/filapb"
)

// dropTraces removes the trace contexts of these tasks if they caused the failure, and reports whether it did. A cluster
// refuses them while it is being upgraded, and tasks matter more. Every call tries its contexts first, so tracing
// resumes when the upgrade is over.
func (c *conn) dropTraces(ctx context.Context, failure *Error, tasks ...*filapb.NewTask) (dropped bool) {
	dropped = failure.refusesTraces() && clearTraces(tasks)
	if dropped && !c.warnedOfTraces.Swap(true) {
		c.logger.WarnContext(ctx, "fila: tasks are added without their trace contexts until all nodes are upgraded")
	}
	return dropped
}

// dropInvalidTraces does the same for an invalid context of a follow-up, which must not fail a task that is done.
func (r *run) dropInvalidTraces(err error, request *filapb.CompleteAndEnqueueRequest) bool {
	if !errors.Is(err, Reason("TRACEPARENT_INVALID")) && !errors.Is(err, Reason("TRACESTATE_INVALID")) {
		return false
	}
	r.logger.Warn("fila: follow-up tasks are added without their trace contexts", "task", request.Lease.TaskId, "error", err)
	return clearTraces(tasksIn(request))
}

func clearTraces(tasks []*filapb.NewTask) (cleared bool) {
	for _, task := range tasks {
		if task.GetTraceparent() != "" || task.GetTracestate() != "" {
			task.Traceparent, task.Tracestate, cleared = "", "", true
		}
	}
	return cleared
}

func (e *Error) refusesTraces() bool { return e.Metadata["feature"] == "traces" }

func tasksIn(request any) (tasks []*filapb.NewTask) {
	switch request := request.(type) {
	case interface{ GetTask() *filapb.NewTask }:
		return []*filapb.NewTask{request.GetTask()}
	case *filapb.EnqueueBatchRequest:
		return request.Tasks
	case *filapb.CompleteAndEnqueueRequest:
		for _, followUp := range request.FollowUps {
			tasks = append(tasks, followUp.GetTask())
		}
	}
	return tasks
}
