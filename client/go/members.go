package fila

import (
	"context"
	"slices"
	"time"

	"fila.example/fila/filapb"
)

// This file decides which cluster is meant, and which addresses belong to it. No call waits for that, except for
// the first comparison of the given addresses.
const (
	refreshEvery   = 5 * time.Second // also while idle: all nodes could be replaced before the next call
	voterPollMax   = 3 * time.Second // for a voter to show that its cluster still runs
	voterPollPause = 200 * time.Millisecond
	nodesMax       = 64 // further voters are ignored
)

func askStatus(ctx context.Context, l *link, timeout time.Duration) (*clusterStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return filapb.NewClusterServiceClient(l).GetClusterStatus(ctx, &filapb.GetClusterStatusRequest{})
}

// keepAsking asks for the node's status regularly, and whenever it connects or its role changes.
func (n *node) keepAsking() {
	for pause, retry := refreshEvery, pauseMin; ; {
		select {
		case <-n.open.Done():
			return
		case <-n.news:
			retry = pauseMin
		case <-time.After(pause):
		}
		l, err := n.quickLink()
		if err != nil {
			return
		}
		pause = refreshEvery
		answer, err := askStatus(n.open, l, connectTimeout)
		if n.given {
			n.cluster.offer(n, answer)
		}
		if err != nil && answered(err) {
			n.reconsider(errorOf(err), l, 0)
			continue
		}
		if n.given && answer.GetClusterId() != "" && !answer.SetAside {
			n.cluster.follow(n, answer)
		}
		if !n.cluster.note(n, answer) && answer != nil {
			pause, retry = retry, min(2*retry, refreshEvery) // it may be about to join or catch up
		}
	}
}

// follow switches to the cluster that a given address reports, unless the current one is still in use.
func (c *cluster) follow(n *node, answer *clusterStatus) {
	c.mutex.Lock()
	known, nodes := c.roster, c.nodes
	suspect := known.isWaryOf(answer, c.given)
	inUse := slices.ContainsFunc(nodes, func(other *node) bool {
		serves := other.given && known.owns(other.answer) && other.answer.LeaderId != 0 &&
			(isConclusive(other.answer) || !outranks(answer, other.answer))
		return other != n && (serves || suspect && known.keeps(other.answer, answer))
	})
	c.mutex.Unlock()
	if known.owns(answer) || inUse || suspect && c.pollVoters(known, nodes, answer) {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.roster.clusterID == known.clusterID {
		c.roster = *rosterOf(answer)
	}
}

// pollVoters reports whether a voter keeps the client from following rival, by an answer to these questions or to
// others.
func (c *cluster) pollVoters(known roster, nodes []*node, rival *clusterStatus) bool {
	ctx, cancel := context.WithTimeout(c.open, voterPollMax)
	defer cancel()
	before := c.lastFromVoter.Load()
	isFinal := func(answer *clusterStatus) bool { return !known.fromVoter(answer) || known.keeps(answer, rival) }
	answers := make(chan *clusterStatus, len(nodes))
	for _, n := range nodes {
		go func() { answers <- c.askUntilAnswered(ctx, n.address, isFinal) }()
	}
	for range nodes {
		if known.keeps(<-answers, rival) {
			return true
		}
	}
	last := c.lastFromVoter.Load()
	return last != before && known.keeps(last, rival)
}

// askUntilAnswered asks until an answer is final or ctx ends. It uses new connections, because an old one may still be
// waiting to reconnect after an outage.
func (c *cluster) askUntilAnswered(ctx context.Context, address string, isFinal func(*clusterStatus) bool) (answer *clusterStatus) {
	for {
		if l, err := newLink(address, c.security); err == nil {
			answer, _ = askStatus(ctx, l, voterPollMax)
			l.Close()
		}
		if answer != nil && isFinal(answer) || sleep(ctx, voterPollPause) != nil {
			return answer
		}
	}
}

// note records a node's answer, or nil if it has stopped answering. It reports whether the client believes the answer.
func (c *cluster) note(n *node, answer *clusterStatus) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	was := n.believed
	n.answer, n.believed = answer, c.roster.learn(answer)
	if answer != nil {
		n.unled.Store(answer.LeaderId == 0)
	}
	if was && c.isStray(answer) {
		n.disconnect(nil) // ends the calls that wait there
	}
	for _, other := range c.nodes {
		if other.believed && c.isStray(other.answer) {
			other.askSoon() // its answer may only be old
		}
	}
	if c.roster.fromVoter(answer) {
		c.lastFromVoter.Store(answer)
	}
	before := c.nodes
	c.nodes = c.nodesForVoters()
	c.publish()
	for _, old := range before {
		if !slices.Contains(c.nodes, old) {
			old.forget()
		}
	}
	return n.believed
}

// isStray reports whether the answer, which can be nil, shows that its node must get no calls. With one given address,
// there may be no other. It needs the mutex.
func (c *cluster) isStray(answer *clusterStatus) bool {
	if c.given == 1 || answer.GetClusterId() == "" {
		return answer.GetSetAside()
	}
	leadsAlone := len(answer.Members) == 1 && answer.LeaderId == answer.NodeId
	return !c.roster.owns(answer) || leadsAlone && c.roster.isOutdated(answer)
}

// nodesForVoters returns the given nodes, and one for each voter that these don't reach. It needs the mutex.
func (c *cluster) nodesForVoters() []*node {
	nodes := slices.Clone(c.nodes[:c.given])
	for id, address := range c.roster.voters {
		reaches := func(n *node) bool {
			return n.address == address || n.given && c.roster.owns(n.answer) && n.answer.NodeId == id
		}
		if len(nodes) >= nodesMax || slices.ContainsFunc(nodes, reaches) || !c.mayDial(address) {
			continue
		}
		if i := slices.IndexFunc(c.nodes, reaches); i >= 0 {
			nodes = append(nodes, c.nodes[i])
			continue
		}
		n := c.newNode(address)
		n.start()
		nodes = append(nodes, n)
	}
	return nodes
}

// mayDial reports whether the client can use an advertised address. If not, the given nodes forward its calls.
func (c *cluster) mayDial(address string) bool {
	_, err := parseAddress(address)
	return err == nil && c.security.checkServer(address) == nil
}

// publish makes the current choices known to calls. It needs the mutex.
func (c *cluster) publish() {
	next := &choices{}
	// Each given address must then show that it belongs to the cluster.
	checks := c.roster.changed() || c.given > 1 && len(c.roster.voters) > 1
	var strays []target
	for _, n := range c.nodes {
		choice := target{node: n}
		if !n.given || checks {
			choice.clusterID = c.roster.clusterID
		}
		if c.isStray(n.answer) {
			if n.given {
				strays = append(strays, choice)
			}
			continue
		}
		if n.given {
			next.given = append(next.given, choice)
		}
		switch unknown := n.given && n.answer == nil; {
		case n.believed && c.roster.fromVoter(n.answer), unknown && !checks && c.given == 1:
			next.voters = append(next.voters, choice)
		case unknown, n.given && c.roster.owns(n.answer):
			next.others = append(next.others, choice)
		}
	}
	if len(next.given) == 0 {
		next.given = strays
	}
	c.choices.Store(next)
}
