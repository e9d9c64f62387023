package outbox_test

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
)

// transactions adds records through a driver that acts as a service. Records are named in their actor's terminal.
type transactions struct {
	t       testing.TB
	service *process
	// pending has the names in each open transaction, and committed those of all committed records.
	pending   map[string][]string
	committed []string
}

func (s *transactions) ask(transaction, command string) string {
	must(fmt.Fprintln(s.service.input, transaction, command))(s.t)
	return strings.TrimSpace(must(s.service.output.ReadString('\n'))(s.t))
}

// add returns the row's ID.
func (s *transactions) add(transaction string, record muniment.Record) string {
	message := must(record.Message())(s.t)
	if body := message.GetAccessExecuted(); body != nil {
		slices.Reverse(body.Items) // The libraries must sort it.
	}
	s.pending[transaction] = append(s.pending[transaction], record.Actor.Terminal)
	return s.ask(transaction, base64.StdEncoding.EncodeToString(must(proto.Marshal(message))(s.t)))
}

func (s *transactions) end(transaction, command string) {
	if s.ask(transaction, command) == "commit" {
		s.committed = append(s.committed, s.pending[transaction]...)
	}
	delete(s.pending, transaction)
}
