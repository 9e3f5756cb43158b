package fila

import (
	"context"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// TaskStatus says how far a task is. Its times are zero if they don't apply.
type TaskStatus struct {
	State      State
	Attempt    int // the number of its current or last attempt; 0 before the first
	EnqueuedAt time.Time
	DueAt      time.Time // if it is delayed
	EndedAt    time.Time // if it is a dead letter or in the queue's history
	Progress   *Progress // its handler's last report, if it is leased; otherwise nil
	// What its handler returned, once it is done, and why that is missing or incomplete.
	Result        []byte
	ResultProblem string
	// Why it was cancelled or, if it has not finished, why its last attempt failed.
	Reason string
	// The id of the newer task with the same ReplaceKey, if that has cancelled it.
	ReplacedBy string
}

// Progress is a handler's report, from Delivery.Progress.
type Progress struct {
	Done, Total int // a total of 0 means unknown
	Note        string
}

var taskStates = map[filapb.TaskState]State{
	filapb.TaskState_TASK_STATE_READY:     StateReady,
	filapb.TaskState_TASK_STATE_LEASED:    StateLeased,
	filapb.TaskState_TASK_STATE_DELAYED:   StateDelayed,
	filapb.TaskState_TASK_STATE_ACKED:     StateDone,
	filapb.TaskState_TASK_STATE_DEAD:      StateDead,
	filapb.TaskState_TASK_STATE_CANCELLED: StateCancelled,
}

// Status returns a task's state and result without waiting. It needs the permission `status`. A finished task is found for
// 10 minutes, or for as long as its queue keeps it. Otherwise the error is ErrTaskNotFound or ErrQueueNotFound.
// With ErrResultIncomplete, it returns the status too.
func (c *Client) Status(ctx context.Context, queue, taskID string) (TaskStatus, error) {
	response, err := c.conn.admin().GetTaskStatus(ctx, &filapb.GetTaskStatusRequest{Queue: queue, TaskId: taskID})
	if err != nil {
		return TaskStatus{}, err
	}
	task := TaskStatus{
		State: taskStates[response.State], Attempt: int(response.Attempt),
		EnqueuedAt: timeOrZero(response.EnqueueTime), DueAt: timeOrZero(response.DueTime), EndedAt: timeOrZero(response.EndTime),
		Result: response.Result, ResultProblem: response.ResultProblem, Reason: response.Reason, ReplacedBy: response.ReplacedBy,
	}
	if report := response.Progress; report != nil {
		task.Progress = &Progress{Done: int(report.Done), Total: int(report.Total), Note: report.Note}
	}
	return task, incomplete(taskID, response.ResultProblem)
}

// Cancel cancels a task, so that it is never delivered again. It needs the permission `admin`. It reports true if the task
// is cancelled, also by an earlier call, and false if it was done first. An unknown task gets the same errors as in Status.
func (c *Client) Cancel(ctx context.Context, queue, taskID string) (bool, error) {
	request := &filapb.CancelTasksRequest{Queue: queue, Selection: &filapb.TaskSelection{TaskIds: []string{taskID}}}
	for {
		response, err := c.conn.admin().CancelTasks(ctx, request)
		if err != nil || response.Cancelled > 0 {
			return err == nil, err
		}
		// It has ended, perhaps by an attempt whose answer was lost. Or it was added just now.
		found, err := c.conn.admin().GetTask(ctx, &filapb.GetTaskRequest{Queue: queue, TaskId: taskID})
		if state := taskStates[found.GetTask().GetState()]; err != nil || state == StateDone || state == StateCancelled {
			return state == StateCancelled, err
		}
	}
}

func (c *conn) admin() filapb.AdminServiceClient { return filapb.NewAdminServiceClient(c) }

func timeOrZero(message *timestamppb.Timestamp) time.Time {
	if message == nil {
		return time.Time{}
	}
	return message.AsTime()
}
