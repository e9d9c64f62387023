package muniment

import (
	"context"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/verify"
)

const methodReceipt = "GetReceipt"

// Receipt returns the verified receipt of a leaf, or [ErrNotFound]. It waits until the leaf is cosigned.
func (c *Client) Receipt(ctx context.Context, leaf uint64) (*verify.Receipt, error) {
	ctx, cancel := c.withDeadline(ctx)
	defer cancel()
	from, text, err := c.fetchReceipt(ctx, leaf)
	if err != nil {
		return nil, err
	}
	receipt, err := c.verifyReceipt(ctx, from, leaf, text)
	if err != nil {
		return nil, err
	}
	if err := c.accept(ctx, offer{receipt.Checkpoint, from}); err != nil {
		return nil, err
	}
	return receipt, nil
}

func (c *Client) fetchReceipt(ctx context.Context, leaf uint64) (origin, []byte, error) {
	var response munimentv1.GetReceiptResponse
	request := &munimentv1.GetReceiptRequest{LeafIndex: leaf, PinnedSize: c.pin.size(), TrustedEpoch: c.trustedEpoch}
	from, err := c.read(ctx, methodReceipt, request, &response)
	c.offered.keep(response.Consistency)
	return from, response.Receipt, err
}

// verifyReceipt verifies the receipt of a leaf. The caller must still compare its checkpoint with the pin.
func (c *Client) verifyReceipt(ctx context.Context, from origin, leaf uint64, text []byte) (*verify.Receipt, error) {
	trust := c.Trust()
	receipt, err := trust.VerifyReceipt(text)
	if err == nil && receipt.Checkpoint.Epoch > trust.NewestEpoch() {
		if err := c.reach(ctx, receipt.Checkpoint.Epoch); err != nil {
			return nil, err
		}
		// The handovers may show that the receipt's epoch had ended before its checkpoint.
		receipt, err = c.Trust().VerifyReceipt(text)
	}
	if err != nil {
		return nil, from.invalid("the receipt of leaf %d: %w", leaf, err)
	}
	if receipt.Index != leaf {
		return nil, from.invalid("the receipt is of leaf %d, not of leaf %d", receipt.Index, leaf)
	}
	return receipt, nil
}
