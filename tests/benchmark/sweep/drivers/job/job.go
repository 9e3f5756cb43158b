// Package job has what the sweep's drivers in Go share. ../__init__.py says how a driver talks.
package job

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// SetSize is the number of members in the sets that a job opens.
const SetSize = 10

// Job is what a driver is asked to do. ../../job.py explains the fields.
type Job struct {
	Via, Op, Task, Verdict, Style                          string
	N, Callers, Batch, Queues, Groups, Size, Result, Slots int
	HandlerMs                                              int `json:"handler_ms"`
	Queue, Address, CA, Token                              string

	Payload, Outcome []byte `json:"-"` // of Size and Result bytes

	mutex   sync.Mutex
	waitsMs []float64
}

// Main runs the job in the program's argument. prepare does what should not be timed, and returns the rest.
func Main(prepare func(*Job) func()) {
	j := &Job{waitsMs: []float64{}}
	Check(json.Unmarshal([]byte(os.Args[1]), j))
	j.Payload, j.Outcome = letters(j.Size), letters(j.Result)
	if j.Task == "json" {
		j.Payload = document(j.Size)
	}
	timed, input := prepare(j), bufio.NewScanner(os.Stdin)
	if timed == nil {
		log.Fatalf("%s has no op %s", j.Via, j.Op)
	}
	fmt.Println("ready")
	if input.Scan() {
		timed()
		Check(json.NewEncoder(os.Stdout).Encode(j.waitsMs))
		input.Scan()
	}
}

// Share lets the callers do the job's N things, step at a time.
func (j *Job) Share(step int, do func(caller, first, count int)) {
	var taken atomic.Int64
	var callers sync.WaitGroup
	for caller := range j.Callers {
		callers.Go(func() {
			for {
				first := int(taken.Add(int64(step))) - step
				if first >= j.N {
					return
				}
				do(caller, first, min(step, j.N-first))
			}
		})
	}
	callers.Wait()
}

// QueueOf returns the queue for the task with this number.
func (j *Job) QueueOf(number int) string {
	if j.Queues > 1 {
		return fmt.Sprint(j.Queue, "-", number%j.Queues)
	}
	return j.Queue
}

// NextQueue returns the queue for next tasks and follow-ups.
func (j *Job) NextQueue() string { return j.Queue + "-next" }

// VerdictOf returns the verdict for the task at this place in a batch.
func (j *Job) VerdictOf(place int) string {
	if j.Verdict == "mixed" {
		return []string{"done", "next", "fail"}[place%3]
	}
	return j.Verdict
}

// HandlerTime returns how long a handler takes.
func (j *Job) HandlerTime() time.Duration { return time.Duration(j.HandlerMs) * time.Millisecond }

// NoteWait records a wait that ends now.
func (j *Job) NoteWait(since time.Time) {
	wait := time.Since(since)
	j.mutex.Lock()
	defer j.mutex.Unlock()
	j.waitsMs = append(j.waitsMs, wait.Seconds()*1000)
}

// Check ends the program after an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Must returns the value, or ends the program.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}

func letters(count int) []byte {
	text := make([]byte, count)
	for i := range text {
		text[i] = byte('a' + rand.N(26))
	}
	return text
}

// document returns JSON of about this size.
func document(size int) []byte {
	var items []map[string]any
	for id := range size / 50 {
		items = append(items, map[string]any{"id": id, "name": string(letters(12)), "price": 9.95})
	}
	return Must(json.Marshal(items))
}
