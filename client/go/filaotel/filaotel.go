// Package filaotel traces enqueues and attempts with OpenTelemetry, by its conventions for messaging.
//
//	client, err := fila.Dial(fila.Config{Hooks: []fila.Hook{filaotel.Hook(filaotel.Options{})}})
//
// It is a module of its own, so that package fila does not depend on OpenTelemetry.
package filaotel

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"fila.example/fila"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Options changes how Hook traces. The zero value works.
type Options struct {
	// Default: the global one.
	Provider trace.TracerProvider
	// The first attempt of a task without a delay joins the producer's trace, instead of starting its own.
	FirstAttemptAsChild bool
}

// Hook makes a span for each call that adds tasks, and one for each attempt. An attempt starts its own trace, with a link
// to the producer's span.
func Hook(options Options) fila.Hook {
	if options.Provider == nil {
		options.Provider = otel.GetTracerProvider()
	}
	t := tracing{options, options.Provider.Tracer("fila")}
	return fila.Hook{AroundEnqueue: t.send, AroundHandler: t.process}
}

type tracing struct {
	Options
	tracer trace.Tracer
}

var w3c propagation.TraceContext // not the program's propagator: nodes take only this format

var errUnfinished = errors.New("it panicked, or ended its goroutine")

func (t tracing) send(ctx context.Context, call fila.Enqueue, next func(context.Context) error) error {
	if call.FollowUp {
		stamp(ctx, call.Tasks)
		return next(ctx)
	}
	which := attribute.Int("messaging.batch.message_count", len(call.Tasks))
	if len(call.Tasks) == 1 {
		which = attribute.String("messaging.message.id", call.Tasks[0].ID)
	}
	ctx, span := t.tracer.Start(ctx, "send "+call.Queue, trace.WithSpanKind(trace.SpanKindProducer), attributes("send", call.Queue, which))
	err := errUnfinished
	defer func() { end(span, err) }()
	stamp(ctx, call.Tasks)
	err = next(ctx)
	return err
}

func (t tracing) process(ctx context.Context, task *fila.Delivery, next func(context.Context) error) error {
	options := []trace.SpanStartOption{
		trace.WithSpanKind(trace.SpanKindConsumer),
		attributes("process", task.Queue, attribute.String("messaging.message.id", task.ID),
			attribute.Int("messaging.message.body.size", len(task.Payload)), attribute.Int("messaging.fila.attempt", task.Attempt)),
	}
	sent := propagation.MapCarrier{"traceparent": onlySampled(task.Traceparent), "tracestate": task.Tracestate}
	producer := trace.SpanContextFromContext(w3c.Extract(context.Background(), sent))
	if producer.IsValid() {
		options = append(options, trace.WithLinks(trace.Link{SpanContext: producer}))
	}
	if producer.IsValid() && t.FirstAttemptAsChild && task.Attempt == 1 && !task.Deferred && task.Snoozes == 0 {
		ctx = trace.ContextWithRemoteSpanContext(ctx, producer)
	} else {
		options = append(options, trace.WithNewRoot())
	}
	ctx, span := t.tracer.Start(ctx, "process "+task.Queue, options...)
	err := errUnfinished
	defer func() {
		if cause := context.Cause(ctx); cause != nil { // the attempt was over, whatever the handler returned
			err = cause
		}
		end(span, err)
	}()
	err = next(ctx)
	return err
}

// onlySampled clears all flags of a traceparent except "sampled". Before version 1.42, OpenTelemetry drops a context with
// flags above 02, such as the 03 that Python writes for a sampled trace with a random id.
func onlySampled(traceparent string) string {
	const from, to = 53, 55 // the same in every version of the header
	if len(traceparent) < to {
		return traceparent
	}
	flags, err := strconv.ParseUint(traceparent[from:to], 16, 8)
	if err != nil {
		return traceparent
	}
	return traceparent[:from] + (trace.TraceFlags(flags) & trace.FlagsSampled).String() + traceparent[to:]
}

func attributes(operation, queue string, more ...attribute.KeyValue) trace.SpanStartOption {
	return trace.WithAttributes(append(more,
		attribute.String("messaging.system", "fila"), attribute.String("messaging.destination.name", queue),
		attribute.String("messaging.operation.name", operation), attribute.String("messaging.operation.type", operation))...)
}

// stamp gives the tasks the context of the current span. A task keeps one that its producer has chosen.
func stamp(ctx context.Context, tasks []fila.Task) {
	carrier := propagation.MapCarrier{}
	w3c.Inject(ctx, carrier)
	for i := range tasks {
		if tasks[i].Traceparent == "" {
			tasks[i].Traceparent, tasks[i].Tracestate = carrier["traceparent"], carrier["tracestate"]
		}
	}
}

func end(span trace.Span, err error) {
	defer func() { // span processors run here, and must not fail work that is done
		if reason := recover(); reason != nil {
			otel.Handle(fmt.Errorf("filaotel: ending a span panicked: %v", reason))
		}
	}()
	defer span.End()
	if fila.IsSnooze(err) {
		span.SetAttributes(attribute.Bool("messaging.fila.snoozed", true))
	} else if err != nil {
		span.SetAttributes(attribute.String("error.type", typeOf(err)))
		span.SetStatus(codes.Error, err.Error())
		span.RecordError(err)
	}
}

func typeOf(err error) string {
	var reason fila.Reason
	switch {
	case err == errUnfinished:
		return "panic"
	case errors.Is(err, fila.ErrTimedOut):
		return "timed_out"
	case errors.Is(err, fila.ErrLeaseLost):
		return "lease_lost"
	case errors.As(err, &reason):
		return string(reason)
	}
	return fmt.Sprintf("%T", err)
}
