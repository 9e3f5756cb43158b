package fila

import (
	"context"
	"maps"
	"net"
	"sync/atomic"
	"testing"

	"fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// returningVoter fails its first question.
type returningVoter struct {
	filapb.UnimplementedClusterServiceServer
	asked atomic.Bool
}

func (v *returningVoter) GetClusterStatus(context.Context, *filapb.GetClusterStatusRequest) (*clusterStatus, error) {
	if !v.asked.Swap(true) {
		return nil, status.Error(codes.Unavailable, "the connection broke")
	}
	return &clusterStatus{ClusterId: "ours", NodeId: 2}, nil
}

func TestAPollOfVotersOutlastsAFailedQuestion(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, address := grpc.NewServer(), listener.Addr().String()
	filapb.RegisterClusterServiceServer(server, &returningVoter{})
	go server.Serve(listener)
	defer server.Stop()
	c := cluster{security: &security{}, open: t.Context()}
	if !c.pollVoters(roster{clusterID: "ours", voters: map[uint32]string{2: address}}, []*node{{address: address}}, &clusterStatus{}) {
		t.Error("the cluster counts as gone")
	}
}

func TestARosterNeverGoesBackToOlderVoters(t *testing.T) {
	type voters = map[uint32]string
	known := roster{clusterID: "ours"}
	for _, step := range []struct {
		what, cluster string
		index         uint64
		said, want    voters
	}{
		{"the first answer", "ours", 0, voters{1: "a:1", 2: "b:1"}, voters{1: "a:1", 2: "b:1"}},
		{"a change, without an address", "ours", 7, voters{2: "", 3: "c:1"}, voters{2: "b:1", 3: "c:1"}},
		{"a node that has missed changes that cancel out", "ours", 5, voters{2: "b:2", 3: "c:1"}, voters{2: "b:2", 3: "c:1"}},
		{"an outdated node", "ours", 6, voters{1: "a:1", 2: "b:1"}, voters{2: "b:2", 3: "c:1"}},
		{"another cluster", "other", 9, voters{1: "x:1"}, voters{2: "b:2", 3: "c:1"}},
	} {
		answer := &clusterStatus{ClusterId: step.cluster, ConfigurationIndex: step.index}
		for id, address := range step.said {
			answer.Members = append(answer.Members, &filapb.Member{NodeId: id, Address: address, Reachable: true})
		}
		if known.learn(answer); !maps.Equal(known.voters, step.want) {
			t.Fatalf("after %s: %v", step.what, known.voters)
		}
	}
}

func TestATokenWithoutTLSStaysOnLoopback(t *testing.T) {
	guarded, free := cluster{security: &security{loopbackOnly: true}}, cluster{security: &security{}}
	for address, want := range map[string]bool{
		"localhost:1": true, "LocalHost:1": true, "127.9.8.7:1": true, "[::1]:2": true, "[::ffff:127.0.0.1]:1": true,
		"node.test:1": false, "128.0.0.1:1": false, "0.0.0.0:1": false, "[::]:1": false, "[::ffff:10.0.0.1]:1": false,
		"localhost.test:1": false, "127.0.0.1.test:1": false,
	} {
		if guarded.mayDial(address) != want || !free.mayDial(address) {
			t.Errorf("wrong for %s", address)
		}
	}
	if free.mayDial("") {
		t.Error("it would dial an empty address")
	}
}
