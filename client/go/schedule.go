package fila

import (
	"context"
	"errors"
	"strings"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"
)

const schedulesOfPage = 1000

// Missed says which ticks add a task if they come more than a minute late.
type Missed int

const (
	MissedLatest Missed = iota // only the newest
	MissedSkip                 // none
	MissedAll
)

var missedTicks = map[Missed]filapb.MissedTicks{
	MissedLatest: filapb.MissedTicks_MISSED_TICKS_LATEST,
	MissedSkip:   filapb.MissedTicks_MISSED_TICKS_SKIP,
	MissedAll:    filapb.MissedTicks_MISSED_TICKS_ALL,
}

// Schedule lets the cluster add a task at regular times. All calls for schedules need the permission `admin`.
type Schedule struct {
	// 1-80 lower-case letters, digits, dots, underscores and dashes.
	Name string
	// The task of each tick, without ID, At and Set, and its queue.
	Queue string
	Task  Task
	// When it ticks. Set one of them.
	Cron  string
	Every time.Duration
	// For Cron, such as "Europe/Lisbon". Default: UTC.
	TimeZone string
	Missed   Missed
	// A tick adds nothing while the previous task has not ended.
	SkipOverlap bool
}

// ScheduleStatus is a schedule and what it has done.
type ScheduleStatus struct {
	Schedule
	Paused bool
	// Its next tick, and the newest that added a task. Zero if there is none.
	NextAt, LastAt time.Time
	// How many tasks its ticks have added.
	Tasks int64
	// Why its next tick is late, if it is.
	Problem string
	// The task of LastAt is "waiting", "running", "retrying", "done", "dead" or "cancelled". Empty if that is unknown.
	LastOutcome string
	// Why that task failed or was cancelled, and its id.
	LastReason, LastTaskID string
}

// SetSchedule creates a schedule, or replaces the one with this name, so a program can call it at each start. It returns
// the next tick, which is zero if the schedule is paused.
func (c *Client) SetSchedule(ctx context.Context, schedule Schedule) (time.Time, error) {
	missed, known := missedTicks[schedule.Missed]
	if !known || (schedule.Cron == "") == (schedule.Every == 0) {
		return time.Time{}, &Error{Code: codes.InvalidArgument, Message: "a schedule needs either Cron or Every, and a valid Missed"}
	}
	message := &filapb.Schedule{
		Name: schedule.Name, Queue: schedule.Queue, Task: schedule.Task.message(), TimeZone: schedule.TimeZone, Missed: missed,
		When: &filapb.Schedule_Cron{Cron: schedule.Cron},
	}
	message.Task.TaskId = schedule.Task.ID // no new one: the cluster names these tasks
	if schedule.Every != 0 {
		message.When = &filapb.Schedule_Every{Every: durationpb.New(schedule.Every)}
	}
	if schedule.SkipOverlap {
		message.Overlap = filapb.Overlap_OVERLAP_SKIP
	}
	response, err := c.conn.schedules().CreateSchedule(ctx, &filapb.CreateScheduleRequest{Schedule: message, Replace: true})
	return timeOrZero(response.GetNextTime()), err
}

// ListSchedules returns all schedules that the caller may see, by name.
func (c *Client) ListSchedules(ctx context.Context) ([]ScheduleStatus, error) {
	var schedules []ScheduleStatus
	for request := (&filapb.ListSchedulesRequest{PageSize: schedulesOfPage}); ; {
		response, err := c.conn.schedules().ListSchedules(ctx, request)
		if err != nil {
			return nil, err
		}
		for _, listed := range response.Schedules {
			schedules = append(schedules, ScheduleStatus{
				Schedule: scheduleOf(listed.Schedule), Paused: listed.Paused, Tasks: int64(listed.Tasks), Problem: listed.Problem,
				NextAt: timeOrZero(listed.NextTime), LastAt: timeOrZero(listed.LastTime),
				LastOutcome: outcomeOfRun(listed.LastRun), LastReason: listed.LastRun.GetReason(), LastTaskID: listed.LastRun.GetTaskId(),
			})
		}
		if request.PageToken = response.NextPageToken; request.PageToken == "" {
			return schedules, nil
		}
	}
}

// PauseSchedule stops a schedule. Ticks during the pause are skipped for good.
func (c *Client) PauseSchedule(ctx context.Context, name string) error {
	_, err := c.conn.schedules().PauseSchedule(ctx, &filapb.PauseScheduleRequest{Name: name})
	return err
}

// ResumeSchedule ends a pause.
func (c *Client) ResumeSchedule(ctx context.Context, name string) error {
	_, err := c.conn.schedules().ResumeSchedule(ctx, &filapb.ResumeScheduleRequest{Name: name})
	return err
}

// RunSchedule adds the task of a schedule now, in addition to its ticks, and returns the id of that task.
func (c *Client) RunSchedule(ctx context.Context, name string) (string, error) {
	response, err := c.conn.schedules().RunSchedule(ctx, &filapb.RunScheduleRequest{Name: name})
	return response.GetReceipt().GetTaskId(), err
}

// DeleteSchedule deletes a schedule, or returns ErrScheduleNotFound. The tasks that it has added stay.
func (c *Client) DeleteSchedule(ctx context.Context, name string) error {
	_, err := c.conn.schedules().DeleteSchedule(ctx, &filapb.DeleteScheduleRequest{Name: name})
	if errors.Is(err, ErrScheduleNotFound) && outcomeUnknown(err) { // an attempt whose answer was lost has deleted it
		return nil
	}
	return err
}

func (c *conn) schedules() filapb.ScheduleServiceClient { return filapb.NewScheduleServiceClient(c) }

func outcomeOfRun(run *filapb.ScheduleRun) string {
	if run.GetOutcome() == filapb.RunOutcome_RUN_OUTCOME_UNSPECIFIED {
		return ""
	}
	return strings.ToLower(strings.TrimPrefix(filapb.RunOutcome_name[int32(run.Outcome)], "RUN_OUTCOME_"))
}

func scheduleOf(m *filapb.Schedule) Schedule {
	task := m.GetTask()
	schedule := Schedule{
		Name: m.GetName(), Queue: m.GetQueue(), Cron: m.GetCron(), Every: m.GetEvery().AsDuration(), TimeZone: m.GetTimeZone(),
		SkipOverlap: m.GetOverlap() == filapb.Overlap_OVERLAP_SKIP,
		Task: Task{
			Payload: task.GetPayload(), Headers: task.GetHeaders(), Delay: task.GetDelay().AsDuration(), Priority: int(task.GetPriority()),
			TTL: task.GetTtl().AsDuration(), Group: task.GetGroup(), TimeLimit: task.GetTimeLimit().AsDuration(),
			ReplaceKey: task.GetReplaceKey(), MaxDelay: task.GetMaxDelay().AsDuration(),
		},
	}
	for missed, ticks := range missedTicks {
		if ticks == m.GetMissed() {
			schedule.Missed = missed
		}
	}
	return schedule
}
