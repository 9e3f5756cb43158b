package fila

import (
	"context"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// This file makes a late copy of a member change harmless: all its attempts name the voters that were current before
// the first.

// missingSeenIndex returns the field to fill in, or nil if the request is no member change, or has it already.
func missingSeenIndex(request any) **uint64 {
	var field **uint64
	switch request := request.(type) {
	case *filapb.AddMemberRequest:
		if request != nil {
			field = &request.SeenConfigurationIndex
		}
	case *filapb.RemoveMemberRequest:
		if request != nil {
			field = &request.SeenConfigurationIndex
		}
	case *filapb.ReplaceMemberRequest:
		if request != nil {
			field = &request.SeenConfigurationIndex
		}
	}
	if field == nil || *field != nil {
		return nil
	}
	return field
}

// noteSeenVoters fills in that field from the status of the node that is about to get the request.
func noteSeenVoters(ctx context.Context, l *link, request any) error {
	field := missingSeenIndex(request)
	if field == nil {
		return nil
	}
	answer, err := askStatus(ctx, l, attemptTimeout)
	if err != nil {
		return err
	}
	if answer.LeaderId == 0 {
		return status.Errorf(codes.Unavailable, "node %d knows no leader", answer.NodeId)
	}
	*field = &answer.ConfigurationIndex
	return nil
}
