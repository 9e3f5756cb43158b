// The program behind ./run: starts one system after the other, measures it, and prints the table.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// contender is a line of the table.
type contender struct {
	system  string // its name in --systems, where the part before a dash is enough
	title   string // %s is the version
	promise string // what its confirmation means
	start   func(context.Context, *cluster) (target, error)
}

func (c contender) family() string {
	family, _, _ := strings.Cut(c.system, "-")
	return family
}

// target is a running cluster.
type target struct {
	version string
	measure func(context.Context, load) (figures, error)
}

// load is one measurement: so many tasks are in progress at any time.
type load struct {
	tasks int
	cycle bool // also deliver and acknowledge each task
}

// figures are what one measurement found.
type figures struct {
	perSecond float64
	p50, p99  time.Duration
}

// result is what all rounds found about a contender.
type result struct {
	contender
	programs string // of Fila: the folder with filad and fila
	rounds   map[load][]figures
}

var contenders = []contender{
	{"fila-grpc", "Fila %s, plain gRPC", "synced to disk on a majority", startFila},
	{"fila-library", "Fila %s, C++ library", "synced to disk on a majority", startFilaLibrary},
	{"rabbitmq", "RabbitMQ %s, quorum queue", "synced to disk on a majority; acks are not confirmed", startRabbitmq},
	{"nats-syncs", "NATS %s JetStream, sync_interval: always", "synced to disk on a majority; acks are not confirmed", startNatsAlways},
	{"nats-defaults", "NATS %s JetStream, default settings", "in memory on a majority; synced every 2 minutes; acks are not confirmed", startNatsDefault},
}

var loads []load

func (l load) String() string {
	if l.cycle {
		return fmt.Sprintf("full cycle, %d in progress", l.tasks)
	}
	return fmt.Sprintf("enqueue, %d in progress", l.tasks)
}

func init() {
	// The kernel ends the nodes when the thread that started them ends. So main starts them, and keeps its thread.
	runtime.LockOSThread()
}

func main() {
	rounds := flag.Int("rounds", 5, "")
	seconds := flag.Int("seconds", 5, "")
	systems := flag.String("systems", "", "")
	tree := flag.String("tree", "", "the top of this repository")
	data := flag.String("data-dir", "", "")
	chart := flag.String("chart", "", "")
	programs := flag.String("programs", "", "folders with filad and fila, separated by commas")
	inProgress := flag.String("in-progress", "", "the loads, such as 1,64,cycle-64")
	jsonPath := flag.String("json", "", "")
	flag.IntVar(&payloadBytes, "payload-bytes", 256, "")
	flag.Parse()
	for word := range strings.SplitSeq(*inProgress, ",") {
		digits, cycle := strings.CutPrefix(word, "cycle-")
		tasks, _ := strconv.Atoi(digits) // ./run has checked it
		if one := (load{tasks, cycle}); !slices.Contains(loads, one) {
			loads = append(loads, one)
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	measurementLength = time.Duration(*seconds) * time.Second

	results := choose(strings.Split(*systems, ","), strings.Split(*programs, ","))
	done, code := 0, 0
	for done < *rounds && code == 0 {
		if code = measureAll(ctx, results, fmt.Sprintf("round %d of %d: ", done+1, *rounds), *tree, *data); code == 0 {
			done++
		}
	}
	// What was measured before a failure or Ctrl-C is not lost.
	if done > 0 {
		if err := errors.Join(os.WriteFile(*chart, []byte(drawChart(results)), 0o644), writeRounds(*jsonPath, results)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
		fmt.Print(drawTable(results))
		fmt.Printf("\nRounds: %d (medians, with minimum and maximum). Processors: %d, shared by three nodes and the client. "+
			"Payloads: %d bytes.\nChart: %s\n", done, runtime.NumCPU(), payloadBytes, *chart)
	}
	os.Exit(code)
}

// choose returns the lines of the table. Fila has its lines once for each build.
func choose(systems, builds []string) []*result {
	var results []*result
	for _, one := range contenders {
		if !slices.Contains(systems, one.system) && !slices.Contains(systems, one.family()) {
			continue
		}
		if one.family() != "fila" {
			results = append(results, &result{one, "", map[load][]figures{}})
			continue
		}
		for _, programs := range builds {
			line := &result{one, programs, map[load][]figures{}}
			if len(builds) > 1 {
				line.title += ", " + filepath.Clean(programs)
			}
			results = append(results, line)
		}
	}
	return results
}

// writeRounds saves the figures of each round, if there is a path.
func writeRounds(path string, results []*result) error {
	if path == "" {
		return nil
	}
	var all []map[string]any
	for _, r := range results {
		for _, l := range loads {
			for round, f := range r.rounds[l] {
				all = append(all, map[string]any{"system": r.system, "title": r.title, "programs": r.programs, "promise": r.promise, "round": round,
					"in_progress": l.tasks, "cycle": l.cycle, "throughput_per_s": f.perSecond, "p50_ms": ms(f.p50), "p99_ms": ms(f.p99)})
			}
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// measureAll measures every contender once, and returns the exit code.
func measureAll(ctx context.Context, results []*result, round, tree, data string) int {
	for _, one := range results {
		fmt.Fprint(os.Stderr, round)
		err := one.measure(ctx, tree, data)
		if ctx.Err() != nil {
			fmt.Fprintln(os.Stderr, "stopped")
			return 130
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s failed: %v\n", one.system, err)
			return 1
		}
	}
	return 0
}

// measure starts a cluster, runs all loads once, and removes every trace of it.
func (r *result) measure(ctx context.Context, tree, data string) error {
	nodes, err := newCluster(ctx, tree, data)
	if err != nil {
		return err
	}
	defer nodes.remove()
	nodes.programs = r.programs
	running, err := r.start(nodes.ctx, nodes)
	if err != nil {
		return nodes.explain(err)
	}
	if strings.Contains(r.title, "%s") {
		r.title = fmt.Sprintf(r.title, running.version)
	}
	fmt.Fprintln(os.Stderr, r.title)
	for _, load := range loads {
		found, err := running.measure(nodes.ctx, load)
		if err != nil {
			return nodes.explain(fmt.Errorf("%v: %w", load, err))
		}
		r.rounds[load] = append(r.rounds[load], found)
		fmt.Fprintf(os.Stderr, "  %-30v %8.0f/s   p50 %8.2f ms   p99 %8.2f ms\n", load, found.perSecond, ms(found.p50), ms(found.p99))
	}
	return nil
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
