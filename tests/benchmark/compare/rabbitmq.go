package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"
)

// startRabbitmq runs Debian's package from the folder where ./run unpacked it.
func startRabbitmq(ctx context.Context, c *cluster) (target, error) {
	erlang := c.inTree(".cache/rabbitmq/usr/lib/erlang/bin")
	rabbitmq := c.inTree(".cache/rabbitmq/usr/lib/rabbitmq/bin")
	first := freePorts(1 + 2*nodesOfCluster) // epmd, clients, other nodes
	config := filepath.Join(c.directory, "rabbitmq.conf")
	settings := "cluster_formation.peer_discovery_backend = classic_config\n" +
		"cluster_formation.randomized_startup_delay_range.min = 0\n" +
		"cluster_formation.randomized_startup_delay_range.max = 0\n"
	for id := 1; id <= nodesOfCluster; id++ {
		settings += fmt.Sprintf("cluster_formation.classic_config.nodes.%d = %s\n", id, rabbitmqNode(id))
	}
	if err := os.WriteFile(config, []byte(settings), 0o600); err != nil {
		return target{}, err
	}
	environment := []string{
		"HOME=" + c.directory, // for the cookie with which nodes trust each other
		"PATH=" + erlang + ":" + os.Getenv("PATH"),
		"ERL_EPMD_PORT=" + strconv.Itoa(first),
		"ERL_EPMD_ADDRESS=127.0.0.1",
		"RUNNING_UNDER_SYSTEMD=true", // makes the script become the node, so that the node is what gets killed
		"RABBITMQ_CONF_ENV_FILE=" + filepath.Join(c.directory, "none"),
		"RABBITMQ_CONFIG_FILE=" + config,
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + filepath.Join(c.directory, "none"),
		"RABBITMQ_MNESIA_BASE=" + c.directory,
		"RABBITMQ_LOG_BASE=" + c.directory,
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
	}
	// Without one that runs already, the first node would start one that outlives it.
	if err := c.run("epmd", environment, filepath.Join(erlang, "epmd")); err != nil {
		return target{}, err
	}
	if err := until(ctx, func(context.Context) error { return listens(first) }); err != nil {
		return target{}, err
	}
	for id := 1; id <= nodesOfCluster; id++ {
		port := first + id
		err := c.run(fmt.Sprintf("node%d", id), append(environment, "RABBITMQ_NODENAME="+rabbitmqNode(id),
			"RABBITMQ_NODE_PORT="+strconv.Itoa(port), "RABBITMQ_DIST_PORT="+strconv.Itoa(port+nodesOfCluster)),
			filepath.Join(rabbitmq, "rabbitmq-server"))
		if err != nil {
			return target{}, err
		}
		// One after the other: two that start at the same time might each begin a cluster.
		if err := until(ctx, func(context.Context) error { return listens(port) }); err != nil {
			return target{}, err
		}
	}
	control := func(ctx context.Context, arguments ...string) ([]byte, error) {
		return output(ctx, environment, filepath.Join(rabbitmq, "rabbitmqctl"), append([]string{"--node", rabbitmqNode(1)}, arguments...)...)
	}
	if _, err := control(ctx, "await_online_nodes", strconv.Itoa(nodesOfCluster)); err != nil {
		return target{}, err
	}
	url := "amqp://guest:guest@" + local(first+1)
	connection, err := amqp.Dial(url)
	if err != nil {
		return target{}, err
	}
	defer connection.Close()
	return target{fmt.Sprint(connection.Properties["version"]), func(ctx context.Context, l load) (figures, error) {
		q, err := openRabbitmqQueue(url, l)
		if err != nil {
			return figures{}, err
		}
		defer q.close()
		if err := until(ctx, func(ctx context.Context) error { return checkQuorum(ctx, control, q.name) }); err != nil {
			return figures{}, err
		}
		if l.kind.isEveryday() {
			return driveClients(ctx, c, l, func() (client, error) { return connectRabbitmq(url, q.name) })
		}
		return drive(ctx, q, l)
	}}, nil
}

func rabbitmqNode(id int) string { return fmt.Sprintf("compare%d@localhost", id) }

// checkQuorum fails unless every node has a replica of the queue, and all replicas are online.
func checkQuorum(ctx context.Context, control func(context.Context, ...string) ([]byte, error), name string) error {
	out, err := control(ctx, "--quiet", "--formatter", "json", "list_queues", "name", "type", "members", "online")
	if err != nil {
		return err
	}
	var queues []struct {
		Name, Type      string
		Members, Online []string
	}
	if err := json.Unmarshal(out, &queues); err != nil {
		return err
	}
	for _, q := range queues {
		if q.Name == name && q.Type == "quorum" && len(q.Members) == nodesOfCluster && len(q.Online) == nodesOfCluster {
			return nil
		}
	}
	return fmt.Errorf("queue %s does not have %d replicas online: %s", name, nodesOfCluster, out)
}

// rabbitmqQueue has one connection to add tasks and one to work on them, as RabbitMQ's manual recommends.
type rabbitmqQueue struct {
	name             string
	prefetch         int
	producer, worker *amqp.Channel
	closeConnections []func() error
}

func openRabbitmqQueue(url string, l load) (*rabbitmqQueue, error) {
	q := &rabbitmqQueue{name: l.queueName(), prefetch: l.tasks}
	for _, channel := range []**amqp.Channel{&q.producer, &q.worker} {
		connection, err := amqp.Dial(url)
		if err != nil {
			q.close()
			return nil, err
		}
		q.closeConnections = append(q.closeConnections, connection.Close)
		if *channel, err = connection.Channel(); err != nil {
			q.close()
			return nil, err
		}
	}
	_, err := q.producer.QueueDeclare(q.name, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
	err = errors.Join(err, q.producer.Confirm(false), q.worker.Qos(q.prefetch, 0, false))
	if err != nil {
		q.close()
		return nil, err
	}
	return q, nil
}

func (q *rabbitmqQueue) enqueue(ctx context.Context, payload []byte) error {
	confirmation, err := q.producer.PublishWithDeferredConfirm("", q.name, false, false,
		amqp.Publishing{DeliveryMode: amqp.Persistent, Body: payload})
	if err != nil {
		return err
	}
	confirmed, err := confirmation.WaitContext(ctx)
	if err == nil && !confirmed {
		err = errors.New("a task was refused")
	}
	return err
}

// work acknowledges all tasks that have arrived with one message. RabbitMQ does not confirm acks. But it has at most
// `prefetch` tasks delivered and not acknowledged, so acks can't fall behind further.
func (q *rabbitmqQueue) work(ctx context.Context, done func([]byte)) error {
	deliveries, err := q.worker.Consume(q.name, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	arrived := make(chan amqp.Delivery, q.prefetch)
	go func() {
		defer close(arrived)
		for task := range deliveries {
			arrived <- task
		}
	}()
	for {
		tasks := take(ctx, arrived, q.prefetch)
		if tasks == nil {
			return errors.New("RabbitMQ ended the delivery of tasks")
		}
		if err := tasks[len(tasks)-1].Ack(true); err != nil {
			return err
		}
		for _, task := range tasks {
			done(task.Body)
		}
	}
}

// connectRabbitmq needs only one connection, because a client either adds tasks or works on them.
func connectRabbitmq(url, name string) (client, error) {
	connection, err := amqp.Dial(url)
	if err != nil {
		return client{}, err
	}
	channel, err := connection.Channel()
	if err == nil {
		err = errors.Join(channel.Confirm(false), channel.Qos(slotsOfWorker, 0, false))
	}
	q := &rabbitmqQueue{name: name, producer: channel, worker: channel}
	return client{enqueue: q.enqueue, serve: q.serve, close: func() { connection.Close() }}, err
}

// serve starts a handler for each delivery. The channel's prefetch limits their number.
func (q *rabbitmqQueue) serve(ctx context.Context, handle func([]byte)) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	deliveries, err := q.worker.ConsumeWithContext(ctx, q.name, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for task := range deliveries {
		go func() {
			handle(task.Body)
			if err := task.Ack(false); err != nil {
				fail(err)
			}
		}()
	}
	return errors.Join(errors.New("RabbitMQ ended the delivery of tasks"), context.Cause(ctx))
}

func (q *rabbitmqQueue) close() {
	for _, closeConnection := range q.closeConnections {
		closeConnection()
	}
}
