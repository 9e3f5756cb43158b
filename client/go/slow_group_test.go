package fila

import (
	"testing"
	"time"

	"fila.example/fila/filapb"
)

func TestWhenADequeueWaitsForAnAck(t *testing.T) {
	type end struct {
		group string
		ms    time.Duration
	}
	slowA, quick := []end{{"a", 1000}, {"a", 1000}}, end{"quick", 99}
	for name, test := range map[string]struct {
		before          []end
		laterMs         time.Duration
		last            end
		notPlain, waits bool
	}{
		"one outlier":                  {before: []end{{"", 1000}}, last: quick},
		"slow tasks of mixed groups":   {before: []end{{"a", 100}, {"b", 100}, {"a", 100}}, last: quick},
		"two in a row":                 {before: []end{{"a", 100}, {"b", 1}, {"a", 100}}, last: quick, waits: true},
		"slow tasks without a group":   {before: []end{{"", 100}, {"", 100}}, last: quick, waits: true},
		"a quick task without a group": {before: slowA, last: end{"", 1}, waits: true},
		"the slow group's own task":    {before: slowA, last: end{"a", 1}},
		"another group's slow task":    {before: slowA, last: end{"b", 100}},
		"no plain ack":                 {before: slowA, last: quick, notPlain: true},
		"the time is not shortened":    {before: append(slowA, end{"a", 100}), laterMs: 1999, last: quick, waits: true},
		"the time is over":             {before: slowA, laterMs: 2000, last: quick},
		"an outlier replaces nothing":  {before: append(slowA, end{"b", 100}), last: end{"b", 1}, waits: true},
		"another group takes over":     {before: append(slowA, end{"b", 100}, end{"b", 100}), last: end{"a", 1}, waits: true},
		"with its own time":            {before: append(slowA, end{"b", 100}, end{"b", 100}), laterMs: 200, last: quick},
	} {
		var rule slowGroup
		now := time.Now()
		for _, one := range test.before {
			rule.ended(&filapb.LeasedTask{Group: one.group}, one.ms*time.Millisecond, now, false)
		}
		now = now.Add(test.laterMs * time.Millisecond)
		rule.ended(&filapb.LeasedTask{Group: test.last.group}, test.last.ms*time.Millisecond, now, !test.notPlain)
		if got := rule.decide(now); got != test.waits {
			t.Errorf("%s: waits is %v", name, got)
		}
	}
}

func TestTasksThatEndDuringTheWaitAreForTheNextDequeue(t *testing.T) {
	var rule slowGroup
	now := time.Now()
	end := func(group string, took time.Duration) *filapb.LeasedTask {
		task := &filapb.LeasedTask{Group: group}
		rule.ended(task, took, now, true)
		return task
	}
	first := end("quick", 0)
	end("slow", time.Second)
	end("slow", time.Second)
	second := end("quick", 0)
	rule.decide(now)
	third := end("quick", 0)
	if rule.answered(end("quick", 0)) || rule.answered(second) || !rule.answered(first) {
		t.Error("the first dequeue does not wait for just the first two acks")
	}
	if !rule.decide(now) || !rule.answered(third) || rule.decide(now) {
		t.Error("the second dequeue does not wait for just the third ack")
	}
}
