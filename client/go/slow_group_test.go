package fila

import (
	"testing"
	"time"

	"fila.example/fila/filapb"
)

// begin starts a task of a group.
func (s *slowGroup) begin(group string, now time.Time) *filapb.LeasedTask {
	task := &filapb.LeasedTask{Group: group}
	s.began([]*filapb.LeasedTask{task}, now)
	return task
}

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
		"within a second":              {before: []end{{"a", 100}, {"a", 100}}, laterMs: 999, last: quick, waits: true},
		"after a second":               {before: []end{{"a", 3600_000}, {"a", 3600_000}}, laterMs: 1000, last: quick},
		"an outlier replaces nothing":  {before: append(slowA, end{"b", 100}), last: end{"b", 1}, waits: true},
		"another group takes over":     {before: append(slowA, end{"b", 100}, end{"b", 100}), last: end{"a", 1}, waits: true},
	} {
		var rule slowGroup
		now := time.Now()
		for _, one := range test.before {
			rule.ended(rule.begin(one.group, now), one.ms*time.Millisecond, now, false)
		}
		now = now.Add(test.laterMs * time.Millisecond)
		rule.ended(rule.begin(test.last.group, now), test.last.ms*time.Millisecond, now, !test.notPlain)
		if got := rule.decide(now); got != test.waits {
			t.Errorf("%s: waits is %v", name, got)
		}
	}
}

func TestHowLongAGroupStaysTheSlowOne(t *testing.T) {
	for _, group := range []string{"a", ""} {
		var rule slowGroup
		now := time.Now()
		pass := func(ms time.Duration) { now = now.Add(ms * time.Millisecond) }
		slowTask := func(group string) { rule.ended(rule.begin(group, now), time.Second, now, true) }
		expect := func(waits bool, when string) {
			t.Helper()
			task := rule.begin("quick", now)
			rule.ended(task, 0, now, true)
			if rule.decide(now) != waits {
				t.Errorf("group %q, %s: waits is %v", group, when, !waits)
			}
			rule.answered(task)
		}
		other, earlier := rule.begin("other", now), rule.begin(group, now)
		slowTask(group)
		slowTask(group)
		pass(60_000)
		expect(true, "while an earlier task runs")
		rule.ended(earlier, time.Minute, now, true)
		pass(999)
		later := rule.begin(group, now)
		pass(50)
		expect(true, "while a later task runs")
		rule.ended(later, 50*time.Millisecond, now, false)
		pass(999)
		expect(true, "within a second of its quick task")
		pass(1)
		again := rule.begin(group, now)
		expect(false, "with a task that began too late")
		rule.ended(again, time.Second, now, true)
		expect(false, "after one more slow task")
		slowTask(group)
		expect(true, "after two more")
		slowTask("b")
		pass(1000)
		expect(false, "a second after those")
		slowTask("b")
		expect(true, "after the second slow task of another group")
		rule.ended(other, 0, now, false)
		if len(rule.running) > 0 {
			t.Errorf("groups without a task are kept: %v", rule.running)
		}
	}
}

func TestTasksThatEndDuringTheWaitAreForTheNextDequeue(t *testing.T) {
	var rule slowGroup
	now := time.Now()
	end := func(group string, took time.Duration) *filapb.LeasedTask {
		task := rule.begin(group, now)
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
