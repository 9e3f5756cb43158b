package fila

import (
	"slices"
	"testing"
)

// following returns a cluster whose nodes 1, 2, … answer, and name these leaders.
func following(leaders ...uint32) *cluster {
	c := &cluster{given: len(leaders), roster: roster{clusterID: "ours"}}
	for range leaders {
		n := &node{cluster: c, given: true}
		n.state.Store(&nodeState{})
		c.nodes = append(c.nodes, n)
	}
	for i, leader := range leaders {
		c.note(c.nodes[i], &clusterStatus{ClusterId: "ours", NodeId: uint32(i + 1), LeaderId: leader})
	}
	return c
}

func TestWithTheLeaderOutOfReachNodesThatKnowItTakeTurns(t *testing.T) {
	for _, each := range []struct{ leaders, want []uint32 }{
		{[]uint32{5, 0, 5}, []uint32{1, 3, 1, 3}},
		{[]uint32{0, 0, 0}, []uint32{1, 2, 3, 1}},
	} {
		c := following(each.leaders...)
		var got []uint32
		for range each.want {
			got = append(got, c.chooseAmong(c.choices.Load().given).answer.NodeId)
		}
		if !slices.Equal(got, each.want) {
			t.Errorf("with the leaders %v, calls went to %v, not %v", each.leaders, got, each.want)
		}
	}
}

func TestCallsStayAtANodeUnlessAnotherHasALeader(t *testing.T) {
	for leader, want := range map[uint32]bool{0: false, 1: false, 2: true, 3: true} {
		c := following(0, leader)
		if got := c.isLedWithout(c.nodes[0]); got != want {
			t.Errorf("node 2 follows %d, and leaving node 1 is %v", leader, got)
		}
	}
}
