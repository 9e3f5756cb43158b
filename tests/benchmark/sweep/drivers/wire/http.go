package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"time"

	"fila.example/benchmark/sweep/drivers/job"
)

type httpCallers struct {
	*job.Job
	clients []*http.Client // by caller
	path    string         // of the queue's tasks
	form    string         // of payloads
	task    []byte
}

type httpLease struct {
	ID    string `json:"task_id"`
	Token string `json:"lease_token"`
}

type object = map[string]any

func overHTTP(j *job.Job) func() {
	h := &httpCallers{Job: j, path: "/v1/queues/" + j.Queue + "/tasks"}
	h.form, h.task = "text", fmt.Appendf(nil, `{"payload_text":"%s"}`, j.Payload)
	if j.Task == "json" {
		h.form, h.task = "json", fmt.Appendf(nil, `{"payload_json":%s}`, j.Payload)
	}
	config := tlsOf(j)
	for caller := range j.Callers {
		transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: j.Style == "no-keep-alive"}
		h.clients = append(h.clients, &http.Client{Transport: transport})
		h.send(caller, http.MethodGet, "/v1/cluster", nil)
	}
	return map[string]func(){"add": h.add, "work": h.work}[j.Op]
}

func (h *httpCallers) send(caller int, method, path string, body []byte) []byte {
	for {
		request := job.Must(http.NewRequest(method, h.Address+path, bytes.NewReader(body)))
		if h.Token != "" {
			request.Header.Set("Authorization", "Bearer "+h.Token)
		}
		response := job.Must(h.clients[caller].Do(request))
		answer := job.Must(io.ReadAll(response.Body))
		job.Check(response.Body.Close())
		switch response.StatusCode {
		case http.StatusOK:
			return answer
		case http.StatusTooManyRequests:
			time.Sleep(overloadPause)
		default:
			log.Fatalf("%s: %s", path, answer)
		}
	}
}

func (h *httpCallers) post(caller int, verb string, body []byte) []byte {
	return h.send(caller, http.MethodPost, h.path+verb, body)
}

func (h *httpCallers) add() {
	h.Share(h.Batch, func(caller, _, count int) {
		if h.Batch == 1 {
			h.post(caller, "", h.task)
			return
		}
		tasks := bytes.Join(slices.Repeat([][]byte{h.task}, count), []byte(","))
		h.post(caller, ":batch", fmt.Appendf(nil, `{"tasks":[%s]}`, tasks))
	})
}

func (h *httpCallers) work() {
	h.Share(h.Batch, func(caller, _, count int) {
		for count > 0 {
			var leased struct{ Tasks []httpLease }
			request := fmt.Appendf(nil, `{"wait":"5s","max_tasks":%d}`, count)
			job.Check(json.Unmarshal(h.post(caller, ":dequeue?payloads="+h.form, request), &leased))
			if len(leased.Tasks) > 0 {
				h.finish(caller, leased.Tasks)
			}
			count -= len(leased.Tasks)
		}
	})
}

func (h *httpCallers) finish(caller int, leases []httpLease) {
	if h.Style != "settle" {
		h.post(caller, ":ack", job.Must(json.Marshal(object{"leases": leases})))
		return
	}
	var parts []object
	for place, lease := range leases {
		parts = append(parts, h.partFor(h.VerdictOf(place), lease))
	}
	h.post(caller, ":settle", job.Must(json.Marshal(object{"parts": parts})))
}

func (h *httpCallers) partFor(verdict string, lease httpLease) object {
	switch verdict {
	case "next":
		next := object{"queue": h.NextQueue(), "task": json.RawMessage(h.task)}
		return object{"complete": object{"lease": lease, "follow_ups": []object{next}}}
	case "fail":
		return object{"nack": object{"leases": []httpLease{lease}, "reason": failure}}
	default:
		return object{"ack": object{"leases": []httpLease{lease}}}
	}
}
