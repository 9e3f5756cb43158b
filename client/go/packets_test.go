package fila_test

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"

	"fila.example/fila"
)

// pingCounter counts the HTTP/2 PING frames that clients send, apart from their answers to the server's.
type pingCounter struct {
	net.Listener
	pings atomic.Int64
}

type countedSocket struct {
	net.Conn
	counter *pingCounter
}

func (c *pingCounter) Accept() (net.Conn, error) {
	socket, err := c.Listener.Accept()
	return countedSocket{socket, c}, err
}

func (s countedSocket) Read(into []byte) (int, error) {
	size, err := s.Conn.Read(into)
	s.counter.pings.Add(int64(bytes.Count(into[:size], []byte{0, 0, 8, 6, 0, 0, 0, 0, 0})))
	return size, err
}

func TestAnswersCauseNoPings(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	counter := &pingCounter{Listener: listener}
	n := newNode(counter)
	t.Cleanup(n.server.Stop)
	client := dial(t, fila.Config{}, n)
	for range 20 {
		add(t, client, 1, fila.Task{})
	}
	if pings := counter.pings.Load(); pings != 0 {
		t.Errorf("20 calls caused %d pings", pings)
	}
}
