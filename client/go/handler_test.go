package fila_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"
	"testing"
	"time"

	"fila.example/fila"
)

func TestATestCanReadAWrappedVerdict(t *testing.T) {
	wrap := func(err error) error { return fmt.Errorf("shop: %w", err) }
	var reject *fila.RejectError
	if err := wrap(fila.Reject(io.EOF)); !errors.As(err, &reject) || reject.Err != io.EOF || !errors.Is(err, io.EOF) {
		t.Errorf("Reject: %#v", reject)
	}
	var retry *fila.RetryAfterError
	if err := wrap(fila.RetryAfter(time.Hour, io.EOF)); !errors.As(err, &retry) || retry.Delay != time.Hour || !errors.Is(err, io.EOF) {
		t.Errorf("RetryAfter: %#v", retry)
	}
	for err, want := range map[error]fila.SnoozeError{
		fila.Snooze(time.Hour, "early"):       {Delay: time.Hour, Reason: "early"},
		fila.SnoozeGroup(time.Minute, "busy"): {Delay: time.Minute, Reason: "busy", WholeGroup: true},
	} {
		var snooze *fila.SnoozeError
		if !errors.As(wrap(err), &snooze) || *snooze != want {
			t.Errorf("got %#v, want %#v", snooze, want)
		}
	}
}

func TestCallHandlerReturnsNextTasksOnlyAfterASuccess(t *testing.T) {
	want := []fila.QueueTask{{Queue: "upload", Task: fila.Task{Payload: []byte("photo")}}, {Queue: "mail", Task: fila.Task{Delay: time.Hour}}}
	var failure error
	handler := func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		task.Then("upload", fila.Task{Payload: task.Payload})
		task.Then("mail", fila.Task{Delay: time.Hour})
		return []byte("resized"), failure
	}
	task := fila.Delivery{Payload: []byte("photo")}
	for range 2 { // the second call does not see the tasks of the first
		if result, next, err := fila.CallHandler(t.Context(), handler, task); string(result) != "resized" || !reflect.DeepEqual(next, want) || err != nil {
			t.Errorf("%q, %+v, %v", result, next, err)
		}
	}
	failure = fila.Reject(io.EOF)
	if result, next, err := fila.CallHandler(t.Context(), handler, task); result != nil || next != nil || err != failure {
		t.Errorf("%q, %+v, %v", result, next, err)
	}
	if _, err := handler(t.Context(), &task); err != failure { // a direct call works too
		t.Error(err)
	}
}

func TestCallHandlerSeesNextTasksFromGoroutinesAndCopies(t *testing.T) {
	_, next, err := fila.CallHandler(t.Context(), func(_ context.Context, task *fila.Delivery) ([]byte, error) {
		var adders sync.WaitGroup
		for range 8 {
			adders.Go(func() {
				copied := *task
				for range 50 {
					copied.Then("next", fila.Task{})
					task.Then("next", fila.Task{})
				}
			})
		}
		adders.Wait()
		return nil, nil
	}, fila.Delivery{})
	if len(next) != 800 || err != nil {
		t.Errorf("%d tasks, %v", len(next), err)
	}
}
