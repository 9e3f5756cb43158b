package fila_test

import (
	"errors"
	"fmt"
	"io"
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
