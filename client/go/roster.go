package fila

import (
	"maps"
	"slices"

	"fila.example/fila/filapb"
)

type clusterStatus = filapb.GetClusterStatusResponse

// roster is what a client knows about its cluster's voters. It never goes back to older ones. The rules are in
// docs/internals/client-failover.md.
type roster struct {
	clusterID string            // empty until a given address has reported one
	index     uint64            // of the last change to the members
	voters    map[uint32]string // advertised addresses by id; empty if no node has reported one yet
	restored  bool
}

func (r *roster) changed() bool { return r.index > 0 }

func (r *roster) has(id uint32) bool {
	_, found := r.voters[id]
	return found
}

// owns reports whether the answer, which can be nil, is from this cluster. A node that is set aside is in none.
func (r *roster) owns(answer *clusterStatus) bool {
	return r.clusterID != "" && answer.GetClusterId() == r.clusterID && !answer.SetAside
}

func (r *roster) fromVoter(answer *clusterStatus) bool { return r.owns(answer) && r.has(answer.NodeId) }

// isOutdated reports whether the node has missed a change that matters. Changes can cancel out, as when a member
// is added and then removed.
func (r *roster) isOutdated(answer *clusterStatus) bool {
	unknown := func(member *filapb.Member) bool { return !r.has(member.NodeId) }
	return answer.ConfigurationIndex < r.index &&
		(len(answer.Members) != len(r.voters) || slices.ContainsFunc(answer.Members, unknown))
}

// mayBeWipedFounder is for an answer from another cluster. A former single node forms one if it loses its disk and has
// no `peers`.
func (r *roster) mayBeWipedFounder(answer *clusterStatus) bool {
	return r.changed() && len(answer.Members) == 1
}

// claims is for an answer from another cluster. It reports whether its only voter has the id or address of one of our
// several voters.
func (r *roster) claims(answer *clusterStatus) bool {
	if len(r.voters) < 2 || len(answer.Members) != 1 {
		return false
	}
	only := answer.Members[0]
	return r.has(only.NodeId) || only.Address != "" && slices.Contains(slices.Collect(maps.Values(r.voters)), only.Address)
}

// mayBeReinstall is for an answer from another cluster.
func (r *roster) mayBeReinstall(answer *clusterStatus) bool {
	return !answer.Restored && (r.mayBeWipedFounder(answer) || r.claims(answer))
}

// isWaryOf reports whether a client with so many given addresses asks its voters before it follows another cluster.
func (r *roster) isWaryOf(answer *clusterStatus, given int) bool {
	// A restored single node keeps its clients from its old machines, but not from a cluster that serves.
	keeps := r.restored && len(r.voters) == 1 && !isConclusive(answer)
	return r.mayBeWipedFounder(answer) || given > 1 && (r.claims(answer) || keeps)
}

// keeps reports whether own, which can be nil, then keeps the client from following rival.
func (r *roster) keeps(own, rival *clusterStatus) bool {
	return r.fromVoter(own) && (own.LeaderId != 0 || rival.LeaderId == 0 || r.mayBeReinstall(rival))
}

// learn returns false, and ignores the answer, if it is outdated or from another cluster.
func (r *roster) learn(answer *clusterStatus) bool {
	if !r.owns(answer) || r.isOutdated(answer) {
		return false
	}
	voters := map[uint32]string{}
	for _, member := range answer.Members {
		address := r.voters[member.NodeId] // a node that can't reach a voter may have its old address, or none
		if address == "" || member.Reachable && member.Address != "" {
			address = member.Address
		}
		voters[member.NodeId] = address
	}
	r.index, r.voters = max(r.index, answer.ConfigurationIndex), voters
	r.restored = r.restored || answer.Restored
	return true
}
