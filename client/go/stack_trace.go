package fila

import (
	"fmt"
	"runtime"
	"strings"
)

const (
	stackTraceBytesMax = 4096 // queue.proto
	stackFramesMax     = 100
	leftOut            = "\n[...]\n"
)

// crashTrace returns the reason and the stack of a goroutine that panics or exits. Call it directly in a deferred function.
// Unlike debug.Stack, it leaves out addresses and goroutine numbers, so that a node sees when attempts fail alike.
func crashTrace(reason string) string {
	callers := make([]uintptr, stackFramesMax)
	callers = callers[:runtime.Callers(3, callers)] // without Callers, this function and the deferred one
	text := []byte(reason + "\n")
	for frames, more := runtime.CallersFrames(callers), true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		text = fmt.Appendf(text, "\n%s\n\t%s:%d", frame.Function, frame.File, frame.Line)
	}
	return cutMiddle(string(text))
}

// errorTrace returns what %+v prints for an error, or "" if that is no more than its reason.
func errorTrace(err error, reason string) string {
	defer func() { _ = recover() }() // a broken Format method must not change how the task is settled
	switch wrapper := err.(type) {   // these would hide that method
	case *RejectError:
		return errorTrace(wrapper.Unwrap(), reason)
	case *RetryAfterError:
		return errorTrace(wrapper.Unwrap(), reason)
	}
	text := fmt.Sprintf("%+v", err)
	if text == reason || text == "" {
		return ""
	}
	return cutMiddle(text)
}

// cutMiddle returns a stack trace as the nodes accept it: valid UTF-8, with its start and its end.
func cutMiddle(text string) string {
	text = strings.ToValidUTF8(text, "?")
	if len(text) <= stackTraceBytesMax {
		return text
	}
	const half = (stackTraceBytesMax - len(leftOut)) / 2
	return strings.ToValidUTF8(text[:half]+leftOut+text[len(text)-half:], "")
}
