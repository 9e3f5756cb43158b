package fila

import (
	"context"
	"slices"
	"time"

	"fila.example/fila/filapb"
)

// warnOfEarlyExpiry warns once per client. Nodes accept such a task, but never deliver it.
func (c *conn) warnOfEarlyExpiry(ctx context.Context, request any) {
	if create, ok := request.(*filapb.CreateScheduleRequest); ok {
		request = create.GetSchedule()
	}
	if slices.ContainsFunc(tasksIn(request), expiresEarly) && !c.warnedOfExpiry.Swap(true) {
		c.logger.WarnContext(ctx, "fila: a task will expire before it is due, because TTL includes the delay; make TTL longer")
	}
}

func expiresEarly(task *filapb.NewTask) bool {
	ttl, delay := task.GetTtl().AsDuration(), task.GetDelay().AsDuration()
	if at := task.GetDeliverAt(); at != nil {
		delay = time.Until(at.AsTime())
	}
	if most := task.GetMaxDelay().AsDuration(); most > 0 {
		delay = min(delay, most)
	}
	return 0 < ttl && ttl <= delay
}
