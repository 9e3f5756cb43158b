// Package fila adds tasks to the queues of a Fila cluster and runs workers for them.
//
//	client, err := fila.Dial(fila.Config{})
//	receipt, err := client.Enqueue(ctx, "mail", fila.Task{Payload: []byte("hello")})
//
//	worker := fila.Worker{Client: client, Queue: "mail", Handler: send}
//	err = worker.Run(ctx)
//
// The client learns the cluster's nodes from the addresses that you give. Calls go to the leader if the client can reach
// it, otherwise to any node, which forwards them. The client repeats a call until its outcome is known. That is safe,
// because each repeat has the same ids.
package fila

import (
	"cmp"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc"
)

// The nodes that ./run-local.sh starts.
const localServers = "127.0.0.1:50051,127.0.0.1:50052,127.0.0.1:50053"

// Config says how to reach a cluster. The zero value works: what is empty comes from the environment variables that the
// command fila uses too.
type Config struct {
	// Addresses of nodes, as host:port; the client learns the others. Default: $FILA_SERVERS, which separates them with
	// commas, or else three nodes on this machine.
	Servers []string
	// A PEM file with the authorities to trust. If it is set, connections use TLS. Default: $FILA_CLIENT_TLS_CA.
	TLSCA string
	// This client's certificate and its key, if the nodes require one: PEM files. Default: $FILA_CLIENT_TLS_CERT and
	// $FILA_CLIENT_TLS_KEY.
	TLSCert, TLSKey string
	// A file with the token to send with every call. Default: $FILA_CLIENT_TOKEN_FILE. Without TLS, Dial refuses
	// servers beyond loopback, unless $FILA_CLIENT_ALLOW_INSECURE_TOKEN is true.
	TokenFile string
	// The time limit for each call, repeats included. The context of a call can set a shorter one. Default: 30 s.
	Timeout time.Duration
	// Gets a warning when calls have to wait, when a task fails, or when a node sends one. Default: slog.Default().
	Logger *slog.Logger
	// Run around its enqueues and the handlers of its workers.
	Hooks []Hook
}

// Client is a connection to a cluster. It is safe for concurrent use.
type Client struct {
	conn       *conn
	api        filapb.QueueServiceClient
	waits      chan struct{} // one element per open WaitTask
	setWaits   chan struct{} // one element per GetSet that a node can hold
	setPoll    time.Duration // setPollMax, except in tests
	batchBytes atomic.Int64  // the most that the next EnqueueBatch call may have
	hooks      []Hook
}

// Dial returns a client. It reads the files in config, but connects only when the first call needs it. So it succeeds
// even if no node is running.
func Dial(config Config) (*Client, error) { return connect(config, os.Getenv) }

func connect(config Config, getenv func(string) string) (*Client, error) {
	list := strings.Join(config.Servers, ",")
	if len(config.Servers) == 0 {
		list = cmp.Or(getenv("FILA_SERVERS"), localServers)
	}
	servers, err := parseServers(list)
	if err != nil {
		return nil, err
	}
	files := securityFiles{
		ca:    cmp.Or(config.TLSCA, getenv("FILA_CLIENT_TLS_CA")),
		cert:  cmp.Or(config.TLSCert, getenv("FILA_CLIENT_TLS_CERT")),
		key:   cmp.Or(config.TLSKey, getenv("FILA_CLIENT_TLS_KEY")),
		token: cmp.Or(config.TokenFile, getenv("FILA_CLIENT_TOKEN_FILE")),
	}
	security, err := openSecurity(files, getenv(allowInsecureToken))
	if err != nil {
		return nil, err
	}
	cluster, err := newCluster(servers, security)
	if err != nil {
		return nil, err
	}
	conn := &conn{cluster: cluster, timeout: cmp.Or(config.Timeout, 30*time.Second), logger: cmp.Or(config.Logger, slog.Default())}
	conn.sharing = &sharing{conn: conn, gather: gatherOfTask, lines: map[string]*line{}}
	client := &Client{conn: conn, api: filapb.NewQueueServiceClient(conn), setPoll: setPollMax, hooks: slices.Clone(config.Hooks)}
	client.waits, client.setWaits = make(chan struct{}, waitsMax), make(chan struct{}, setWaitsMax)
	client.batchBytes.Store(bytesOfFirstCall)
	return client, nil
}

// Conn is for the calls of the API that this package has no functions for. Unary calls follow the leader and are
// repeated, as those of Client:
//
//	admin := filapb.NewAdminServiceClient(client.Conn())
func (c *Client) Conn() grpc.ClientConnInterface { return c.conn }

// Close ends all connections. Unfinished calls fail. Let workers end first.
func (c *Client) Close() error {
	c.conn.cluster.close()
	return nil
}
