package fila_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"fila.example/fila"
	"fila.example/fila/filapb"
)

func failedPost(size int, why string) error {
	return &url.Error{Op: "Post", URL: "https://shop.test/orders/" + strings.Repeat("7", size), Err: errors.New(why)}
}

// joined has more members, in another order, for each size.
func joined(size int, whys ...string) (err error) {
	for i := range size * len(whys) {
		err = errors.Join(err, failedPost(i%3+1, whys[(size+i)%len(whys)]))
	}
	return fmt.Errorf("sync %d: %w", size, err)
}

func TestReportsOfAWorker(t *testing.T) {
	client := dial(t, fila.Config{Servers: startCluster(t).servers()})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	t.Run("each fault has one cause", func(t *testing.T) { eachFaultHasOneCause(ctx, t, client) })
	t.Run("an invalid trace context of a follow-up is dropped", func(t *testing.T) {
		start(t, fila.Worker{Client: client, Queue: "traced", Handler: func(_ context.Context, d *fila.Delivery) ([]byte, error) {
			d.Then("next", fila.Task{Traceparent: "junk"})
			return nil, nil
		}})
		succeeds(t)(client.Enqueue(ctx, "traced", fila.Task{ID: "7"}))
		succeeds(t)(client.Wait(ctx, "traced", "7"))
	})
}

func eachFaultHasOneCause(ctx context.Context, t *testing.T, client *fila.Client) {
	faults := map[string]func(size int) error{
		"refused":      func(size int) error { return failedPost(10*size, "connection refused") },
		"reset":        func(size int) error { return failedPost(10*size, "connection reset") },
		"long-refused": func(size int) error { return failedPost(size, strings.Repeat("and then ", 40)+"refused") },
		"long-reset":   func(size int) error { return failedPost(size, strings.Repeat("and then ", 40)+"reset") },
		"one-kind":     func(size int) error { return joined(size, "EOF") },
		"two-kinds":    func(size int) error { return joined(size, "EOF", "no such host") },
	}
	start(t, fila.Worker{Client: client, Queue: "faults", Handler: func(_ context.Context, d *fila.Delivery) ([]byte, error) {
		return nil, fila.Reject(faults[d.Group](len(d.Payload)))
	}})
	admin, check, kinds := filapb.NewAdminServiceClient(client.Conn()), succeeds(t), map[string]bool{}
	for fault := range faults {
		for _, size := range []int{1, 2, 17, 40} {
			id := fault + strconv.Itoa(size)
			check(client.Enqueue(ctx, "faults", fila.Task{ID: id, Group: fault, Payload: make([]byte, size)}))
			if _, err := client.Wait(ctx, "faults", id); !errors.Is(err, fila.ErrDead) {
				t.Fatalf("%s: %v", id, err)
			}
		}
		found, err := admin.ListCauses(ctx, &filapb.ListCausesRequest{Queue: "faults", Filter: &filapb.TaskFilter{Group: fault}})
		check(found, err)
		if len(found.Causes) != 1 || kinds[found.Causes[0].Kind] {
			t.Fatalf("%s has no single cause of its own: %v", fault, found.Causes)
		}
		kinds[found.Causes[0].Kind] = true
	}
}
