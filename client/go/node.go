package fila

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
)

// A connection has 512 streams. This leaves some for probes.
const waitsOfLinkMax = 500

// lane is a kind of call. Each has its own connections, so that an ack never waits for a free stream or behind an upload.
type lane int

const (
	quickLane   lane = iota
	uploadLane       // large requests
	waitingLane      // calls that a node can hold for long, and streams
	lanes
)

// node is an address that the user gave, or that a voter advertises.
type node struct {
	address  string
	security *security
	cluster  *cluster
	state    atomic.Pointer[nodeState] // nil while it does not answer
	unled    atomic.Bool               // its last answer named no leader
	given    bool
	open     context.Context // ends when the node is forgotten, or the client is closed
	end      context.CancelFunc
	news     chan struct{} // wakes keepAsking

	// Guarded by the cluster's mutex.
	answer   *clusterStatus // the last one on the current connection
	believed bool           // it was from our cluster, and not outdated

	mutex   sync.Mutex
	links   [lanes][]*link
	retired []*link // they get no new calls, and are closed after their last one
}

type nodeState struct {
	leadsSince time.Time // zero if it does not lead
	roundTrip  time.Duration
}

func (n *node) start() {
	go n.watch()
	go n.keepAsking()
}

func (n *node) askSoon() {
	select {
	case n.news <- struct{}{}:
	default:
	}
}

// forget closes each connection after its last call, and opens no more.
func (n *node) forget() {
	n.end()
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, l := range slices.Concat(n.links[:]...) {
		n.retired = append(n.retired, l)
		go n.closeWhenIdle(l)
	}
	n.links = [lanes][]*link{}
}

// quickLink returns a connection for the client's own questions, which no guard watches.
func (n *node) quickLink() (*link, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.linkWithRoom(quickLane)
}

// link returns a connection for a call, and counts the call until release is called.
func (n *node) link(lane lane, bytes int) (l *link, release func(), err error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if l, err = n.linkWithRoom(lane); err != nil {
		return nil, nil, err
	}
	if l.begin(bytes) {
		go n.guard(l)
	}
	return l, func() { l.end(bytes) }, nil
}

// linkWithRoom needs the mutex.
func (n *node) linkWithRoom(lane lane) (*link, error) {
	if n.cluster.open.Err() != nil {
		return nil, errClosed
	}
	for _, l := range n.links[lane] {
		if calls, _ := l.load(); lane != waitingLane || calls < waitsOfLinkMax {
			return l, nil
		}
	}
	if n.open.Err() != nil {
		return nil, errForgotten
	}
	var options []grpc.DialOption
	if lane == quickLane { // ends the watch of a host that has vanished, even if no call goes to it
		pings := keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 30 * time.Second}
		options = append(options, grpc.WithKeepaliveParams(pings))
	}
	l, err := newLink(n.address, n.security, options...)
	if err != nil {
		return nil, err
	}
	n.links[lane] = append(n.links[lane], l)
	return l, nil
}

// disconnect closes all connections, unless the suspect is closed already. Their calls fail, and later ones connect again.
func (n *node) disconnect(suspect *link) {
	n.mutex.Lock()
	links := append(slices.Concat(n.links[:]...), n.retired...)
	if suspect != nil && !slices.Contains(links, suspect) {
		n.mutex.Unlock()
		return
	}
	n.links, n.retired = [lanes][]*link{}, nil
	n.state.Store(nil)
	n.mutex.Unlock()
	for _, l := range links {
		go l.Close() // can take seconds if the socket is full
	}
}

// reconsider makes a refused call one to retry if the files have been renewed. Nodes check a connection's certificate
// for as long as it is open, so a new one needs a new link. version is that of the files before the call.
func (n *node) reconsider(failure *Error, l *link, version uint64) {
	unknown := failure.Code == codes.Unauthenticated
	if !unknown && failure.Code != codes.PermissionDenied {
		return
	}
	files := n.security.reread()
	if unknown && files.problem != nil {
		failure.Message += " This client's certificate files are unusable: " + files.problem.Error()
	}
	failure.retry = n.retireIfOutdated(l, files) || n.security.version() != version || unknown && files.maySettle
}

// retireIfOutdated reports whether the files have another certificate than the link. If not, a refused link must stay:
// there the node says what is wrong, but a handshake just fails.
func (n *node) retireIfOutdated(l *link, files reading) bool {
	if shown := l.shown.Load(); shown == nil || shown == files.pair {
		return false
	}
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for lane, links := range n.links {
		if i := slices.Index(links, l); i >= 0 {
			n.links[lane], n.retired = slices.Delete(links, i, i+1), append(n.retired, l)
			go n.closeWhenIdle(l)
		}
	}
	return true
}

func (n *node) closeWhenIdle(l *link) {
	for sleep(n.cluster.open, pauseMax) == nil {
		if calls, _ := l.load(); calls == 0 {
			break
		}
	}
	l.Close()
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.retired = slices.DeleteFunc(n.retired, func(other *link) bool { return other == l })
}

// watch keeps the state up to date for as long as the node is open.
func (n *node) watch() {
	for pause := pauseMin; ; pause = min(pause*3/2, pauseMax) {
		l, err := n.quickLink()
		if err != nil {
			return
		}
		if l.probe(n.open) && n.follow(l) {
			n.state.Store(&nodeState{}) // a proxy or server without the health service can still forward calls
			pause = pauseMax
		} else {
			n.state.Store(nil)
			n.cluster.note(n, nil) // the next connection may lead to another cluster
		}
		if sleep(n.open, jitter(pause)) != nil {
			return
		}
	}
}

// follow reads the health service "fila.leader", which only the leader reports as SERVING. When the stream ends, it
// reports whether the server still answers.
func (n *node) follow(l *link) bool {
	ctx, cancel := context.WithCancel(n.open)
	defer cancel()
	began := time.Now()
	stream, err := grpc_health_v1.NewHealthClient(l).Watch(ctx, &grpc_health_v1.HealthCheckRequest{Service: "fila.leader"})
	var roundTrip time.Duration
	for err == nil {
		var response *grpc_health_v1.HealthCheckResponse
		if response, err = stream.Recv(); err != nil {
			break
		}
		if roundTrip == 0 {
			roundTrip = min(time.Since(began), roundTripMax)
		}
		state := nodeState{roundTrip: roundTrip}
		if response.Status == grpc_health_v1.HealthCheckResponse_SERVING {
			state.leadsSince = time.Now()
		}
		n.state.Store(&state)
		n.askSoon()
	}
	n.reconsider(errorOf(err), l, 0)
	return answered(err)
}
