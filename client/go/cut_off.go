package fila

import (
	"slices"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"
)

const timeToFollow = 500 * time.Millisecond // for a node to hear of a new leader

// leaveIfCutOff probes a quiet link. A node that is cut off from the others still answers, but holds its calls until it
// has a leader again. So if another node has one, this ends them, and they are repeated there.
func (n *node) leaveIfCutOff(l *link) {
	open := n.cluster.open
	if health, _ := l.health(open); health.GetStatus() != grpc_health_v1.HealthCheckResponse_NOT_SERVING {
		return
	}
	for _, rival := range n.cluster.rivalsOf(n) {
		rival.askSoon()
	}
	if sleep(open, timeToFollow) != nil || !n.cluster.isLedWithout(n) || sleep(open, timeToFollow) != nil {
		return
	}
	if answer, err := askStatus(open, l, connectTimeout); err == nil && answer.LeaderId == 0 {
		n.disconnect(l)
	}
}

// isLedWithout reports whether another node that answers follows a leader other than n.
func (c *cluster) isLedWithout(n *node) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return slices.ContainsFunc(c.nodes, func(other *node) bool {
		leader := other.answer.GetLeaderId()
		return other != n && other.believed && other.state.Load() != nil && leader != 0 && leader != n.answer.GetNodeId()
	})
}
