package muniment_test

// `cargo xtask test go` runs all tests of this module. To run `go test ./...` yourself, build the programs with
// `cargo test --workspace --no-run`, and put target/debug on PATH. Some tests are skipped without a variable:
//
//   - MUNIMENT_CASES is a directory of mutated receipts with the Rust verifier's outcomes.
//   - MUNIMENT_GRPCURL is the path of grpcurl, which `go build -o DIR/ tool` builds in clients/go/tools.

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"iter"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/testenv"
	"muniment.example/muniment/munimenttest"
)

const patience = testenv.Timeout

var launched *munimenttest.Ledger

// launchShared starts the ledger of the tests that leave its members alone.
var launchShared = sync.OnceValues(func() (_ *munimenttest.Ledger, err error) {
	launched, err = munimenttest.Launch(context.Background())
	return launched, err
})

func TestMain(m *testing.M) {
	// Most tests wait rather than compute. The command line overrides this.
	if err := flag.Set("test.parallel", "8"); err != nil {
		log.Fatal(err)
	}

	// Clients without a state directory must not write to the user's.
	state, err := os.MkdirTemp("", "muniment-state-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(state)
	if err := os.Setenv("XDG_STATE_HOME", state); err != nil {
		log.Fatal(err)
	}

	m.Run()
	if launched != nil {
		if err := launched.Close(); err != nil {
			log.Fatal(err)
		}
	}
}

// sharedDir returns the directory of the shared ledger.
func sharedDir(t *testing.T) string {
	t.Helper()
	return filepath.Dir(must(launchShared())(t).ContextsFile())
}

// ownDir starts a ledger of one member for this test alone, and returns its directory.
func ownDir(t *testing.T) string {
	t.Helper()
	return filepath.Dir(munimenttest.Start(t, munimenttest.WithMembers(1)).ContextsFile())
}

// must returns a function that fails the test on the error, or else returns the value.
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		check(t, err)
		return value
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantIs(t *testing.T, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got %v, want %v", err, target)
	}
}

func wantAs[E error](t *testing.T, err error) E {
	t.Helper()
	target, ok := errors.AsType[E](err)
	if !ok {
		t.Fatalf("got %v, want a %T", err, target)
	}
	return target
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) || t.Failed() {
			t.Fatalf("gave up waiting for %s", what)
		}
	}
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// configOf returns a context of the ledger in dir, without a state directory.
func configOf(t *testing.T, dir, name string) muniment.Config {
	t.Helper()
	config := must(muniment.LoadContext(filepath.Join(dir, "contexts.toml"), name))(t)
	config.State = ""
	return config
}

// connect returns a client. Without a state directory, it gets an empty one.
func connect(t *testing.T, config muniment.Config, opts ...muniment.Option) *muniment.Client {
	t.Helper()
	if config.State == "" {
		config.State = t.TempDir()
	}
	defaults := []muniment.Option{muniment.WithTimeout(patience), muniment.WithLogger(slog.New(slog.DiscardHandler))}
	client := must(muniment.New(config, append(defaults, opts...)...))(t)
	t.Cleanup(func() { client.Close() })
	return client
}

// sharedClient returns a client of Hefei on the shared ledger.
func sharedClient(t *testing.T) *muniment.Client {
	t.Helper()
	return connect(t, configOf(t, sharedDir(t), "hefei"))
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	check(t, os.WriteFile(to, must(os.ReadFile(from))(t), 0o600))
}

// access returns an access that Hefei reports, without an authorisation.
func access(exchange string) muniment.Record {
	return muniment.Record{
		Actor: muniment.Actor{System: "system:exchange-gateway"},
		Body: muniment.AccessExecuted{
			Side: muniment.SideProvider, Exchange: exchange, Provider: "bureau:hefei", Consumer: "bureau:bozhou",
			DataSet: "catalogue:307009001/15", Matter: "亳州律师执业证核验", Rows: 3,
		},
	}
}

// accesses returns records whose exchange IDs no other records have.
func accesses(count int) (records []muniment.Record) {
	prefix := rand.Text()
	for i := range count {
		records = append(records, access(fmt.Sprintf("%s-%d", prefix, i)))
	}
	return records
}

func exchangeOf(record *muniment.Record) string {
	if record == nil {
		return ""
	}
	body, _ := record.Body.(muniment.AccessExecuted)
	return body.Exchange
}

// collect returns the values up to the first error.
func collect[T any](values iter.Seq2[T, error]) (collected []T, _ error) {
	for value, err := range values {
		if err != nil {
			return collected, err
		}
		collected = append(collected, value)
	}
	return collected, nil
}

// leavesByExchange reads the whole ledger.
func leavesByExchange(t *testing.T, client *muniment.Client) map[string][]uint64 {
	t.Helper()
	leaves := map[string][]uint64{}
	for entry, err := range client.List(t.Context(), muniment.Query{}) {
		check(t, err)
		if exchange := exchangeOf(entry.Record); exchange != "" {
			leaves[exchange] = append(leaves[exchange], entry.Leaf)
		}
	}
	return leaves
}

// wantWritten checks that each of the records is in the ledger exactly this many times.
func wantWritten(t *testing.T, client *muniment.Client, times int, records ...muniment.Record) {
	t.Helper()
	leaves := leavesByExchange(t, client)
	for _, record := range records {
		if got := leaves[exchangeOf(&record)]; len(got) != times {
			t.Fatalf("%s is at the leaves %v, want %d of them", exchangeOf(&record), got, times)
		}
	}
}

// A writer submits records in one of the three ways.
type writer func(context.Context, *muniment.Client, []muniment.Record, ...muniment.SubmitOption) ([]muniment.Result, error)

var writers = map[string]writer{
	"Submit": func(
		ctx context.Context, c *muniment.Client, records []muniment.Record, opts ...muniment.SubmitOption,
	) (results []muniment.Result, _ error) {
		for _, record := range records {
			result, err := c.Submit(ctx, record, opts...)
			if err != nil {
				return results, err
			}
			results = append(results, result)
		}
		return results, nil
	},
	"SubmitBatch": func(
		ctx context.Context, c *muniment.Client, records []muniment.Record, opts ...muniment.SubmitOption,
	) ([]muniment.Result, error) {
		return c.SubmitBatch(ctx, records, opts...)
	},
	"SubmitStream": func(
		ctx context.Context, c *muniment.Client, records []muniment.Record, opts ...muniment.SubmitOption,
	) ([]muniment.Result, error) {
		return collect(c.SubmitStream(ctx, slices.Values(records), opts...))
	},
}

// forEachWriter runs a subtest for each way to submit, named as in [callName].
func forEachWriter(t *testing.T, test func(t *testing.T, method string, write writer)) {
	for method, write := range writers {
		t.Run(method, func(t *testing.T) { test(t, method, write) })
	}
}

// exampleClient returns a client of Hefei on the shared ledger, for examples.
func exampleClient() *muniment.Client {
	ledger, err := launchShared()
	if err != nil {
		log.Fatal(err)
	}
	client, err := muniment.Open(ledger.ContextsFile(), "hefei", muniment.WithTimeout(patience))
	if err != nil {
		log.Fatal(err)
	}
	return client
}
