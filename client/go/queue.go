package fila

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
)

// Rate limits deliveries. The zero value is no limit.
type Rate struct {
	PerSecond float64
	Burst     int // how many can come at once; 0: as many as in a tenth of a second
}

// QueueSettings are listed in docs/reference/api.md. Unless it says otherwise, 0 means no limit.
type QueueSettings struct {
	LeaseDuration time.Duration // for workers that ask for none; 0: the node's default
	MaxAttempts   int           // after these, a task is a dead letter
	// A failed task waits at least RetryDelay, which doubles up to RetryDelayMax. If that is 0, it waits for the longer
	// of RetryDelay and the default backoff.
	RetryDelay, RetryDelayMax time.Duration
	DedupWindow               time.Duration // how long a finished task's id and result are remembered; 0: the node's default
	DefaultTTL, TimeLimit     time.Duration // for tasks without their own
	DropExpired               bool          // tasks whose TTL has ended are dropped, instead of becoming dead letters
	OrderedGroups             bool          // each group runs one task at a time, in order
	DeadLetterRetention       time.Duration
	MaxTasks, MaxBytes        int64 // beyond these, new tasks are refused
	MaxTasksPerGroup          int64 // the same for the tasks of each group
	// How many tasks workers can have at a time, and how fast they get them: in all, and of each group.
	MaxLeased, MaxLeasedPerGroup int
	Rate, RatePerGroup           Rate
	KeepDone                     time.Duration // how long the history keeps an ended task; 0: there is no history
	KeepDoneBytes                int64         // the size of the history; 0: 1 GiB
}

// Queue is a queue with its counts.
type Queue struct {
	Name                             string
	Ready, Leased, Delayed, Dead     int64
	Settings                         QueueSettings
	DeliveriesPaused, EnqueuesPaused bool
	// The failed tasks among the delayed, ready and leased ones.
	Retrying int64
}

// GetQueue returns a queue, or ErrQueueNotFound. It needs the permission `monitor` or `admin`.
func (c *Client) GetQueue(ctx context.Context, queue string) (Queue, error) {
	stats, err := c.conn.admin().GetQueueStats(ctx, &filapb.GetQueueStatsRequest{Queue: queue})
	if err != nil {
		return Queue{}, err
	}
	return Queue{
		Name: stats.Queue, Ready: int64(stats.Ready), Leased: int64(stats.Leased), Delayed: int64(stats.Delayed), Dead: int64(stats.Dead),
		Settings: settingsOf(stats.Settings), DeliveriesPaused: stats.DeliveriesPaused, EnqueuesPaused: stats.EnqueuesPaused,
		Retrying: int64(stats.GetRetrying()),
	}, nil
}

// ConfigureQueue calls change with the queue's settings, stores those that it has changed, and returns all. It creates
// the queue if necessary, and needs the permission `admin`.
//
//	client.ConfigureQueue(ctx, "mail", func(s *fila.QueueSettings) { s.MaxAttempts = 5 })
func (c *Client) ConfigureQueue(ctx context.Context, queue string, change func(*QueueSettings)) (QueueSettings, error) {
	found, err := c.GetQueue(ctx, queue)
	if errors.Is(err, ErrQueueNotFound) {
		_, err = c.conn.admin().CreateQueue(ctx, &filapb.CreateQueueRequest{Queue: cmp.Or(queue, "default")})
		if err == nil || status.Code(err) == codes.AlreadyExists { // somebody was faster
			found, err = c.GetQueue(ctx, queue)
		}
	}
	if err != nil {
		return QueueSettings{}, err
	}
	wanted := found.Settings
	change(&wanted)
	if err := wanted.checkCounts(); err != nil {
		return QueueSettings{}, err
	}
	// With a mask, a node refuses a setting that it does not know.
	request := &filapb.UpdateQueueRequest{Queue: queue, Settings: wanted.message(), UpdateMask: &fieldmaskpb.FieldMask{}}
	before, after := found.Settings.message().ProtoReflect(), request.Settings.ProtoReflect()
	for fields, i := after.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if field := fields.Get(i); after.Get(field).Equal(before.Get(field)) {
			after.Clear(field)
		} else {
			request.UpdateMask.Paths = append(request.UpdateMask.Paths, string(field.Name()))
		}
	}
	if len(request.UpdateMask.Paths) == 0 {
		return found.Settings, nil
	}
	response, err := c.conn.admin().UpdateQueue(ctx, request)
	return settingsOf(response.GetSettings()), err
}

// checkCounts refuses what would become another number in the API.
func (s QueueSettings) checkCounts() error {
	small := []int{s.MaxAttempts, s.MaxLeased, s.MaxLeasedPerGroup, s.Rate.Burst, s.RatePerGroup.Burst}
	valid := min(s.MaxTasks, s.MaxTasksPerGroup, s.MaxBytes, s.KeepDoneBytes) >= 0
	for _, count := range small {
		valid = valid && count >= 0 && int64(count) <= math.MaxUint32
	}
	if !valid {
		return &Error{Code: codes.InvalidArgument, Message: "a count in the queue's settings is negative or too large"}
	}
	return nil
}

func (s QueueSettings) message() *filapb.QueueSettings {
	expired := filapb.ExpiredTasks_EXPIRED_TASKS_DEAD
	if s.DropExpired {
		expired = filapb.ExpiredTasks_EXPIRED_TASKS_DROP
	}
	return &filapb.QueueSettings{
		LeaseDuration: durationpb.New(s.LeaseDuration), MaxAttempts: new(uint32(s.MaxAttempts)),
		RetryDelay: durationpb.New(s.RetryDelay), RetryDelayMax: durationpb.New(s.RetryDelayMax),
		DedupWindow: durationpb.New(s.DedupWindow), DefaultTtl: durationpb.New(s.DefaultTTL), TimeLimit: durationpb.New(s.TimeLimit),
		ExpiredTasks: expired, OrderedGroups: &s.OrderedGroups, DeadLetterRetention: durationpb.New(s.DeadLetterRetention),
		MaxTasks: new(uint64(s.MaxTasks)), MaxBytes: new(uint64(s.MaxBytes)), MaxTasksPerGroup: new(uint64(s.MaxTasksPerGroup)),
		MaxLeased: new(uint32(s.MaxLeased)), MaxLeasedPerGroup: new(uint32(s.MaxLeasedPerGroup)),
		Rate: s.Rate.message(), RatePerGroup: s.RatePerGroup.message(),
		KeepDone: durationpb.New(s.KeepDone), KeepDoneBytes: new(uint64(s.KeepDoneBytes)),
	}
}

func settingsOf(m *filapb.QueueSettings) QueueSettings {
	return QueueSettings{
		LeaseDuration: m.GetLeaseDuration().AsDuration(), MaxAttempts: int(m.GetMaxAttempts()),
		RetryDelay: m.GetRetryDelay().AsDuration(), RetryDelayMax: m.GetRetryDelayMax().AsDuration(),
		DedupWindow: m.GetDedupWindow().AsDuration(), DefaultTTL: m.GetDefaultTtl().AsDuration(), TimeLimit: m.GetTimeLimit().AsDuration(),
		DropExpired: m.GetExpiredTasks() == filapb.ExpiredTasks_EXPIRED_TASKS_DROP, OrderedGroups: m.GetOrderedGroups(),
		DeadLetterRetention: m.GetDeadLetterRetention().AsDuration(), MaxTasks: int64(m.GetMaxTasks()), MaxBytes: int64(m.GetMaxBytes()),
		MaxTasksPerGroup: int64(m.GetMaxTasksPerGroup()), MaxLeased: int(m.GetMaxLeased()), MaxLeasedPerGroup: int(m.GetMaxLeasedPerGroup()),
		Rate: rateOf(m.GetRate()), RatePerGroup: rateOf(m.GetRatePerGroup()),
		KeepDone: m.GetKeepDone().AsDuration(), KeepDoneBytes: int64(m.GetKeepDoneBytes()),
	}
}

func (r Rate) message() *filapb.Rate {
	return &filapb.Rate{PerSecond: r.PerSecond, Burst: uint32(r.Burst)}
}

func rateOf(m *filapb.Rate) Rate {
	if m.GetDefaultBurst() || m.GetPerSecond() == 0 {
		return Rate{PerSecond: m.GetPerSecond()}
	}
	return Rate{PerSecond: m.GetPerSecond(), Burst: int(m.GetBurst())}
}
