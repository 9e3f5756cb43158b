package fila

import (
	"errors"

	"fila.example/fila/filapb"
)

// dropInvalidTraces removes the trace contexts of the follow-ups if a node has refused one, and reports whether it did.
// An invalid context must not fail a task that is done.
func (r *run) dropInvalidTraces(err error, request *filapb.CompleteAndEnqueueRequest) (dropped bool) {
	if !errors.Is(err, Reason("TRACEPARENT_INVALID")) && !errors.Is(err, Reason("TRACESTATE_INVALID")) {
		return false
	}
	r.logger.Warn("fila: follow-up tasks are added without their trace contexts", "task", request.Lease.TaskId, "error", err)
	for _, followUp := range request.FollowUps {
		if task := followUp.GetTask(); task.GetTraceparent() != "" || task.GetTracestate() != "" {
			task.Traceparent, task.Tracestate, dropped = "", "", true
		}
	}
	return dropped
}
