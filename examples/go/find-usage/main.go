// Find-usage tells a citizen's portal who used a person's data, from one bureau's records.
//
// It serves the findUsage interface, version 2.1.0, of Estonia's Data Tracker (Andmejälgija), which the
// Information System Authority publishes under the MIT licence at https://github.com/e-gov/AJ.
// It gets each list from `muniment tag usage`. docs/subjects.md is its guide.
//
//	go run ./find-usage -context hefei -keys DIR -scheme ee-id
//
// It authenticates nobody, so it listens only on loopback, behind the portal's own login.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"syscall"
	"time"

	"muniment.example/muniment"
)

const defaultAddress = "127.0.0.1:8480"

type settings struct {
	contexts, context string
	keys, scheme      string
	listen, muniment  string
	exact             bool
	timeout           time.Duration
}

func main() {
	var s settings
	flag.StringVar(&s.contexts, "contexts", "", "the contexts `file` (default: the command line's)")
	flag.StringVar(&s.context, "context", "", "the `name` of the bureau's context (default: the current one)")
	flag.StringVar(&s.keys, "keys", "", "the `directory` with the bureau's tag keys; required")
	flag.StringVar(&s.scheme, "scheme", "", "the `scheme` that makes a userCode an identifier, such as ee-id; required")
	flag.StringVar(&s.listen, "listen", defaultAddress, "a loopback `address` with a port")
	flag.StringVar(&s.muniment, "muniment", "", "the `path` of muniment (default: on PATH, or else beside this program)")
	flag.BoolVar(&s.exact, "exact", false, "accept a damaged userCode, to find what was tagged with it")
	flag.DurationVar(&s.timeout, "timeout", 30*time.Second, "the longest time for one request")
	flag.Parse()
	if s.keys == "" || s.scheme == "" || s.timeout <= 0 || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "find-usage needs -keys, -scheme and a positive -timeout, and takes no other arguments")
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, s); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, s settings) error {
	address, err := netip.ParseAddrPort(s.listen)
	if err != nil || !address.Addr().IsLoopback() {
		return fmt.Errorf("-listen %s is not a loopback address with a port, such as 127.0.0.1:8480: "+
			"this program has no login, so put the portal's gateway in front of it", s.listen)
	}
	config, err := muniment.LoadContext(s.contexts, s.context)
	if err != nil {
		return err
	}
	if config.Bureau == 0 {
		return errors.New("the context names no bureau: set it with `muniment context set NAME --bureau NUMBER`")
	}
	client, err := muniment.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	service := &service{settings: s, client: client}
	if _, err := service.years(); err != nil {
		return err
	}
	if service.ledger, err = newLedger(ctx, s); err != nil {
		return err
	}

	listener, err := net.Listen("tcp", address.String())
	if err != nil {
		return err
	}
	log.Printf("serving the records of bureau %d at http://%s", config.Bureau, listener.Addr())
	server := &http.Server{Handler: service.handler(), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		deadline, cancel := context.WithTimeout(context.Background(), s.timeout)
		defer cancel()
		return server.Shutdown(deadline)
	}
}
