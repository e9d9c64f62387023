package muniment

import (
	"context"
	"errors"

	"google.golang.org/grpc/status"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/transport"
)

var errNotCosigned = errors.New("a committed record was not cosigned in time")

// A reply is the result of one attempt to write one record.
type reply struct {
	submitted *munimentv1.SubmittedRecord
	// err is the error of the record or of its call. The retrier treats both alike.
	err error
}

// sendOne makes one attempt of a single write.
func (c *Client) sendOne(ctx context.Context, conn *transport.Conn, w *write) ([]outcome, error) {
	reply := c.combiner.send(ctx, route{conn, w.commitOnly}, w.submission)
	if reply.err != nil {
		return nil, reply.err
	}

	o := c.acknowledged(origin{methodSubmit, conn.Member.Address}, w.records[0], reply.submitted)
	awaitedReceipt := !w.commitOnly && o.err == nil && !o.needsLookup
	if awaitedReceipt && reply.submitted.Level != munimentv1.Level_LEVEL_COSIGNED {
		// The member may have been cut off after the commit. Asking it for the receipt would wait as long again.
		conn.Member.Avoid(errNotCosigned)
	}
	return []outcome{o}, nil
}

// submitEach sends the submissions, which have one record each, in one call.
func (c *Client) submitEach(ctx context.Context, to route, submissions []submission) ([]reply, error) {
	var response munimentv1.SubmitEachResponse
	if err := to.conn.Invoke(ctx, "SubmitEach", c.eachRequest(to, submissions), &response); err != nil {
		return nil, err
	}

	from := origin{methodSubmit, to.conn.Member.Address}
	if err := c.checkHeader(from, &response); err != nil {
		return nil, err
	}
	if len(response.Results) != len(submissions) {
		return nil, from.invalid("there are %d results for %d records", len(response.Results), len(submissions))
	}
	c.offered.keep(response.Consistency)

	replies := make([]reply, len(submissions))
	for i, result := range response.Results {
		replies[i] = reply{submitted: result.GetSubmitted(), err: status.ErrorProto(result.GetError())}
	}
	return replies, nil
}

func (c *Client) eachRequest(to route, submissions []submission) *munimentv1.SubmitEachRequest {
	request := &munimentv1.SubmitEachRequest{Items: make([]*munimentv1.StreamItem, len(submissions))}
	for i, s := range submissions {
		request.Items[i] = &munimentv1.StreamItem{RequestId: s.id[:], Record: s.records[0].message()}
	}

	if c.signs(to.conn) {
		request.Admission = c.sign(submissions...)
	}
	if !to.commitOnly {
		request.WaitFor = munimentv1.Level_LEVEL_COSIGNED
		request.PinnedSize = c.pin.size()
		request.TrustedEpoch = c.trustedEpoch
	}
	return request
}
