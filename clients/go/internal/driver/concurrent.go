package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"muniment.example/muniment"
)

const missingLeaf = 1 << 40

// crowd runs the command of that name.
func (c command) crowd(ctx context.Context, client *muniment.Client) error {
	results := make([]muniment.Result, c.number)
	errs := make([]error, c.number)
	var revocationErr error

	var callers sync.WaitGroup
	for i := range c.number {
		callers.Go(func() { results[i], errs[i] = client.Submit(ctx, c.access(i)) })
	}
	callers.Go(func() { _, revocationErr = client.Submit(ctx, revocation(missingLeaf)) })
	callers.Go(func() { c.writeAndCancel(ctx, client) })
	callers.Wait()

	for i := range results {
		if c.report(results[i], errs[i]) != nil {
			break
		}
	}

	expected := []string{string(muniment.ErrDecisionRefused), "unknown", "unavailable", "certificate"}
	if !slices.Contains(expected, classOf(revocationErr)) {
		return fmt.Errorf("the revocation ended with %v", revocationErr)
	}
	for _, err := range errs {
		if classOf(err) == "unknown" {
			return err
		}
	}
	return cmp.Or(errs...)
}

func (c command) writeAndCancel(ctx context.Context, client *muniment.Client) {
	ctx, cancel := context.WithCancel(ctx)
	time.AfterFunc(time.Millisecond, cancel)

	// Any outcome is right.
	_, _ = client.Submit(ctx, muniment.Record{Actor: actor, Body: c.accessBody("cancelled")})
}

// permits runs the command of that name.
func (c command) permits(ctx context.Context, client *muniment.Client) {
	var serials atomic.Uint64
	var callers sync.WaitGroup
	for range c.number {
		callers.Go(func() {
			for isDenied := false; !isDenied; {
				isDenied = c.askForPermit(ctx, client, serials.Add(1)-1)
			}
		})
	}
	callers.Wait()
}

func (c command) askForPermit(ctx context.Context, client *muniment.Client, serial uint64) (isDenied bool) {
	access := c.accessBody(serial)
	access.DataSet = fmt.Sprintf("dataset:permits-%d", c.rate)
	access.Rows = 1

	permit, err := client.Permit(ctx, muniment.Record{Actor: actor, Body: access})
	denied, isDenied := errors.AsType[*muniment.DeniedError](err)
	switch {
	case err == nil:
		fmt.Println(c.tag, "served", access.Exchange, permit.Result.Leaf)
	case isDenied:
		var codes []string
		for flag := range denied.Flags.All() {
			codes = append(codes, flag.Code())
		}
		fmt.Println(c.tag, "denied", access.Exchange, strings.Join(codes, ","))
	default:
		fmt.Println(c.tag, "failed", access.Exchange, classOf(err))
	}
	return isDenied
}
