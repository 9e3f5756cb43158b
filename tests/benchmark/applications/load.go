// One measurement in Go. run.py explains the arguments and the output.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"fila.example/fila"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

// load counts tasks from the end of the first one, until the time is over or the backlog is drained.
type load struct {
	atOnce, milliseconds, handlerMs, backlog int

	running     context.Context
	stop        context.CancelFunc
	mutex       sync.Mutex
	count       int
	first, last time.Time
}

func (l *load) note() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.count, l.last = l.count+1, time.Now(); l.count == 1 {
		l.first = l.last
	}
	if l.count == l.backlog || l.last.Sub(l.first).Milliseconds() >= int64(l.milliseconds) {
		l.stop()
	}
}

func (l *load) handle() error {
	time.Sleep(time.Duration(l.handlerMs) * time.Millisecond)
	l.note()
	return nil
}

func (l *load) produce(add func(context.Context) (any, error)) {
	var callers sync.WaitGroup
	for range l.atOnce {
		callers.Go(func() {
			for l.running.Err() == nil {
				_, err := add(context.Background())
				check(err)
				l.note()
			}
		})
	}
	callers.Wait()
}

func (l *load) onFila(payload string) {
	client, err := fila.Dial(fila.Config{})
	check(err)
	if l.backlog == 0 {
		task := fila.Task{Payload: []byte(payload)}
		l.produce(func(ctx context.Context) (any, error) { return client.Enqueue(ctx, "tasks", task) })
		return
	}
	handler := func(context.Context, *fila.Delivery) ([]byte, error) { return nil, l.handle() }
	check((&fila.Worker{Client: client, Queue: "tasks", Concurrency: l.atOnce, Handler: handler}).Run(l.running))
}

type riverTask struct{ Payload string }

func (riverTask) Kind() string { return "task" }

func (l *load) onRiver(payload string) {
	ctx, logger := context.Background(), slog.New(slog.DiscardHandler)
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: logger})
	check(err)
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	check(err)
	config := &river.Config{
		Logger: logger, Workers: river.NewWorkers(), Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: l.atOnce}},
		FetchCooldown: river.FetchCooldownMin, // the default of 100 ms would limit its workers
	}
	river.AddWorker(config.Workers, river.WorkFunc(func(context.Context, *river.Job[riverTask]) error { return l.handle() }))
	client, err := river.NewClient(riverpgxv5.New(pool), config)
	check(err)
	if l.backlog == 0 {
		l.produce(func(ctx context.Context) (any, error) { return client.Insert(ctx, riverTask{payload}, nil) })
		return
	}
	_, err = client.InsertManyFast(ctx, slices.Repeat([]river.InsertManyParams{{Args: riverTask{payload}}}, l.backlog))
	check(err)
	_, err = pool.Exec(ctx, "ANALYZE") // as a database that has run for a while
	check(err)
	check(client.Start(ctx))
	<-l.running.Done()
	check(client.Stop(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	l := &load{}
	_, err := fmt.Sscan(strings.Join(os.Args[2:], " "), &l.atOnce, &l.milliseconds, &l.handlerMs, &l.backlog)
	check(err)
	l.running, l.stop = context.WithCancel(context.Background())
	map[string]func(string){"fila": l.onFila, "river": l.onRiver}[os.Args[1]](strings.Repeat("x", 256))
	fmt.Println(l.count, l.last.Sub(l.first).Seconds())
}
