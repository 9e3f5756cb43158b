package fila_test

import (
	"bufio"
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// As docs/clients/go.md says it, with a repository on this machine behind the URL. Then it runs the page's producer and
// worker.
func TestThePackageInstallsFromAGitURL(t *testing.T) {
	const host = "git.fila.test"
	top := t.TempDir()
	repository, program := filepath.Join(top, "fila.git"), filepath.Join(top, "shop")
	environment := append(os.Environ(), "GOPRIVATE="+host, "GOPROXY=off", "GOSUMDB=off", "GOFLAGS=-mod=mod",
		"GIT_ALLOW_PROTOCOL=file:https", "GIT_CONFIG_GLOBAL="+filepath.Join(top, "gitconfig"))
	run := func(directory string, words ...string) string {
		t.Helper()
		command := exec.Command(words[0], words[1:]...)
		command.Dir, command.Env = directory, environment
		var log strings.Builder
		command.Stderr = &log
		output, err := command.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s", words, err, &log)
		}
		return strings.TrimSpace(string(output))
	}
	for to, from := range map[string]string{
		filepath.Join(repository, "client/go"): ".",
		filepath.Join(program, "producer"):     "../../examples/go/producer",
		filepath.Join(program, "worker"):       "../../examples/go/worker",
	} {
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	run(top, "git", "config", "--global", "url.file://"+top+"/.insteadOf", "https://"+host+"/")
	run(top, "git", "config", "--global", "--add", "url.file://"+repository+".insteadOf", "https://"+host+"/fila")
	run(repository, "git", "init", "--initial-branch=main")
	run(repository, "git", "add", ".")
	run(repository, "git", "-c", "user.name=test", "-c", "user.email=test@fila.test", "commit", "--message=package")
	cache := run(top, "go", "env", "GOMODCACHE")
	t.Cleanup(func() {
		removeReadOnly(filepath.Join(cache, host))
		removeReadOnly(filepath.Join(cache, "cache/download", host))
	})

	run(program, "go", "mod", "init", "example.com/shop")
	run(program, "go", "mod", "edit", "-replace", "fila.example/fila="+host+"/fila.git/client/go@"+run(repository, "git", "rev-parse", "HEAD"))
	run(program, "go", "get", "fila.example/fila@v0.0.0")
	run(program, "go", "build", "-o", "bin/", "./producer", "./worker")

	cluster := startCluster(t)
	environment = append(environment, "FILA_SERVERS="+strings.Join(cluster.servers(), ","))
	added := strings.Fields(run(program, "bin/producer", "3"))
	if len(added) != 3 {
		t.Fatalf("the producer added %q", added)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute) // kills a worker that hangs
	defer cancel()
	worker := exec.CommandContext(ctx, filepath.Join(program, "bin/worker"), "me")
	worker.Env, worker.Stderr = environment, os.Stderr
	output, err := worker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(output); len(added) > 0 && lines.Scan(); {
		added = slices.DeleteFunc(added, func(id string) bool { return strings.HasPrefix(lines.Text(), id+" ") })
	}
	worker.Process.Signal(syscall.SIGTERM)
	if err := worker.Wait(); err != nil || len(added) > 0 {
		t.Errorf("the worker ended with %v, and did not print %q", err, added)
	}
}

func removeReadOnly(top string) {
	filepath.WalkDir(top, func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, 0o700) })
	os.RemoveAll(top)
}
