package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	nodesOfCluster    = 3
	readySecondsMax   = 120
	attemptSecondsMax = 10
)

// cluster is the processes of one system, and the directory that has their data and logs.
type cluster struct {
	ctx       context.Context // ends with the first process that ends
	fail      context.CancelCauseFunc
	tree      string
	programs  string // the folder with filad and fila
	directory string
	processes []*os.Process
	signals   []syscall.Signal // that stop them
	running   sync.WaitGroup

	user       *syscall.Credential // of the next processes; nil: ours
	stopSignal syscall.Signal
	entries    func() (uint64, error) // only for Fila: the length of its log
}

func newCluster(ctx context.Context, tree, data string) (*cluster, error) {
	directory, err := os.MkdirTemp(data, "compare-")
	if err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	return &cluster{ctx: ctx, fail: fail, tree: tree, directory: directory, stopSignal: syscall.SIGKILL}, nil
}

// run starts a process that must not end by itself. Its output goes to NAME.log.
func (c *cluster) run(name string, environment []string, program string, arguments ...string) error {
	path := filepath.Join(c.directory, name+".log")
	log, err := os.Create(path)
	if err != nil {
		return err
	}
	defer log.Close()
	command := exec.Command(program, arguments...)
	command.Env = append(os.Environ(), environment...)
	command.Stdout, command.Stderr = log, log
	// In a group of its own, so that Ctrl-C reaches only this program, and so that its children can be killed with it.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: c.stopSignal, Credential: c.user}
	if err := command.Start(); err != nil {
		return err
	}
	c.processes, c.signals = append(c.processes, command.Process), append(c.signals, c.stopSignal)
	c.running.Go(func() {
		err := command.Wait()
		said, _ := os.ReadFile(path)
		c.fail(fmt.Errorf("%s ended (%v); its last words:\n%s", name, err, lastLines(said, 10)))
	})
	return nil
}

// inTree returns a path in this repository.
func (c *cluster) inTree(path string) string { return filepath.Join(c.tree, path) }

// remove kills the processes and deletes their data.
func (c *cluster) remove() {
	for i, process := range c.processes {
		syscall.Kill(-process.Pid, c.signals[i])
	}
	c.running.Wait()
	if err := os.RemoveAll(c.directory); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

// explain returns the end of a process as the reason, if that is what made something fail.
func (c *cluster) explain(err error) error {
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	return err
}

// until repeats an attempt until it succeeds. Servers that are not ready yet leave some questions without an answer.
func until(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, readySecondsMax*time.Second)
	defer cancel()
	for {
		attemptContext, cancel := context.WithTimeout(ctx, attemptSecondsMax*time.Second)
		err := attempt(attemptContext)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not ready within %d s: %w", readySecondsMax, err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// freePorts returns the first of `count` ports in a row at which nobody listens. They are below those that the kernel
// gives to clients.
func freePorts(count int) int {
	for {
		first := 20000 + rand.IntN(10000)
		free := 0
		for ; free < count; free++ {
			listener, err := net.Listen("tcp", local(first+free))
			if err != nil {
				break
			}
			listener.Close()
		}
		if free == count {
			return first
		}
	}
}

func local(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

func listens(port int) error {
	connection, err := net.Dial("tcp", local(port))
	if err != nil {
		return err
	}
	return connection.Close()
}

func lastLines(text []byte, most int) []byte {
	lines := bytes.Split(bytes.TrimSpace(text), []byte("\n"))
	return bytes.Join(lines[max(0, len(lines)-most):], []byte("\n"))
}

// output runs a command to its end.
func output(ctx context.Context, environment []string, program string, arguments ...string) ([]byte, error) {
	command := exec.CommandContext(ctx, program, arguments...)
	command.Env = append(os.Environ(), environment...)
	out, err := command.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		err = fmt.Errorf("%s: %w: %s", filepath.Base(program), err, lastLines(append(out, exit.Stderr...), 10))
	}
	return out, err
}
