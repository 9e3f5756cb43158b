package fila

import (
	"context"
	"time"

	"fila.example/fila/filapb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	plainAckBytesMax      = 1 << 10
	smallVerdictBytesMax  = 4 << 10
	sharedVerdictBytesMax = 128 << 10 // a larger verdict gets a call of its own
	holdBackMax           = 4 * time.Millisecond
)

// settler sends a worker's verdicts: acks, nacks, checkpoints and completions. Those that come while a call is on its way
// share the next one, as the parts of a Settle. A part that is refused goes on in the plain call of its name. So it gets
// that call's repeats and errors, and holds up no other.
//
// Verdicts share calls only within their line, so that no small one waits for the upload of large ones. Plain acks wait
// for the call ahead. The others wait for at most holdBackMax, so a distant cluster costs them no second round trip.
type settler struct {
	ctx   context.Context // ends its calls and goroutines
	api   filapb.QueueServiceClient
	queue string

	plainAcks, checkpoints, small, medium chan *verdict // the lines
}

func newSettler(ctx context.Context, api filapb.QueueServiceClient, queue string) *settler {
	s := &settler{ctx: ctx, api: api, queue: queue}
	s.plainAcks = s.newLine(s.send)
	s.checkpoints, s.small, s.medium = s.newLine(s.sendAndMoveOn), s.newLine(s.sendAndMoveOn), s.newLine(s.sendAndMoveOn)
	return s
}

// newLine starts a goroutine that passes the line's verdicts to send, one batch at a time.
func (s *settler) newLine(send func([]*verdict)) chan *verdict {
	line := make(chan *verdict, tasksOfCallMax)
	go func() {
		for {
			select {
			case first := <-line:
				send(gather(first, line))
			case <-s.ctx.Done():
				return
			}
		}
	}()
	return line
}

func (s *settler) lineOf(v *verdict) chan<- *verdict {
	switch {
	case v.request.GetExtend() != nil:
		return s.checkpoints
	case v.request.GetAck() != nil && v.bytes <= plainAckBytesMax:
		return s.plainAcks
	case v.bytes <= smallVerdictBytesMax:
		return s.small
	}
	return s.medium
}

// settle tries for about settleTimeout, or until ctx ends. It can first wait for the call ahead in its line.
func (s *settler) settle(ctx context.Context, v *verdict) answer {
	done := make(chan answer, 1)
	v.done = done
	if v.bytes <= sharedVerdictBytesMax && ctx.Err() == nil && (ctx == s.ctx || !hasOwnSettings(ctx, nil)) {
		select {
		case s.lineOf(v) <- v:
		case <-ctx.Done():
		case <-s.ctx.Done():
		}
		select {
		case got := <-done:
			return got
		case <-ctx.Done():
			return answer{err: errorOf(status.FromContextError(ctx.Err()).Err())}
		case <-s.ctx.Done(): // a handler can outlast its worker
		}
	}
	result, err := s.call(ctx, part{v}.request(), settling)
	if err != nil {
		return answer{err: err}
	}
	return answerIn(result, 0)
}

// hurryUntil sends plain acks without waiting for the call that is on its way, until ctx ends or done is closed.
func (s *settler) hurryUntil(ctx context.Context, done <-chan struct{}) {
	for {
		select {
		case first := <-s.plainAcks:
			go s.send(gather(first, s.plainAcks))
		case <-done:
			return
		case <-ctx.Done():
			return
		}
	}
}

// gather returns the first verdict and those that wait in its line.
func gather(first *verdict, line <-chan *verdict) []*verdict {
	batch := []*verdict{first}
	yieldWhileChanging(func() int {
		for len(batch) < tasksOfCallMax {
			select { // hurryUntil takes verdicts too
			case next := <-line:
				batch = append(batch, next)
			default:
				return len(batch)
			}
		}
		return len(batch)
	})
	return batch
}

// sendAndMoveOn returns when send does, or after holdBackMax.
func (s *settler) sendAndMoveOn(batch []*verdict) {
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		s.send(batch)
	}()
	select {
	case <-sent:
	case <-time.After(holdBackMax):
	}
}

// send splits a batch into calls, which run at the same time. It waits only for the call with the final part of the batch.
func (s *settler) send(batch []*verdict) {
	for count := fitting(batch); count < len(batch); count = fitting(batch) {
		go s.sendTogether(partsOf(batch[:count]))
		batch = batch[count:]
	}
	s.sendTogether(partsOf(batch))
}

func (s *settler) sendTogether(parts []part) {
	if len(parts) == 1 {
		s.sendPlain(parts[0])
		return
	}
	request := &filapb.SettleRequest{Queue: s.queue}
	for _, each := range parts {
		request.Parts = append(request.Parts, each.request())
	}
	response, err := s.api.Settle(s.ctx, request, settling)
	for i, each := range parts {
		switch {
		case temporary(err):
			each.fail(err)
		case err != nil:
			go s.sendAfter(err, each)
		case response.Results[i].GetError() != nil:
			go s.sendAfter(errorOf(status.ErrorProto(response.Results[i].GetError())), each)
		default:
			each.answer(response.Results[i])
		}
	}
}

// sendPlain does not wait for room in the queue of a follow-up.
func (s *settler) sendPlain(p part) {
	request, options := p.request(), []grpc.CallOption{settling}
	if request.GetComplete() != nil {
		options = append(options, untilRefused{})
	}
	result, err := s.call(s.ctx, request, options...)
	if request.GetComplete() != nil && status.Code(err) == codes.ResourceExhausted {
		go s.sendAfter(err, p)
	} else {
		s.conclude(p, result, err)
	}
}

// sendAfter makes the plain call for a part that was refused.
func (s *settler) sendAfter(refusal error, p part) {
	if failure, ok := refusal.(*Error); ok && failure.retry {
		_ = sleep(s.ctx, pauseAfter(failure, pauseMin)) // the call reports the end of the context
	}
	result, err := s.call(s.ctx, p.request(), settling)
	s.conclude(p, result, err)
}

// conclude takes the outcome of a plain call. If several verdicts are refused for good, only one of them may be at fault.
func (s *settler) conclude(p part, result *filapb.SettleResult, err error) {
	switch {
	case err == nil:
		p.answer(result)
	case temporary(err) || len(p) == 1:
		p.fail(err)
	default:
		for _, each := range p {
			go s.sendAfter(err, part{each})
		}
	}
}

// call makes the plain call of a part.
func (s *settler) call(ctx context.Context, request *filapb.SettlePart, options ...grpc.CallOption) (*filapb.SettleResult, error) {
	switch verdict := request.Verdict.(type) {
	case *filapb.SettlePart_Ack:
		response, err := s.api.Ack(ctx, verdict.Ack, options...)
		return &filapb.SettleResult{Result: &filapb.SettleResult_Ack{Ack: response}}, err
	case *filapb.SettlePart_Nack:
		response, err := s.api.Nack(ctx, verdict.Nack, options...)
		return &filapb.SettleResult{Result: &filapb.SettleResult_Nack{Nack: response}}, err
	case *filapb.SettlePart_Extend:
		response, err := s.api.ExtendLease(ctx, verdict.Extend, options...)
		return &filapb.SettleResult{Result: &filapb.SettleResult_Extend{Extend: response}}, err
	}
	response, err := s.api.CompleteAndEnqueue(ctx, request.GetComplete(), options...)
	return &filapb.SettleResult{Result: &filapb.SettleResult_Complete{Complete: response}}, err
}
