package fila

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"

	"fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// changingNode has no leader at first. It loses the answer to the first removal, and each one changes its voters.
type changingNode struct {
	filapb.UnimplementedClusterServiceServer
	mutex     sync.Mutex
	questions int
	seen      []uint64
}

func (n *changingNode) GetClusterStatus(context.Context, *filapb.GetClusterStatusRequest) (*clusterStatus, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.questions++; n.questions <= 4 {
		return &clusterStatus{ClusterId: "ours", NodeId: 1, ConfigurationIndex: 3}, nil
	}
	return &clusterStatus{ClusterId: "ours", NodeId: 1, LeaderId: 1, ConfigurationIndex: uint64(7 + len(n.seen))}, nil
}

func (n *changingNode) RemoveMember(_ context.Context, request *filapb.RemoveMemberRequest) (*filapb.RemoveMemberResponse, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.seen = append(n.seen, request.GetSeenConfigurationIndex()); len(n.seen) == 1 {
		return nil, status.Error(codes.Unavailable, "the answer is lost")
	}
	return &filapb.RemoveMemberResponse{}, nil
}

func TestAllAttemptsOfAMemberChangeNameTheSameVoters(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, node := grpc.NewServer(), &changingNode{}
	filapb.RegisterClusterServiceServer(server, node)
	go server.Serve(listener)
	defer server.Stop()
	client, err := Dial(Config{Servers: []string{listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	reused := &filapb.RemoveMemberRequest{NodeId: 2}
	for _, request := range []*filapb.RemoveMemberRequest{reused, reused, {NodeId: 2, SeenConfigurationIndex: new(uint64(0))}} {
		if _, err := filapb.NewClusterServiceClient(client.Conn()).RemoveMember(t.Context(), request); err != nil {
			t.Fatal(err)
		}
	}
	node.mutex.Lock()
	defer node.mutex.Unlock()
	if !slices.Equal(node.seen, []uint64{7, 7, 9, 0}) {
		t.Errorf("the attempts had %v", node.seen)
	}
}
