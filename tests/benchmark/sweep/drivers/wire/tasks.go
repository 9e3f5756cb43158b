package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"fila.example/benchmark/sweep/drivers/job"
	pb "fila.example/fila/filapb"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	tasksOfGroup = 12
	keysReplaced = 1000
)

// newTask returns the job's task with this number.
func newTask(j *job.Job, number int) *pb.NewTask {
	task := &pb.NewTask{Payload: j.Payload}
	switch j.Task {
	case "ids":
		task.TaskId = fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64())
	case "headers":
		task.Headers = map[string]string{
			"a": "alpha", "b": "beta", "lang": "py", "task": "shop.tasks.welcome", "origin": "web-1", "tenant": "acme",
		}
	case "priority":
		task.Priority = 3
	case "groups":
		if j.Groups > 0 {
			task.Group = fmt.Sprint("customer-", number%j.Groups)
		} else {
			task.Group = fmt.Sprint("customer-", rand.N(j.N/tasksOfGroup+1))
		}
	case "own-group":
		task.Group = fmt.Sprint("order-", number)
	case "delay":
		task.Schedule = &pb.NewTask_Delay{Delay: durationpb.New(time.Millisecond + rand.N(300*time.Millisecond))}
	case "ttl":
		task.Ttl = durationpb.New(time.Hour)
	case "key":
		task.ReplaceKey = fmt.Sprint("page-", rand.Uint64())
	case "replace":
		task.ReplaceKey = fmt.Sprint("page-", rand.N(keysReplaced))
		task.Schedule = &pb.NewTask_Delay{Delay: durationpb.New(time.Hour)}
	case "set":
		task.Set = j.Queue
	}
	if j.Queues > 1 {
		task.Queue = j.QueueOf(number)
	}
	return task
}
