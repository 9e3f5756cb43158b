package fila

import (
	"context"

	"fila.example/fila/filapb"
)

// logWarnings logs the warnings in a node's answer, each reason once per client.
func (c *conn) logWarnings(ctx context.Context, request, response any) {
	log := func(kind, name string, warning *filapb.TaskWarning) {
		if warning == nil {
			return
		}
		if _, logged := c.warned.LoadOrStore(warning.Reason, true); !logged {
			c.logger.WarnContext(ctx, "fila: "+warning.Message+" (logged only once)", "reason", warning.Reason, kind, name)
		}
	}
	logTask := func(receipt *filapb.Receipt) { log("task", receipt.GetTaskId(), receipt.GetWarning()) }
	switch response := response.(type) {
	case interface{ GetReceipt() *filapb.Receipt }:
		logTask(response.GetReceipt())
	case *filapb.EnqueueBatchResponse:
		for _, result := range response.Results {
			logTask(result.GetReceipt())
		}
	case *filapb.CompleteAndEnqueueResponse:
		for _, receipt := range response.Receipts {
			logTask(receipt)
		}
	case *filapb.SettleResponse:
		for _, result := range response.Results {
			for _, receipt := range result.GetComplete().GetReceipts() {
				logTask(receipt)
			}
		}
	case *filapb.OpenSetResponse:
		log("set", response.Set.GetName(), response.Warning)
	case *filapb.CloseSetResponse:
		log("set", response.Set.GetName(), response.Warning)
	case *filapb.CreateScheduleResponse:
		create, _ := request.(*filapb.CreateScheduleRequest)
		log("schedule", create.GetSchedule().GetName(), response.Warning)
	}
}
