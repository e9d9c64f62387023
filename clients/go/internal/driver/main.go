// Command driver calls the client's public API, with its default settings, for the scenarios in
// tests/integrations/retries. driver.py there describes the commands that it reads and the lines that it prints.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"muniment.example/muniment"
)

var actor = muniment.Actor{System: "system:driver"}

type command struct {
	tag, contexts, verb string
	number, rate        uint64
}

func main() {
	clients := map[string]*muniment.Client{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		if _, err := fmt.Sscan(lines.Text(), &c.tag, &c.contexts, &c.verb, &c.number, &c.rate); err != nil {
			log.Fatal(err)
		}
		client := clients[c.contexts]
		if client == nil {
			var err error
			if client, err = muniment.Open(c.contexts, ""); err != nil {
				log.Fatal(err)
			}
			clients[c.contexts] = client
		}
		go func() { fmt.Println(c.tag, ending(c.run(context.Background(), client))) }()
	}
}

func (c command) run(ctx context.Context, client *muniment.Client) error {
	switch c.verb {
	case "single":
		return c.report(client.Submit(ctx, c.access(0)))
	case "revoke":
		return c.report(client.Submit(ctx, revocation(c.number)))
	case "crowd":
		return c.crowd(ctx, client)
	case "permits":
		c.permits(ctx, client)
		return nil
	case "batch":
		results, err := client.SubmitBatch(ctx, slices.Collect(c.accesses))
		for i := 0; err == nil && i < len(results); i++ {
			err = c.report(results[i], nil)
		}
		return err
	case "stream", "numbered":
		for result, err := range client.SubmitStream(ctx, c.accesses) {
			if err := c.report(result, err); err != nil {
				return err
			}
		}
		return nil
	case "read":
		entry, err := client.Get(ctx, c.number)
		if err == nil {
			fmt.Println(c.tag, "leaf", entry.Leaf)
		}
		return err
	case "close":
		return client.Close()
	}
	return fmt.Errorf("unknown verb %q", c.verb)
}

// accesses yields the command's records, each when it is due.
func (c command) accesses(yield func(muniment.Record) bool) {
	start := time.Now()
	for i := range c.number {
		if c.rate > 0 {
			time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / time.Duration(c.rate))))
		}
		if !yield(c.access(i)) {
			return
		}
	}
}

func revocation(leaf uint64) muniment.Record {
	return muniment.Record{Actor: actor, Body: muniment.AuthorisationRevoked{Authorisation: leaf}}
}

// accessBody returns the access whose exchange ID ends with this suffix.
func (c command) accessBody(suffix any) muniment.AccessExecuted {
	return muniment.AccessExecuted{
		Side:     muniment.SideProvider,
		Exchange: fmt.Sprintf("%s-%v", c.tag, suffix),
		Provider: "org:provider",
		Consumer: "org:consumer",
		DataSet:  "dataset:scenarios",
	}
}

func (c command) access(index uint64) muniment.Record {
	record := muniment.Record{Actor: actor, Body: c.accessBody(index)}
	if c.verb == "numbered" {
		record.Stream, record.Sequence, record.OccurredAt = c.tag, index, time.Now()
	}
	return record
}

func (c command) report(result muniment.Result, err error) error {
	if err != nil {
		return err
	}
	fmt.Println(c.tag, "leaf", result.Receipt.Index)
	return nil
}

func ending(err error) string {
	if err == nil {
		return "ok"
	}
	return fmt.Sprintf("%s %q", classOf(err), err)
}

func classOf(err error) string {
	_, isUnknown := errors.AsType[*muniment.UnknownOutcomeError](err)
	refusal, isRefused := errors.AsType[*muniment.RefusedError](err)

	switch {
	case isUnknown || errors.Is(err, muniment.ErrPermitLost):
		return "unknown"
	case errors.Is(err, muniment.ErrCertificateRefused):
		return "certificate"
	case errors.Is(err, muniment.ErrUnavailable):
		return "unavailable"
	case isRefused:
		return string(refusal.Reason)
	default:
		return "other"
	}
}
