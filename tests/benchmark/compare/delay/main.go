// Delay passes TCP connections on as a long link does: every byte arrives later, and many can be on their way at once.
// It has no losses and no congestion window, so it shows only the limits of the programs at its ends.
//
//	delay ROUND_TRIP FROM=TO…
package main

import (
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	pieceBytesMax     = 256 << 10
	piecesInFlightMax = 4096
)

type piece struct {
	buffer *[pieceBytesMax]byte
	size   int
	due    time.Time
}

var buffers = sync.Pool{New: func() any { return new([pieceBytesMax]byte) }}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: delay ROUND_TRIP FROM=TO…")
	}
	roundTrip, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	for _, link := range os.Args[2:] {
		from, to, _ := strings.Cut(link, "=")
		go serve(from, to, roundTrip/2)
	}
	select {}
}

func serve(from, to string, delay time.Duration) {
	listener, err := net.Listen("tcp", from)
	if err != nil {
		log.Fatal(err)
	}
	for {
		near, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		far, err := net.Dial("tcp", to)
		if err != nil {
			near.Close()
			continue
		}
		go pass(near, far, delay)
		go pass(far, near, delay)
	}
}

func pass(from, to net.Conn, delay time.Duration) {
	defer to.Close()
	inFlight := make(chan piece, piecesInFlightMax)
	go func() {
		defer close(inFlight)
		for {
			buffer := buffers.Get().(*[pieceBytesMax]byte)
			size, err := from.Read(buffer[:])
			if err != nil {
				return
			}
			inFlight <- piece{buffer, size, time.Now().Add(delay)}
		}
	}()
	for one := range inFlight {
		// Go's own timers can be a millisecond late.
		for left := time.Until(one.due); left > 0; left = time.Until(one.due) {
			wait := syscall.NsecToTimespec(left.Nanoseconds())
			syscall.Nanosleep(&wait, nil)
		}
		if _, err := to.Write(one.buffer[:one.size]); err != nil {
			from.Close()
		}
		buffers.Put(one.buffer)
	}
}
