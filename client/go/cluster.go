package fila

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

var (
	errClosed    = status.Error(codes.Canceled, "the client is closed")
	errForgotten = status.Error(codes.Unavailable, "the client no longer uses this address")
)

// cluster chooses the node for each call. The addresses that the user gave decide which cluster is meant. An advertised
// address is used only if the node there reports that cluster's id: behind a tunnel, it can belong to another one.
type cluster struct {
	security *security
	given    int             // how many of the first nodes the user gave
	only     string          // for filatest: the id of the one cluster that may serve, even at a given address
	open     context.Context // ends when the client is closed
	end      context.CancelFunc
	watching sync.Once
	turn     atomic.Uint64
	choices  atomic.Pointer[choices]

	firstAnswers chan firstAnswer
	compared     chan struct{} // closed when calls need not wait for further answers of the given addresses

	lastFromVoter atomic.Pointer[clusterStatus]

	mutex  sync.Mutex // taken before that of a node
	nodes  []*node
	roster roster
}

// choices are the nodes that calls can go to, best first.
type choices struct {
	voters []target
	others []target // given addresses whose nodes are joining, removed or behind
	given  []target // the last resort; without those that are known to be wrong, unless all are
}

type target struct {
	*node
	clusterID string // if it is not empty, a node of another cluster must refuse the call
}

func (t target) nameCluster(ctx context.Context) context.Context {
	id := cmp.Or(t.cluster.only, t.clusterID)
	if id == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "fila-cluster", id)
}

func newCluster(servers []string, security *security) (*cluster, error) {
	for _, server := range servers {
		l, err := newLink(server, security) // only checks the address and the options
		if err != nil {
			return nil, fmt.Errorf("fila: %w", err)
		}
		l.Close()
	}
	c := &cluster{security: security, given: len(servers), firstAnswers: make(chan firstAnswer), compared: make(chan struct{})}
	c.open, c.end = context.WithCancel(context.Background())
	for _, server := range servers {
		n := c.newNode(server)
		n.given = true
		c.nodes = append(c.nodes, n)
	}
	c.publish()
	return c, nil
}

func (c *cluster) newNode(address string) *node {
	n := &node{address: address, security: c.security, cluster: c, news: make(chan struct{}, 1)}
	n.open, n.end = context.WithCancel(c.open)
	return n
}

// choose returns the best node that answers. If none does, the given addresses take turns.
func (c *cluster) choose(ctx context.Context) target {
	c.watching.Do(c.start)
	select {
	case <-c.compared:
	case <-ctx.Done(): // the call fails before it is sent
	}
	choices := c.choices.Load()
	if voter := c.chooseAmong(choices.voters); voter.node != nil {
		return voter
	}
	if other := c.chooseAmong(choices.others); other.node != nil {
		return other
	}
	return c.nextOf(choices.given)
}

func (c *cluster) start() {
	if c.given > 1 {
		go c.compare()
	} else {
		close(c.compared)
	}
	for _, n := range c.choices.Load().given {
		n.start()
	}
}

// chooseAmong returns the leader. If it is not among them, those that know it take turns, or else all that answer.
func (c *cluster) chooseAmong(targets []target) target {
	var leader target
	var newest time.Time
	candidates := make([]target, 0, 9)
	for _, n := range targets {
		if state := n.state.Load(); state != nil {
			candidates = append(candidates, n)
			if state.leadsSince.After(newest) { // a frozen leader never says that it has lost leadership
				leader, newest = n, state.leadsSince
			}
		}
	}
	if leader.node != nil || len(candidates) == 0 {
		return leader
	}
	if led := slices.DeleteFunc(slices.Clone(candidates), func(n target) bool { return n.unled.Load() }); len(led) > 0 {
		candidates = led
	}
	return c.nextOf(candidates)
}

func (c *cluster) nextOf(targets []target) target {
	return targets[(c.turn.Add(1)-1)%uint64(len(targets))]
}

// rivalsOf returns the node, and those that could take over its calls.
func (c *cluster) rivalsOf(n *node) []*node {
	choices, rivals := c.choices.Load(), []*node{n}
	for _, other := range slices.Concat(choices.voters, choices.others) {
		if other.node != n {
			rivals = append(rivals, other.node)
		}
	}
	return rivals
}

func (c *cluster) close() {
	c.end()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, n := range c.nodes {
		n.disconnect(nil)
	}
}
