package muniment

import (
	"context"
	"errors"
	"slices"
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/transport"
)

// The bounds of one message of a stream. A single record always fits.
const (
	maxMessageRecords = 256
	maxMessageBytes   = 256 << 10
)

var (
	errSilent  = errors.New("no response in time")
	errAvoided = errors.New("the member failed another call")
)

// A streamMessage holds copies of consecutive records of the window, which the stream may change meanwhile.
type streamMessage struct {
	position uint64
	records  []prepared
}

// exchange sends the window and further records on one gRPC call, and delivers the results. It returns nil
// when the window is empty and the call is no longer needed.
func (s *stream) exchange(ctx context.Context, conn *transport.Conn) error {
	callCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.sent = 0
	call, err := conn.Stream(callCtx, methodSubmitStream)
	if err != nil {
		return err
	}
	signs := s.client.signs(conn)
	messages, responses := make(chan streamMessage), receiveAll[munimentv1.SubmitStreamResponse](callCtx, call, 0)
	go s.client.sendMessages(callCtx, call, messages, signs)

	wasAvoided := conn.Member.Status().Avoided
	var next streamMessage
	var timedFor time.Time
	timer := time.NewTimer(s.client.timeout)
	defer timer.Stop()
	for {
		// Once the own member is back, the window drains and the stream moves there.
		leaving := signs && s.client.ownMemberResponds()
		if len(s.records) == 0 && (s.source == nil || leaving) {
			return nil
		}
		// Another call, such as one for a receipt, may be the first to find that the member is cut off.
		isAvoided := conn.Member.Status().Avoided
		if isAvoided && !wasAvoided && s.retrier.hasAlternativeTo(conn.Member) {
			return errAvoided
		}
		wasAvoided = wasAvoided && isAvoided
		// A nil channel disables its case.
		var source <-chan sourced
		var sender chan<- streamMessage
		var silence <-chan time.Time
		if s.hasRoom() && !leaving {
			source = s.source
		}
		if s.sent < len(s.records) {
			if next.records == nil {
				next = s.nextMessage(signs)
			}
			sender = messages
		}
		if len(s.records) > 0 {
			silence = timer.C
		}
		if !timedFor.Equal(s.deadline) {
			timedFor = s.deadline
			timer.Reset(s.retrier.timeoutAt(conn.Member, s.deadline))
		}
		select {
		case record := <-source:
			for s.take(record); s.hasRoom() && len(source) > 0; {
				s.take(<-source)
			}
		case sender <- next:
			s.sent += len(next.records)
			next = streamMessage{}
		case response := <-responses:
			if err := s.received(ctx, conn, response); err != nil {
				return err
			}
		case outcomes := <-s.prover.completed:
			if err := s.deliver(ctx, outcomes); err != nil {
				return err
			}
		case <-silence:
			return errSilent
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (c *Client) ownMemberResponds() bool {
	return slices.ContainsFunc(c.pool.Members, func(m *transport.Member) bool {
		status := m.Status()
		return status.Own && !status.Avoided
	})
}

// nextMessage returns the next records to send. In a signed message, the records after a refused one could
// be appended, so a record that is not a fact goes alone.
func (s *stream) nextMessage(signs bool) streamMessage {
	message := streamMessage{position: s.position + uint64(s.sent)}
	size := 0
	for i, record := range s.records[s.sent:] {
		size += len(record.bytes)
		isAlone := signs && !(record.isFact && s.records[s.sent].isFact)
		if i > 0 && (i == maxMessageRecords || size > maxMessageBytes || isAlone) {
			break
		}
		message.records = append(message.records, *record)
	}
	return message
}

func (c *Client) sendMessages(ctx context.Context, call transport.Stream, messages <-chan streamMessage, signs bool) {
	for {
		select {
		case message := <-messages:
			// If sending fails, receiveAll gets the reason.
			if call.SendMsg(c.streamRequest(message, signs)) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

func (c *Client) streamRequest(message streamMessage, signs bool) *munimentv1.SubmitStreamRequest {
	request := &munimentv1.SubmitStreamRequest{Position: message.position}
	var submissions []submission
	for i := range message.records {
		record := &message.records[i]
		request.Items = append(request.Items, &munimentv1.StreamItem{RequestId: record.id[:], Record: record.message()})
		if signs {
			submissions = append(submissions, submission{record.id, []*prepared{record}})
		}
	}
	if signs {
		request.Admission = c.sign(submissions...)
	}
	return request
}

func (s *stream) received(
	ctx context.Context, conn *transport.Conn, response streamed[munimentv1.SubmitStreamResponse],
) error {
	if response.err != nil {
		return response.err
	}
	from, results := origin{methodSubmitStream, conn.Member.Address}, response.message.Results
	if err := s.client.checkHeader(from, response.message); err != nil {
		return err
	}
	if response.message.Position != s.position || len(results) == 0 || len(results) > s.sent {
		return from.invalid("there are %d results from position %d, but %d records from position %d are unanswered",
			len(results), response.message.Position, s.sent, s.position)
	}
	outcomes := make([]outcome, len(results))
	for i, result := range results {
		outcomes[i] = s.client.outcomeOf(from, s.records[i], result)
	}
	s.acknowledge(ctx, outcomes)
	return nil
}
