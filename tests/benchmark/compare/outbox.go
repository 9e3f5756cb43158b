package main

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
)

// startOutbox runs Fila's nodes, one PostgreSQL and one relay. Producers insert rows, and workers use the Go library.
func startOutbox(ctx context.Context, c *cluster) (target, error) {
	servers, _, version, err := startFilaNodes(ctx, c)
	if err != nil {
		return target{}, err
	}
	url, _, err := startPostgres(ctx, c)
	if err != nil {
		return target{}, err
	}
	program := filepath.Join(c.programs, "fila")
	_, err = output(ctx, nil, "bash", "-o", "pipefail", "-c", `"$0" outbox schema | psql -X -v ON_ERROR_STOP=1 "$1"`, program, url)
	if err == nil {
		err = c.run("relay", nil, program, "--server", strings.Join(servers, ","), "outbox", "run", "--database", url)
	}
	return target{version, func(ctx context.Context, l load) (figures, error) {
		return driveClients(ctx, c, l, func() (client, error) { return connectOutbox(ctx, servers, url, l) })
	}}, err
}

func connectOutbox(ctx context.Context, servers []string, url string, l load) (client, error) {
	worker, err := connectFilaGo(servers, l)
	if err != nil {
		return client{}, err
	}
	pool, err := pgxpool.New(ctx, url)
	fill := func(ctx context.Context, payload []byte, count int) error {
		const insert = "INSERT INTO fila_outbox (queue, payload_bytes) SELECT $1, $2 FROM generate_series(1, $3)"
		_, err := pool.Exec(ctx, insert, l.queueName(), payload, count)
		return err
	}
	return client{
		enqueue: func(ctx context.Context, payload []byte) error { return fill(ctx, payload, 1) },
		fill:    fill,
		serve:   worker.serve,
		close:   func() { worker.close(); pool.Close() },
	}, err
}
