package fila_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

// The examples find a node as the programs of users do.
func TestMain(m *testing.M) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	os.Setenv("FILA_SERVERS", newNode(listener).address)
	os.Exit(m.Run())
}

func ExampleClient_Enqueue() {
	ctx := context.Background()
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	task := fila.Task{
		ID:       "reminder-17",
		Payload:  []byte("ana@example.com"),
		Headers:  map[string]string{"template": "reminder"},
		Delay:    24 * time.Hour,
		Priority: 5,
		Group:    "customer-17",
	}
	receipt, err := client.Enqueue(ctx, "mail", task)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.TaskID, receipt.Duplicate)

	receipt, err = client.Enqueue(ctx, "mail", task) // has no effect
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.TaskID, receipt.Duplicate)
	// Output:
	// reminder-17 false
	// reminder-17 true
}

func ExampleClient_EnqueueBatch() {
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	var tasks []fila.Task
	for _, address := range []string{"ana@example.com", "rui@example.com"} {
		tasks = append(tasks, fila.Task{Payload: []byte(address)})
	}
	receipts, err := client.EnqueueBatch(context.Background(), "news", tasks)
	var failed *fila.BatchError
	if errors.As(err, &failed) {
		for i, err := range failed.Errors {
			if err != nil {
				log.Printf("%s: %v", tasks[i].Payload, err)
			}
		}
	}
	fmt.Println(len(receipts))
	// Output: 2
}

func ExampleError() {
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	_, err = client.Wait(context.Background(), "mail", "unknown")
	var details *fila.Error
	switch {
	case errors.Is(err, fila.ErrTaskNotFound):
		fmt.Println("no such task")
	case errors.As(err, &details) && details.OutcomeUnknown:
		fmt.Println("try again with the same id:", details.Message)
	}
	// Output: no such task
}

func ExampleWorker() {
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())

	// A worker, in one process:
	worker := fila.Worker{Client: client, Queue: "letters", Concurrency: 4, Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
		if task.Attempt == 1 {
			return nil, fila.RetryAfter(time.Second, errors.New("the printer is busy"))
		}
		return []byte(strings.ToUpper(string(task.Payload))), nil
	}}
	ended := make(chan error)
	go func() { ended <- worker.Run(ctx) }()

	// A producer, in another one:
	receipt, err := client.Enqueue(ctx, "letters", fila.Task{Payload: []byte("hello")})
	if err != nil {
		log.Fatal(err)
	}
	result, err := client.Wait(ctx, "letters", receipt.TaskID)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", result)

	stop()
	if err := <-ended; err != nil {
		log.Fatal(err)
	}
	// Output: HELLO
}

func ExampleDelivery_Then() {
	resize := func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		small := shrink(task.Payload)
		task.Then("upload", fila.Task{Payload: small})
		return nil, nil
	}
	_ = fila.Worker{Queue: "resize", Handler: resize}
}

func shrink(picture []byte) []byte { return picture[:len(picture)/2] }

func ExampleCallHandler() {
	ctx := context.Background()
	resize := func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		if len(task.Payload) == 0 {
			return nil, fila.Reject(errors.New("no picture"))
		}
		task.Then("upload", fila.Task{Payload: shrink(task.Payload)})
		return nil, nil
	}

	_, next, err := fila.CallHandler(ctx, resize, fila.Delivery{Payload: []byte("picture")})
	fmt.Println(next[0].Queue, err) // upload <nil>

	_, _, err = fila.CallHandler(ctx, resize, fila.Delivery{})
	var rejected *fila.RejectError
	fmt.Println(errors.As(err, &rejected)) // true

	// Output:
	// upload <nil>
	// true
}

func ExampleSnoozeGroup() {
	push := func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		if callCustomer(task.Payload) == http.StatusTooManyRequests {
			return nil, fila.SnoozeGroup(time.Minute, "HTTP 429")
		}
		return nil, nil
	}
	_ = fila.Worker{Queue: "pushes", Handler: push}
}

func callCustomer([]byte) int { return http.StatusOK }

func ExampleClient_Status() {
	ctx := context.Background()
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	task, err := client.Status(ctx, "letters", "welcome-ana")
	if err == nil && task.State == fila.StateDone {
		fmt.Println(string(task.Result))
	}
}

func ExampleClient_ConfigureQueue() {
	ctx := context.Background()
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	cancelled, err := client.Cancel(ctx, "letters", "welcome-ana") // false if it was done first
	fmt.Println(cancelled, err)

	settings, err := client.ConfigureQueue(ctx, "letters", func(s *fila.QueueSettings) {
		s.MaxAttempts, s.Rate = 5, fila.Rate{PerSecond: 100}
	})
	fmt.Println(settings.MaxAttempts, err)

	next, err := client.SetSchedule(ctx, fila.Schedule{
		Name: "digest", Queue: "letters", Task: fila.Task{Payload: []byte("digest")}, Cron: "0 6 * * *", TimeZone: "Europe/Lisbon",
	})
	fmt.Println(next, err)
}

func ExampleReplacedError() {
	ctx := context.Background()
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	task := fila.Task{Payload: []byte("draft 2"), ReplaceKey: "page-7", Delay: 5 * time.Second, MaxDelay: time.Minute}
	receipt, err := client.Enqueue(ctx, "index", task)
	if err != nil {
		log.Fatal(err)
	}
	result, err := client.Wait(ctx, "index", receipt.TaskID)
	var replaced *fila.ReplacedError
	for errors.As(err, &replaced) {
		result, err = client.Wait(ctx, "index", replaced.ReplacedBy)
	}
	fmt.Println(string(result), err)
}

func ExampleClient_OpenSet() {
	ctx := context.Background()
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	set, err := client.OpenSet(ctx, fila.Set{Name: "album-17", Queue: "zips", FollowUp: fila.Task{Payload: []byte("17")}})
	if err != nil {
		log.Fatal(err)
	}
	photos := []fila.Task{{Payload: []byte("1.jpg"), Set: set.Name}, {Payload: []byte("2.jpg"), Set: set.Name}}
	if _, err := client.EnqueueBatch(ctx, "thumbnails", photos); err != nil {
		log.Fatal(err)
	}
	if _, err := client.CloseSet(ctx, set.Name); err != nil {
		log.Fatal(err)
	}
}

func ExampleHook() {
	timer := fila.Hook{AroundHandler: func(ctx context.Context, task *fila.Delivery, next func(context.Context) error) error {
		began := time.Now()
		err := next(ctx)
		log.Println(task.ID, "took", time.Since(began))
		return err
	}}
	client, err := fila.Dial(fila.Config{Hooks: []fila.Hook{timer}})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
}

func ExampleClient_Conn() {
	ctx := context.Background()
	client, err := fila.Dial(fila.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	admin := filapb.NewAdminServiceClient(client.Conn())
	causes, err := admin.ListCauses(ctx, &filapb.ListCausesRequest{Queue: "mail"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(causes.Tasks, "dead")
	// Output: 0 dead
}

// Each piece of Go in the tutorial is part of an example here, or is a whole program of examples/go.
func TestTheTutorialShowsTestedCode(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(`(?m)^\s+`).ReplaceAllString(string(text), "")
	}
	programs, err := filepath.Glob("../../examples/go/*/main.go")
	if err != nil {
		t.Fatal(err)
	}
	page, tested := read("../../docs/clients/go.md"), read("example_test.go")+read("filatest/filatest_test.go")
	for _, path := range programs {
		if !strings.Contains(page, "```go\n"+read(path)+"```") {
			t.Errorf("the tutorial does not show all of %s", path)
		}
		tested += read(path)
	}
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Error("the tutorial shows no code")
	}
	for _, block := range blocks {
		if !strings.Contains(tested, block[1]) {
			t.Errorf("this is nowhere tested:\n%s", block[1])
		}
	}
}
