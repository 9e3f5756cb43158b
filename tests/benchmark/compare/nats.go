package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func startNatsAlways(ctx context.Context, c *cluster) (target, error) {
	return startNats(ctx, c, "sync_interval: always")
}

func startNatsDefault(ctx context.Context, c *cluster) (target, error) { return startNats(ctx, c, "") }

func startNats(ctx context.Context, c *cluster, setting string) (target, error) {
	first := freePorts(2 * nodesOfCluster)
	var routes []string
	for i := range nodesOfCluster {
		routes = append(routes, "nats://"+local(first+nodesOfCluster+i))
	}
	addresses := map[string]string{}
	for i := range nodesOfCluster {
		name := fmt.Sprintf("node%d", i+1)
		addresses[name] = "nats://" + local(first+i)
		config := filepath.Join(c.directory, name+".conf")
		text := fmt.Sprintf("server_name: %s\nlisten: %q\njetstream {\n  store_dir: %q\n  %s\n}\ncluster {\n  name: compare\n  listen: %q\n  routes: [%s]\n}\n",
			name, local(first+i), filepath.Join(c.directory, name), setting, local(first+nodesOfCluster+i), strings.Join(routes, ", "))
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			return target{}, err
		}
		if err := c.run(name, nil, c.inTree(".cache/bin/nats-server"), "--config", config); err != nil {
			return target{}, err
		}
	}
	var version string
	err := until(ctx, func(ctx context.Context) error {
		connection, err := nats.Connect(addresses["node1"])
		if err != nil {
			return err
		}
		defer connection.Close()
		version = connection.ConnectedServerVersion()
		js, err := jetstream.New(connection)
		if err == nil {
			_, err = js.AccountInfo(ctx) // answered once the servers have a leader
		}
		return err
	})
	return target{version, func(ctx context.Context, l load) (figures, error) {
		q, err := openNatsQueue(ctx, addresses, l)
		if err != nil {
			return figures{}, err
		}
		defer q.close()
		if l.kind == light {
			if _, err := q.js.CreateConsumer(ctx, q.name, jetstream.ConsumerConfig{Durable: "worker"}); err != nil {
				return figures{}, err
			}
		}
		if l.kind.isEveryday() {
			return driveClients(ctx, c, l, q.newClient)
		}
		return drive(ctx, q, l)
	}}, err
}

// natsQueue is a stream from which acknowledged tasks are removed. Its clients connect to the server that leads it.
type natsQueue struct {
	connection *nats.Conn
	js         jetstream.JetStream
	name       string
	tasks      int
}

func openNatsQueue(ctx context.Context, addresses map[string]string, l load) (*natsQueue, error) {
	q := &natsQueue{name: l.queueName(), tasks: l.tasks}
	if err := q.connect(addresses["node1"]); err != nil {
		return nil, err
	}
	defer func() { q.connection.Close() }()
	leader := ""
	err := until(ctx, func(ctx context.Context) error {
		stream, err := q.js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: q.name, Subjects: []string{q.name},
			Retention: jetstream.WorkQueuePolicy, Storage: jetstream.FileStorage, Replicas: nodesOfCluster})
		if err != nil {
			return err
		}
		info, err := stream.Info(ctx)
		if err != nil {
			return err
		}
		current := 0
		for _, replica := range info.Cluster.Replicas {
			if replica.Current {
				current++
			}
		}
		if leader = info.Cluster.Leader; leader == "" || current != nodesOfCluster-1 {
			return fmt.Errorf("stream %s is led by %q, and has %d current followers", q.name, leader, current)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	led := &natsQueue{name: q.name, tasks: q.tasks}
	return led, led.connect(addresses[leader])
}

func (q *natsQueue) connect(address string) error {
	connection, err := nats.Connect(address)
	if err != nil {
		return err
	}
	q.connection = connection
	q.js, err = jetstream.New(connection, jetstream.WithDefaultTimeout(answerSecondsMax*time.Second))
	return err
}

func (q *natsQueue) enqueue(ctx context.Context, payload []byte) error {
	_, err := q.js.Publish(ctx, q.name, payload)
	return err
}

// work asks for no answer to its acks, which is the cheapest way. A work queue allows no ack that covers several tasks.
func (q *natsQueue) work(ctx context.Context, done func([]byte)) error {
	consumer, err := q.js.CreateConsumer(ctx, q.name, jetstream.ConsumerConfig{Durable: "worker", AckPolicy: jetstream.AckExplicitPolicy,
		MaxAckPending: q.tasks})
	if err != nil {
		return err
	}
	return consume(ctx, consumer, func(task jetstream.Msg, fail context.CancelCauseFunc) {
		if err := task.Ack(); err != nil {
			fail(err)
			return
		}
		done(task.Data())
	})
}

func (q *natsQueue) newClient() (client, error) {
	own := &natsQueue{name: q.name}
	return client{enqueue: own.enqueue, serve: own.serve, close: own.close}, own.connect(q.connection.ConnectedUrl())
}

// serve shares one consumer with the other workers, and prefetches as the library does by default.
func (q *natsQueue) serve(ctx context.Context, handle func([]byte)) error {
	consumer, err := q.js.Consumer(ctx, q.name, "worker")
	if err != nil {
		return err
	}
	slots := make(chan struct{}, slotsOfWorker)
	return consume(ctx, consumer, func(task jetstream.Msg, fail context.CancelCauseFunc) {
		slots <- struct{}{}
		go func() {
			handle(task.Data())
			if err := task.Ack(); err != nil {
				fail(err)
			}
			<-slots
		}()
	})
}

// consume passes one task after the other to receive, until ctx ends or receive reports a failure.
func consume(ctx context.Context, from jetstream.Consumer, receive func(jetstream.Msg, context.CancelCauseFunc)) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	consuming, err := from.Consume(func(task jetstream.Msg) { receive(task, fail) })
	if err != nil {
		return err
	}
	defer consuming.Stop()
	select {
	case <-consuming.Closed():
		return errors.New("NATS ended the delivery of tasks")
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (q *natsQueue) close() { q.connection.Close() }
