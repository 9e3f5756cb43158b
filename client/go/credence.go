package fila

import (
	"slices"
	"time"
)

// This file decides which node to believe when the given addresses disagree.
// The rules are in docs/internals/client-failover.md.

const (
	comparisonWait = 500 * time.Millisecond
	// A cluster that misses a voter may have been replaced by a restored one, but mostly a machine is just down.
	shortComparisonWait = 100 * time.Millisecond
)

// waitAfter returns how long a new client waits for the other given addresses after this answer.
func waitAfter(answer *clusterStatus) time.Duration {
	if !isConclusive(answer) {
		return comparisonWait
	}
	for _, member := range answer.Members {
		if !member.Reachable {
			return shortComparisonWait
		}
	}
	return 0
}

// isConclusive reports whether the node knows a leader of several voters. No other cluster takes a running client away
// from it.
func isConclusive(answer *clusterStatus) bool {
	return !answer.SetAside && answer.LeaderId != 0 && len(answer.Members) > 1
}

// outranks reports whether one answer is more credible than the other. It is never true in both directions.
func outranks(one, other *clusterStatus) bool {
	switch {
	case one.SetAside != other.SetAside:
		return other.SetAside
	case one.ClusterId == other.ClusterId:
		return rosterOf(one).isOutdated(other)
	case one.ClusterId == "" || other.ClusterId == "":
		return other.ClusterId == ""
	case suspects(one, other) != suspects(other, one):
		return suspects(one, other)
	case (one.LeaderId == 0) != (other.LeaderId == 0):
		return other.LeaderId == 0
	case isConclusive(one) != isConclusive(other):
		return isConclusive(one)
	}
	return one.Restored && !other.Restored
}

// suspects reports whether one is from a voter whose cluster may have lost the other node to a reinstall.
func suspects(one, other *clusterStatus) bool {
	known := rosterOf(one)
	return known.fromVoter(one) && known.mayBeReinstall(other)
}

func rosterOf(answer *clusterStatus) *roster {
	known := &roster{clusterID: answer.ClusterId}
	known.learn(answer)
	return known
}

// firstAnswer is how a question to a given address has ended, before the comparison is over.
type firstAnswer struct {
	node   *node
	status *clusterStatus // nil after a failure
}

// compare chooses the cluster from the first answers of the given addresses. Calls wait for it.
func (c *cluster) compare() {
	defer close(c.compared)
	answers := c.collectFirstAnswers()
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, one := range answers {
		outranked := slices.ContainsFunc(answers, func(other firstAnswer) bool { return outranks(other.status, one.status) })
		if !outranked && !one.status.SetAside {
			c.roster = *rosterOf(one.status)
			break
		}
	}
	for _, one := range answers {
		one.node.answer, one.node.believed = one.status, c.roster.learn(one.status)
		one.node.state.CompareAndSwap(nil, &nodeState{}) // its health service may not have answered yet
	}
	c.publish()
}

// collectFirstAnswers returns as soon as the evidence suffices. It leaves out the failures.
func (c *cluster) collectFirstAnswers() (answers []firstAnswer) {
	var until time.Time
	var timeIsUp <-chan time.Time
	for heard := map[*node]bool{}; len(heard) < c.given; {
		select {
		case one := <-c.firstAnswers:
			heard[one.node] = true
			if one.status == nil {
				continue
			}
			answers = append(answers, one)
			if wait := waitAfter(one.status); timeIsUp == nil || wait < time.Until(until) {
				until, timeIsUp = time.Now().Add(wait), time.After(wait)
			}
		case <-timeIsUp:
			return answers
		case <-c.open.Done():
			return nil
		}
	}
	return answers
}

// offer passes an answer, or nil after a failure, to the comparison. With an answer, it waits until that is over.
func (c *cluster) offer(n *node, answer *clusterStatus) {
	select {
	case c.firstAnswers <- firstAnswer{n, answer}:
	case <-c.compared:
	}
	if answer != nil {
		<-c.compared
	}
}
