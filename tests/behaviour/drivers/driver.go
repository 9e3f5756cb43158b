// The Go package's driver for the behaviour suite. ../clients.py says what its commands do.
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"fila.example/fila"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// An empty argument becomes zero, which means the default in all of the package.
func number(text string) int { return must(strconv.Atoi(cmp.Or(text, "0"))) }

func seconds(text string) time.Duration { return must(time.ParseDuration(cmp.Or(text, "0") + "s")) }

func show(receipt fila.Receipt) { fmt.Println(receipt.TaskID, cmp.Or(receipt.FirstState, "new")) }

func enqueueLines(client *fila.Client, queue string, task fila.Task) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		task.Payload = lines.Bytes()
		show(must(client.Enqueue(context.Background(), queue, task)))
	}
}

func steps(ctx context.Context, task *fila.Delivery, end, when string) ([]byte, error) {
	step := number(cmp.Or(string(task.Checkpoint), "0"))
	if step == 3 {
		return task.Checkpoint, nil
	}
	if when == "late" {
		<-task.Stopping
		log.Println("stopping", task.ID)
	}
	if err := errors.Join(task.SaveCheckpoint(ctx, []byte("0")), task.SaveCheckpoint(ctx, fmt.Append(nil, step+1))); err != nil {
		return nil, err
	}
	log.Println("saves", task.ID, step+1)
	switch end {
	case "fail":
		return nil, errors.New("failed")
	case "stop":
		<-task.Stopping
	}
	return nil, fila.Snooze(0, "")
}

func handler(nextQueue string) fila.Handler {
	return func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		log.Println("begins", task.ID, task.Attempt)
		words := append(strings.Fields(string(task.Payload)), "", "", "")
		if words[0] == "progress" {
			task.Progress(3, 10, "last words")
			words = words[1:]
		}
		if words[0] == "until" {
			for _, err := os.Stat(words[1]); err != nil; _, err = os.Stat(words[1]) {
				time.Sleep(50 * time.Millisecond)
			}
			words = words[2:]
		}
		switch words[0] {
		case "quit":
			if task.Attempt == 1 {
				<-ctx.Done()
				log.Println("stops", task.ID)
			}
		case "unsaved":
			for task.SaveCheckpoint(context.Background(), []byte("1")) == nil {
				time.Sleep(50 * time.Millisecond)
			}
			log.Println("stops", task.ID)
		case "steps":
			return steps(ctx, task, words[1], words[2])
		case "oversize":
			return nil, errors.Join(task.SaveCheckpoint(ctx, []byte("1")), task.SaveCheckpoint(ctx, make([]byte, 4097)))
		case "stuck":
			select {}
		case "crash":
			panic("crashed")
		case "echo":
			return []byte(words[1]), nil
		case "sleep":
			time.Sleep(seconds(words[1]))
		case "hang":
			if task.Attempt <= number(words[1]) {
				<-ctx.Done()
				log.Println("stops", task.ID)
				return nil, ctx.Err()
			}
		case "retry":
			return nil, fila.RetryAfter(seconds(words[1]), errors.New("later"))
		case "snooze", "hold":
			if task.Snoozes >= number(words[2]) {
				return fmt.Append(nil, task.Snoozes), nil
			}
			if words[0] == "hold" {
				return nil, fila.SnoozeGroup(seconds(words[1]), "too early")
			}
			return nil, fila.Snooze(seconds(words[1]), "too early")
		case "result":
			return bytes.Repeat([]byte("x"), number(words[1])), nil
		case "then":
			for range number(words[1]) {
				task.Then(nextQueue, fila.Task{ID: words[3], Payload: make([]byte, number(words[2]))})
			}
		case "spawn":
			for range number(words[1]) {
				task.Then(task.Queue, fila.Task{Payload: []byte("echo"), Set: cmp.Or(words[2], task.Set)})
			}
		case "counts":
			set, _ := task.FinishedSet()
			return fmt.Append(nil, set.Name, " ", set.Done, set.Failed), nil
		case "report":
			for done := 1; ctx.Err() == nil; done++ {
				task.Progress(done, 1_000_000, strings.Repeat("€", 1000))
				time.Sleep(10 * time.Millisecond)
			}
			log.Println("stops", task.ID)
			return nil, ctx.Err()
		default:
			return nil, errors.New("failed")
		}
		return nil, nil
	}
}

func crowd(client *fila.Client, queue string, count int, lease time.Duration) {
	ends := make(chan error)
	for i := range count {
		go func() {
			_, err := client.Wait(context.Background(), queue+"-idle", strconv.Itoa(i))
			ends <- err
		}()
	}
	go enqueueLines(client, queue, fila.Task{})
	worker := fila.Worker{Client: client, Queue: queue, Handler: handler(""), Lease: lease}
	go func() { log.Fatal(worker.Run(context.Background())) }()
	for range count {
		if err := <-ends; !errors.Is(err, fila.ErrCancelled) {
			log.Fatal("a wait ended with ", err)
		}
	}
	fmt.Println("cancelled")
}

func counts(set fila.SetStatus, err error) (string, error) {
	return fmt.Sprint(set.State, " ", set.Pending, set.Done, set.Failed), err
}

func onSet(ctx context.Context, client *fila.Client, queue, name, line string) (string, error) {
	verb, payload, _ := strings.Cut(line, " ")
	member := fila.Task{Payload: []byte(payload), Set: name}
	switch verb {
	case "open":
		return counts(client.OpenSet(ctx, fila.Set{Name: name, Queue: queue, FollowUp: fila.Task{Payload: member.Payload}}))
	case "add":
		_, err := client.Enqueue(ctx, queue, member)
		return "added", err
	case "batch":
		_, err := client.EnqueueBatch(ctx, queue, []fila.Task{member})
		return "added", err
	case "close":
		return counts(client.CloseSet(ctx, name))
	case "list":
		sets := must(client.ListSets(ctx))
		return counts(sets[slices.IndexFunc(sets, func(set fila.SetStatus) bool { return set.Name == name })], nil)
	case "wait":
		return counts(client.WaitSet(ctx, name))
	case "delete":
		return "deleted", client.DeleteSet(ctx, name)
	case "result":
		set := must(client.GetSet(ctx, name))
		return string(must(client.Wait(ctx, set.Queue, set.TaskID))), nil
	}
	return counts(client.GetSet(ctx, name))
}

func main() {
	command, queue, more := os.Args[1], os.Args[2], append(os.Args[3:], "", "", "")
	config := fila.Config{}
	if command == "crowd" {
		config.Timeout = seconds(more[1])
	}
	client, ctx := must(fila.Dial(config)), context.Background()
	defer client.Close()
	switch command {
	case "enqueue":
		enqueueLines(client, queue, fila.Task{ID: more[0], TimeLimit: seconds(more[1])})
	case "batch", "debounce":
		var tasks []fila.Task
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			tasks = append(tasks, fila.Task{Payload: []byte(lines.Text()), ReplaceKey: more[0],
				Delay: seconds(more[1]), MaxDelay: seconds(more[2])})
		}
		for _, receipt := range must(client.EnqueueBatch(ctx, queue, tasks)) {
			show(receipt)
		}
	case "wait":
		os.Stdout.Write(must(client.Wait(ctx, queue, more[0])))
	case "work": // the package has no prefetch
		worker := fila.Worker{Client: client, Queue: queue, Handler: handler(more[3]), Concurrency: number(more[0]),
			Lease: seconds(more[2]), Grace: seconds(more[4]), StuckAfter: seconds(more[5])}
		ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
		defer stop()
		if err := worker.Run(ctx); err != nil {
			log.Fatal(err)
		}
	case "set":
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			said, err := onSet(ctx, client, queue, more[0], lines.Text())
			var reason fila.Reason
			if err != nil {
				errors.As(err, &reason)
				said = cmp.Or(string(reason), err.Error())
			}
			fmt.Println(said)
		}
	case "crowd":
		crowd(client, queue, number(more[0]), seconds(more[2]))
	}
}
