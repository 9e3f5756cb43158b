package fila_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

const nodesOfCluster = 3

// cluster is three real nodes on this machine.
type cluster struct {
	t         *testing.T
	directory string
	port      int
}

func startCluster(t *testing.T) *cluster {
	if _, err := os.Stat("../../build/release/bin/filad"); err != nil {
		t.Skip("there is no build of filad; ./run-tests.sh makes one")
	}
	c := &cluster{t, t.TempDir(), freePorts(t)}
	t.Cleanup(func() { c.run("--stop") })
	c.run("--detach")
	return c
}

// run calls run-local.sh. With --detach, it starts the nodes that don't run, and waits for a leader.
func (c *cluster) run(what string) {
	command := exec.Command("../../run-local.sh", "--no-build", "--base-port", fmt.Sprint(c.port), "--data-dir", c.directory, what)
	if output, err := command.CombinedOutput(); err != nil {
		c.t.Errorf("run-local.sh %s: %v\n%s", what, err, output)
	}
}

func (c *cluster) servers() []string {
	var servers []string
	for i := range nodesOfCluster {
		servers = append(servers, fmt.Sprintf("127.0.0.1:%d", c.port+i))
	}
	return servers
}

// killLeader ends the leader as a power failure would.
func (c *cluster) killLeader(client *fila.Client) {
	c.t.Helper()
	for {
		response, err := filapb.NewClusterServiceClient(client.Conn()).GetClusterStatus(c.t.Context(), &filapb.GetClusterStatusRequest{})
		if err != nil {
			c.t.Fatal(err)
		}
		if response.LeaderId == 0 {
			continue
		}
		text, err := os.ReadFile(filepath.Join(c.directory, fmt.Sprint(response.LeaderId, ".pid")))
		if err != nil {
			c.t.Fatal(err)
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err != nil {
			c.t.Fatal(err)
		}
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			c.t.Fatal(err)
		}
		c.t.Logf("killed node %d, the leader", response.LeaderId)
		return
	}
}

// freePorts returns the first of some ports in a row at which nobody listens. It claims them as
// tests/harness/ports.py does.
func freePorts(t *testing.T) int {
	for range 100 {
		first := 10100 + 100*rand.IntN(89)
		claim, err := net.Listen("unix", fmt.Sprint("@fila-test-ports-", first))
		if err != nil {
			continue
		}
		t.Cleanup(func() { claim.Close() })
		free := 0
		for ; free < nodesOfCluster; free++ {
			listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", first+free))
			if err != nil {
				break
			}
			listener.Close()
		}
		if free == nodesOfCluster {
			return first
		}
	}
	t.Fatal("no free ports")
	return 0
}

// record counts how often each task was handled.
type record struct {
	mutex   sync.Mutex
	handled map[string]int
}

func (r *record) add(id string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.handled[id]++
}

func (r *record) tasks() int {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return len(r.handled)
}

// Producers add tasks, and three workers handle them, while two leaders are killed. One worker is stopped at the moment of
// the first kill.
func TestNoTaskIsLostOrStrandedWhenLeadersDie(t *testing.T) {
	const producers, tasksOfProducer = 8, 400
	cluster := startCluster(t)
	record := &record{handled: map[string]int{}}
	handle := func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		record.add(task.ID)
		return nil, nil
	}
	client := dial(t, fila.Config{Servers: cluster.servers()})
	var stops []func() error
	for i := range 3 {
		worker := fila.Worker{Client: dial(t, fila.Config{Servers: cluster.servers()}), Queue: "mail", Concurrency: 8, Handler: handle}
		worker.Name = fmt.Sprint("worker-", i)
		stops = append(stops, start(t, worker))
	}
	var adding sync.WaitGroup
	for producer := range producers {
		adding.Add(1)
		go func() {
			defer adding.Done()
			for number := range tasksOfProducer {
				id := fmt.Sprintf("%d-%d", producer, number)
				if _, err := client.Enqueue(t.Context(), "mail", fila.Task{ID: id}); err != nil {
					t.Errorf("task %s: %v", id, err)
				}
			}
		}()
	}
	waitFor := func(tasks int) {
		t.Helper()
		for until := time.Now().Add(40 * time.Second); record.tasks() < tasks; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(until) {
				t.Fatalf("waited in vain for %d tasks; %d were handled", tasks, record.tasks())
			}
		}
	}
	const all = producers * tasksOfProducer
	waitFor(all / 4)
	cluster.killLeader(client)
	if err := stops[0](); err != nil {
		t.Error(err)
	}
	if left := leasedTo(t, client, "worker-0"); len(left) > 0 {
		t.Errorf("the stopped worker still has %v", left)
	}
	cluster.run("--detach")
	waitFor(all / 2)
	cluster.killLeader(client)
	waitFor(all)
	adding.Wait()
	for _, stop := range stops[1:] {
		if err := stop(); err != nil {
			t.Error(err)
		}
	}
	if left := leasedTo(t, client, ""); len(left) > 0 {
		t.Errorf("all workers have stopped, but the queue still has %v", left)
	}
	for id, times := range record.handled {
		if times > 1 {
			t.Logf("task %s was handled %d times", id, times) // allowed, but rare
		}
	}
}

// leasedTo returns the unfinished tasks that a worker has, or all of them.
func leasedTo(t *testing.T, client *fila.Client, worker string) []*filapb.ListedTask {
	t.Helper()
	response, err := filapb.NewAdminServiceClient(client.Conn()).ListTasks(t.Context(),
		&filapb.ListTasksRequest{Queue: "mail", Filter: &filapb.TaskFilter{WorkerId: worker}})
	if err != nil {
		t.Fatal(err)
	}
	return response.Tasks
}
