package fila

import (
	"context"
	"crypto/tls"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

const (
	connectTimeout = 15 * time.Second // enough for TCP, TLS and HTTP/2 with round trips of 2 s
	dialTimeout    = 6 * time.Second  // for the name and TCP alone; the next try may find a new address
	uplinkMin      = 16 << 10         // bytes per second: the slowest network that time limits allow for
)

// uploadTime returns how long a request of this size can take to reach a node.
func uploadTime(bytes int) time.Duration { return time.Duration(bytes) * time.Second / uplinkMin }

// link is one connection to a node. It connects when it is used, and looks up the node's name each time it does.
type link struct {
	*grpc.ClientConn
	lastRead atomic.Pointer[time.Time]       // nil until the first bytes arrive
	shown    atomic.Pointer[tls.Certificate] // in the last handshake

	mutex   sync.Mutex
	calls   int  // unanswered
	bytes   int  // of their requests
	guarded bool // node.guard is running
}

func newLink(address string, security *security, options ...grpc.DialOption) (*link, error) {
	if err := security.checkServer(address); err != nil {
		return nil, err
	}
	l := &link{}
	dial := func(ctx context.Context, _ string) (net.Conn, error) { // ignores HTTPS_PROXY, which is for the web
		socket, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		return &timedSocket{socket, l}, nil
	}
	options = append(security.dialOptions(&l.shown), options...)
	var err error
	l.ClientConn, err = grpc.NewClient("passthrough:///node", append([]grpc.DialOption{
		grpc.WithContextDialer(dial),
		grpc.WithAuthority(address), // a node's certificate must be valid for the host in its own address
		grpc.WithIdleTimeout(time.Minute),
		// With windows that adapt, gRPC pings the node after each answer, which doubles the packets of a lone call.
		grpc.WithInitialWindowSize(4 << 20),
		grpc.WithInitialConnWindowSize(16 << 20),
		// A killed node returns within a second, so don't wait for longer.
		grpc.WithConnectParams(grpc.ConnectParams{
			MinConnectTimeout: connectTimeout,
			Backoff:           backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second},
		}),
		// The nodes limit what they send. gRPC's own limit is 4 MiB, but one task can be larger.
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
	}, options...)...)
	return l, err
}

// timedSocket notes when bytes arrive. A large answer on a slow network shows that the node is alive long before the
// call returns.
type timedSocket struct {
	net.Conn
	link *link
}

func (s *timedSocket) Read(buffer []byte) (int, error) {
	count, err := s.Conn.Read(buffer)
	if count > 0 {
		now := time.Now()
		s.link.lastRead.Store(&now)
	}
	return count, err
}

// heardSince reports whether the node has sent anything after this moment.
func (l *link) heardSince(moment time.Time) bool {
	last := l.lastRead.Load()
	return last != nil && last.After(moment)
}

// begin counts a call. It returns true if the caller must start a guard.
func (l *link) begin(bytes int) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.calls++
	l.bytes += bytes
	unguarded := !l.guarded
	l.guarded = true
	return unguarded
}

func (l *link) end(bytes int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.calls--
	l.bytes -= bytes
}

// load returns the number of unanswered calls, and the size of their requests.
func (l *link) load() (calls, bytes int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.calls, l.bytes
}

// keepGuard returns false once the link has no calls. Then the guard must end, and the next call starts a new one.
func (l *link) keepGuard() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.guarded = l.calls > 0
	return l.guarded
}

// probe makes a small call, and reports whether the node answered it.
func (l *link) probe(ctx context.Context) bool {
	_, err := l.health(ctx)
	return answered(err)
}

func (l *link) health(ctx context.Context) (*grpc_health_v1.HealthCheckResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	return grpc_health_v1.NewHealthClient(l).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
}

// answered reports whether a health call reached a server. A refusal counts too.
func answered(err error) bool {
	code := status.Code(err)
	return code != codes.Unavailable && code != codes.DeadlineExceeded && code != codes.Canceled
}
