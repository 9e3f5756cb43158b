package fila

import (
	"context"
	"fmt"
	"iter"

	"fila.example/fila/filapb"
	"google.golang.org/grpc/codes"
)

const membersOfPage = 1000

// MemberState says what has become of a set's member. Dead and cancelled ones count as failed.
type MemberState string

const (
	MemberPending   MemberState = "pending"
	MemberDone      MemberState = "done"
	MemberDead      MemberState = "dead"
	MemberCancelled MemberState = "cancelled" // or purged, or dropped
)

var memberStates = map[filapb.SetMemberState]MemberState{
	filapb.SetMemberState_SET_MEMBER_STATE_PENDING:   MemberPending,
	filapb.SetMemberState_SET_MEMBER_STATE_DONE:      MemberDone,
	filapb.SetMemberState_SET_MEMBER_STATE_DEAD:      MemberDead,
	filapb.SetMemberState_SET_MEMBER_STATE_CANCELLED: MemberCancelled,
}

// SetMember is a task of a set.
type SetMember struct {
	Queue, TaskID string
	State         MemberState
	// If it is the follow-up task of a set inside this one: that set's name.
	InnerSet string

	result  []byte
	problem string
}

// Result returns what the member's worker produced, with the errors of Client.Wait. A pending member has an error too.
func (m SetMember) Result() ([]byte, error) {
	switch m.State {
	case MemberDone:
		return m.result, incomplete(m.TaskID, m.problem)
	case MemberDead:
		return nil, fmt.Errorf("fila: task %s: %w", m.TaskID, ErrDead)
	case MemberCancelled:
		return nil, fmt.Errorf("fila: task %s: %w", m.TaskID, ErrCancelled)
	}
	return nil, fmt.Errorf("fila: task %s has not ended", m.TaskID)
}

// SetMembers lists a set's members with their results, page by page. With states, it lists only those. An error ends
// the list. In a follow-up, pass the task's ID as the name.
func (c *Client) SetMembers(ctx context.Context, name string, states ...MemberState) iter.Seq2[SetMember, error] {
	return func(yield func(SetMember, error) bool) {
		request := &filapb.ListSetMembersRequest{Name: name, WithResults: true, PageSize: membersOfPage}
		for _, state := range states {
			number, err := numberOfMemberState(state)
			if err != nil {
				yield(SetMember{}, err)
				return
			}
			request.States = append(request.States, number)
		}
		for {
			response, err := c.conn.sets().ListSetMembers(ctx, request)
			if err != nil {
				yield(SetMember{}, err)
				return
			}
			for _, m := range response.Members {
				if !yield(SetMember{m.Queue, m.TaskId, memberStates[m.State], m.InnerSet, m.Result, m.ResultProblem}, nil) {
					return
				}
			}
			if request.PageToken = response.NextPageToken; request.PageToken == "" {
				return
			}
		}
	}
}

func numberOfMemberState(state MemberState) (filapb.SetMemberState, error) {
	for number, known := range memberStates {
		if known == state {
			return number, nil
		}
	}
	return 0, &Error{Code: codes.InvalidArgument, Message: fmt.Sprintf("a set's member has no state %q", state)}
}

// CancelSetMembers cancels the pending members, also of inner sets, and returns how many, also with an error. A task that
// another set or caller has added too goes on, but this set no longer waits for it. It needs the permission admin.
func (c *Client) CancelSetMembers(ctx context.Context, name string) (cancelled int64, err error) {
	for request := (&filapb.CancelSetMembersRequest{Name: name}); ; {
		response, err := c.conn.sets().CancelSetMembers(ctx, request)
		cancelled += int64(response.GetCancelled())
		if request.PageToken = response.GetNextPageToken(); err != nil || request.PageToken == "" {
			return cancelled, err
		}
	}
}

// RedriveSetMembers redrives the dead members, also of inner sets, and returns how many, also with an error. It needs the
// permission admin.
func (c *Client) RedriveSetMembers(ctx context.Context, name string) (redriven int64, err error) {
	for request := (&filapb.RedriveSetMembersRequest{Name: name}); ; {
		response, err := c.conn.sets().RedriveSetMembers(ctx, request)
		redriven += int64(response.GetRedriven())
		if request.PageToken = response.GetNextPageToken(); err != nil || request.PageToken == "" {
			return redriven, err
		}
	}
}
