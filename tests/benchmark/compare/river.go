package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

var noLog = slog.New(slog.DiscardHandler)

func startRiver(ctx context.Context, c *cluster) (target, error) {
	url, version, err := startPostgres(ctx, c)
	if err != nil {
		return target{}, err
	}
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return target{}, err
	}
	defer pool.Close()
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: noLog})
	if err == nil {
		_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	return target{version, func(ctx context.Context, l load) (figures, error) {
		return driveClients(ctx, c, l, func() (client, error) { return connectRiver(ctx, url, l) })
	}}, err
}

// startPostgres runs one server of Debian's package, and returns once it answers.
func startPostgres(ctx context.Context, c *cluster) (url, version string, err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*")
	if len(found) == 0 {
		return "", "", errors.New("PostgreSQL is not installed")
	}
	defer func(before syscall.Signal) { c.user, c.stopSignal = nil, before }(c.stopSignal)
	c.stopSignal = syscall.SIGQUIT // SIGKILL would leave its shared memory behind
	if os.Getuid() == 0 {          // it refuses to run as root
		owner, err := user.Lookup("postgres")
		if err != nil {
			return "", "", err
		}
		c.user = &syscall.Credential{}
		_, err = fmt.Sscan(owner.Uid+" "+owner.Gid, &c.user.Uid, &c.user.Gid)
		if err = errors.Join(err, os.Chown(c.directory, int(c.user.Uid), -1)); err != nil {
			return "", "", err
		}
	}
	const script = `"$0/bin/initdb" --username=river --auth=trust && exec "$0/bin/postgres" -h 127.0.0.1 -p "$1" -k ''`
	newest, environment := slices.Max(found), []string{"PGDATA=" + filepath.Join(c.directory, "data")}
	port := freePorts(1)
	if err := c.run("postgres", environment, "sh", "-c", script, newest, strconv.Itoa(port)); err != nil {
		return "", "", err
	}
	url = "postgres://river@" + local(port) + "/postgres"
	return url, filepath.Base(newest), until(ctx, func(ctx context.Context) error {
		_, err := output(ctx, nil, newest+"/bin/pg_isready", "--dbname", url)
		return err
	})
}

type riverTask struct{ Payload []byte }

func (riverTask) Kind() string { return "task" }

func connectRiver(ctx context.Context, url string, l load) (client, error) {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return client{}, err
	}
	workers := river.NewWorkers()
	var handler func([]byte)
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, job *river.Job[riverTask]) error {
		handler(job.Args.Payload)
		return nil
	}))
	jobs, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger: noLog, Workers: workers,
		Queues:        map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: l.slots()}},
		FetchCooldown: river.FetchCooldownMin, // with the default, tasks would wait up to 100 ms
	})
	return client{
		enqueue: func(ctx context.Context, payload []byte) error {
			// JSON holds bytes as base64, so this gives a job of the payload's size. It keeps the stopwatch's number.
			_, err := jobs.Insert(ctx, riverTask{payload[:max(8, len(payload)*3/4)]}, nil)
			return err
		},
		fill: func(ctx context.Context, payload []byte, count int) error {
			job := river.InsertManyParams{Args: riverTask{payload[:len(payload)*3/4]}}
			_, err := jobs.InsertManyFast(ctx, slices.Repeat([]river.InsertManyParams{job}, count))
			return err
		},
		serve: func(ctx context.Context, handle func([]byte)) error {
			handler = handle
			if err := jobs.Start(ctx); err != nil {
				return err
			}
			<-jobs.Stopped()
			return ctx.Err()
		},
		close: pool.Close,
	}, err
}
