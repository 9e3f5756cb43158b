package fila

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var errClosed = status.Error(codes.Canceled, "the client is closed")

// cluster chooses the node for each call. It uses only the addresses that the user gave, never those that nodes
// advertise: behind a tunnel, these can belong to another cluster.
type cluster struct {
	nodes    []*node
	open     context.Context // ends when the client is closed
	end      context.CancelFunc
	watching sync.Once
	turn     atomic.Uint64
}

func newCluster(servers []string, security *security) (*cluster, error) {
	c := &cluster{}
	for _, server := range servers {
		l, err := newLink(server, security) // only checks the options
		if err != nil {
			return nil, fmt.Errorf("fila: %w", err)
		}
		l.Close()
		c.nodes = append(c.nodes, &node{address: server, security: security, cluster: c})
	}
	c.open, c.end = context.WithCancel(context.Background())
	return c, nil
}

// choose returns the leader. If there is none among the nodes, those that answer take turns, or else all of them.
func (c *cluster) choose() *node {
	c.watching.Do(func() {
		for _, n := range c.nodes {
			go n.watch()
		}
	})
	var leader *node
	var newest time.Time
	candidates := make([]*node, 0, 9)
	for _, n := range c.nodes {
		if state := n.state.Load(); state != nil {
			candidates = append(candidates, n)
			if state.leadsSince.After(newest) { // a frozen leader never says that it has lost leadership
				leader, newest = n, state.leadsSince
			}
		}
	}
	if leader != nil {
		return leader
	}
	if len(candidates) == 0 {
		candidates = c.nodes
	}
	return candidates[(c.turn.Add(1)-1)%uint64(len(candidates))]
}

func (c *cluster) close() {
	c.end()
	for _, n := range c.nodes {
		n.disconnect(nil)
	}
}
