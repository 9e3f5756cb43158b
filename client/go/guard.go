package fila

import (
	"context"
	"time"

	"google.golang.org/grpc/connectivity"
)

// A frozen node or a vanished host leaves its connections open. gRPC's keepalive needs over 10 s to notice that, and
// mistakes a slow network for it. So a guard probes each link whose calls get no answer. It gives up on the link only when
// a new connection gets an answer first. On a slow network that one is slow too, and the calls go on.
const (
	quietMax     = 750 * time.Millisecond // before a probe
	patienceMin  = 750 * time.Millisecond // for its answer, on top of three round trips
	roundTripMax = 3 * time.Second
	rivalsApart  = 3 * time.Second // between new connections while nobody answers
	guardTick    = 50 * time.Millisecond
)

// guard runs while the link has calls.
func (n *node) guard(l *link) {
	for quietSince := time.Now(); sleep(n.cluster.open, quietMax/3) == nil && l.keepGuard(); {
		if l.heardSince(quietSince) {
			quietSince = *l.lastRead.Load()
		}
		if time.Since(quietSince) < quietMax {
			continue
		}
		if n.isStuck(l) {
			n.disconnect(l)
		}
		quietSince = time.Now()
	}
}

// isStuck probes a quiet link. It returns false when the node sends something, or the connection fails by itself.
func (n *node) isStuck(l *link) bool {
	ctx, cancel := context.WithCancel(n.cluster.open)
	defer cancel()
	began, patience := time.Now(), patienceMin
	if state := n.state.Load(); state != nil {
		patience += 3 * state.roundTrip
	}
	// Not cancelled on return: nodes limit how many calls a client cancels.
	go n.leaveIfCutOff(l)
	if _, bytes := l.load(); bytes > uploadBytesMin {
		go n.probeQuickLane()
	}
	answers := make(chan *node)
	nextRivals := began.Add(patience)
	var selfAnswered bool
	var otherAnswered time.Time
	ticker := time.NewTicker(guardTick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		case rival := <-answers:
			if rival == n {
				selfAnswered = true
			} else if otherAnswered.IsZero() {
				otherAnswered = time.Now()
			}
		}
		_, bytes := l.load()
		state := l.GetState()
		switch {
		case l.heardSince(began) || state == connectivity.Shutdown || state == connectivity.Idle:
			return false
		case selfAnswered: // the node is alive, so the probe may be behind an upload
			if time.Since(began) > 2*patience+uploadTime(bytes) {
				return true
			}
		case !otherAnswered.IsZero():
			if time.Since(otherAnswered) > patience/2 {
				return true
			}
		case time.Now().After(nextRivals):
			nextRivals = time.Now().Add(rivalsApart)
			for _, rival := range n.cluster.rivalsOf(n) {
				go rival.probeAnew(ctx, answers)
			}
		}
	}
}

// probeQuickLane makes another guard check the node. An upload looks the same whether it is slow or goes to a vanished host.
func (n *node) probeQuickLane() {
	if l, release, err := n.link(quickLane, 0); err == nil {
		defer release()
		l.probe(n.cluster.open)
	}
}

// probeAnew sends the node to the channel if it answers on a new connection. Its name may have a new address by now.
func (n *node) probeAnew(ctx context.Context, answers chan<- *node) {
	l, err := newLink(n.address, n.security)
	if err != nil {
		return
	}
	defer l.Close()
	if l.probe(ctx) {
		select {
		case answers <- n:
		case <-ctx.Done():
		}
	}
}
