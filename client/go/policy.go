package fila

import (
	"cmp"
	"errors"
	"math"
	"strings"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// This file has a worker's pure decisions. The workers in all languages are tested against the same tables, in
// tests/support/policy.

const (
	usualLease = 30 * time.Second
	noLimit    = time.Duration(math.MaxInt64)
)

// leaseTerm describes the leases of one dequeue.
type leaseTerm struct {
	length time.Duration
	due    time.Time // for the first extension
	expiry time.Time // at the earliest
}

// termOf is for a task that the worker asked for at began, with its own lease time or 0.
func termOf(own time.Duration, task *filapb.LeasedTask, began time.Time) leaseTerm {
	length := cmp.Or(own, task.LeaseDuration.AsDuration())
	return leaseTerm{length, began.Add(length / 3), began.Add(length)}
}

type nextStep string

const (
	repeatCall nextStep = "repeat"
	returnTask nextStep = "return" // without using an attempt
	retryTask  nextStep = "retry"
	rejectTask nextStep = "reject"
)

// afterRefusal says what becomes of a task if the call that settles it fails.
func afterRefusal(err error, stopping bool) nextStep {
	switch {
	case outcomeUnknown(err):
		return repeatCall
	case isHopeless(err):
		return rejectTask
	case !temporary(err):
		return retryTask
	case stopping && status.Code(err) == codes.ResourceExhausted:
		return returnTask
	}
	return repeatCall
}

// isHopeless reports whether follow-up tasks would be refused after every attempt.
func isHopeless(err error) bool {
	switch answer := status.Convert(err); answer.Code() {
	case codes.InvalidArgument, codes.AlreadyExists, codes.PermissionDenied:
		return true
	case codes.ResourceExhausted: // from gRPC, which also says this when it is short of memory
		return strings.Contains(answer.Message(), "larger than max")
	}
	return errors.Is(err, ErrSetNotOpen)
}

// stopPatience is how long a stopping worker tries to deliver its acks after its last handler.
func stopPatience(graceLeft time.Duration) time.Duration {
	if graceLeft == noLimit {
		return time.Minute
	}
	return max(graceLeft, 3*time.Second)
}
