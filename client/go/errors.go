package fila

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Reason is why a node refused a call or a task: errors.Is(err, fila.ErrQueueFull). Nodes have more reasons than this
// package has names for; Error.Reason contains all of them.
type Reason string

const (
	ErrDiskLow          Reason = "DISK_LOW"
	ErrExpiresBeforeDue Reason = "EXPIRES_BEFORE_DUE" // a task's TTL is not longer than its delay
	ErrNoLeader         Reason = "NO_LEADER"
	ErrOverloaded       Reason = "OVERLOADED"
	ErrPermissionDenied Reason = "PERMISSION_DENIED"
	ErrQueueFull        Reason = "QUEUE_FULL"
	ErrQueueNotFound    Reason = "QUEUE_NOT_FOUND"
	ErrQueuePaused      Reason = "QUEUE_PAUSED"
	ErrScheduleNotFound Reason = "SCHEDULE_NOT_FOUND"
	ErrSetAside         Reason = "SET_ASIDE"       // the node serves nothing, because its data does not belong to its cluster
	ErrSetDiffers       Reason = "SET_DIFFERS"     // another set has this name
	ErrSetFromOutbox    Reason = "SET_FROM_OUTBOX" // only a row of that outbox closes the set
	ErrSetNotFound      Reason = "SET_NOT_FOUND"
	ErrSetNotOpen       Reason = "SET_NOT_OPEN"     // a task names a set that does not exist or has finished
	ErrTaskIDConflict   Reason = "TASK_ID_CONFLICT" // another task has this id
	ErrTaskIDEnded      Reason = "TASK_ID_ENDED"    // a cancelled task or a dead letter has this id, and the call has no request id
	ErrTaskNotFound     Reason = "TASK_NOT_FOUND"
	ErrUnauthenticated  Reason = "UNAUTHENTICATED"
	ErrUpgradeNeeded    Reason = "UPGRADE_NEEDED" // a node is too old for a feature that the call uses
)

func (r Reason) Error() string { return string(r) }

// Error is the error of a call, or of one task in a batch.
type Error struct {
	Code    codes.Code
	Message string // for people
	// The following three come from the node, and are empty if no node answered.
	Reason     Reason
	Metadata   map[string]string
	RetryAfter time.Duration
	// The call may have taken effect, because an answer was lost. Repeat it with the same ids.
	OutcomeUnknown bool

	retry  bool  // another attempt with the same ids may succeed
	gaveUp error // why there was no further attempt: the error of the context
}

func (e *Error) Error() string {
	switch {
	case e.gaveUp == nil:
		return "fila: " + e.Message
	case e.OutcomeUnknown:
		return fmt.Sprintf("fila: outcome unknown: %v; the last attempt failed: %s", e.gaveUp, e.Message)
	default:
		return fmt.Sprintf("fila: nothing was done: %v; the last attempt failed: %s", e.gaveUp, e.Message)
	}
}

// Unwrap returns the reason, and the error of the context if that ended the call.
func (e *Error) Unwrap() []error {
	var causes []error
	if e.Reason != "" {
		causes = append(causes, e.Reason)
	}
	if e.gaveUp != nil {
		causes = append(causes, e.gaveUp)
	}
	return causes
}

// GRPCStatus makes status.Code work.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Message) }

// provesNothingDone reports whether earlier attempts had no effect either. After a success, a node would not say this.
func (e *Error) provesNothingDone() bool {
	return e.Code == codes.InvalidArgument || e.Code == codes.AlreadyExists || e.Code == codes.Unimplemented
}

// errorOf explains the error of one attempt. The rules are in the first comment of queue.proto.
func errorOf(err error) *Error {
	answer := status.Convert(err)
	e := &Error{Code: answer.Code(), Message: answer.Message()}
	fromFila, hasRetry := false, false
	for _, detail := range answer.Details() {
		switch detail := detail.(type) {
		case *errdetails.ErrorInfo:
			fromFila = detail.Domain == "fila"
			e.Reason, e.Metadata = Reason(detail.Reason), detail.Metadata
		case *errdetails.RetryInfo:
			hasRetry = true
			e.RetryAfter = detail.RetryDelay.AsDuration()
		}
	}
	if strings.Contains(e.Message, "error while marshaling") { // by this client: a string is not valid UTF-8
		e.Code = codes.InvalidArgument
	}
	if strings.Contains(e.Message, "reading server preface") {
		e.Message = "a node closed the connection at once: either only one side uses TLS, or a certificate is missing or invalid"
	}
	switch e.Code {
	case codes.Unavailable:
		e.retry, e.OutcomeUnknown = true, !fromFila
	case codes.DeadlineExceeded, codes.Aborted, codes.Canceled, codes.Unknown, codes.Internal:
		e.retry, e.OutcomeUnknown = true, true
	case codes.ResourceExhausted:
		e.retry = hasRetry
	}
	return e
}

// temporary reports whether the same call may succeed later.
func temporary(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.retry
}

// outcomeUnknown reports whether a failed call may have taken effect.
func outcomeUnknown(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.OutcomeUnknown
}
