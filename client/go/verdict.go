package fila

import (
	"fila.example/fila/filapb"
	"google.golang.org/protobuf/proto"
)

const settleBytesMax = 1 << 20

// verdict is what a worker says about one lease.
type verdict struct {
	request *filapb.SettlePart // without the lease, unless it is a completion
	lease   *filapb.LeaseRef
	key     string // equal if the requests are, so that their leases can share one. Empty for a completion
	bytes   int
	done    chan<- answer // has room for one
}

// answer is what the cluster says to a verdict.
type answer struct {
	status filapb.AckStatus
	dead   bool
	err    error
}

func ackOf(queue string, lease *filapb.LeaseRef) *verdict {
	return updateOf(&filapb.SettlePart{Verdict: &filapb.SettlePart_Ack{Ack: &filapb.AckRequest{Queue: queue}}}, lease)
}

func nackOf(request *filapb.NackRequest, lease *filapb.LeaseRef) *verdict {
	return updateOf(&filapb.SettlePart{Verdict: &filapb.SettlePart_Nack{Nack: request}}, lease)
}

func checkpointOf(request *filapb.ExtendLeaseRequest, lease *filapb.LeaseRef) *verdict {
	return updateOf(&filapb.SettlePart{Verdict: &filapb.SettlePart_Extend{Extend: request}}, lease)
}

func updateOf(request *filapb.SettlePart, lease *filapb.LeaseRef) *verdict {
	key, _ := proto.Marshal(request) // the call reports what can't be encoded
	return &verdict{request: request, lease: lease, key: string(key), bytes: len(key) + proto.Size(lease)}
}

func completionOf(request *filapb.CompleteAndEnqueueRequest) *verdict {
	return &verdict{request: &filapb.SettlePart{Verdict: &filapb.SettlePart_Complete{Complete: request}}, bytes: proto.Size(request)}
}

// fitting returns how many of these fit into one Settle: at least one. There must be at most tasksOfCallMax.
func fitting(batch []*verdict) int {
	bytes, followUps := 0, 0
	for i, each := range batch {
		bytes += each.bytes
		followUps += len(each.request.GetComplete().GetFollowUps())
		if i > 0 && (bytes > settleBytesMax || followUps > tasksOfCallMax) {
			return i
		}
	}
	return len(batch)
}

// part is the verdicts that share a request: one completion, or any number with the same key.
type part []*verdict

func partsOf(batch []*verdict) (parts []part) {
	positions := map[string]int{}
	for _, each := range batch {
		if position, ok := positions[each.key]; ok && each.key != "" {
			parts[position] = append(parts[position], each)
		} else {
			positions[each.key] = len(parts)
			parts = append(parts, part{each})
		}
	}
	return parts
}

func (p part) request() *filapb.SettlePart {
	if p[0].request.GetComplete() != nil {
		return p[0].request
	}
	leases := make([]*filapb.LeaseRef, len(p))
	for i, each := range p {
		leases[i] = each.lease
	}
	request := proto.CloneOf(p[0].request)
	switch verdict := request.Verdict.(type) {
	case *filapb.SettlePart_Ack:
		verdict.Ack.Leases = leases
	case *filapb.SettlePart_Nack:
		verdict.Nack.Leases = leases
	case *filapb.SettlePart_Extend:
		verdict.Extend.Leases = leases
	}
	return request
}

func (p part) answer(result *filapb.SettleResult) {
	for i, each := range p {
		each.done <- answerIn(result, i)
	}
}

func (p part) fail(err error) {
	for _, each := range p {
		each.done <- answer{err: err}
	}
}

// answerIn returns the answer for the lease at this position of a part.
func answerIn(result *filapb.SettleResult, position int) answer {
	switch result := result.Result.(type) {
	case *filapb.SettleResult_Ack:
		return answer{status: result.Ack.Results[position].Status}
	case *filapb.SettleResult_Nack:
		return answer{status: result.Nack.Results[position].Status, dead: result.Nack.Results[position].Dead}
	case *filapb.SettleResult_Extend:
		return answer{status: result.Extend.Results[position].Status}
	}
	return answer{status: result.GetComplete().GetStatus()}
}
