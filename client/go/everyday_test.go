package fila_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

func TestEverydayCallsNeedNoProtobuf(t *testing.T) {
	servers := startCluster(t).servers()
	client := dial(t, fila.Config{Servers: servers})
	t.Run("Cancel", func(t *testing.T) { checkCancel(t, client) })
	t.Run("Queues", func(t *testing.T) { checkQueues(t, client) })
	t.Run("Schedules", func(t *testing.T) { checkSchedules(t, client) })
	t.Run("Retries", func(t *testing.T) { checkRetries(t, client) })
	t.Run("Warnings", func(t *testing.T) { checkWarnings(t, servers) })
	t.Run("SetMembers", func(t *testing.T) { checkSetMembers(t, servers) })
}

func checkCancel(t *testing.T, client *fila.Client) {
	check, ctx, api := succeeds(t), t.Context(), filapb.NewQueueServiceClient(client.Conn())
	check(client.Enqueue(ctx, "mail", fila.Task{ID: "done"}))
	check(client.Enqueue(ctx, "mail", fila.Task{ID: "waiting"}))
	taken, err := api.Dequeue(ctx, &filapb.DequeueRequest{Queue: "mail"})
	check(taken, err)
	check(api.Ack(ctx, &filapb.AckRequest{Queue: "mail", Leases: []*filapb.LeaseRef{{TaskId: "done", LeaseToken: taken.Tasks[0].LeaseToken}}}))
	for _, id := range []string{"done", "waiting", "waiting"} {
		if cancelled, err := client.Cancel(ctx, "mail", id); err != nil || cancelled != (id == "waiting") {
			t.Errorf("%s: %v, %v", id, cancelled, err)
		}
	}
	if task, _ := client.Status(ctx, "mail", "waiting"); task.State != fila.StateCancelled {
		t.Errorf("the task is %s", task.State)
	}
	if cancelled, err := client.Cancel(ctx, "mail", "none"); cancelled || !errors.Is(err, fila.ErrTaskNotFound) {
		t.Errorf("an unknown task: %v, %v", cancelled, err)
	}
}

func checkQueues(t *testing.T, client *fila.Client) {
	check, ctx := succeeds(t), t.Context()
	if _, err := client.GetQueue(ctx, "new"); !errors.Is(err, fila.ErrQueueNotFound) {
		t.Errorf("an unknown queue: %v", err)
	}
	wanted := fila.QueueSettings{
		LeaseDuration: time.Second, MaxAttempts: 3, RetryDelay: 2 * time.Second, RetryDelayMax: 3 * time.Second, DedupWindow: 4 * time.Second,
		DefaultTTL: time.Hour, TimeLimit: 6 * time.Second, DropExpired: true, OrderedGroups: true, DeadLetterRetention: 7 * time.Second,
		MaxTasks: 1 << 40, MaxTasksPerGroup: 1 << 39, MaxBytes: 1 << 41, MaxLeased: 8, MaxLeasedPerGroup: 9, Rate: fila.Rate{PerSecond: 0.5, Burst: 2},
		RatePerGroup: fila.Rate{PerSecond: 100}, KeepDone: 2 * time.Hour, KeepDoneBytes: 1 << 33,
	}
	if ours, all := reflect.TypeOf(wanted).NumField(), (&filapb.QueueSettings{}).ProtoReflect().Descriptor().Fields().Len(); ours != all {
		t.Errorf("%d of %d settings", ours, all)
	}
	check(client.ConfigureQueue(ctx, "new", func(s *fila.QueueSettings) { *s = wanted }))
	got, err := client.ConfigureQueue(ctx, "new", func(s *fila.QueueSettings) {
		s.MaxAttempts, s.Rate = 0, fila.Rate{}
		check(client.ConfigureQueue(ctx, "new", func(meanwhile *fila.QueueSettings) { meanwhile.MaxLeased = 5 }))
	})
	if wanted.MaxAttempts, wanted.Rate, wanted.MaxLeased = 0, (fila.Rate{}), 5; err != nil || got != wanted {
		t.Errorf("got %+v, %v; want %+v", got, err, wanted)
	}
	if _, err := client.ConfigureQueue(ctx, "new", func(s *fila.QueueSettings) { s.MaxTasks = -1 }); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a negative count: %v", err)
	}
	check(client.Enqueue(ctx, "new", fila.Task{Delay: time.Minute}))
	if queue, err := client.GetQueue(ctx, "new"); err != nil || queue != (fila.Queue{Name: "new", Delayed: 1, Settings: wanted}) {
		t.Errorf("got %+v, %v", queue, err)
	}
}

func checkRetries(t *testing.T, client *fila.Client) {
	check, ctx, api := succeeds(t), t.Context(), filapb.NewQueueServiceClient(client.Conn())
	check(client.SetSchedule(ctx, fila.Schedule{Name: "bill", Queue: "bills", Every: time.Second, SkipOverlap: true}))
	taken, err := api.Dequeue(ctx, &filapb.DequeueRequest{Queue: "bills", Wait: durationpb.New(20 * time.Second)})
	check(taken, err)
	lease := &filapb.LeaseRef{TaskId: taken.Tasks[0].TaskId, LeaseToken: taken.Tasks[0].LeaseToken}
	check(api.Nack(ctx, &filapb.NackRequest{Queue: "bills", Leases: []*filapb.LeaseRef{lease}, Reason: "down"}))
	if queue, err := client.GetQueue(ctx, "bills"); err != nil || queue.Retrying != 1 {
		t.Errorf("got %+v, %v", queue, err)
	}
	got, err := client.ListSchedules(ctx)
	if err != nil || got[0].LastOutcome != "retrying" || got[0].LastReason != "down" || got[0].LastTaskID != lease.TaskId {
		t.Errorf("got %+v, %v", got, err)
	}
}

func checkSchedules(t *testing.T, client *fila.Client) {
	check, ctx := succeeds(t), t.Context()
	expect := func(want ...fila.ScheduleStatus) {
		t.Helper()
		if got, err := client.ListSchedules(ctx); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
	yearly := fila.Schedule{
		Name: "report", Queue: "reports", Cron: "30 6 1 1 *", TimeZone: "Asia/Tokyo", Missed: fila.MissedAll, SkipOverlap: true,
		Task: fila.Task{Payload: []byte("x"), Headers: map[string]string{"a": "b"}, Delay: time.Second, Priority: 2, TTL: time.Minute,
			Group: "g", TimeLimit: time.Hour, ReplaceKey: "k", MaxDelay: 2 * time.Second},
	}
	tick, err := client.SetSchedule(ctx, yearly)
	if err != nil || tick.Format("01-02 15:04") != "12-31 21:30" {
		t.Errorf("the next tick: %v, %v", tick, err)
	}
	expect(fila.ScheduleStatus{Schedule: yearly, NextAt: tick})
	check(nil, client.PauseSchedule(ctx, "report"))
	daily := fila.Schedule{Name: "report", Queue: "reports", Every: 24 * time.Hour}
	check(client.SetSchedule(ctx, daily))
	expect(fila.ScheduleStatus{Schedule: daily, Paused: true})
	id, err := client.RunSchedule(ctx, "report")
	check(id, err)
	check(client.Status(ctx, "reports", id))
	check(nil, client.ResumeSchedule(ctx, "report"))
	if tick, err := client.SetSchedule(ctx, daily); err != nil || tick.IsZero() {
		t.Errorf("after the pause: %v, %v", tick, err)
	}
	check(nil, client.DeleteSchedule(ctx, "report"))
	expect()
	if err := client.DeleteSchedule(ctx, "report"); !errors.Is(err, fila.ErrScheduleNotFound) {
		t.Errorf("a second deletion: %v", err)
	}
	if _, err := client.SetSchedule(ctx, fila.Schedule{Name: "both", Cron: "@daily", Every: time.Hour}); status.Code(err) != codes.InvalidArgument {
		t.Errorf("Cron and Every: %v", err)
	}
}
