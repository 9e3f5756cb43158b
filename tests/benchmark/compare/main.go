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
	kinds   []kind // of the loads that it can take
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

// figures are what one measurement found.
type figures struct {
	perSecond float64
	p50, p99  time.Duration
	// Of all servers, per task. Only everyday loads have these.
	processorUs, wakeUps, entries float64
}

// result is what all rounds found about a contender.
type result struct {
	contender
	programs string // of Fila: the folder with filad and fila
	rounds   map[load][]figures
}

const synced, unconfirmed = "synced to disk on a majority", "; acks are not confirmed"

var allKinds = slices.Concat(peak, everyday)

var contenders = []contender{
	{"fila-grpc", "Fila %s, plain gRPC", synced, startFila, []kind{enqueues, cycles, connections}},
	{"fila-library", "Fila %s, C++ library", synced, startFilaLibrary, peak},
	{"fila-go", "Fila %s, Go library", synced, startFilaGo, []kind{light}},
	{"rabbitmq", "RabbitMQ %s, quorum queue", synced + unconfirmed, startRabbitmq, allKinds},
	{"nats-syncs", "NATS %s JetStream, sync_interval: always", synced + unconfirmed, startNatsAlways, allKinds},
	{"nats-defaults", "NATS %s JetStream, default settings",
		"in memory on a majority; synced every 2 minutes" + unconfirmed, startNatsDefault, allKinds},
	{"outbox", "Fila %s behind an outbox", "synced to one disk", startOutbox, []kind{light, backlog}},
	{"river", "River on one PostgreSQL %s", "synced to one disk", startRiver, []kind{light, backlog}},
}

func (c contender) lacks(k kind) bool { return !slices.Contains(c.kinds, k) }

// measuredWith returns the lines that can take loads of this kind.
func measuredWith(results []*result, k kind) []*result {
	return slices.DeleteFunc(slices.Clone(results), func(r *result) bool { return r.lacks(k) })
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
	words := flag.String("loads", "", "such as 1,64,cycle-64")
	jsonPath := flag.String("json", "", "")
	payloadBytes := flag.Int("payload-bytes", 0, "0: depends on the load")
	flag.Parse()
	for word := range strings.SplitSeq(*words, ",") {
		if one := parseLoad(word, *payloadBytes); !slices.Contains(loads, one) {
			loads = append(loads, one)
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	measurementLength = time.Duration(*seconds) * time.Second

	results := choose(strings.Split(*systems, ","), strings.Split(*programs, ","))
	for _, l := range loads {
		if len(measuredWith(results, l.kind)) == 0 {
			fmt.Fprintf(os.Stderr, "compare: none of these systems can take %s (see --help)\n", l.queueName())
			os.Exit(2)
		}
	}
	done, code, order := 0, 0, slices.Clone(results)
	for done < *rounds && code == 0 {
		if code = measureAll(ctx, order, fmt.Sprintf("round %d of %d: ", done+1, *rounds), *tree, *data); code == 0 {
			done++
		}
		slices.Reverse(order) // none is always first
	}
	// What was measured before a failure or Ctrl-C is not lost.
	if done > 0 {
		fmt.Print(drawTables(results))
		fmt.Printf("Rounds: %d (medians, with minimum and maximum). Processors: %d, shared by the servers and the client.\n",
			done, runtime.NumCPU())
		if err := errors.Join(writeChart(*chart, results), writeRounds(*jsonPath, results)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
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
		if one.family() != "fila" && one.system != "outbox" {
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

// writeChart saves the chart, if one of its loads was measured.
func writeChart(path string, results []*result) error {
	if len(loadsOf(enqueues)) == 0 {
		return nil
	}
	fmt.Println("Chart:", path)
	return os.WriteFile(path, []byte(drawChart(measuredWith(results, enqueues))), 0o644)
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
					"load": l.queueName(), "throughput_per_s": f.perSecond, "p50_ms": ms(f.p50), "p99_ms": ms(f.p99),
					"processor_us": f.processorUs, "wake_ups": f.wakeUps, "entries": f.entries})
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
	for _, series := range [][]kind{everyday, peak} {
		for _, one := range results {
			chosen := slices.DeleteFunc(loadsOf(series...), func(l load) bool { return one.lacks(l.kind) })
			if len(chosen) == 0 {
				continue
			}
			fmt.Fprint(os.Stderr, round)
			err := one.measure(ctx, chosen, tree, data)
			if ctx.Err() != nil {
				fmt.Fprintln(os.Stderr, "stopped")
				return 130
			}
			if err != nil {
				fmt.Fprintf(os.Stderr, "%s failed: %v\n", one.system, err)
				return 1
			}
		}
	}
	return 0
}

// measure starts a cluster, runs the loads once, and removes every trace of it.
func (r *result) measure(ctx context.Context, loads []load, tree, data string) error {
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
