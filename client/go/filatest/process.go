package filatest

// This file runs filad, here or in Docker, so that it can't outlive this process. The packages for Python and
// TypeScript have the same three texts, and a test compares them.

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	// For sh -c, with the data's folder and the node's command. The first line of its input has further flags. A second
	// one kills the node. So does the end of the input, which also deletes the data: the system closes the pipe however
	// this process ends, and Docker closes a container's input when its client is gone. The shell leads a process
	// group, and kills that last, because the command can be a script that has started the node.
	lifeline = "trap 'kill -9 $node $!; wait; command -p rm -rf -- \"$0\"; kill -9 -$$; exit 1' HUP INT TERM; " +
		"trap '' PIPE; read -r flags; exec 3<&0; \"$@\" $flags & node=$!; " +
		"{ read -r line <&3 && kill -9 $node || kill $$; } & " +
		"wait $node; code=$?; kill -9 $! 2>/dev/null; [ $code != 137 ] || kill -9 -$$; exit $code"
	// Anybody could publish an image with the name of ours, so it is never pulled.
	dockerRun = "run --rm --interactive --pull=never --no-healthcheck --cap-drop=ALL --tmpfs=/tmp --entrypoint=sh " +
		"--publish=127.0.0.1::50051 --publish=127.0.0.1::8080 --env=FILA_PORT=50051 --env=FILA_HTTP_PORT=8080 " +
		"--env=FILA_HOST=0.0.0.0 --env=FILA_ALLOW_INSECURE_BIND=true --env=FILA_DATA_DIR=/tmp/data " +
		"--env=FILA_JSON_PORT=0 --env=FILA_MIN_FREE_DISK=0B"
	dockerAdvice = "Docker must be running, and have Fila's image, which is never pulled. Build it with " +
		"`docker compose build` in a clone of Fila, or set FILA_IMAGE to the name of yours"
)

// Keeps the signals for the test's process group, such as Ctrl-C, from ending the clean-up too. Nil on Windows.
var ownSession *syscall.SysProcAttr

// process is the shell around a node, or Docker's client. It ends when the node has.
type process struct {
	command    *exec.Cmd
	input      io.WriteCloser
	log        *os.File
	ended      chan struct{}
	folder     string // with the data; empty in Docker
	grpc, http string // addresses
}

// launch chooses between filad and Docker. The node may not answer yet.
func launch(config Config, flags []string) (*process, error) {
	if config.Filad != "" && config.Image != "" {
		return nil, errors.New("filatest: set Filad or Image, not both")
	}
	if config.Image == "" {
		named := cmp.Or(config.Filad, os.Getenv("FILAD"))
		if filad, err := exec.LookPath(cmp.Or(named, "filad")); err == nil {
			return startHere(filad, flags)
		} else if named != "" {
			return nil, fmt.Errorf("filatest: can't find filad; correct Filad or FILAD: %w", err)
		}
	}
	if _, err := exec.LookPath("docker"); err != nil {
		return nil, fmt.Errorf("filatest: install Docker, or on Linux set FILAD to the path of filad: %w", err)
	}
	return startInDocker(cmp.Or(config.Image, os.Getenv("FILA_IMAGE"), "fila"), flags)
}

func startHere(filad string, flags []string) (*process, error) {
	ports, err := freePorts()
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "fila-testing-")
	if err != nil {
		return nil, err
	}
	command := exec.Command("/bin/sh", slices.Concat([]string{"-c", lifeline, folder, filad}, flags, []string{"--data_dir", folder})...)
	// As variables, so that flags can override them. Those of the caller are meant for another cluster.
	command.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "FILA_") })
	command.Env = append(command.Env, "FILA_JSON_PORT=0", "FILA_MIN_FREE_DISK=0B")
	p, err := start(command)
	if err != nil {
		os.Remove(folder)
		return nil, err
	}
	p.folder, p.grpc, p.http = folder, "127.0.0.1:"+ports[0], "127.0.0.1:"+ports[1]
	fmt.Fprintln(p.input, "--port", ports[0], "--http_port", ports[1])
	return p, nil
}

func freePorts() (ports [2]string, err error) {
	for i := range ports {
		probe, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return ports, err
		}
		defer probe.Close()
		_, ports[i], _ = net.SplitHostPort(probe.Addr().String())
	}
	return ports, nil
}

// startInDocker lets the node begin only when its ports are known, so that it can advertise them.
func startInDocker(image string, flags []string) (*process, error) {
	name := "fila-test-" + strings.ToLower(rand.Text())
	rest := []string{"--name", name, "--", image, "-c", lifeline, "/tmp/data", "filad"}
	p, err := start(exec.Command("docker", slices.Concat(strings.Fields(dockerRun), rest, flags)...))
	if err != nil {
		return nil, err
	}
	published := p.await(func() bool {
		listed, _ := exec.Command("docker", "port", name).Output()
		addresses := map[string]string{}
		for _, found := range regexp.MustCompile(`(\d+)/tcp -> (127\.0\.0\.1:\d+)`).FindAllStringSubmatch(string(listed), -1) {
			addresses[found[1]] = found[2]
		}
		p.grpc, p.http = addresses["50051"], addresses["8080"]
		return p.grpc != "" && p.http != ""
	})
	if !published {
		return nil, fmt.Errorf("filatest: can't run the image %s. %s.\n%s", image, dockerAdvice, p.end())
	}
	fmt.Fprintln(p.input, "--advertise", p.grpc, "--http_advertise", p.http)
	return p, nil
}

func start(command *exec.Cmd) (p *process, err error) {
	p = &process{command: command, ended: make(chan struct{})}
	if p.log, err = os.CreateTemp("", "fila-testing-"); err != nil {
		return nil, err
	}
	os.Remove(p.log.Name()) // Windows allows that only later
	command.Stdout, command.Stderr, command.SysProcAttr = p.log, p.log, ownSession
	if p.input, err = command.StdinPipe(); err == nil {
		err = command.Start()
	}
	if err != nil {
		p.log.Close()
		return nil, fmt.Errorf("filatest: %w", err)
	}
	go func() {
		_ = command.Wait()
		close(p.ended)
	}()
	return p, nil
}

func (p *process) runs() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// await reports whether the condition has become true in time, and before the process ended.
func (p *process) await(condition func() bool) bool {
	for until := time.Now().Add(patience); p.runs() && time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
		if condition() {
			return true
		}
	}
	return false
}

// end returns the last lines of the log, when the node and its data are gone.
func (p *process) end() string {
	fmt.Fprint(p.input, "\n\n") // two lines, in case it still waits for the first
	defer time.AfterFunc(patience, func() { _ = p.command.Process.Kill() }).Stop()
	<-p.ended
	log, _ := io.ReadAll(io.NewSectionReader(p.log, 0, 1<<40))
	p.log.Close()
	os.Remove(p.log.Name())
	os.RemoveAll(p.folder)
	lines := strings.Split(strings.TrimSpace(string(log)), "\n")
	return strings.Join(lines[max(len(lines)-5, 0):], "\n")
}
