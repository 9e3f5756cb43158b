// Carries out the steps on stdin with the Go package and OpenTelemetry, and prints the spans. drivers.py has the format.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strings"
	"time"

	"fila.example/fila"
	"fila.example/fila/filaotel"
	"go.opentelemetry.io/otel"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
)

type step struct {
	Do, Queue, Set, State string
	Attempts              int
	Tasks                 []struct {
		ID, Payload, Traceparent string
		Delay, Limit             float64
	}
}

// broken panics at the end of each attempt's span in the queue "broken".
type broken struct{ sdk.SpanProcessor }

func (broken) OnEnd(span sdk.ReadOnlySpan) {
	if span.Name() == "process broken" {
		panic("the collector is down")
	}
}

func main() {
	var job struct {
		Child bool
		Steps []step
	}
	if err := json.NewDecoder(os.Stdin).Decode(&job); err != nil {
		log.Fatal(err)
	}
	exporter := tracetest.NewInMemoryExporter()
	otel.SetTracerProvider(sdk.NewTracerProvider(sdk.WithSyncer(exporter), sdk.WithSpanProcessor(broken{tracetest.NewSpanRecorder()})))
	client, err := fila.Dial(fila.Config{Hooks: []fila.Hook{filaotel.Hook(filaotel.Options{FirstAttemptAsChild: job.Child})}})
	if err != nil {
		log.Fatal(err)
	}
	for _, step := range job.Steps {
		state, _ := trace.ParseTraceState(step.State)
		ctx := trace.ContextWithSpanContext(context.Background(), trace.SpanContext{}.WithTraceState(state))
		ctx, span := otel.Tracer("test").Start(ctx, "request")
		if err := carryOut(ctx, client, step); err != nil && !errors.Is(err, fila.ErrTaskIDConflict) {
			log.Fatal(err)
		}
		span.End()
	}
	for _, span := range exporter.GetSpans() {
		json.NewEncoder(os.Stdout).Encode(describe(span))
	}
}

func carryOut(ctx context.Context, client *fila.Client, step step) (err error) {
	var tasks []fila.Task
	for _, task := range step.Tasks {
		tasks = append(tasks, fila.Task{
			ID: task.ID, Payload: []byte(task.Payload), Traceparent: task.Traceparent,
			Delay: time.Duration(task.Delay * 1e9), TimeLimit: time.Duration(task.Limit * 1e9),
		})
	}
	switch {
	case step.Do == "work":
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		worker := fila.Worker{Client: client, Queue: step.Queue, Handler: func(ctx context.Context, task *fila.Delivery) ([]byte, error) {
			if step.Attempts--; step.Attempts == 0 {
				stop()
			}
			return nil, handle(ctx, task)
		}}
		err = worker.Run(ctx)
	case step.Do == "open":
		_, err = client.OpenSet(ctx, fila.Set{Name: step.Set, Queue: step.Queue})
	case len(tasks) == 1:
		_, err = client.Enqueue(ctx, step.Queue, tasks[0])
	default:
		_, err = client.EnqueueBatch(ctx, step.Queue, tasks)
	}
	return err
}

func handle(ctx context.Context, task *fila.Delivery) error {
	_, span := otel.Tracer("test").Start(ctx, "step")
	defer span.End()
	order, queue, _ := strings.Cut(string(task.Payload), " ")
	switch {
	case order == "then":
		task.Then(queue, fila.Task{})
	case order == "fail" && task.Attempt == 1:
		return errors.New("out of paper")
	case order == "crash" && task.Attempt == 1:
		panic("out of paper")
	case order == "snooze" && task.Snoozes == 0:
		return fila.Snooze(0, "")
	case order == "hang":
		<-ctx.Done()
	}
	return nil
}

func describe(span tracetest.SpanStub) map[string]any {
	id := func(context trace.SpanContext) string {
		if !context.IsValid() {
			return ""
		}
		return context.TraceID().String() + "-" + context.SpanID().String()
	}
	links, attributes := map[string]string{}, map[string]any{}
	for _, link := range span.Links {
		links[id(link.SpanContext)] = link.SpanContext.TraceState().String()
	}
	for _, attribute := range span.Attributes {
		attributes[string(attribute.Key)] = attribute.Value.AsInterface()
	}
	return map[string]any{
		"name": span.Name, "kind": span.SpanKind.String(), "id": id(span.SpanContext), "parent": id(span.Parent), "links": links,
		"attributes": attributes, "status": strings.ToLower(span.Status.Code.String()), "text": span.Status.Description,
	}
}
