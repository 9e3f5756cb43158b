package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"net"

	"fila.example/benchmark/sweep/drivers/job"
)

type legacyCaller struct {
	id         int
	connection net.Conn
	answers    *bufio.Reader
}

func overLegacyJSON(j *job.Job) func() {
	var callers []legacyCaller
	for number := range j.Callers {
		connection := job.Must(net.Dial("tcp", j.Address))
		callers = append(callers, legacyCaller{9000 + number, connection, bufio.NewReader(connection)})
	}
	task := fmt.Sprintf(`"payload":"%s"`, j.Payload)
	each := func(do func(legacyCaller)) func() {
		return func() { j.Share(1, func(caller, _, _ int) { do(callers[caller]) }) }
	}
	return map[string]func(){
		"add": each(func(c legacyCaller) {
			c.send("enqueue", task)
			c.readTaskID()
		}),
		"work": each(func(c legacyCaller) {
			c.send("dequeue", "")
			c.send("task_ack", `"task_id":"`+c.readTaskID()+`"`)
		}),
	}[j.Op]
}

func (c legacyCaller) send(kind, fields string) {
	const message = `{"type":"%s","source":%d,"target":null,"lamport_ts":1,"payload":{%s}}` + "\n"
	job.Must(fmt.Fprintf(c.connection, message, kind, c.id, fields))
}

func (c legacyCaller) readTaskID() string {
	var answer struct {
		Type    string
		Payload struct {
			ID string `json:"task_id"`
		}
	}
	line := job.Must(c.answers.ReadBytes('\n'))
	job.Check(json.Unmarshal(line, &answer))
	if answer.Type == "error" {
		log.Fatalf("%s", line)
	}
	return answer.Payload.ID
}
